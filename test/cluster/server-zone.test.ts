import path from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { fewThreads, withNode } from '../support/processes/node-process.ts';
import { TemporaryFolder } from '../support/temporary-folder.ts';
import { waitUntil } from '../support/wait-until.ts';
import { writeZoneFiles } from '../support/zone-files.ts';
import { DkronClient } from './support/dkron-client.ts';

it("jobs without a time zone use the server's time zone, even if TZ is a file path", async () => {
  await withNode({ flags: [fewThreads], env: { TZ: ':/usr/share/zoneinfo/Asia/Tokyo' } }, async (node) => {
    const dkron = new DkronClient(node);
    // Due in a few seconds in the time zone of Tokyo, which has no daylight saving time. In any other time zone, it
    // would only be due hours later.
    const soon = new Date(Date.now() + 9 * 3_600_000 + 3_000);
    const schedule = `${soon.getUTCSeconds()} ${soon.getUTCMinutes()} ${soon.getUTCHours()} * * *`;
    await dkron.create({ name: 'by-the-clock', schedule, executor_config: { command: 'true' } });
    expect(Date.parse((await dkron.job('by-the-clock')).next)).toBeLessThan(Date.now() + 60_000);
    expect(await dkron.untilEnded('by-the-clock', 1)).toHaveLength(1);
  });
});

it('a problem names a zone in use about which files without a version disagree', { timeout: 60_000 }, async () => {
  const folder = new TemporaryFolder();
  onTestFinished(() => folder.remove());
  writeZoneFiles(folder.path, 'Z Asia/Tokyo 10 - JST\nZ Asia/Seoul 9 - KST\nZ Asia/Dubai 5 - GST');
  folder.delete('tzdata.zi');
  await withNode({ flags: [fewThreads], env: { TZDIR: folder.path } }, async (node) => {
    for (const [name, timezone] of Object.entries({ wrong: 'Asia/Tokyo', right: 'Asia/Seoul' }))
      await new DkronClient(node).create({ name, timezone, executor_config: { command: 'true' } });
    const isNamed = async () =>
      (await node.request({ method: 'GET', path: '/v1/problems' })).text.includes('Jobs in Asia/Tokyo may run at');
    await waitUntil(isNamed, { what: 'the problem', deadlineMs: 50_000 });
  });
});

it('a node logs a warning if it cannot determine its time zone', async () => {
  await withNode({ flags: [fewThreads], env: { TZ: 'CET-1CEST' } }, async (node) => {
    expect(node.log).toMatch(/"from":"CET-1CEST","msg":"THE TIME ZONE OF THIS MACHINE IS UNKNOWN/);
  });
});

it.each([
  ['a new', {}, 'once'],
  [
    'an existing',
    { dataArchive: path.join(import.meta.dirname, '../fixtures/released-data/567da8ef/data.tar.gz') },
    'wall_clock',
  ],
])('with --clock-change=once, %s cluster has the expected rule', async (_, options, rule) => {
  await withNode({ ...options, flags: [fewThreads, '--clock-change=once'] }, async (node) => {
    // A run only ends after the leader has stored the defaults.
    const dkron = new DkronClient(node);
    await dkron.create({ name: 'each-second', schedule: '@every 1s', executor_config: { command: 'true' } });
    await dkron.untilEnded('each-second', 1);
    expect((await node.request({ method: 'GET', path: '/v1/settings' })).text).toContain(`"clock_change":"${rule}"`);
  });
});

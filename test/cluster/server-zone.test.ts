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

const earlierData = path.join(import.meta.dirname, '../fixtures/released-data/567da8ef/data.tar.gz');

it.each([
  ['a new cluster has the rule of --clock-change', { flags: [fewThreads, '--clock-change=wall_clock'] }, 'wall_clock'],
  ['an upgraded cluster has the safe rule', { flags: [fewThreads], dataArchive: earlierData }, 'once'],
])('%s, and the flag does not change it later', { timeout: 120_000 }, async (_, options, rule) => {
  await withNode(options, async (node) => {
    const dkron = new DkronClient({ request: (request) => node.requestAsOwner(request) });
    const settings = async () => JSON.parse((await node.requestAsOwner({ method: 'GET', path: '/v1/settings' })).text);
    await expect.poll(settings).toMatchObject({ clock_change: rule, catchup_window: 'half_interval' });
    await node.stop();
    await node.boot([`--clock-change=${rule === 'once' ? 'wall_clock' : 'once'}`]);
    // A run only ends after the leader has stored its defaults.
    await dkron.create({ name: 'each-second', schedule: '@every 1s', executor_config: { command: 'true' } });
    await dkron.untilEnded('each-second', 1);
    expect(await settings()).toMatchObject({ clock_change: rule });
  });
});

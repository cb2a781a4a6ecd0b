import { expect, it, onTestFinished } from 'vitest';
import { fewThreads, NodeProcess, withNode } from '../support/processes/node-process.ts';
import { MessageReceivers } from '../support/services/message-receivers.ts';
import { TemporaryFolder } from '../support/temporary-folder.ts';
import { waitUntil } from '../support/wait-until.ts';
import { newestVersion, writeZoneFiles } from '../support/zone-files.ts';
import { run } from './support/cli-process.ts';
import { DkronClient } from './support/dkron-client.ts';

const HOUR_MS = 3_600_000;
/** Tokyo is nine hours east of UTC for Node.js, and ten in the files of one server. */
const [OLD_HOURS, NEW_HOURS] = [9, 10];

it('three servers follow the newest time zone rules, even after their server has failed', {
  timeout: 240_000,
}, async () => {
  const [files, empty] = [new TemporaryFolder(), new TemporaryFolder()];
  for (const folder of [files, empty]) onTestFinished(() => folder.remove());
  writeZoneFiles(files.path, `Z Asia/Tokyo ${NEW_HOURS} - JST`);
  const ownOptions = (name: string) => ({ env: { TZDIR: name === 's3' ? files.path : empty.path } });
  const nodes = await NodeProcess.startCluster({ servers: 3, flags: [fewThreads], ownOptions });
  for (const node of nodes) onTestFinished(() => node.dispose());
  const [first, , newest] = nodes;
  if (first === undefined || newest === undefined) throw new Error('there must be three servers');
  const isShown = async (): Promise<boolean> =>
    (await run(first, empty.path, ['settings'])).out.includes(`Time zone rules: ${newestVersion}, from the server s3`);
  await waitUntil(isShown, { what: 'the newest rules are shown', deadlineMs: 90_000, intervalMs: 1_000 });

  const dkron = new DkronClient(first);
  const create = (name: string, atMs: number, hours: number): Promise<void> => {
    const clock = new Date(atMs + hours * HOUR_MS);
    const schedule = `${clock.getUTCSeconds()} ${clock.getUTCMinutes()} ${clock.getUTCHours()} * * *`;
    return dkron.create({
      name,
      schedule,
      timezone: 'Asia/Tokyo',
      tags: { dc: 'dc1:1' },
      executor_config: { command: 'true' },
    });
  };
  const dueTimesOf = async (name: string): Promise<number[]> => {
    const { text } = await first.request({ method: 'GET', path: `/v1/executions?job=${name}` });
    return JSON.parse(text).map(({ scheduled_at: at }: { scheduled_at: string }) => Date.parse(at));
  };
  const awaitStart = async (name: string, aheadMs: number, meanwhile?: () => Promise<void>): Promise<number> => {
    const atMs = Math.ceil((Date.now() + aheadMs) / 1_000) * 1_000;
    await create(name, atMs, NEW_HOURS);
    await create(`${name}-by-old-rules`, atMs, OLD_HOURS);
    expect(Date.parse((await dkron.job(name)).next)).toBe(atMs);
    await meanwhile?.();
    await waitUntil(async () => Date.now() > atMs && (await dueTimesOf(name)).length > 0, {
      what: `${name} starts`,
      deadlineMs: 60_000,
      intervalMs: 500,
    });
    return atMs;
  };
  const beforeMs = await awaitStart('before', 8_000);
  const afterMs = await awaitStart('after', 25_000, () => newest.kill());
  const names = ['before', 'after', 'before-by-old-rules', 'after-by-old-rules'];
  expect(await Promise.all(names.map(dueTimesOf))).toEqual([[beforeMs], [afterMs], [], []]);
  expect(await isShown()).toBe(true);
});

it("the date of a run, its alert and the command line follow the host's newer rules", {
  timeout: 180_000,
}, async () => {
  const files = new TemporaryFolder();
  onTestFinished(() => files.remove());
  writeZoneFiles(files.path, `Z Asia/Tokyo ${NEW_HOURS} - JST`);
  const receivers = new MessageReceivers();
  await receivers.start();
  onTestFinished(() => receivers.close());
  await withNode({ flags: [fewThreads], env: { TZDIR: files.path } }, async (node) => {
    const cli = async (...args: readonly string[]): Promise<string> =>
      (await run(node, files.path, args, ['env', `TZDIR=${files.path}`])).out;
    const isShown = async (): Promise<boolean> => (await cli('settings')).includes(`Time zone rules: ${newestVersion}`);
    await waitUntil(isShown, { what: 'the newest rules are shown', deadlineMs: 90_000, intervalMs: 1_000 });
    const dueMs = Math.ceil(Date.now() / 1_000) * 1_000 + 5_000;
    const dkron = new DkronClient(node);
    await dkron.create({
      name: 'report',
      schedule: `@at ${new Date(dueMs).toISOString()}`,
      timezone: 'Asia/Tokyo',
      executor_config: { shell: 'true', env: 'CLOCK=${run.date:%H:%M}', command: 'echo "$CLOCK"; exit 1' },
      notify: { to: [`slack:${receivers.url}/slack`] },
    });
    const clockAt = (atMs: number): string => new Date(atMs + NEW_HOURS * HOUR_MS).toISOString().slice(11, 16);
    const [attempt] = await dkron.untilEnded('report', 1);
    const [startClock, endClock] = [attempt?.started_at, attempt?.finished_at].map((at) =>
      clockAt(Date.parse(at ?? '')),
    );
    expect(attempt?.output).toContain(`${clockAt(dueMs)}\n`);
    expect((await receivers.request('/slack')).body).toMatch(
      new RegExp(`failed on n0 at (?:${startClock}|${endClock})`),
    );
    expect(await cli('runs', 'report')).toMatch(new RegExp(`T${startClock}:\\d\\d\\+${NEW_HOURS}:00`));
  });
});

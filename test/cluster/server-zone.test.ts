import { expect, it } from 'vitest';
import { fewThreads, withNode } from '../support/processes/node-process.ts';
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

it('a node logs a warning if it cannot determine its time zone', async () => {
  await withNode({ flags: [fewThreads], env: { TZ: 'CET-1CEST' } }, async (node) => {
    expect(node.log).toMatch(/"from":"CET-1CEST","msg":"THE TIME ZONE OF THIS MACHINE IS UNKNOWN/);
  });
});

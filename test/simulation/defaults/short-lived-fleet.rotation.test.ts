import { expect, it } from 'vitest';
import { Cluster } from '../actions/harness/cluster.ts';
import { MINUTE_MS } from '../actions/harness/starts.ts';
import { OnCall } from './on-call.ts';

const HOUR_MS = 60 * MINUTE_MS;

it('a fleet in which ten short-lived agents come and go each hour pages nobody in a week', {
  timeout: 1_800_000,
}, async () => {
  const cluster = await Cluster.start({
    agents: 0,
    outbound: 20,
    outboundPrefix: 'a',
    areShortLived: true,
    startMs: 50 * MINUTE_MS,
  });
  cluster.admitOutbound();
  const onCall = await OnCall.add(cluster);
  const hourly = { schedule: '2 * * * *', command: 'work' };
  await cluster.apply({ name: 'on-each', ...hourly, tags: { kind: 'agent' } });
  await cluster.apply({ name: 'on-one', ...hourly, tags: { kind: 'agent:1' } });
  const shiftOf = (hour: number): readonly string[] =>
    Array.from({ length: 10 }, (_, at) => `a${(hour % 2) * 10 + at + 1}`);
  const hours = 7 * 24;
  for (let hour = 1; hour <= hours; hour += 1) {
    cluster.skipTo(hour * HOUR_MS);
    if (hour > 1) for (const node of shiftOf(hour)) cluster.startHost(node);
    for (const [at, node] of shiftOf(hour + 1).entries())
      if (at % 2 === 0) cluster.stopHost(node);
      else cluster.crashHost(node);
    await cluster.runTo(hour * HOUR_MS + 3 * MINUTE_MS);
  }
  expect([onCall.events, await cluster.notDone()]).toEqual([[], []]);
  expect(cluster.starts).toHaveLength(hours * 11);
});

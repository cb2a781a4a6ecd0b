import { describe, expect, it, vi } from 'vitest';
import { Cluster } from '../actions/harness/cluster.ts';
import { HOUR_MS, MINUTE_MS } from '../actions/harness/starts.ts';
import { OnCall } from './on-call.ts';

vi.setConfig({ testTimeout: 300_000 });

const work = { name: 'work', schedule: '*/10 * * * *', command: 'work', node: 'a1' };

async function start(...jobs: readonly object[]) {
  const cluster = await Cluster.start({ agents: 1, startMs: 5 * MINUTE_MS });
  const onCall = await OnCall.add(cluster);
  await cluster.apply({ jobs });
  await cluster.runTo(11 * MINUTE_MS);
  return { cluster, onCall };
}

describe('an on-call service', () => {
  it('gets one incident for a dead host with 300 jobs, which their recovery resolves', async () => {
    const cluster = await Cluster.start({ agents: 1 });
    const onCall = await OnCall.add(cluster);
    await cluster.apply({
      jobs: Array.from({ length: 300 }, (_, at) => ({ ...work, schedule: '*/2 * * * *', name: `j${at}` })),
    });
    cluster.crashHost('a1');
    await cluster.runTo(5.5 * MINUTE_MS);
    expect(onCall.incidents).toEqual({ opened: 1, open: 1 });
    cluster.startHost('a1');
    await cluster.runTo(7.5 * MINUTE_MS);
    expect(onCall.incidents).toEqual({ opened: 1, open: 0 });
  });

  it('gets one incident for a failed parent, and none for the steps behind it', async () => {
    const { cluster, onCall } = await start(work, { name: 'load', after: 'work', command: 'load', node: 'a1' });
    cluster.script = ({ job }) => ({ fails: job === 'work' });
    await cluster.runTo(25 * MINUTE_MS);
    expect(onCall.incidents).toEqual({ opened: 1, open: 1 });
    cluster.script = () => ({});
    await cluster.runTo(35 * MINUTE_MS);
    expect(onCall.incidents).toEqual({ opened: 1, open: 0 });
  });

  it('hears of a run that hangs', async () => {
    const cluster = await Cluster.start({ agents: 0 });
    const onCall = await OnCall.add(cluster);
    await cluster.apply({ ...work, schedule: '* * * * *', node: 's1', concurrency: 'forbid' });
    await cluster.runTo(10.5 * MINUTE_MS);
    cluster.script = () => ({ runMs: 100 * HOUR_MS });
    await cluster.runTo(HOUR_MS + 15 * MINUTE_MS);
    expect(onCall.incidents).toEqual({ opened: 1, open: 1 });
  });

  it('hears of runs that an outage of the server has prevented', async () => {
    const { cluster, onCall } = await start(work);
    cluster.crashHost('s1');
    await cluster.runTo(37 * MINUTE_MS);
    cluster.startHost('s1');
    await cluster.runTo(39 * MINUTE_MS);
    expect(onCall.incidents).toEqual({ opened: 1, open: 1 });
    await cluster.runTo(45 * MINUTE_MS);
    expect(onCall.incidents).toEqual({ opened: 1, open: 0 });
  });

  it('hears nothing of stops and pauses', async () => {
    const { cluster, onCall } = await start(work, { name: 'load', after: 'work', command: 'load', node: 'a1' });
    cluster.script = () => ({ runMs: 5 * MINUTE_MS });
    await cluster.runTo(21 * MINUTE_MS);
    await cluster.must('stop work');
    await cluster.must('pause work --until 30m --on-resume skip');
    await cluster.runTo(55 * MINUTE_MS);
    expect(onCall.events).toEqual([]);
  });

  it.each([
    [{ notify: { on: ['success'] } }, 1],
    [{ notify: { to: ['start:mail:ann@example.com'] } }, 1],
    [{ owner_email: 'ann@example.com' }, 1],
    [{ notify: { to: ['mail:ann@example.com'] } }, 0],
    [{ notify: { to: ['none'] } }, 0],
  ])('is a default recipient of a job with %j, and gets %i incidents for its failure', async (keys, opened) => {
    const { cluster, onCall } = await start({ ...work, ...keys });
    cluster.script = () => ({ fails: true });
    await cluster.runTo(25 * MINUTE_MS);
    expect(onCall.incidents).toEqual({ opened, open: opened });
  });
});

import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { Observer } from '../support/observer/observer.ts';
import { fewThreads, NodeProcess } from '../support/processes/node-process.ts';
import { needsProc } from '../support/processes/programs.ts';
import { EtcdServer } from '../support/services/etcd.ts';
import { waitUntil } from '../support/wait-until.ts';
import { DkronClient } from './support/dkron-client.ts';
import { createTicks, endTicks, ticksBetween } from './support/fleet/jobs.ts';
import { type Hit, judge } from './support/fleet/judge.ts';
import { leaderOf } from './support/fleet/leader.ts';

/**
 * Number of leaders that are killed. `npm run campaign failover` kills more of them, and prints how late jobs have
 * started.
 */
const times = Number(process.env.FAILOVER_TIMES ?? '1');
const perSecond = Number(process.env.FAILOVER_PER_SECOND ?? '10');
const storedJobs = Number(process.env.FAILOVER_STORED ?? '0');
const signal = (process.env.FAILOVER_SIGNAL ?? 'SIGKILL') as NodeJS.Signals;
/** With SIGSTOP, the time for which the leader is suspended. */
const frozenMs = Number(process.env.FAILOVER_FROZEN_MS ?? '5000');
/** The etcd server that stores the log. Null if the servers store it themselves. */
const etcd = process.env.FAILOVER_LOG === 'etcd' ? new EtcdServer() : null;
const nearMs = 5_000;
const isCampaign = process.env.FAILOVER_TIMES !== undefined;

describe('three servers whose leader is killed', needsProc, () => {
  let nodes: readonly NodeProcess[] = [];
  let folder = '';
  let observer: Observer;

  beforeAll(async () => {
    folder = await mkdtemp(path.join(tmpdir(), 'carillon-failover-'));
    observer = new Observer(folder);
    await etcd?.start();
    const flags = [...(etcd?.flags ?? []), ...(isCampaign ? [] : [fewThreads])];
    nodes = await NodeProcess.startCluster({ servers: 3, flags });
  }, 120_000);

  afterAll(async () => {
    await Promise.all(nodes.map((node) => node.dispose()));
    await etcd?.stop();
    observer.close();
    await rm(folder, { recursive: true, force: true });
  });

  const others = (than: NodeProcess): readonly NodeProcess[] => nodes.filter((node) => node !== than);

  it('when the leader is killed, each due run is launched exactly once, or recorded as missed or skipped', {
    timeout: 120_000 + times * 60_000,
  }, async () => {
    const first = await leaderOf(nodes);
    for (let at = 0; at < storedJobs; at += 1) {
      await new DkronClient(first).create({ name: `stored${at}`, schedule: '@yearly', tags: { dc: 'dc1:1' } });
    }
    const ticks = await createTicks(others(first)[0] ?? first, observer, perSecond);
    const fromMs = Math.ceil(Date.now() / 1_000) * 1_000 + 1_000;
    const hits: Hit[] = [];
    for (let death = 0; death < times; death += 1) {
      const victim = await leaderOf(nodes);
      const startsBefore = observer.starts.length;
      await waitUntil(() => observer.starts.length >= startsBefore + perSecond * 2, {
        what: 'jobs start',
        deadlineMs: 30_000,
      });
      const hit = { node: victim.name, fromMs: Date.now(), toMs: Number.POSITIVE_INFINITY };
      hits.push(hit);
      const suspension = signal === 'SIGSTOP' ? freeze(victim) : null;
      if (suspension === null) await victim.stop(signal);
      const next = await leaderOf(others(victim));
      expect(next).not.toBe(victim);
      const after = observer.starts.length;
      await waitUntil(() => observer.starts.length >= after + perSecond, {
        what: 'jobs start again',
        deadlineMs: 30_000,
      });
      if (suspension === null) await victim.boot();
      await suspension;
      hit.toMs = Date.now();
    }
    const due = ticksBetween(ticks, fromMs, Date.now() - 1_000);
    const asked = await leaderOf(nodes);
    await endTicks(asked, ticks);
    expect((await judge(asked, observer, due, hits)).slice(0, 20)).toEqual([]);
    if (isCampaign) report(observer.starts, hits);
  });

  /** Suspends a node. This uses a real delay, because the fault lasts for a certain time. */
  async function freeze(node: NodeProcess): Promise<void> {
    process.kill(node.pid, 'SIGSTOP');
    await pause(frozenMs);
    process.kill(node.pid, 'SIGCONT');
  }
});

/** Prints how late jobs have started around each fault, and for how long no job has started. */
function report(starts: Observer['starts'], hits: readonly Hit[]): void {
  const print = (what: string, ofDeath: (fromMs: number) => number): void => {
    const values = hits.map(({ fromMs }) => ofDeath(fromMs)).sort((one, other) => one - other);
    const median = values[Math.floor(values.length / 2)];
    console.log(`${what}, in ms: median ${median}, maximum ${values.at(-1)}; all values: ${values.join(' ')}`);
  };
  console.log(`${hits.length} leaders were killed, stopped or suspended`);
  print('longest delay of a start', (fromMs) => {
    const near = starts.filter(({ scheduledAtMs }) => Math.abs((scheduledAtMs ?? 0) - fromMs) < nearMs);
    return Math.max(...near.map(({ atMs, scheduledAtMs }) => atMs - (scheduledAtMs ?? 0)));
  });
  print('longest time without a start', (fromMs) => {
    const times = starts.map(({ atMs }) => atMs).sort((one, other) => one - other);
    return Math.max(
      ...times.map((atMs, at) => (Math.abs(atMs - fromMs) < nearMs ? (times[at + 1] ?? atMs) - atMs : 0)),
    );
  });
}

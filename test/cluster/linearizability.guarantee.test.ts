import { spawnSync } from 'node:child_process';
import path from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { afterEach, describe, expect, it } from 'vitest';
import { Prng } from '../../bench/support/prng.ts';
import { JobHistory } from '../support/linearizability/job-history.ts';
import { NodeProcess } from '../support/processes/node-process.ts';
import { needs } from '../support/processes/programs.ts';
import { runSeed } from '../support/seed.ts';
import { EtcdServer } from '../support/services/etcd.ts';
import { TemporaryFolder } from '../support/temporary-folder.ts';
import { cut, freeze, kill } from './support/fleet/faults.ts';
import { Fleet } from './support/fleet/fleet.ts';
import { leaderOf } from './support/fleet/leader.ts';

/** Set by `npm run campaign linearizability`. */
const given = process.env;
const log = given.LINEARIZABILITY_LOG ?? 'own';
const seed = runSeed;
const rounds = Number(given.LINEARIZABILITY_ROUNDS ?? '1');
const comparesPorcupine = given.LINEARIZABILITY_PORCUPINE === '1';

const clients = 6;
const secondMs = 1_000;
/** If a client gets no response within this time, it continues with its next request, usually to another server. */
const answerWithinMs = 3 * secondMs;
const calmMs = 2 * secondMs;
const timeout = 300_000 + rounds * 120_000;

/**
 * Several clients create, change, delete and read the same jobs on all servers, until `isOver` returns true. Each
 * client sends one request at a time.
 */
async function useJobs(servers: readonly NodeProcess[], history: JobHistory, isOver: () => boolean): Promise<void> {
  const random = new Prng(seed);
  const client = async (): Promise<void> => {
    while (!isOver()) {
      const server = servers[random.below(servers.length)];
      if (server === undefined) throw new Error('there must be servers');
      const { request, returned } = history.begin();
      try {
        const { status, text } = await server.request(request, { timeoutMs: answerWithinMs });
        returned(status, text);
      } catch {
        returned(null, '');
        // The server may be down for a while.
        await pause(100);
      }
    }
  };
  await Promise.all(Array.from({ length: clients }, client));
}

/** Checks the same histories with Porcupine. */
function expectPorcupineAgrees(history: JobHistory): void {
  const folder = new TemporaryFolder();
  folder.write('histories.json', Object.fromEntries(history.jobs));
  const cwd = path.join(import.meta.dirname, 'support/porcupine');
  const file = path.join(folder.path, 'histories.json');
  const { status, stdout, stderr } = spawnSync('go', ['run', '.', file], { cwd, encoding: 'utf8' });
  folder.remove();
  console.log(`Porcupine: ${stdout.trim()}`);
  expect(status, stderr).toBe(0);
}

describe('changes and consistent reads of three servers are linearizable', () => {
  const ends: (() => Promise<void>)[] = [];
  afterEach(async () => {
    for (const end of ends.splice(0).reverse()) await end();
  }, 60_000);

  /** `strike` is one round of faults. */
  const judge = async (servers: readonly NodeProcess[], strike: () => Promise<void>): Promise<void> => {
    const history = new JobHistory(new Prng(seed), () => performance.now(), 'shell');
    let isOver = false;
    const using = useJobs(servers, history, () => isOver);
    try {
      for (let round = 0; round < rounds; round += 1) {
        await strike();
        await pause(calmMs);
      }
    } finally {
      isOver = true;
      await using;
    }
    console.log([...history.counts].map(([what, times]) => `${what}: ${times}`).join(', '));
    expect(history.check()).toEqual([]);
    for (const served of ['set 201', 'toggle 200', 'delete 200', 'read 200'])
      expect(history.counts.get(served) ?? 0, served).toBeGreaterThan(5);
    if (comparesPorcupine) expectPorcupineAgrees(history);
  };

  it.runIf(log === 'own')(
    'changes and reads are linearizable while the leader is cut off, frozen and killed',
    { ...needs('ip'), timeout },
    async ({ skip }) => {
      const fleet = await Fleet.start({ servers: 3, flags: ['--raft-multiplier=2'] });
      if (typeof fleet === 'string') return skip(fleet);
      ends.push(() => fleet.dispose());
      const random = new Prng(seed);
      await judge(fleet.servers, async () => {
        for (const fault of [cut(5 * secondMs, 'both'), freeze(5 * secondMs), kill]) {
          await fault(fleet, await fleet.leader(), random);
        }
      });
    },
  );

  it.runIf(log === 'etcd')(
    'changes and reads are linearizable while etcd is killed and the leader is frozen',
    { ...needs('etcd'), timeout },
    async () => {
      const etcd = new EtcdServer();
      ends.push(() => etcd.stop());
      await etcd.start();
      const servers = await NodeProcess.startCluster({ servers: 3, flags: etcd.flags });
      ends.push(async () => void (await Promise.all(servers.map((server) => server.dispose()))));
      await judge(servers, async () => {
        await etcd.kill();
        await pause(3 * secondMs);
        await etcd.start();
        const leader = await leaderOf(servers);
        process.kill(leader.pid, 'SIGSTOP');
        await pause(5 * secondMs);
        process.kill(leader.pid, 'SIGCONT');
        const next = await leaderOf(servers);
        await next.kill();
        await next.boot();
      });
    },
  );
});

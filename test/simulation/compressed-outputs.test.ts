import { expect, it } from 'vitest';
import { jobName } from '../../src/common/units.ts';
import { StateReader } from '../../src/state/machine/state-reader.ts';
import { hasSucceeded } from '../../src/state/runs/results/run-results.ts';
import { Fleet } from './support/fleet.ts';
import { storeOf } from './support/upgraded-fleet.ts';

it.each([false, true])(
  'each server stores a long output compressed, and reads it unchanged (with etcd: %s)',
  (isInEtcd) => {
    const fleet = new Fleet(1, { servers: 3, agents: 1, isInEtcd });
    const output = 'one more line\n'.repeat(1_000);
    const job = {
      name: 'a',
      schedule: '@every 2s',
      tags: { kind: 'agent' },
      executor: 'simulated',
      executor_config: { output },
    };
    fleet.simulation.runFor(5_000);
    fleet.request(fleet.awaitLeader(), 'POST', '/v1/jobs', JSON.stringify(job));
    const compressionAfter = (ms: number): ReadonlySet<boolean> => {
      fleet.simulation.runFor(ms);
      const stored = fleet.servers.flatMap((server) => {
        const reader = new StateReader(storeOf(server));
        const ended = reader.attemptsOfJob(jobName('a')).filter(hasSucceeded);
        for (const attempt of ended) expect(Buffer.from(reader.output(attempt)).toString()).toBe(output);
        return ended;
      });
      return new Set(stored.map(({ compressedBytes }) => compressedBytes !== undefined));
    };
    expect(compressionAfter(5_000)).toEqual(new Set([true]));
  },
  120_000,
);

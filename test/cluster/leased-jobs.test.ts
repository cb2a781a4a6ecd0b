import { spawnSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { fewThreads, type NodeProcess, withNode } from '../support/processes/node-process.ts';
import { needsProc } from '../support/processes/programs.ts';
import { waitUntil } from '../support/wait-until.ts';
import { DkronClient } from './support/dkron-client.ts';
import { endProcesses, processesWith } from './support/marked-processes.ts';

const jobs = ['forbid', 'queue', 'limited', 'pooled', 'allow', 'unlimited'];

/** Returns the command line of the node's guard, or undefined if it has none. */
function guardOf({ pid }: NodeProcess): readonly string[] | undefined {
  const commands = readdirSync('/proc').map((name) => {
    try {
      const parent = /^PPid:\s*(\d+)$/m.exec(readFileSync(`/proc/${name}/status`, 'utf8'))?.[1];
      return Number(parent) === pid ? readFileSync(`/proc/${name}/cmdline`, 'utf8').split('\0') : [];
    } catch {
      return [];
    }
  });
  return commands.find((words) => words.includes('carillon-guard'));
}

describe('the guard of a node', needsProc, () => {
  it.each(['killed', 'frozen'] as const)(
    'stops the jobs of a %s node whose concurrency is limited, and no others',
    {
      timeout: 90_000,
    },
    async (how) => {
      await withNode({ flags: [fewThreads] }, async (node) => {
        const dkron = new DkronClient(node);
        const markOf = (job: string): string => `GUARDED=${how}-${node.httpPort}-${job}`;
        const running = (): readonly string[] => jobs.filter((job) => processesWith(markOf(job)).length > 0);
        const begin = async (job: string, rules: object): Promise<void> => {
          const executor_config = { command: 'sleep 1000', env: markOf(job) };
          await dkron.create({ name: job, executor_config, ...rules });
          await dkron.run(job);
        };
        try {
          await begin('allow', { concurrency: 'allow' });
          await node.request({ method: 'PUT', path: '/v1/pools/unlimited', body: '{"size": 1}' });
          await dkron.create({ name: 'unlimited', pool: 'unlimited' });
          await node.request({ method: 'DELETE', path: '/v1/pools/unlimited' });
          await begin('unlimited', { pool: 'unlimited' });
          await waitUntil(() => running().length === 2, { what: 'the jobs without a limit run' });
          expect(guardOf(node)).toBeUndefined();
          await node.request({ method: 'PUT', path: '/v1/pools/small', body: '{"size": 2}' });
          await begin('forbid', { concurrency: 'forbid' });
          await begin('queue', { concurrency: 'queue' });
          await begin('limited', { max_executions: 1 });
          await begin('pooled', { pool: 'small' });
          await waitUntil(() => running().length === jobs.length, {
            what: 'all jobs run',
            seen: () => running().join(),
          });
          const words = guardOf(node) ?? [];
          // The guard waits until the lease has ended. What it starts then is in its arguments, and is started here.
          const [program = '', ...args] = words.slice(words.indexOf('carillon-guard') + 2, -1);
          if (how === 'killed') await node.kill();
          else process.kill(node.pid, 'SIGSTOP');
          expect(spawnSync(program, args, { encoding: 'utf8' })).toMatchObject({ status: 0, stderr: '' });
          expect(running()).toEqual(['allow', 'unlimited']);
        } finally {
          if (node.running) process.kill(node.pid, 'SIGCONT');
          endProcesses(jobs.flatMap((job) => processesWith(markOf(job))));
        }
      });
    },
  );
});

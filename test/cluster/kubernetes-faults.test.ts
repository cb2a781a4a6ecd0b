import { readFileSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { Prng } from '../../bench/support/prng.ts';
import { fewThreads, NodeProcess } from '../support/processes/node-process.ts';
import { needs } from '../support/processes/programs.ts';
import { runSeed } from '../support/seed.ts';
import { KubernetesCluster, kubernetesPrograms } from '../support/services/kubernetes.ts';
import { waitUntil } from '../support/wait-until.ts';
import { DkronClient, isRunning } from './support/dkron-client.ts';
import { leaderOf } from './support/fleet/leader.ts';

/** Set by `npm run campaign kubernetes-faults`. Otherwise the test is skipped, because it takes several minutes. */
const faults = Number(process.env.KUBERNETES_FAULTS ?? '0');
const jobs = ['a', 'b', 'c', 'd'];
const random = new Prng(runSeed);

it.runIf(faults > 0)(
  'no Kubernetes job is doubled, lost or left behind while processes are killed',
  { ...needs(...kubernetesPrograms), timeout: 3_600_000 },
  async () => {
    const cluster = await KubernetesCluster.start();
    const flags = ['--kubernetes=only', `--kubernetes-config=${cluster.kubeconfig}`];
    const nodes = await NodeProcess.startCluster({
      servers: 3,
      agents: 2,
      flags: [fewThreads],
      ownOptions: (name) => (name.startsWith('a') ? { flags } : {}),
    });
    try {
      const [agents, servers] = [nodes.filter(({ isAgent }) => isAgent), nodes.filter(({ isAgent }) => !isAgent)];
      const dkron = new DkronClient({
        request: (request, options) => {
          const server = servers.find(({ running }) => running);
          return server!.request(request, options);
        },
      });
      const log = path.join(cluster.folder.path, 'runs');
      const command = `echo "begin $CARILLON_EXECUTION_ID" >> ${log}; echo 1; sleep $(($$ % 7)); echo 2; echo "end $CARILLON_EXECUTION_ID" >> ${log}`;
      const job = { executor: 'kubernetes', executor_config: { image: 'busybox', command }, concurrency: 'forbid' };
      for (const name of jobs) await dkron.create({ ...job, name, schedule: '@every 3s' });

      const killNode = async (node: NodeProcess): Promise<void> => {
        await node.kill();
        await pause(random.below(8_000));
        await node.boot();
      };
      const killProgram = async (program: Parameters<KubernetesCluster['killProgram']>[0]): Promise<void> => {
        await cluster.killProgram(program);
        await pause(random.below(5_000));
        await cluster.startProgram(program);
      };
      const kinds: Readonly<Record<string, () => Promise<void>>> = {
        agent: () => killNode(agents[random.below(agents.length)]!),
        leader: async () => {
          const leader = await leaderOf(servers);
          await killNode(leader);
        },
        'API server': () => killProgram('kube-apiserver'),
        'controller manager': () => killProgram('kube-controller-manager'),
      };
      for (let count = 0; count < faults; count += 1) {
        await pause(random.below(6_000));
        const [name, kill] = Object.entries(kinds)[count % 4]!;
        process.stdout.write(`${new Date().toISOString()} kills the ${name}\n`);
        await kill();
      }

      for (const name of jobs) await dkron.create({ ...job, name, schedule: '@manually' });
      const all = async () => (await Promise.all(jobs.map((name) => dkron.executions(name)))).flat();
      await waitUntil(async () => !(await all()).some(isRunning), {
        what: 'all runs have ended',
        deadlineMs: 180_000,
        intervalMs: 500,
        seen: () => nodes.map(({ log: printed }) => printed.slice(-5_000)).join('\n'),
      });
      const attempts = await all();
      const lines = readFileSync(log, 'utf8').trim().split('\n');
      process.stdout.write(`${attempts.length} runs, ${attempts.filter(({ success }) => !success).length} failed\n`);
      const failed = attempts.filter(({ success, output }) => !success || !/(?:^|\n)1\n2\n$/.test(output ?? ''));
      expect(failed.map(({ id, output }) => `${id}: ${output}`)).toEqual([]);
      const expected = attempts.flatMap(({ id }) => [`begin ${id}`, `end ${id}`]);
      expect(lines.toSorted()).toEqual(expected.toSorted());
      const left = async () => [
        ...(await cluster.list('/apis/batch/v1/jobs')),
        ...(await cluster.list('/api/v1/pods')),
      ];
      let objects: unknown[] = [];
      const isClean = async (): Promise<boolean> => {
        objects = await left();
        return objects.length === 0;
      };
      await waitUntil(isClean, {
        what: 'nothing is left behind',
        deadlineMs: 60_000,
        intervalMs: 500,
        seen: () => JSON.stringify(objects),
      });
    } catch (error) {
      for (const { name, log } of nodes) console.error(`--- log of node ${name}\n${log.slice(-10_000)}`);
      throw error;
    } finally {
      await Promise.all(nodes.map((node) => node.dispose()));
      await cluster.stop();
    }
  },
);

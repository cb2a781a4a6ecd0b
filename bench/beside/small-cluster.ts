import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { setTimeout as pause } from 'node:timers/promises';
import type { Effort } from '../frame/effort.ts';
import { Scope } from '../frame/scope.ts';
import { median } from '../frame/statistics.ts';
import type { Experiment, Suite } from '../frame/suite.ts';
import { Bursts } from '../support/bursts.ts';
import { openPool } from '../support/http.ts';
import { clientConnections, createJobs } from '../support/jobs.ts';
import { NodeProcess } from '../support/node-process.ts';
import { anonymousMegabytes, processorSeconds } from '../support/processes.ts';
import { type Contender, type Lineup, prepareEach, Rounds } from './contenders.ts';
import { killedLeader } from './failover.ts';
import { httpJob, onOneNode } from './launches.ts';
import { ThreeServers } from './three-servers.ts';
import { waitsBetweenLaunches } from './waits.ts';
import { idleServers, type ServersOf, scatteredLaunches } from './wake-ups.ts';

const secondMs = 1_000;

export const smallClusterBeside = (lineup: Lineup): Suite => ({
  name: 'small-cluster',
  about: 'what three servers with launches at scattered times cost, and how long their clients wait',
  isOptional: true,
  async open(scope, effort) {
    const serversOf = await prepareEach(lineup, (one) => ThreeServers.start(scope, one));
    return [
      ...[idleServers, scatteredLaunches, waitsBetweenLaunches, bursts].map((make) => make(lineup, serversOf, effort)),
      killedLeader(scope, lineup, effort),
      httpMemory(scope, lineup, effort),
    ];
  },
});

function bursts(lineup: Lineup, serversOf: ServersOf, effort: Effort): Experiment {
  const count = effort.amount(1_000, 20);
  const work = { tags: onOneNode, executor: 'shell', executor_config: { command: '/usr/bin/true' } };
  return {
    type: 'experiment',
    name: `three servers, ${count} shell jobs at the same time`,
    async run() {
      const burstsOf = await prepareEach(lineup, (one) => Bursts.start(serversOf(one).leader, 'burst', count, work));
      const rounds = await Rounds.run(lineup, effort.amount(3, 1), (one) => burstsOf(one).ratePerSecond(work));
      return { readings: rounds.readings('launches', 'per second', (perSecond) => perSecond), curves: [] };
    },
  };
}

/** Only counts requests. `HttpObserver` needs uWebSockets.js, whose binary for Node.js 24 requires a recent glibc. */
async function startTarget(scope: Scope) {
  const server = createServer((_, response) => {
    target.requests += 1;
    response.end('done');
  });
  const target = { requests: 0, urlOf: () => `http://127.0.0.1:${(server.address() as AddressInfo).port}/` };
  scope.defer(() => server.close().closeAllConnections());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return target;
}

function httpMemory({ parentDirectory }: Scope, lineup: Lineup, effort: Effort): Experiment {
  const count = effort.amount(250, 2);
  const [warmSeconds, seconds] = [effort.amount(180, 1), effort.amount(60, 2)];
  const measure = async ({ name, program }: Contender) => {
    const scope = new Scope(parentDirectory);
    try {
      const target = await startTarget(scope);
      const { url, pid } = await NodeProcess.start(scope, program);
      const jobs = Array.from({ length: count }, (_, at) => httpJob(target, `each-second-${at}`));
      await createJobs(openPool(scope, url, clientConnections), jobs);
      await pause(warmSeconds * secondMs);
      target.requests = 0;
      const [usedBefore, begunAt] = [processorSeconds([pid]), performance.now()];
      const megabytes: number[] = [];
      while (megabytes.length < seconds) megabytes.push(await pause(secondMs).then(() => anonymousMegabytes([pid])));
      const started = target.requests;
      if (started === 0) throw new Error(`${name} started no jobs`);
      const perSecond = (started * secondMs) / (performance.now() - begunAt);
      return { megabytes, perSecond, cpuMs: ((processorSeconds([pid]) - usedBefore) * secondMs) / started };
    } finally {
      await scope.close();
    }
  };
  return {
    type: 'experiment',
    name: `one server, ${count} HTTP jobs at each full second, after ${warmSeconds} s`,
    async run() {
      const rounds = await Rounds.run(lineup, 1, measure);
      const readings = [
        rounds.readings('started', 'per second', ({ perSecond }) => perSecond),
        rounds.readings('CPU time per launch', 'ms', ({ cpuMs }) => cpuMs),
        rounds.readings('memory, p50', 'MB', ({ megabytes }) => median(megabytes)),
        rounds.readings('memory, maximum', 'MB', ({ megabytes }) => Math.max(...megabytes)),
      ];
      return { readings: readings.flat(), curves: [] };
    },
  };
}

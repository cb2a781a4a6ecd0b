import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { setTimeout as pause } from 'node:timers/promises';
import type { Effort } from '../frame/effort.ts';
import { Scope } from '../frame/scope.ts';
import { median } from '../frame/statistics.ts';
import type { Experiment, Suite } from '../frame/suite.ts';
import { openPool } from '../support/http.ts';
import { clientConnections, createJobs } from '../support/jobs.ts';
import { NodeProcess } from '../support/node-process.ts';
import { anonymousMegabytes, processorSeconds } from '../support/processes.ts';
import { type Contender, type Lineup, Rounds } from './contenders.ts';
import { httpJob } from './launches.ts';

const secondMs = 1_000;

export const busyServerBeside = (lineup: Lineup): Suite => ({
  name: 'busy-server',
  about: 'the memory of a server that has launched many HTTP jobs for some minutes',
  isOptional: true,
  open: async (scope, effort) => [httpMemory(scope, lineup, effort)],
});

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
  const [warmSeconds, seconds] = [effort.amount(180, 1), effort.amount(30, 2)];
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
      const rounds = await Rounds.runTogether(lineup, measure);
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

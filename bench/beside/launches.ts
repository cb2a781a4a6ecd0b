import { setTimeout as pause } from 'node:timers/promises';
import { limits } from '../../src/executors/shell/executor.ts';
import { ShellSlots } from '../baselines/shell-slots.ts';
import type { Effort } from '../frame/effort.ts';
import type { Findings, Reading } from '../frame/reading.ts';
import { Scope } from '../frame/scope.ts';
import { percentile } from '../frame/statistics.ts';
import type { Experiment, Suite } from '../frame/suite.ts';
import { coresOf, nextSecondMs, type Round as RawRound, rawEachSecond, spanOfSeconds } from '../lateness/rounds.ts';
import { Observer } from '../observer/observer.ts';
import type { SeenStart } from '../observer/protocol.ts';
import { openPool } from '../support/http.ts';
import { clientConnections, createJobs, type JobBody } from '../support/jobs.ts';
import { NodeProcess } from '../support/node-process.ts';
import { anonymousMegabytes } from '../support/processes.ts';
import { latenessCurves } from '../support/starts.ts';
import { type Contender, type Pair, Rounds } from './contenders.ts';
import { type CountedSeconds, latenessEachSecond } from './each-second.ts';

const secondMs = 1_000;
const settleMs = 1_000;
/** A start that is later than this is assigned to a later second anyway. */
const listenOnMs = 2_000;
const startedWithinMs = 60_000;

export const launchesBeside = (pair: Pair): Suite => ({
  name: 'launches',
  about: 'shell jobs that are due at every full second, on a new server for each measurement, observed from outside',
  async open(scope, effort) {
    const rates = effort.isSmoke ? [5] : [200, 400];
    return rates.map((perSecond) => atRate(scope, pair, perSecond, effort));
  },
});

interface Round {
  readonly lateness: readonly number[];
  readonly startedPercent: number;
  readonly cores: number;
  readonly megabytes: number;
}

function atRate(scope: Scope, pair: Pair, perSecond: number, effort: Effort): Experiment {
  return {
    type: 'experiment',
    name: `${perSecond} jobs each second`,
    async run(): Promise<Findings> {
      const measureOne = (one: Contender): Promise<Round> => measure(scope.parentDirectory, one, perSecond, effort);
      const rounds = await Rounds.run(pair, effort.amount(2, 1), measureOne);
      const raw = await rawRound(scope.parentDirectory, perSecond, effort);
      const kinds = [pair.ours, pair.other].map((one) => ({
        name: one.name,
        values: rounds.of(one).flatMap(({ lateness }) => lateness),
      }));
      const besideRaw = (reading: Reading, value: number): Reading => ({
        ...reading,
        baseline: { contender: 'raw shells', value },
      });
      const p50 = rounds.reading('delay, p50', 'ms', ({ lateness }) => percentile(lateness, 50));
      const p99 = rounds.reading('delay, p99', 'ms', ({ lateness }) => percentile(lateness, 99));
      const busy = rounds.reading('processor use', 'cores', ({ cores }) => cores);
      return {
        readings: [
          rounds.reading('started', 'percent', ({ startedPercent }) => startedPercent),
          p50,
          besideRaw(p50, percentile(raw.values, 50)),
          p99,
          besideRaw(p99, percentile(raw.values, 99)),
          busy,
          besideRaw(busy, raw.cores),
          rounds.reading('memory', 'MB', ({ megabytes }) => megabytes),
        ],
        curves: [
          latenessCurves(`${perSecond} shell jobs at each full second`, [
            ...kinds,
            { name: 'raw', values: raw.values },
          ]),
        ],
      };
    },
  };
}

/** Runs the same commands with a timer and shells, which know the due time of each command. */
async function rawRound(directory: string, perSecond: number, effort: Effort): Promise<RawRound> {
  const scope = new Scope(directory);
  try {
    const world = { observer: new Observer(scope, 0), slots: new ShellSlots(scope, limits.shellPoolSize) };
    const names = Array.from({ length: perSecond }, (_, at) => `raw-${at}`);
    return await rawEachSecond(world, names, { warmSeconds: effort.amount(10, 0), seconds: effort.amount(15, 2) });
  } finally {
    await scope.close();
  }
}

/** The tags make it run on one of the nodes, with a syntax that both programs support. */
export const eachSecondJob = (observer: Observer, name: string): JobBody => ({
  name,
  schedule: '* * * * * *',
  tags: { dc: 'dc1:1' },
  executor: 'shell',
  executor_config: { shell: 'true', command: observer.echoName(name) },
});

async function measure(directory: string, contender: Contender, perSecond: number, effort: Effort): Promise<Round> {
  const scope = new Scope(directory);
  try {
    const node = await NodeProcess.start(scope, contender.program);
    const observer = new Observer(scope, 0);
    const jobs = Array.from({ length: perSecond }, (_, at) => eachSecondJob(observer, `each-second-${at}`));
    await createJobs(openPool(scope, node.url, clientConnections), jobs);
    const seconds = effort.amount(15, 2);
    const fromMs = nextSecondMs(settleMs + effort.amount(10, 0) * secondMs);
    const cores = await coresOf([node.pid], false, spanOfSeconds(fromMs, seconds));
    const megabytes = anonymousMegabytes([node.pid]);
    const lateness = await latenessSeen(observer, { fromMs, untilMs: fromMs + seconds * secondMs });
    if (lateness.length === 0) throw new Error(`${contender.name} started no jobs`);
    return { lateness, startedPercent: (100 * lateness.length) / (perSecond * seconds), cores, megabytes };
  } finally {
    await scope.close();
  }
}

/** Collects starts until some time after the last second, and at least until anything has started. */
async function latenessSeen(observer: Observer, counted: CountedSeconds): Promise<readonly number[]> {
  const starts: SeenStart[] = [];
  for (let waitedMs = 0; ; waitedMs += listenOnMs) {
    await pause(listenOnMs);
    starts.push(...(await observer.hear()));
    const lateness = latenessEachSecond(starts, counted);
    if (lateness.length > 0 || waitedMs > startedWithinMs) return lateness;
  }
}

import { limits } from '../../src/executors/shell/executor.ts';
import { ShellSlots } from '../baselines/shell-slots.ts';
import type { Effort } from '../frame/effort.ts';
import type { Findings, Reading } from '../frame/reading.ts';
import type { Scope } from '../frame/scope.ts';
import { median, percentile } from '../frame/statistics.ts';
import type { Suite } from '../frame/suite.ts';
import { rawEachSecond } from '../lateness/rounds.ts';
import { HttpObserver } from '../observer/http-observer.ts';
import { Observer } from '../observer/observer.ts';
import type { JobBody } from '../support/jobs.ts';
import { latenessCurves } from '../support/starts.ts';
import { barePool, experimentSuite, type Pair, type Rounds } from './contenders.ts';
import { firstStartMs, latenessEachSecond } from './each-second.ts';
import { measuredSeconds, type SteadyRound, steadyRounds } from './steady-jobs.ts';

const secondMs = 1_000;

/** These tags make a job run on one of the nodes, with a syntax that both programs support. */
const onOneNode = { dc: 'dc1:1' };

export const eachSecondJob = (observer: Observer, name: string): JobBody => ({
  name,
  schedule: '* * * * * *',
  tags: onOneNode,
  executor: 'shell',
  executor_config: { shell: 'true', command: observer.echoName(name) },
});

const namesOf = (count: number): readonly string[] => Array.from({ length: count }, (_, at) => `each-second-${at}`);

export const launchesBeside = (pair: Pair): Suite =>
  experimentSuite('launches', 'shell jobs that are due at every full second, in the steady state', (scope, effort) => {
    const count = effort.amount(100, 2);
    return { name: `${count} shell jobs at each full second`, run: () => shellJobs(scope, pair, count, effort) };
  });

async function shellJobs(scope: Scope, pair: Pair, count: number, effort: Effort): Promise<Findings> {
  const observer = new Observer(scope, 0);
  const names = namesOf(count);
  const jobs = names.map((name) => eachSecondJob(observer, name));
  const rounds = await steadyRounds(
    scope,
    pair,
    { servers: 1, jobs, isSpread: false, hear: () => observer.hear() },
    effort,
  );
  const world = { observer, slots: new ShellSlots(scope, limits.shellPoolSize) };
  const raw = await rawEachSecond(world, names, { warmSeconds: effort.amount(2, 0), seconds: effort.amount(8, 2) });
  const besideRaw = (reading: Reading, value: number): readonly Reading[] => [
    reading,
    { ...reading, baseline: { contender: barePool, value } },
  ];
  const delay = (percent: number): readonly Reading[] =>
    besideRaw(
      rounds.reading(`delay, p${percent}`, 'ms', (round) => percentile(latenessIn(round), percent)),
      percentile(raw.values, percent),
    );
  const kinds = [pair.ours, pair.other].map((one) => ({ name: one.name, values: rounds.of(one).flatMap(latenessIn) }));
  return {
    readings: [
      started(rounds),
      rounds.reading('delay of the first start', 'ms', (round) => firstStartMs(round.starts, round)),
      ...delay(50),
      ...delay(99),
      ...besideRaw(cpuTime(rounds), (raw.cores * secondMs) / count),
      memory(rounds),
    ],
    curves: [
      latenessCurves(`${count} shell jobs at each full second`, [...kinds, { name: barePool, values: raw.values }]),
    ],
  };
}

export const httpJobsBeside = (pair: Pair): Suite =>
  experimentSuite('http-jobs', 'HTTP jobs that are due at every full second, in the steady state', (scope, effort) => {
    // Dkron's cost per run grows with all stored runs, so twice as many jobs take four times as long to prepare.
    const count = effort.amount(100, 2);
    return { name: `${count} HTTP jobs at each full second`, run: () => httpJobs(scope, pair, count, effort) };
  });

async function httpJobs(scope: Scope, pair: Pair, count: number, effort: Effort): Promise<Findings> {
  const observer = new HttpObserver(scope);
  const jobs = namesOf(count).map((name) => ({
    name,
    tags: onOneNode,
    executor: 'http',
    executor_config: { method: 'GET', url: observer.urlOf(name), expectCode: '200' },
  }));
  const rounds = await steadyRounds(
    scope,
    pair,
    { servers: 1, jobs, isSpread: false, hear: () => observer.hear() },
    effort,
  );
  const p99 = rounds.reading('delay, p99', 'ms', (round) => percentile(latenessIn(round), 99));
  return { readings: [started(rounds), p99, cpuTime(rounds), memory(rounds)], curves: [] };
}

export const threeServersBeside = (pair: Pair): Suite =>
  experimentSuite(
    'three-servers',
    'shell jobs that are due one after the other, in the steady state',
    (scope, effort) => {
      const count = effort.amount(40, 2);
      return {
        name: `three servers, ${count} shell jobs a second, each at another instant`,
        run: () => spreadJobs(scope, pair, count, effort),
      };
    },
  );

async function spreadJobs(scope: Scope, pair: Pair, count: number, effort: Effort): Promise<Findings> {
  const observer = new Observer(scope, 0);
  // A hundred runs for each of these jobs would take minutes to create.
  const jobs = namesOf(count * measuredSeconds(effort)).map((name) => ({
    ...eachSecondJob(observer, name),
    retention: { count: 1 },
  }));
  const rounds = await steadyRounds(
    scope,
    pair,
    { servers: 3, jobs, isSpread: true, hear: () => observer.hear() },
    effort,
  );
  // Shows whether the launches were really spread.
  const gap = rounds.reading('time between two starts, p50', 'ms', ({ starts }) => {
    const times = starts.map(({ atMs }) => atMs).sort((a, b) => a - b);
    return median(times.slice(1).map((atMs, at) => atMs - (times[at] ?? atMs)));
  });
  return { readings: [started(rounds), gap, cpuTime(rounds), memory(rounds)], curves: [] };
}

const latenessIn = (round: SteadyRound): readonly number[] => latenessEachSecond(round.starts, round);

const started = (rounds: Rounds<SteadyRound>): Reading =>
  rounds.reading('started', 'percent', ({ startedPercent }) => startedPercent);
const cpuTime = (rounds: Rounds<SteadyRound>): Reading =>
  rounds.reading('CPU time per launch', 'ms', ({ cpuMsPerLaunch }) => cpuMsPerLaunch);
const memory = (rounds: Rounds<SteadyRound>): Reading => rounds.reading('memory', 'MB', ({ megabytes }) => megabytes);

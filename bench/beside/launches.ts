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
import { allOf, barePool, experimentSuite, type Lineup, type Rounds, withBarePool } from './contenders.ts';
import { firstStartMs, latenessEachSecond } from './each-second.ts';
import { measuredSeconds, type SteadyRound, steadyRounds } from './steady-jobs.ts';

const secondMs = 1_000;

/** These tags make a job run on one of the nodes, with a syntax that both programs support. */
export const onOneNode = { dc: 'dc1:1' };

export const eachSecondJob = (observer: Observer, name: string): JobBody => ({
  name,
  schedule: '* * * * * *',
  tags: onOneNode,
  executor: 'shell',
  executor_config: { shell: 'true', command: observer.echoName(name) },
});

export const httpJob = (observer: Pick<HttpObserver, 'urlOf'>, name: string): JobBody => ({
  name,
  schedule: '* * * * * *',
  tags: onOneNode,
  executor: 'http',
  executor_config: { method: 'GET', url: observer.urlOf(name), expectCode: '200' },
});

const namesOf = (count: number): readonly string[] => Array.from({ length: count }, (_, at) => `each-second-${at}`);

export const launchesBeside = (lineup: Lineup): Suite =>
  experimentSuite('launches', 'shell jobs that are due at every full second, in the steady state', (scope, effort) => {
    const count = effort.amount(100, 2);
    return { name: `${count} shell jobs at each full second`, run: () => shellJobs(scope, lineup, count, effort) };
  });

async function shellJobs(scope: Scope, lineup: Lineup, count: number, effort: Effort): Promise<Findings> {
  const observer = new Observer(scope, 0);
  const names = namesOf(count);
  const jobs = names.map((name) => eachSecondJob(observer, name));
  const rounds = await steadyRounds(
    scope,
    lineup,
    { servers: 1, jobs, isSpread: false, hear: () => observer.hear() },
    effort,
  );
  const world = { observer, slots: new ShellSlots(scope, limits.shellPoolSize) };
  const raw = await rawEachSecond(world, names, { warmSeconds: effort.amount(2, 0), seconds: effort.amount(8, 2) });
  const delay = (percent: number): readonly Reading[] =>
    withBarePool(
      rounds.readings(`delay, p${percent}`, 'ms', (round) => percentile(latenessIn(round), percent)),
      percentile(raw.values, percent),
    );
  const kinds = allOf(lineup).map((one) => ({ name: one.name, values: rounds.of(one).flatMap(latenessIn) }));
  return {
    readings: [
      ...started(rounds),
      ...rounds.readings('delay of the first start', 'ms', (round) => firstStartMs(round.starts, round)),
      ...delay(50),
      ...delay(99),
      ...withBarePool(cpuTime(rounds), (raw.cores * secondMs) / count),
      ...memory(rounds),
    ],
    curves: [
      latenessCurves(`${count} shell jobs at each full second`, [...kinds, { name: barePool, values: raw.values }]),
    ],
  };
}

export const httpJobsBeside = (lineup: Lineup): Suite =>
  experimentSuite('http-jobs', 'HTTP jobs that are due at every full second, in the steady state', (scope, effort) => {
    // Dkron's cost per run grows with all stored runs, so twice as many jobs take four times as long to prepare.
    const count = effort.amount(100, 2);
    return { name: `${count} HTTP jobs at each full second`, run: () => httpJobs(scope, lineup, count, effort) };
  });

async function httpJobs(scope: Scope, lineup: Lineup, count: number, effort: Effort): Promise<Findings> {
  const observer = new HttpObserver(scope);
  const jobs = namesOf(count).map((name) => httpJob(observer, name));
  const rounds = await steadyRounds(
    scope,
    lineup,
    { servers: 1, jobs, isSpread: false, hear: () => observer.hear() },
    effort,
  );
  const p99 = rounds.readings('delay, p99', 'ms', (round) => percentile(latenessIn(round), 99));
  return { readings: [started(rounds), p99, cpuTime(rounds), memory(rounds)].flat(), curves: [] };
}

export const threeServersBeside = (lineup: Lineup): Suite =>
  experimentSuite(
    'three-servers',
    'shell jobs that are due one after the other, in the steady state',
    (scope, effort) => {
      const count = effort.amount(40, 2);
      return {
        name: `three servers, ${count} shell jobs a second, each at another instant`,
        run: () => spreadJobs(scope, lineup, count, effort),
      };
    },
  );

async function spreadJobs(scope: Scope, lineup: Lineup, count: number, effort: Effort): Promise<Findings> {
  const observer = new Observer(scope, 0);
  // A hundred runs for each of these jobs would take minutes to create.
  const jobs = namesOf(count * measuredSeconds(effort)).map((name) => ({
    ...eachSecondJob(observer, name),
    retention: { count: 1 },
  }));
  const rounds = await steadyRounds(
    scope,
    lineup,
    { servers: 3, jobs, isSpread: true, hear: () => observer.hear() },
    effort,
  );
  // Shows whether the launches were really spread.
  const gap = rounds.readings('time between two starts, p50', 'ms', ({ starts }) => {
    const times = starts.map(({ atMs }) => atMs).sort((a, b) => a - b);
    return median(times.slice(1).map((atMs, at) => atMs - (times[at] ?? atMs)));
  });
  return { readings: [started(rounds), gap, cpuTime(rounds), memory(rounds)].flat(), curves: [] };
}

const latenessIn = (round: SteadyRound): readonly number[] => latenessEachSecond(round.starts, round);

const started = (rounds: Rounds<SteadyRound>): readonly Reading[] =>
  rounds.readings('started', 'percent', ({ startedPercent }) => startedPercent);
const cpuTime = (rounds: Rounds<SteadyRound>): readonly Reading[] =>
  rounds.readings('CPU time per launch', 'ms', ({ cpuMsPerLaunch }) => cpuMsPerLaunch);
const memory = (rounds: Rounds<SteadyRound>): readonly Reading[] =>
  rounds.readings('memory', 'MB', ({ megabytes }) => megabytes);

import type { SystemKey } from '../frame/options.ts';
import { atLeast, atMost, type ReadingUnit, type Target } from '../frame/reading.ts';
import type { Burst, Outcome } from './burst.ts';
import { logBytes, rateLimit, slowAnswerMs } from './protocol.ts';

const defaultJobs = 20_000;

/** What a figure is computed from. */
export interface Measured {
  readonly outcome: Outcome;
  /** The outcome of the case's `reference`, with the same system. The same as `outcome` if it has none. */
  readonly reference: Outcome;
}

export interface Figure {
  readonly what: string;
  readonly unit: ReadingUnit;
  readonly value: (measured: Measured) => number;
  /** `previous` is the value of the previous release, or null if that wasn't measured. */
  readonly target?: (jobs: number, previous: number | null) => Target | null;
}

export interface MidnightCase {
  readonly name: string;
  readonly about: string;
  readonly jobs: number;
  readonly burst: Omit<Burst, 'jobs'>;
  /** Returns a second burst that figures compare with. */
  readonly reference?: (jobs: number) => Burst;
  /** Systems that lack a feature of the case, can't store its jobs, or would add nothing to its ratio. */
  readonly without?: readonly SystemKey[];
  readonly figures: readonly Figure[];
}

const figure = (what: string, unit: ReadingUnit, value: (outcome: Outcome) => number): Figure => ({
  what,
  unit,
  value: ({ outcome }) => value(outcome),
});
const withTarget = (base: Figure, target: Target): Figure => ({ ...base, target: () => target });
const besidePrevious = (base: Figure, factor: number): Figure => ({
  ...base,
  target: (_jobs, previous) =>
    previous === null ? null : atMost(factor * previous, `${factor} × the previous release`),
});

const called = figure('jobs that called', 'count', (outcome) => outcome.called);
const neverCalled = figure('jobs that never called', 'count', (outcome) => outcome.jobs - outcome.called);
const succeeded = figure('jobs that succeeded', 'count', (outcome) => outcome.succeeded);
const firstCall = figure('first call', 'ms', (outcome) => outcome.firstCallMs);
const lastCall = figure('last call', 'ms', (outcome) => outcome.lastCallMs);
const cpuTime = figure('CPU time', 'ms', (outcome) => outcome.cpuMs);
const memory = figure('peak memory', 'MB', (outcome) => outcome.peakMegabytes);
const disk = figure('disk space of a server', 'MB', (outcome) => outcome.diskMegabytes);
const refusedCalls = figure('refused calls', 'count', (outcome) => outcome.refusedCalls);
const noneTwice = withTarget(
  figure('jobs that called twice', 'count', (outcome) => outcome.calledTwice),
  atMost(0, ''),
);
const unrelatedOnTime = withTarget(
  figure('longest delay of an unrelated job', 'ms', (outcome) => outcome.unrelatedDelayMs),
  atMost(1_000, ''),
);

const eachCalledOnce: readonly Figure[] = [withTarget(neverCalled, atMost(0, '')), noneTwice];
const allSucceed: readonly Figure[] = [
  ...eachCalledOnce,
  { ...succeeded, target: (jobs) => atLeast(jobs, 'all') },
  firstCall,
  lastCall,
  unrelatedOnTime,
];

function usesLimit(concurrentCalls: number): Figure {
  const ratio = ({ jobs, lastCallMs }: Outcome): number =>
    (lastCallMs + slowAnswerMs) / (Math.ceil(jobs / concurrentCalls) * slowAnswerMs);
  return withTarget(figure('duration / what the limit requires', 'times', ratio), atMost(1.25, ''));
}

/** The last calls can be made when their window begins. */
const usesRate = figure('duration / what the limit requires', 'times', ({ jobs, lastCallMs }) => {
  return lastCallMs / (Math.max(1, Math.ceil(jobs / rateLimit.calls) - 1) * rateLimit.windowMs);
});

const ratioFigure = (what: string, value: (outcome: Outcome) => number, bound: number): Figure => ({
  what,
  unit: 'times',
  value: ({ outcome, reference }) => value(outcome) / Math.max(1, value(reference)),
  target: () => atMost(bound, ''),
});

export const midnightCases: readonly MidnightCase[] = [
  {
    name: 'instant',
    about: 'the application responds at once',
    jobs: defaultJobs,
    burst: { work: 'instant' },
    figures: [...allSucceed, besidePrevious(cpuTime, 1.05), memory],
  },
  {
    name: 'failing',
    about: 'it responds with status 500',
    jobs: defaultJobs,
    burst: { work: 'failing' },
    reference: (jobs) => ({ jobs, work: 'instant' }),
    figures: [
      ...eachCalledOnce,
      lastCall,
      unrelatedOnTime,
      cpuTime,
      ratioFigure('CPU time / that of successes', (outcome) => outcome.cpuMs, 1.3),
      memory,
    ],
  },
  {
    name: 'slow',
    about: `it responds after ${slowAnswerMs} ms`,
    jobs: defaultJobs,
    burst: { work: 'slow' },
    figures: [...allSucceed, cpuTime, memory],
  },
  {
    name: 'connections',
    about: `${slowAnswerMs} ms, with 256 connections`,
    jobs: defaultJobs,
    burst: { work: 'slow', connectionsPerHost: 256 },
    without: ['previous', 'dkron'],
    figures: [...allSucceed, usesLimit(256), cpuTime, memory],
  },
  {
    name: 'pool',
    about: `${slowAnswerMs} ms, in a pool of 20`,
    jobs: defaultJobs,
    burst: { work: 'slow', poolSize: 20 },
    without: ['previous', 'dkron'],
    figures: [...allSucceed, usesLimit(20), cpuTime, memory],
  },
  {
    name: 'limited',
    about: `it allows ${rateLimit.calls} calls in ${rateLimit.windowMs / 1_000} s, and sends Retry-After`,
    jobs: 5_000,
    burst: { work: 'limited', retries: 3 },
    figures: [
      ...allSucceed,
      { ...refusedCalls, target: (jobs) => atMost(jobs / 10, 'a tenth of the jobs') },
      withTarget(usesRate, atMost(1.25, '')),
      cpuTime,
    ],
  },
  {
    name: 'rate',
    about: 'the same in a pool with 49 calls a second, and the leader of three servers is killed',
    jobs: 5_000,
    burst: { work: 'limited', retries: 3, poolSize: 20, poolRate: '49/s', servers: 3, killsLeader: true },
    without: ['previous', 'dkron'],
    figures: [
      withTarget(refusedCalls, atMost(0, '')),
      neverCalled,
      noneTwice,
      succeeded,
      lastCall,
      unrelatedOnTime,
      cpuTime,
    ],
  },
  {
    name: 'outputs',
    about: `it responds with logs of ${logBytes / 1_000} kB, with three servers`,
    jobs: 5_000,
    burst: { work: 'printing', servers: 3 },
    figures: [...allSucceed, besidePrevious(cpuTime, 0.65), besidePrevious(disk, 0.3), memory],
  },
  {
    name: 'hanging',
    about: 'it never responds, for 45 s',
    jobs: defaultJobs,
    // Long enough for the first calls to time out.
    burst: { work: 'hanging', maxDurationMs: 45_000 },
    figures: [called, noneTwice, unrelatedOnTime, cpuTime, memory],
  },
  {
    name: 'shell',
    about: 'shell jobs',
    jobs: 3_000,
    burst: { work: 'shell' },
    figures: [...allSucceed, cpuTime, memory],
  },
  {
    name: 'killed',
    about: 'the leader of three servers is killed',
    jobs: defaultJobs,
    burst: { work: 'instant', servers: 3, killsLeader: true },
    figures: [withTarget(neverCalled, atMost(200, '')), noneTwice, succeeded, lastCall],
  },
  {
    name: 'growth',
    about: 'beside a tenth of the jobs',
    jobs: 100_000,
    burst: { work: 'instant' },
    reference: (jobs) => ({ jobs: Math.ceil(jobs / 10), work: 'instant' }),
    without: ['previous', 'dkron'],
    figures: [
      ...allSucceed,
      ratioFigure('last call / that of a tenth of the jobs', (outcome) => outcome.lastCallMs, 12),
      cpuTime,
      memory,
    ],
  },
];

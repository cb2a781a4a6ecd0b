import { join } from 'node:path';
import type { ComparisonOptions } from '../frame/options.ts';
import { atLeast, atMost, type Reading, type Target } from '../frame/reading.ts';
import type { Scope } from '../frame/scope.ts';
import { median } from '../frame/statistics.ts';
import type { Suite } from '../frame/suite.ts';
import { type Burst, measureBurst, type Outcome } from '../midnight/burst.ts';
import { type System, systemsOf } from '../midnight/systems.ts';
import { selectedBullMq } from '../reminders/bullmq.ts';
import {
  type DeliveryCosts,
  LIST_LENGTH,
  measureDelivery,
  type StartDeliverer,
  serverOf,
} from '../reminders/delivery.ts';
import { type IdleCosts, measureIdle } from '../reminders/idle.ts';
import { measurePages, pageNames } from '../reminders/pages.ts';
import { measureWaiting, type WaitingCosts } from '../reminders/waiting.ts';
import { previousRelease } from '../support/previous-release.ts';

export const remindersName = 'reminders';

const bullMqName = 'BullMQ';
const maxShellJobs = 1_000;
const maxTimedRequests = 1_000;

interface Setting {
  readonly scope: Scope;
  readonly systems: readonly System[];
  readonly bullMq: StartDeliverer | null;
  readonly count: number;
  readonly waiting: number;
  readonly rounds: number;
  /** How long an idle server gets to collect its garbage. */
  readonly restMs: number;
  readonly profiles: string | null;
}

interface ReminderCase {
  readonly about: (setting: Setting) => string;
  readonly measure: (setting: Setting) => Promise<readonly Reading[]>;
}

const cases: Readonly<Record<string, ReminderCase>> = {
  instant: {
    about: ({ count }) => `${count} reminders, due at one instant`,
    measure: (setting) => delivery(setting, 0),
  },
  spread: {
    about: ({ count }) => `${count} reminders, due within five seconds`,
    measure: (setting) => delivery(setting, 5_000),
  },
  idle: { about: () => 'a server with a job and a default recipient', measure: idle },
  pages: { about: ({ count }) => `${count} one-time jobs over 30 days`, measure: pages },
  midnight: {
    about: ({ count }) => `${count} daily jobs, and the application responds at once`,
    measure: (setting) => midnight(setting, { jobs: setting.count, work: 'instant' }),
  },
  failing: {
    about: ({ count }) => `${count} daily jobs that fail`,
    measure: (setting) => midnight(setting, { jobs: setting.count, work: 'failing' }),
  },
  shell: {
    about: ({ count }) => `${Math.min(count, maxShellJobs)} shell jobs`,
    measure: (setting) => midnight(setting, { jobs: Math.min(setting.count, maxShellJobs), work: 'shell' }),
  },
  waiting: {
    about: ({ count, waiting }) => `${waiting} planned runs on three servers, beside ${count}`,
    measure: growth,
  },
};

export const reminderCases = Object.keys(cases);

export const remindersSuite = (options: ComparisonOptions): Suite => ({
  name: remindersName,
  about: 'an application plans runs and receives their calls, beside the previous release and BullMQ',
  isOptional: true,
  async open(scope, effort) {
    const count = options.jobs ?? effort.amount(20_000, 100);
    const keys = options.systems.length === 0 ? (['carillon', 'previous'] as const) : options.systems;
    const setting = {
      scope,
      bullMq: selectedBullMq(options),
      systems: systemsOf(scope, { ...options, systems: keys }),
      count,
      waiting: options.waiting ?? 50 * count,
      rounds: effort.amount(3, 1),
      restMs: effort.amount(12_000, 0),
      profiles: options.profiles,
    };
    const selected = Object.entries(cases).filter(
      ([name]) => options.cases.length === 0 || options.cases.includes(name),
    );
    return selected.map(([name, { about, measure }]) => ({
      type: 'experiment',
      name: `${name} (${about(setting)})`,
      run: async () => ({ readings: await measure(setting), curves: [] }),
    }));
  },
});

/** Returns the target that follows from the value of a baseline, if any. */
type TargetRule = (contender: string, value: number) => Target | null;

function shareOfPrevious(share: number): TargetRule {
  return (contender, value) =>
    contender === previousRelease.name ? atMost(share * value, `${share} × ${contender}`) : null;
}

/** Compares the first of the results with each of the others. */
function compared<Result>(
  results: ReadonlyMap<string, Result>,
  what: string,
  unit: Reading['unit'],
  read: (result: Result) => number,
  targetOf: TargetRule = () => null,
): readonly Reading[] {
  const [first, ...others] = [...results].map(([contender, result]) => ({ contender, value: read(result) }));
  if (first === undefined) return [];
  const reading = { what, unit, ours: first.value, baseline: null, target: null };
  if (others.length === 0) return [reading];
  return others.map((baseline) => ({ ...reading, baseline, target: targetOf(baseline.contender, baseline.value) }));
}

/** Returns the median of each figure. */
function medians<Key extends string>(rounds: readonly Readonly<Record<Key, number>>[]): Record<Key, number> {
  const keys = Object.keys(rounds[0] ?? {}) as Key[];
  return Object.fromEntries(keys.map((key) => [key, median(rounds.map((round) => round[key]))])) as Record<Key, number>;
}

async function delivery({ scope, systems, bullMq, count, rounds, profiles }: Setting, spreadMs: number) {
  const contenders = new Map<string, StartDeliverer>();
  for (const system of systems) {
    const folder = profiles === null ? null : join(profiles, `within-${spreadMs}ms`, system.key);
    contenders.set(system.name, serverOf(system, folder));
  }
  if (bullMq !== null) contenders.set(bullMqName, bullMq);
  const measured = new Map<string, DeliveryCosts[]>([...contenders.keys()].map((name) => [name, []]));
  for (let round = 0; round < rounds; round += 1)
    for (const [name, start] of contenders)
      measured.get(name)?.push(await measureDelivery(scope, start, { count, spreadMs }));
  const results = new Map([...measured].map(([name, costs]) => [name, medians(costs)]));
  const listTarget: TargetRule = (contender, value) =>
    contender === bullMqName
      ? atMost(results.get(bullMqName)?.planMs ?? 0, 'its single requests')
      : shareOfPrevious(0.2)(contender, value);
  const rateOfBullMq: TargetRule = (contender, value) => (contender === bullMqName ? atLeast(value, bullMqName) : null);
  return [
    ...compared(results, 'CPU time to plan one', 'ms', ({ planMs }) => planMs, shareOfPrevious(0.95)),
    ...compared(
      results,
      `CPU time to plan one of ${LIST_LENGTH} in a request`,
      'ms',
      ({ listedPlanMs }) => listedPlanMs,
      listTarget,
    ),
    ...compared(results, 'CPU time to deliver one', 'ms', ({ deliverMs }) => deliverMs, shareOfPrevious(0.8)),
    ...compared(
      results,
      'bytes written to deliver one',
      'count',
      ({ deliverBytes }) => deliverBytes,
      shareOfPrevious(0.6),
    ),
    ...compared(results, 'CPU time for both', 'ms', ({ planMs, deliverMs }) => planMs + deliverMs),
    ...compared(results, 'delivered', 'per second', ({ perSecond }) => perSecond, rateOfBullMq),
  ];
}

async function idle({ scope, systems, rounds, restMs }: Setting) {
  const results = new Map<string, IdleCosts[]>(systems.map(({ name }) => [name, []]));
  for (let round = 0; round < rounds; round += 1)
    for (const system of systems)
      results.get(system.name)?.push(await scope.within((own) => measureIdle(own, system, restMs)));
  const medianOf = (key: keyof IdleCosts) => (costs: readonly IdleCosts[]) => median(costs.map((one) => one[key]));
  return [
    ...compared(results, 'CPU time of its start', 'ms', medianOf('startMs'), shareOfPrevious(0.85)),
    ...compared(results, 'private memory', 'MB', medianOf('privateMegabytes'), shareOfPrevious(0.85)),
    ...compared(results, 'private memory of an outbound agent', 'MB', medianOf('agentMegabytes'), shareOfPrevious(1)),
  ];
}

async function pages({ scope, systems, count }: Setting) {
  const results = new Map<string, ReadonlyMap<string, number>>();
  for (const system of systems) results.set(system.name, await scope.within((own) => measurePages(own, system, count)));
  const target = shareOfPrevious(1);
  return pageNames.flatMap((name) =>
    compared(results, `CPU time of ${name}`, 'ms', (costs) => costs.get(name) ?? Number.NaN, target),
  );
}

/** The systems take turns, because the speed of a host can change by more than they differ. */
async function midnight({ scope, systems, rounds, profiles }: Setting, burst: Burst) {
  const results = new Map<string, Outcome[]>(systems.map(({ name }) => [name, []]));
  const folder = profiles === null ? null : join(profiles, `midnight-${burst.work}`);
  for (let round = 0; round < rounds; round += 1)
    for (const system of systems) results.get(system.name)?.push(await measureBurst(scope, system, burst, folder));
  const cpuMsOf = (outcomes: readonly Outcome[]): number => median(outcomes.map(({ cpuMs }) => cpuMs));
  return [
    ...compared(
      results,
      'jobs that ran',
      'count',
      (outcomes) =>
        Math.min(...outcomes.map(({ called, succeeded }) => (burst.work === 'failing' ? called : succeeded))),
      () => atLeast(burst.jobs, 'all'),
    ),
    ...compared(results, 'CPU time', 'ms', cpuMsOf, shareOfPrevious(1)),
  ];
}

const waitingFigures: readonly (readonly [keyof WaitingCosts, what: string, Reading['unit']])[] = [
  ['planMs', 'CPU time to plan one', 'ms'],
  ['moveMs', 'CPU time to move one', 'ms'],
  ['cancelMs', 'CPU time to cancel one', 'ms'],
  ['pageMs', 'CPU time of a page of 50', 'ms'],
  ['startMs', 'CPU time of a start', 'ms'],
  ['newLeaderMs', 'CPU time of a change of the leader', 'ms'],
  ['privateMegabytes', 'private memory', 'MB'],
];

/** Compares Carillon with itself. */
async function growth({ scope, systems, count, waiting }: Setting) {
  if (!systems.some(({ key }) => key === 'carillon')) return [];
  const requests = Math.min(count, maxTimedRequests);
  const results = new Map<string, WaitingCosts>();
  for (const stored of [waiting, count]) {
    results.set(`${stored} runs`, await scope.within((own) => measureWaiting(own, stored, requests)));
  }
  const target: TargetRule = (contender, value) => atMost(1.5 * value, `1.5 × ${contender}`);
  return [
    ...waitingFigures.flatMap(([key, what, unit]) => compared(results, what, unit, (costs) => costs[key], target)),
    ...compared(results, 'CPU time in the background after a start', 'ms', ({ verifyMs }) => verifyMs),
  ];
}

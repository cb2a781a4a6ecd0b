import { beforeEach, expect, it } from 'vitest';
import { findImpairment, StallWatch } from '../../../../../actors/api/problems/stall-watch.ts';
import type { HeldRun } from '../../../../../actors/api/runs/running.ts';
import { jobName, monoMs, wallMs } from '../../../../../src/common/units.ts';
import { Counters, makeSharedMetrics } from '../../../../../src/runtime/counters.ts';

let metrics: Counters;
let held: HeldRun[];
let isLeader: boolean;
let nowMs: number;
let watch: StallWatch;

const due = (name: string, dueAtMs: number): HeldRun => ({
  job: jobName(name),
  dueAtMs: wallMs(dueAtMs),
  reason: 'unknown',
});

beforeEach(() => {
  metrics = new Counters(makeSharedMetrics());
  held = [];
  isLeader = true;
  nowMs = 0;
  const log = { debug() {}, info() {}, warn() {}, error() {}, fatal() {} };
  const gauge = (name: string, value: number): void => metrics.gauge(name, value);
  watch = new StallWatch({
    context: { gauge, log, monoNow: () => monoMs(nowMs) },
    cluster: { isLeader: () => isLeader },
    activeWork: { held: (_, done) => done(held) },
    metrics,
  });
});

/** Lets time pass, and returns whether the node is ready then. */
function isReadyAfter(seconds: number): boolean {
  for (let second = 0; second < seconds; second += 1) {
    watch.look();
    nowMs += 1_000;
  }
  watch.look();
  return findImpairment(metrics) === null;
}

it('a leader that launches no due jobs for a minute is not ready, until it launches them', () => {
  expect(isReadyAfter(100)).toBe(true);
  held = [due('a', 100_000), due('b', 110_000)];
  expect(isReadyAfter(59)).toBe(true);
  expect(isReadyAfter(1)).toBe(false);
  held = [due('b', 110_000)];
  expect(isReadyAfter(1)).toBe(true);
});

it('a leader that launches due jobs late is ready', () => {
  for (let minute = 0; minute < 5; minute += 1) {
    held = [due('a', minute * 60_000)];
    expect(isReadyAfter(50)).toBe(true);
  }
});

it('a server is ready if only the leader launches no due jobs, or if the leader is busy', () => {
  held = [due('a', 0)];
  isLeader = false;
  expect(isReadyAfter(100)).toBe(true);
  isLeader = true;
  metrics.gauge('scheduler_due_held', 1);
  expect(isReadyAfter(100)).toBe(true);
  metrics.gauge('scheduler_due_held', 0);
  expect(isReadyAfter(100)).toBe(false);
});

it('a server is not ready while one of its actors is down', () => {
  metrics.gauge('runtime_actors_down', 1);
  expect(findImpairment(metrics)).not.toBeNull();
  metrics.gauge('runtime_actors_down', 0);
  expect(findImpairment(metrics)).toBeNull();
});

import { beforeEach, expect, it } from 'vitest';
import { findImpairment } from '../../../../actors/api/problems/impairment.ts';
import { definition } from '../../../../actors/monitor/actor.ts';
import type { MonitorCommand } from '../../../../actors/monitor/protocol.ts';
import { instantOfMs, jobName, logIndex, term, wallMs } from '../../../../src/common/units.ts';
import { Counters, makeSharedMetrics } from '../../../../src/runtime/counters.ts';
import { checksumOfJob } from '../../../../src/state/schedules/job-checksum.ts';
import { testRules } from '../../../support/api/api-harness.ts';
import { ActorHarness } from '../../../support/fakes/fake-context.ts';
import { NODE, StateHarness, submitted } from '../../../support/state/state-harness.ts';

let metrics: Counters;
let state: StateHarness;
let monitor: ActorHarness<MonitorCommand>;

const lead = (isLeader: boolean): void =>
  monitor.deliver({
    type: 'leadership',
    term: term(1),
    leader: NODE,
    isLeader,
    barrier: logIndex(0),
    readableFrom: logIndex(0),
  });

beforeEach(() => {
  metrics = new Counters(makeSharedMetrics());
  state = new StateHarness();
  monitor = new ActorHarness<MonitorCommand>('monitor', state.nowMs);
  monitor.context.gauge = (name, value) => metrics.gauge(name, value);
  monitor.start(definition, {}, { store: { open: () => state.store }, metrics, rules: () => testRules });
  lead(true);
});

/** Creates a job that has been due for almost an hour. */
function addOverdue(name: string): void {
  const nowMs = wallMs(monitor.context.wallNow() - 3_600_000);
  state.apply({ type: 'setJob', nowMs, job: submitted(name, { schedule: '* * * * * *' }), next: instantOfMs(nowMs) });
}

const remove = (name: string): unknown => state.apply({ type: 'deleteJob', name: jobName(name), running: 'kept' });

/** Lets time pass, and returns whether the node is ready then. */
function isReadyAfter(seconds: number): boolean {
  monitor.advance(seconds * 1_000);
  return findImpairment(metrics) === null;
}

it('a leader that launches no due jobs for a minute is not ready, until they no longer wait', () => {
  expect(isReadyAfter(100)).toBe(true);
  addOverdue('a');
  expect(isReadyAfter(60)).toBe(true);
  expect(isReadyAfter(1)).toBe(false);
  addOverdue('b');
  remove('a');
  expect(isReadyAfter(1)).toBe(true);
  expect(monitor.lines.map(({ level }) => level)).toEqual(['error', 'info']);
});

it('a leader that launches due jobs late is ready', () => {
  for (const name of ['a', 'b', 'c']) {
    addOverdue(name);
    expect(isReadyAfter(50)).toBe(true);
    remove(name);
  }
});

it('a server is ready if only the leader launches no due jobs, or if the leader is busy', () => {
  addOverdue('a');
  lead(false);
  expect(isReadyAfter(100)).toBe(true);
  lead(true);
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

it('a leader that is still reading its jobs reports its progress, and advises no restart', () => {
  addOverdue('a');
  metrics.gauge('scheduler_jobs_read', 120_000);
  expect(isReadyAfter(100)).toBe(false);
  expect(findImpairment(metrics)).toContain('has read 120,000 so far: wait');
  metrics.gauge('scheduler_jobs_read', 0);
  expect(findImpairment(metrics)).toContain('restart it');
});

it('a leader whose scheduler is blocked is not ready, and logs the job with which it is busy', () => {
  for (const name of ['a', 'b', 'c']) addOverdue(name);
  // A leader with too many due jobs counts as busy, but only while it works through them.
  metrics.gauge('scheduler_due_held', 1);
  metrics.gauge('scheduler_passes', 1);
  metrics.gauge('scheduler_busy_job', checksumOfJob('b'));
  expect(isReadyAfter(5)).toBe(true);
  expect(isReadyAfter(10)).toBe(false);
  expect(monitor.lines).toMatchObject([{ level: 'warn', fields: { busyWith: 'b' } }]);
  metrics.gauge('scheduler_passes', 2);
  expect(isReadyAfter(1)).toBe(true);
});

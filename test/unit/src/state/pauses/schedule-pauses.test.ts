import { describe, expect, it } from 'vitest';
import { epoch, instantOfMs, jobName, nodeName, wallMs, wallNsOf } from '../../../../../src/common/units.ts';
import { everyJob } from '../../../../../src/state/jobs/job-selector.ts';
import type { SchedulePause } from '../../../../../src/state/pauses/records.ts';
import { reasonText } from '../../../../../src/state/runs/explanations/reason-texts.ts';
import { StateHarness, T0 } from '../../../../support/state/state-harness.ts';

const MINUTE = 60_000;

/** The state of a cluster whose servers all support pauses. The leader then sets the default time zone. */
function upgradedState(state = new StateHarness()): StateHarness {
  state.apply({ type: 'setTimezone', timezone: 'UTC', changedAtMs: null });
  return state;
}

const pauseOf = (fields: Partial<SchedulePause> = {}): SchedulePause => ({
  id: 'p1',
  selector: everyJob,
  reason: 'upgrade',
  onResume: 'run-once',
  by: 'ann',
  fromMs: T0,
  untilMs: wallMs(T0 + 10 * MINUTE),
  isEnded: false,
  ...fields,
});

const pause = (state: StateHarness, fields: Partial<SchedulePause> = {}): void => {
  state.apply({ type: 'pauseSchedules', pause: pauseOf(fields) });
};

/** Ends a pause as the leader does: the command is repeated until the pause no longer exists. */
function end(state: StateHarness, id = 'p1'): void {
  for (let batches = 0; state.reader.get('schedulePauses', id) !== undefined; batches += 1) {
    if (batches > 20) throw new Error('the pause never ends');
    state.apply({ type: 'resumeSchedules', id, nowNs: wallNsOf(state.nowMs), jobs: 5 });
  }
}

const notes = (state: StateHarness, name: string) =>
  state.reader.notes(jobName(name)).map(({ kind, count, reason }) => ({ kind, count, reason }));

const waiting = (state: StateHarness, name: string) => state.reader.waitingWork(jobName(name)).length;

it('a pause is followed by a rerun that shows the progress, and can be stopped before all jobs have started', () => {
  const state = upgradedState();
  state.adoptRules();
  for (const name of ['good', 'bad', 'expired', 'open', 'waiting'])
    state.setJob(name, name === 'expired' ? { expiresAt: instantOfMs(wallMs(T0 + 5 * MINUTE)) } : {});
  pause(state);
  for (const name of ['good', 'bad', 'expired', 'open', 'waiting']) state.launch(name, 1);
  state.nowMs = wallMs(T0 + 10 * MINUTE);
  end(state);
  const progress = () => {
    const [rerun] = state.reader.list('reruns');
    const steps = state.reader
      .list('rerunSteps')
      .map((step) => `${step.planned.job} ${step.state} ${reasonText(step.reason)}`);
    return { ...rerun, steps };
  };
  expect(progress()).toMatchObject({ kind: 'pause', plan: 'p1', who: 'ann', total: 5, running: 4, cancelled: 1 });
  for (const name of ['good', 'bad', 'open']) {
    const work = state.reader.waitingWork(jobName(name));
    const targets = [{ node: nodeName('n0'), epoch: epoch(1) }];
    const items = work.map(({ job, stamp }) => ({ job, stamp, targets }));
    state.apply({ type: 'assign', nowNs: wallNsOf(state.nowMs), items });
  }
  for (const record of state.running('good')) state.finish(record, 'success');
  for (const record of state.running('bad')) state.finish(record, 'failed');
  expect(state.apply({ type: 'stopRerun', nowNs: wallNsOf(state.nowMs), id: 1 })).toEqual({ type: 'done' });
  expect([waiting(state, 'waiting'), state.job('waiting').openRuns]).toEqual([0, 0]);
  expect(progress()).toMatchObject({ succeeded: 1, failed: 1, running: 1, cancelled: 2, endedAtMs: null });
  for (const record of state.running('open')) state.finish(record, 'success');
  expect(progress()).toMatchObject({
    succeeded: 2,
    running: 0,
    endedAtMs: state.nowMs,
    steps: [
      'bad failed ',
      'expired cancelled job is expired',
      'good succeeded ',
      'open succeeded ',
      'waiting cancelled the rerun was stopped',
    ],
  });
});

/** `test/interaction/jobs/pauses.txt` describes the rules. */
describe('runs that are due before a pause, but have not started', () => {
  const finishAll = (state: StateHarness, name: string): void => {
    for (const record of state.running(name)) state.finish(record, 'success');
  };

  it('a join that only waited for a parent that it has lost gets the other result after the pause', () => {
    const state = upgradedState();
    const after = { jobs: ['load', 'check'].map(jobName), when: 'all', on: 'success', within: '12h' } as const;
    state.setJob('load');
    state.setJob('check');
    state.setJob('report', { after, schedule: '' });
    state.launch('load', 1_000);
    const [{ runStamp } = {}] = state.running('load');
    finishAll(state, 'load');
    state.setJob('report', { after: { ...after, jobs: [jobName('load')] }, schedule: '' });
    pause(state);
    state.assignAll();
    expect(state.running('report')).toEqual([]);
    end(state);
    state.assignAll();
    expect(state.running('report')).toMatchObject([{ startedBy: { parents: [{ job: 'load', runStamp }] } }]);
  });

  it.each([
    ['forbid', true],
    ['replace', true],
    ['forbid', false],
  ])(
    'a run that was delayed by a pause starts before the backfill of a job with concurrency %s (rules of this release: %s)',
    (concurrency, hasRules) => {
      const state = upgradedState();
      if (hasRules) state.adoptRules();
      state.apply({ type: 'setPool', name: 'disks', size: 1 });
      for (const name of ['a', 'b']) state.setJob(name, { pool: 'disks', concurrency });
      for (const name of ['a', 'b']) state.launch(name, 1);
      const nowNs = wallNsOf(state.nowMs);
      const dueTimes = [1, 2].map((minutes) => wallMs(T0 - minutes * MINUTE));
      state.apply({ type: 'backfill', nowNs, name: jobName('b'), dueTimes, atOnce: 1 });
      pause(state, { fromMs: wallMs(T0 + 2) });
      state.launch('b', MINUTE);
      state.nowMs = wallMs(T0 + 10 * MINUTE);
      end(state);
      finishAll(state, 'a');
      for (let runs = 0; runs < 3; runs += 1) {
        state.assignAll();
        finishAll(state, 'b');
      }
      expect(state.attemptsOfJob('b').map(({ scheduledAtMs }) => scheduledAtMs)).toEqual([T0 + MINUTE, ...dueTimes]);
    },
  );
});

it('the reason is readable if a run after a pause could not start because of failures', () => {
  const state = upgradedState();
  state.adoptRules();
  state.setJob('a', { pauseAfterFailures: 1 });
  state.run('a');
  for (const record of state.running('a')) state.finish(record, 'failed');
  pause(state);
  state.launch('a', 1);
  state.nowMs = wallMs(T0 + 10 * MINUTE);
  end(state);
  expect(notes(state, 'a').map(({ reason }) => reasonText(reason))).toEqual([
    'schedule paused: upgrade',
    'run by hand for 2024-01-15T10:20:30.001Z: schedule paused: 1 failures in a row',
  ]);
});

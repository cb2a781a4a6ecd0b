import { describe, expect, it } from 'vitest';
import { epoch, jobName, wallMs, wallNs } from '../../../../../src/common/units.ts';
import { runLimits } from '../../../../../src/state/runs/limits.ts';
import { because } from '../../../../../src/state/runs/reasons/reasons.ts';
import { NODE, StateHarness, T0 } from '../../../../support/state/state-harness.ts';

function one(harness: StateHarness, name = 'job1') {
  const [record] = harness.running(name);
  if (record === undefined) throw new Error('no execution is running');
  return record;
}

describe('scheduled launches (P1)', () => {
  it('of a job with `forbid` do not overlap if they are in the same command (P3)', () => {
    const harness = new StateHarness();
    harness.setJob('job1', { concurrency: 'forbid' });
    const { name, scheduleRevision } = harness.job('job1');
    const item = { name, scheduleRevision, targets: [{ node: NODE, epoch: epoch(1) }], next: null };
    const items = [10_000, 20_000].map((afterMs) => ({ ...item, scheduledAtMs: wallMs(T0 + afterMs) }));
    harness.apply({ type: 'launch', nowNs: wallNs(BigInt(T0 + 20_000) * 1_000_000n), items });
    expect(harness.running('job1')).toHaveLength(1);
    expect(harness.reader.notes(name)).toMatchObject([{ reason: because('overlap'), fromMs: T0 + 20_000 }]);
  });

  it('leave a limited number of notes per job if they are skipped', () => {
    const harness = new StateHarness();
    harness.setJob('job1', { disabled: true });
    for (let second = 1; second <= runLimits.notesPerJob + 5; second += 1) harness.launch('job1', second * 1_000);
    const notes = harness.reader.notes(jobName('job1'));
    expect(notes).toHaveLength(runLimits.notesPerJob);
    expect(notes.at(-1)?.toMs).toBe(T0 + (runLimits.notesPerJob + 5) * 1_000);
    expect(harness.job('job1').notesKept).toBe(runLimits.notesPerJob);
  });
});

describe('rollouts on more nodes than attempts of a job may wait', () => {
  const nodes = Array.from({ length: runLimits.queuedAttemptsPerJob + 100 }, (_, index) => `n${index}`);
  const rollout = { atOnce: 10, stopAfter: null };

  it('run on all nodes, but further launches are refused until enough of these have finished', () => {
    const harness = new StateHarness();
    harness.setJob('job1', { rollout, retries: 1 });
    harness.launch('job1', 10_000, nodes);
    expect(harness.job('job1')).toMatchObject({ attemptsRunning: 10, attemptsWaiting: nodes.length - 10 });
    expect(harness.run('job1')).toMatchObject({ type: 'refused', code: 'limit_reached' });
    harness.launch('job1', 20_000, nodes);
    expect(harness.reader.notes(jobName('job1'))).toMatchObject([{ kind: 'skipped', fromMs: T0 + 20_000 }]);
    // A retry belongs to a run that was already accepted.
    harness.finish(one(harness), 'failed');
    const retry = harness.reader.waitingWork(jobName('job1')).find(({ reason }) => reason === 'retry');
    if (retry === undefined) throw new Error('the execution should be retried');
    const items = [
      { job: retry.job, stamp: retry.stamp, targets: [{ node: NODE, epoch: epoch(1), waits: true }] },
    ] as const;
    harness.apply({ type: 'assign', nowNs: wallNs(BigInt(T0 + 21_000) * 1_000_000n), items });
    expect(harness.job('job1')).toMatchObject({ openRuns: 1, attemptsWaitingForNode: 1 });
  });

  it('can be started manually', () => {
    const harness = new StateHarness();
    harness.setJob('job1', { rollout });
    expect(harness.run('job1', nodes)).toMatchObject({ type: 'launched' });
  });
});

describe('manual runs', () => {
  it('manual runs are rejected for unknown jobs, disabled jobs, and without a matching node, as in Dkron', () => {
    const harness = new StateHarness();
    expect(harness.run('none')).toMatchObject({ type: 'refused', code: 'job_not_found' });
    harness.setJob('off', { disabled: true });
    expect(harness.run('off')).toMatchObject({ type: 'refused', code: 'job_disabled' });
    harness.setJob('job1');
    expect(harness.run('job1', [])).toMatchObject({ type: 'refused', code: 'no_targets' });
    expect(harness.attemptsOfJob('job1')).toHaveLength(0);
    const note = { kind: 'skipped', reason: { ...because('no_targets', 'job1'), request: 'manual' } };
    expect(harness.reader.notes(jobName('job1'))).toMatchObject([note]);
    // Older servers proposed this command even if there was no node. It must have the same effect as on those servers.
    harness.apply({ type: 'run', nowNs: wallNs(1n), name: jobName('job1'), targets: [] });
    expect(harness.reader.notes(jobName('job1'))).toHaveLength(1);
  });

  it('get IDs (stamps) that are unique across all jobs and always increase', () => {
    const harness = new StateHarness();
    const stamps: bigint[] = [];
    for (const name of ['a', 'b', 'c']) {
      harness.setJob(name);
      harness.run(name);
      harness.launch(name, -1);
      stamps.push(one(harness, name).stamp);
    }
    expect(new Set(stamps).size).toBe(3);
    expect([...stamps].sort()).toEqual(stamps);
    expect(String(stamps[0])).toHaveLength(19);
  });

  it('a manual run starts once if the command is sent twice (P5)', () => {
    const harness = new StateHarness();
    harness.setJob('job1');
    const origin = { node: NODE, actor: 'api', epoch: 7, sequence: 42 };
    const command = {
      type: 'run',
      nowNs: wallNs(1n),
      name: jobName('job1'),
      targets: [{ node: NODE, epoch: epoch(1) }],
    } as const;
    const first = harness.apply(command, origin);
    harness.restart();
    expect(harness.apply(command, origin)).toEqual(first);
    expect(harness.attemptsOfJob('job1')).toHaveLength(1);
    harness.apply(command, { ...origin, epoch: 8 });
    expect(harness.attemptsOfJob('job1')).toHaveLength(2);
  });
});

describe('the default retention', () => {
  it('the default retention keeps the newest attempts and every running one', () => {
    const harness = new StateHarness();
    harness.setJob('job1');
    harness.launch('job1', 1);
    const unfinished = one(harness);
    for (let index = 2; index <= runLimits.attemptsPerJob + 10; index += 1) {
      harness.launch('job1', index);
      const record = harness.running('job1').at(-1);
      if (record === undefined) throw new Error('no execution is running');
      harness.finish(record, 'success', 'out');
    }
    harness.apply({ type: 'prune', items: [{ job: unfinished.job, endedBeforeMs: null }] });
    const kept = harness.attemptsOfJob('job1');
    expect(kept).toHaveLength(runLimits.attemptsPerJob);
    expect(kept[0]?.stamp).toBe(unfinished.stamp);
    expect(harness.job('job1').attemptsKept).toBe(runLimits.attemptsPerJob);
    expect(harness.job('job1').successCount).toBe(runLimits.attemptsPerJob + 9);
  });
});

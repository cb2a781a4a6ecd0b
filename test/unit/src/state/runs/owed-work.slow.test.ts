import { beforeEach, describe, expect, it } from 'vitest';
import { instantOfMs, jobName, nodeName, wallMs } from '../../../../../src/common/units.ts';
import { tableKey } from '../../../../../src/state/machine/keys.ts';
import { tables } from '../../../../../src/state/machine/tables.ts';
import { openProblems } from '../../../../../src/state/problems/problem-reads.ts';
import type { AttemptResult } from '../../../../../src/state/runs/attempts/attempt-state.ts';
import { findMissedDueTime } from '../../../../../src/state/runs/deadlines/done-by.ts';
import { countNotDoneRuns } from '../../../../../src/state/runs/not-done/not-done-reads.ts';
import { backupBytes, restoreBytes } from '../../../../support/state/backups.ts';
import { DAY_MS, hook, OwedWork } from '../../../../support/state/owed-work.ts';

let state: OwedWork;
beforeEach(() => {
  state = new OwedWork();
});

const payments = { ...hook, latestOnly: false };
const childOf = (parentJob: string) => ({ schedule: '', parentJob });
const both = ['a', 'b'];

function runDue(job: string, outcome: AttemptResult): void {
  state.due(job);
  state.end(job, outcome);
}

function deliver(job: string, outcome: AttemptResult): void {
  state.deliver(job);
  state.assign();
  state.end(job, outcome);
}

describe('work is owed for each input', () => {
  it.each([null, false, true])('however long ago it failed (latest_only: %s)', (latestOnly) => {
    state.setJob('j', { latestOnly });
    runDue('j', 'failed');
    state.pass(400 * DAY_MS);
    state.rerun();
    expect([state.workOff(), state.listed]).toEqual([['j 1@a'], []]);
  });

  it('but a job without latest_only forgets its due times seven days after the next success', () => {
    state.setJob('j', { ...hook, schedule: '@daily' });
    deliver('j', 'failed');
    for (let day = 0; day < 210; day += 1) {
      runDue('j', 'failed');
      state.pass(DAY_MS);
    }
    for (let day = 0; day < 7; day += 1) {
      expect(countNotDoneRuns(state.job('j'))).toBeGreaterThan(day < 6 ? 210 : 200);
      runDue('j', 'success');
      state.pass(DAY_MS);
    }
    expect([state.listed, countNotDoneRuns(state.job('j'))]).toEqual([['j 1 failed'], 1]);
  });

  it('and for a node that later successes have left out, until it is removed', () => {
    state.setJob('j');
    for (let day = 0; day < 3; day += 1) {
      state.giveUp();
      state.due('j', ['a'], ['b']);
      state.end('j');
      state.pass(10 * DAY_MS);
    }
    expect(state.listed).toEqual(['j 1@b missed', 'j 2@b missed']);
    state.apply({ type: 'releaseNode', node: nodeName('b'), nowMs: state.nowMs });
    expect([state.listed, state.job('j').openRuns, openProblems(state.reader)]).toEqual([[], 0, []]);
  });

  it('and a removed node settles nothing that another node can do', () => {
    state.setJob('j', { tags: { role: 'web:2' } });
    state.due('j', both);
    state.end('j', 'failed', 'b');
    state.end('j');
    state.apply({ type: 'releaseNode', node: nodeName('b'), nowMs: state.nowMs });
    expect(state.listed).toEqual(['j 1@b partially_failed']);
  });

  it('and a manual run only settles the same request on the nodes on which it ran', () => {
    state.setJob('j');
    state.request('j', ['a'], ['b']);
    state.end('j');
    state.request('j', ['a']);
    state.end('j');
    expect(state.listed).toEqual(['j 1@b missed']);
    state.request('j', both);
    state.end('j');
    expect(state.listed).toEqual([]);
  });

  it.each([
    [false, ['j 1 failed']],
    [null, []],
  ])('after a stop, with latest_only: %s: %j', (latestOnly, listed) => {
    state.setJob('j', { latestOnly });
    state.due('j');
    state.apply({ type: 'stopRun', job: jobName('j'), runStamp: state.job('j').latestRun, nowNs: state.nowNs });
    state.end('j', 'failed');
    expect(state.listed).toEqual(listed);
  });

  it.each([
    ['success', ['j 1@b']],
    ['failed', ['j 1@a', 'j 1@b']],
  ] as const)('for the nodes that a stop has left out (result of the other node: %s)', (outcome, repeated) => {
    state.setJob('j', { latestOnly: false });
    state.due('j', ['a'], ['b']);
    state.end('j', outcome);
    state.apply({ type: 'stopRun', job: jobName('j'), runStamp: state.job('j').latestRun, nowNs: state.nowNs });
    state.rerun();
    expect([state.workOff(both), state.listed]).toEqual([repeated, []]);
  });

  it('for all nodes on which it has failed, even if a run on one of them fails again', () => {
    state.setJob('j');
    state.due('j', both);
    state.end('j', 'failed');
    state.run('j', ['b'], { params: {}, node: nodeName('b') });
    state.end('j', 'failed');
    expect(state.plan().steps.map(({ input }) => input?.node)).toEqual([undefined]);
    state.rerun();
    expect([state.workOff(both), state.listed]).toEqual([['j 1@a', 'j 1@b'], []]);
  });

  it('for the nodes that a replaced rollout has not reached', () => {
    state.setJob('j', { ...payments, concurrency: 'replace', rollout: { atOnce: 1, stopAfter: null } });
    state.deliver('j');
    state.assign(both);
    state.deliver('j');
    state.end('j', 'failed');
    expect(state.listed).toEqual(['j 1@a,b failed']);
  });

  it('and a plan says if a manual run has succeeded since', () => {
    state.setJob('j', { latestOnly: false });
    runDue('j', 'failed');
    expect(state.plan().notes).toEqual([]);
    state.request('j');
    state.end('j');
    expect(state.plan().notes).toEqual([{ job: 'j', message: expect.stringContaining('a manual run succeeded') }]);
  });

  it('and a deadline is missed if the part of a node is', () => {
    state.setJob('j');
    const fromMs = state.nowMs;
    state.due('j', ['a'], ['b']);
    state.end('j');
    state.giveUp();
    const reads = { state: state.reader, rules: { dueTimes: () => [] } };
    expect(findMissedDueTime(reads, state.job('j'), { fromMs, toMs: wallMs(fromMs + DAY_MS) })).toBe(state.nowMs);
  });
});

describe('a cycle is owed like the delivery that has begun it', () => {
  const all = ['book 1@a', 'book 2@a', 'book 3@a'];
  beforeEach(() => {
    state.setJob('pay', { ...payments, retention: { count: 1, age: null } });
    state.setJob('book', childOf('pay'));
  });
  const payThree = (): void => {
    for (const _ of all) deliver('pay', 'success');
  };

  it('through a pause, with the results of its parent', () => {
    state.pause('book');
    payThree();
    state.pass(21 * DAY_MS);
    expect([state.workOff(), state.attemptsOfJob('pay').length]).toEqual([[], 3]);
    state.resume('book');
    expect([state.workOff(), state.listed, state.job('book').heldDeliveries]).toEqual([all, [], 0]);
  });

  it('if the pause begins while it waits for a node', () => {
    for (const _ of all) state.deliver('pay');
    state.assign();
    state.end('pay');
    state.pause('book');
    expect(state.workOff()).toEqual([]);
    state.resume('book');
    expect(state.workOff()).toEqual(all);
  });

  it.each(['skipping pause', 'disabled job'])('and is listed for a %s, also after a later success', (cause) => {
    if (cause === 'disabled job') state.setJob('book', { ...childOf('pay'), disabled: true });
    else state.pause('book', 'skip');
    payThree();
    state.setJob('book', childOf('pay'));
    state.resume('book');
    state.deliver('pay');
    expect(state.workOff()).toEqual(['pay 4@a', 'book 4@a']);
    state.rerun();
    expect([state.workOff(), state.listed]).toEqual([all, []]);
  });

  it('if the first job is disabled', () => {
    state.setJob('pay', { ...payments, disabled: true });
    expect([state.deliver('pay'), state.listed]).toEqual(['not_done', ['book 1 blocked', 'pay 1 missed']]);
  });

  it('but only starts without its parent if somebody selects it', () => {
    deliver('pay', 'failed');
    state.dismiss('pay');
    expect(state.plan()).toMatchObject({ steps: [], leftOut: [{ reason: expect.stringContaining('needs pay') }] });
    state.rerun(state.plan('book'));
    expect(state.workOff()).toEqual(['book 1@a']);
  });

  it('and a blocked join keeps the result of its other parent for weeks', () => {
    state.setJob('mail', childOf('pay'));
    state.setJob('close', {
      ...childOf('book'),
      after: { jobs: [jobName('book'), jobName('mail')], when: 'all', on: 'success', within: '24h' },
    });
    deliver('pay', 'success');
    state.assign();
    state.end('book', 'failed');
    state.end('mail');
    state.pass(21 * DAY_MS);
    state.deliver('pay');
    state.workOff();
    state.rerun();
    expect([state.workOff(), state.listed]).toEqual([['book 1@a', 'close 1@a'], []]);
  });
});

it('a rerun that is stopped has done its work on the nodes on which it has succeeded', () => {
  state.setJob('j');
  state.due('j', []);
  state.rerun();
  state.assign(both);
  state.end('j', 'success', 'a');
  state.apply({ type: 'stopRun', job: jobName('j'), runStamp: state.job('j').latestRun, nowNs: state.nowNs });
  state.end('j', 'failed');
  state.rerun();
  expect([state.workOff(both), state.listed]).toEqual([['j 1@b'], []]);
});

it('a delivery that a later success has made unnecessary does not run when it is sent again', () => {
  state.setJob('deploy', { ...hook, latestOnly: true });
  state.deliver('deploy');
  state.request('deploy');
  state.end('deploy');
  expect(state.workOff()).toEqual([]);
  expect(state.deliver('deploy', 1)).toBe('duplicate');
});

describe('the plan of a rerun warns of a child', () => {
  beforeEach(() => {
    state.setJob('j');
    state.setJob('child', childOf('j'));
    runDue('j', 'failed');
  });

  it('whose run was dismissed', () => {
    state.dismiss('child');
    expect(state.plan().notes).toEqual([{ job: 'child', message: expect.stringContaining('dismissed') }]);
  });

  it.each([true, false])('that has run manually since (its parent is repeated: %s)', (isRepeated) => {
    state.request('child');
    state.end('child');
    if (!isRepeated) state.dismiss('j');
    expect(state.plan().notes).toEqual([{ job: 'child', message: expect.stringContaining('a manual run succeeded') }]);
  });
});

it.each([
  ['nothing', 2],
  ['a skip', 1],
  ['a pause', 0],
])('a restore lists no due time that a user has left out with %s, and skips no later one', (choice, count) => {
  state.setJob('j', { schedule: '@every 360h' });
  const { name, scheduleRevision } = state.job('j');
  const next = instantOfMs(wallMs(state.nowMs + 15 * DAY_MS));
  state.nowMs = wallMs(state.nowMs + 1_000);
  const item = { name, scheduleRevision, scheduledAtMs: state.nowMs, next, targets: [] };
  state.apply({ type: 'launch', nowNs: state.nowNs, items: [item] });
  state.dismiss('j');
  if (choice === 'a skip') state.apply({ type: 'skipNextRun', name, isSkipped: true });
  if (choice === 'a pause') state.pause('j', 'skip');
  const restored = new OwedWork();
  restored.nowMs = wallMs(state.nowMs + 31 * DAY_MS);
  restoreBytes(restored, backupBytes(state), (command) => restored.apply(command));
  expect([restored.listed.length, restored.job('j').skipsNext]).toEqual([count, false]);
});

it('a child gets the nodes of all reruns that have done parts of its parent, whatever the retention is', () => {
  state.setJob('dump', { retention: { count: 1, age: null } });
  state.setJob('upload', { ...childOf('dump'), placement: 'parent' });
  state.due('dump', both);
  state.end('dump', 'failed');
  state.rerun();
  state.assign(both);
  state.end('dump', 'failed', 'b');
  state.end('dump');
  for (let more = 0; more < 2; more += 1) runDue('dump', 'success');
  state.workOff();
  state.rerun();
  expect(state.workOff(both).toSorted()).toEqual(['dump 1@b', 'upload 1@a', 'upload 1@b']);
});

describe('a payment', () => {
  beforeEach(() => {
    state.setJob('pay', payments);
    state.setJob('book', childOf('pay'));
  });

  it.each(['success', 'failed'] as const)('is not combined with an earlier manual run of a step (%s)', (outcome) => {
    const after = { jobs: ['pay', 'book'], when: 'all', on: 'success', within: '12h' } as const;
    state.setJob('mail', { ...childOf('pay'), after });
    state.request('book');
    state.end('book', outcome);
    deliver('pay', 'success');
    expect(state.job('mail')).toMatchObject({ openRuns: 0, blocked: null });
    expect(state.workOff()).toEqual(['book 2@a', 'mail 2@a']);
  });

  it('is listed for a disabled step, even if that is also paused', () => {
    state.setJob('book', { ...childOf('pay'), disabled: true });
    state.pause('book');
    deliver('pay', 'success');
    expect(state.listed).toEqual(['book 1 missed']);
  });
});

describe('a paused job', () => {
  beforeEach(() => {
    state.setJob('j', { schedule: '@yearly' });
    state.setJob('child', childOf('j'));
  });

  it.each([
    [1, []],
    [31, ['child blocked', 'j lost']],
  ])('is only listed after a restore if its pause has ended since the backup (%i days later)', (days, listed) => {
    state.pause('j');
    state.due('j');
    const restored = new OwedWork();
    restored.nowMs = wallMs(state.nowMs + days * DAY_MS);
    restoreBytes(restored, backupBytes(state), (command) => restored.apply(command));
    expect(restored.reader.list('notDone').map((run) => `${run.job} ${run.state}`)).toEqual(listed);
    expect(restored.workOff()).toEqual([]);
  });

  it('keeps the result of its parent for the run after the pause', () => {
    state.setJob('j', { retention: { count: 1, age: null } });
    state.setJob('child', { ...childOf('j'), placement: 'parent' });
    state.pause('child');
    runDue('j', 'success');
    for (let more = 0; more < 2; more += 1) runDue('j', 'failed');
    state.resume('child');
    expect(state.workOff()).toEqual(['child 1@a']);
  });

  it.each([
    ['run-once', ['child 1 blocked', 'j 1 failed']],
    ['skip', ['j 1 failed']],
  ] as const)(
    'is blocked by a parent of which each run counts, if it would have run afterwards (%s)',
    (onResume, listed) => {
      state.setJob('j', { latestOnly: false });
      state.pause('child', onResume);
      runDue('j', 'failed');
      expect(state.listed).toEqual(listed);
    },
  );

  it.each(['j', 'child'])('is named in the plan of a rerun that starts it (%s)', (job) => {
    runDue('j', 'failed');
    expect(state.plan().notes).toEqual([]);
    state.pause(job);
    expect(state.plan().notes).toEqual([{ job, message: expect.stringContaining('paused') }]);
  });
});

it('a child that is blocked does not recover by a success for an earlier cycle', () => {
  state.setJob('j');
  state.setJob('child', { ...childOf('j'), owner: 'other team' });
  state.due('j', ['a']);
  state.due('j', ['b']);
  state.end('j', 'failed', 'b');
  state.workOff();
  const ofChild = () => state.reader.list('affectedJobs').filter(({ job }) => job === 'child');
  expect(ofChild()).toMatchObject([{ awaits: 'success' }]);
  state.rerun();
  state.workOff();
  expect(ofChild()).toMatchObject([{ awaits: null }]);
});

describe('the part of an absent node', () => {
  beforeEach(() => {
    state.setJob('dump');
    state.setJob('upload', { ...childOf('dump'), placement: 'parent' });
    state.setJob('verify', { ...childOf('upload'), placement: 'parent' });
    state.setJob('report', childOf('dump'));
    state.due('dump', ['a'], ['b']);
    state.end('dump');
  });
  const onB = ['dump 1@b', 'upload 1@b', 'verify 1@b'];
  /** The report doesn't wait for the part. A rerun repeats it, on all nodes. */
  const partlyDone = 'report 1 partially_failed';
  const reports = ['report 1@a', 'report 1@b'];

  it('is owed down the chain, and one rerun does it once', () => {
    state.pass(60_000);
    state.giveUp();
    expect(state.workOff().toSorted()).toEqual(['report 1@a', 'upload 1@a', 'verify 1@a']);
    expect(state.listed).toEqual([...onB.map((part) => `${part} missed`), partlyDone].sort());
    state.rerun();
    expect([state.workOff(both).toSorted(), state.listed]).toEqual([[...onB, ...reports].sort(), []]);
    expect(openProblems(state.reader)).toEqual([]);
  });

  it('is repeated together with a failure on another node', () => {
    state.giveUp();
    state.assign();
    state.assign();
    state.end('upload', 'failed');
    state.workOff();
    state.rerun();
    expect(state.workOff(both).toSorted()).toEqual([...onB, ...reports, 'upload 1@a', 'verify 1@a'].sort());
    expect(state.listed).toEqual([]);
  });

  it.each([0, 1, 2])('catches up while the children are under way (%i assignments)', (assignments) => {
    state.giveUp({ catchesUp: true });
    state.assign(['b']);
    for (let count = 0; count < assignments; count += 1) state.assign();
    state.end('dump');
    state.workOff(both);
    expect([state.done.filter((one) => /^(?!report).*@b/.test(one)), state.listed]).toEqual([onB, [partlyDone]]);
  });

  function backfill(): void {
    const dueTimes = [state.job('dump').highWaterMs];
    state.apply({ type: 'backfill', name: jobName('dump'), nowNs: state.nowNs, dueTimes, atOnce: 1 });
  }

  it('is done by a backfill, which starts all children again', () => {
    state.giveUp();
    state.workOff();
    backfill();
    const onBoth = ['dump', 'report', 'upload', 'verify'].flatMap((job) => [`${job} 1@a`, `${job} 1@b`]);
    expect([state.workOff(both).toSorted(), state.listed]).toEqual([onBoth, []]);
  });

  it('catches up once if the node also misses a backfill', () => {
    state.giveUp({ catchesUp: true });
    state.workOff();
    backfill();
    state.assign(['a'], ['b']);
    state.end('dump');
    const { job, stamp } = state.reader.list('work').at(-1)!;
    state.apply({ type: 'assign', nowNs: state.nowNs, items: [{ job, stamp, targets: [], catchesUp: true }] });
    expect(state.workOff().toSorted()).toEqual(['report 1@a', 'upload 1@a', 'verify 1@a']);
    expect([state.workOff(both), state.listed]).toEqual([onB, [partlyDone]]);
  });

  it('stays listed once if it fails to catch up', () => {
    state.giveUp({ catchesUp: true });
    state.workOff();
    const before = [state.listed, state.reader.notes(jobName('dump'))];
    state.giveUp();
    expect([state.listed, state.reader.notes(jobName('dump'))]).toEqual(before);
  });

  it('waits through a pause, while the children start', () => {
    state.pause('dump');
    state.assign(['b']);
    expect(state.workOff()).toHaveLength(3);
    expect(state.workOff(both)).toEqual([]);
    state.resume('dump');
    expect([state.workOff(both), state.listed]).toEqual([onB, [partlyDone]]);
  });

  it('is dropped if the job no longer selects the node', () => {
    state.giveUp({ isUnmatched: true });
    expect([state.workOff().length, state.listed]).toEqual([3, []]);
  });
});

describe('with latest_only, older work never starts after newer work', () => {
  beforeEach(() => void state.setJob('deploy', { ...hook, latestOnly: true }));

  it.each([
    ['success', []],
    ['lost', ['deploy 1 failed', 'deploy 2 lost']],
  ] as const)('as a retry (newer: %s)', (outcome, listed) => {
    state.setJob('deploy', { latestOnly: true, retries: 1 });
    runDue('deploy', 'failed');
    runDue('deploy', outcome);
    expect([state.workOff(), state.listed]).toEqual([[], listed]);
    expect(state.job('deploy').failure === null).toBe(outcome === 'success');
  });

  it('on a node that returns, and it stays listed until the newer work succeeds', () => {
    for (let push = 0; push < 3; push += 1) {
      state.deliver('deploy');
      state.assign(['a'], ['b']);
      state.end('deploy');
    }
    state.assign(['b']);
    expect([state.listed, openProblems(state.reader)]).toEqual([['deploy 1@b missed', 'deploy 2@b missed'], []]);
    expect([state.workOff(both), state.listed]).toEqual([['deploy 3@b'], []]);
  });

  it('if its only node returns', () => {
    for (let push = 0; push < 3; push += 1) state.deliver('deploy');
    expect([state.workOff(), state.listed]).toEqual([['deploy 3@a'], []]);
  });

  it('in a rerun', () => {
    for (let push = 0; push < 4; push += 1) deliver('deploy', 'failed');
    state.rerun();
    expect([state.workOff(), state.listed]).toEqual([['deploy 4@a'], []]);
  });

  it('except in a backfill, and after it', () => {
    state.setJob('j', { latestOnly: true });
    state.setJob('child', { ...childOf('j'), latestOnly: true });
    runDue('j', 'success');
    const dueTimes = [state.nowMs];
    runDue('j', 'success');
    state.workOff();
    state.apply({ type: 'backfill', name: jobName('j'), nowNs: state.nowNs, dueTimes, atOnce: 1 });
    expect(state.workOff()).toEqual(['j 1@a', 'child 1@a']);
  });
});

describe('with latest_only, a run that has failed on the only node that was there', () => {
  function failOn(node: string): void {
    state.setJob('j', { latestOnly: true, tags: { role: 'web' } });
    state.due('j', [node]);
    state.end('j', 'lost');
  }

  function succeedOn(node: string): void {
    state.due('j', [node]);
    state.end('j', 'success', node);
  }

  it('is only settled by a success on that node', () => {
    failOn('b');
    expect(state.listed).toEqual(['j 1 lost']);
    succeedOn('a');
    expect(state.listed).toEqual(['j 1@b lost']);
    succeedOn('b');
    expect(state.listed).toEqual([]);
  });

  it('is listed if it ends after a later success on another node', () => {
    state.setJob('j', { latestOnly: true });
    state.due('j', ['b']);
    succeedOn('a');
    state.end('j', 'failed');
    expect(state.listed).toEqual(['j 1@b failed']);
  });

  it.each([
    ['the job is moved', () => void state.setJob('j', { latestOnly: true, tags: { role: 'db' } })],
    ['the node is removed', () => void state.apply({ type: 'releaseNode', node: nodeName('b'), nowMs: state.nowMs })],
  ])('is settled by a success on another node after %s', (_, change) => {
    failOn('b');
    change();
    expect(state.listed).toEqual(['j 1 lost']);
    succeedOn('a');
    expect(state.listed).toEqual([]);
  });
});

describe('a lost attempt', () => {
  const report = (outcome: AttemptResult): unknown => state.finish(state.attemptsOfJob('j')[0]!, outcome, 'disk full');
  beforeEach(() => {
    state.setJob('j', { retries: 2 });
    state.setJob('child', childOf('j'));
    runDue('j', 'lost');
  });

  it('that reports a success cancels the rerun that still waits', () => {
    state.rerun();
    report('success');
    expect([state.workOff(), state.listed]).toEqual([['child 1@a'], []]);
  });

  it('that reports a failure is retried, and its problem has the error', () => {
    report('failed');
    expect(state.reader.list('affectedJobs').map(({ latest }) => latest?.run.state)).toContain('failed');
    expect([state.workOff(), state.listed, openProblems(state.reader)]).toEqual([['j 1@a', 'child 1@a'], [], []]);
    expect(state.attemptsOfJob('j').map(({ attempt }) => attempt)).toEqual([1, 2]);
  });

  it.each(['its work was dismissed', 'a later run has started'])('is not retried if %s', (cause) => {
    if (cause === 'its work was dismissed') state.dismiss('j');
    else runDue('j', 'lost');
    report('failed');
    expect(state.workOff()).toEqual([]);
  });
});

describe('the list is data', () => {
  beforeEach(() => {
    state.setJob('pay', payments);
    for (const outcome of ['success', 'failed', 'failed'] as const) deliver('pay', outcome);
    state.dismiss('pay', 1);
  });

  it('that an undo brings back, without what has succeeded meanwhile', () => {
    state.deliver('pay');
    state.assign();
    state.deliver('pay');
    state.pause('pay');
    state.deliver('pay');
    const undo = state.delete('pay');
    state.end('pay');
    undo();
    state.resume('pay');
    expect([state.deliver('pay', 1), state.listed]).toEqual([
      'duplicate',
      ['pay 3 failed', 'pay 5 missed', 'pay 6 missed'],
    ]);
    state.rerun();
    expect([state.workOff(), state.reader.list('deliveryBodies').length]).toEqual([
      ['pay 3@a', 'pay 5@a', 'pay 6@a'],
      6,
    ]);
  });

  it('and keeps the results of the parents of a deleted job', () => {
    state.setJob('pay', { ...payments, retention: { count: 1, age: null } });
    state.dismiss('pay');
    state.setJob('book', { ...childOf('pay'), placement: 'parent' });
    deliver('pay', 'success');
    const undo = state.delete('book');
    for (let more = 0; more < 3; more += 1) deliver('pay', 'success');
    undo();
    state.rerun();
    // Of the cycles in between, the parent only stores the last one.
    expect([state.workOff(), state.reader.list('keptResults')]).toEqual([['book 4@a', 'book 7@a'], []]);
  });

  it('that a second restore leaves as it is', () => {
    const restored = new OwedWork();
    restored.nowMs = state.nowMs;
    for (let times = 0; times < 2; times += 1)
      restoreBytes(restored, backupBytes(state), (command) => restored.apply(command));
    expect(restored.reader.list('notDone')).toEqual(state.reader.list('notDone'));
  });

  it('and a deletion ends its problem at the time of the deletion', () => {
    state.pass(DAY_MS);
    const [{ id } = { id: '' }] = openProblems(state.reader);
    state.delete('pay');
    expect(state.reader.get('problems', id)?.resolvedMs).toBe(state.nowMs);
  });

  it('and a wrong count of it quarantines the job, until it is saved again', () => {
    const job = state.job('pay');
    const value = tables.progress.encode({ ...job, notDone: { ...job.notDone!, listed: 0 } });
    state.store.publish([{ key: tableKey('progress', 'pay').slice(), value }]);
    state.restart();
    state.dismiss('pay');
    expect(state.job('pay')).toMatchObject({ disabled: true, quarantine: expect.stringContaining('not natural') });
    state.setJob('pay', payments);
    expect(state.job('pay')).toMatchObject({ quarantine: null, notDone: null });
  });
});

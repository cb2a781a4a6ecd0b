import { describe, expect, it } from 'vitest';
import { attemptIdOf, wallMs, wallNsOf } from '../../../../../src/common/units.ts';
import { resultToken } from '../../../../../src/security/result-tokens.ts';
import { plainEnding } from '../../../../../src/state/runs/attempts/endings.ts';
import type { FinishItem } from '../../../../../src/state/runs/command-fields.ts';
import type { AttemptRecord } from '../../../../../src/state/runs/records.ts';
import { runId } from '../../../../../src/state/runs/runs.ts';
import { FateWorld } from '../../../../support/api/fate-world.ts';
import { NotifiedWorld } from '../../../../support/state/notified-world.ts';
import { finishItem } from '../../../../support/state/state-harness.ts';

const HOUR = 3_600_000;

function attemptOf(world: FateWorld, name: string): AttemptRecord {
  world.state.assignAll();
  const attempt = world.state.running(name).at(-1);
  if (attempt === undefined) throw new Error(`${name} is not running`);
  return attempt;
}

function finish(
  world: FateWorld,
  attempt: AttemptRecord,
  outcome: FinishItem['outcome'],
  more: Partial<FinishItem> = {},
): void {
  const nowMs = wallMs(world.state.nowMs + 1_000);
  world.state.nowMs = nowMs;
  const item = { ...finishItem(attempt, outcome, `${outcome} output`, nowMs), ...more };
  world.state.apply({ type: 'finish', nowNs: wallNsOf(nowMs), items: [item] });
}

describe('a node that returns with a lost attempt', () => {
  function lost(settings: object = {}) {
    const world = new FateWorld();
    world.save('p', { schedule: '@every 1m', ...settings });
    world.save('child', { parent_job: 'p' });
    world.tick('p');
    const attempt = attemptOf(world, 'p');
    finish(world, attempt, 'lost');
    return { world, attempt };
  }

  it('reports its output, values and times, and starts the child', () => {
    const { world, attempt } = lost();
    const finishedMs = wallMs(world.state.nowMs + 500);
    finish(world, attempt, 'success', { values: { rows: '7' }, finishedAtNs: wallNsOf(finishedMs) });
    const [shown] = world.ask('GET', '/v1/jobs/p/executions');
    expect(shown).toMatchObject({
      success: true,
      late_end: 'success',
      output: 'success output',
      values: { rows: '7' },
    });
    expect(Date.parse(shown.finished_at)).toBe(finishedMs);
    expect([world.drain('child'), world.notDone('p'), world.problems]).toEqual([['parents'], [], []]);
  });

  it('keeps the recovery that is owed for two failures, when both succeed late', () => {
    const { world, attempt } = lost();
    world.tick('p');
    const second = attemptOf(world, 'p');
    finish(world, second, 'lost');
    finish(world, attempt, 'success');
    finish(world, second, 'success');
    expect(world.state.changes).toContainEqual(expect.objectContaining({ endedFailures: 2 }));
  });

  it.each(['exists', 'was deleted'])('adds its success to those of the other nodes, if the job %s', (job) => {
    const world = new FateWorld();
    world.save('p', { schedule: '@every 1m' });
    world.tick('p', ['n0', 'n1']);
    const [first, second] = world.state.running('p');
    if (first === undefined || second === undefined) throw new Error('p is not running on both nodes');
    finish(world, first, 'success');
    if (job === 'was deleted') world.state.apply({ type: 'deleteJob', name: second.job, running: 'kept' });
    finish(world, second, 'lost');
    finish(world, second, 'success');
    const corrected = expect.objectContaining({ result: 'succeeded', succeeded: 2, failed: 0, lost: 0 });
    expect(world.state.reader.list('runs')).toContainEqual(corrected);
  });

  it('is explained together with what the child has done', () => {
    const { world, attempt } = lost();
    const explain = (): string => world.ask('GET', '/v1/jobs/p/why').answer;
    expect(explain()).not.toContain('child');
    finish(world, attempt, 'success');
    expect(explain()).toMatch(/^Succeeded .*\. The result was reported late, and child is about to run$/);
    world.running('child');
    expect(explain()).toContain('child is already running');
  });

  it('is explained without a run of the child if it has failed', () => {
    const { world, attempt } = lost();
    finish(world, attempt, 'failed');
    expect(world.ask('GET', '/v1/jobs/p/why').answer).toContain('child has not run');
  });

  it('turns the loss into a failure with its exit code', () => {
    const { world, attempt } = lost();
    finish(world, attempt, 'failed', { ending: plainEnding({ code: 'exit', value: '3' }, 'exit status 3') });
    expect([world.notDone('p'), world.ask('GET', '/v1/jobs/p/why').outcome]).toEqual([['failed'], 'failed']);
    expect(world.ask('GET', '/v1/executions?job=p')).toMatchObject([{ state: 'failed', ending: { code: 'exit' } }]);
  });

  it('cancels a repetition that has not started', () => {
    const { world, attempt } = lost({ on_lost: 'rerun' });
    finish(world, attempt, 'success');
    expect([world.running('p'), world.state.job('p').status, world.drain('child')]).toEqual([
      [],
      'success',
      ['parents'],
    ]);
  });

  it.each(['success', 'failed', 'lost'] as const)(
    'lets a running repetition end with %s, and starts the child once',
    (outcome) => {
      const { world, attempt } = lost({ on_lost: 'rerun', retries: 5 });
      const repetition = attemptOf(world, 'p');
      finish(world, attempt, 'success');
      expect([world.state.job('p').openRuns, world.running('child')]).toEqual([1, []]);
      finish(world, repetition, outcome);
      world.pass(HOUR);
      expect([world.running('p'), world.state.job('p').status, world.drain('child')]).toEqual([
        [],
        'success',
        ['parents'],
      ]);
    },
  );

  it('corrects the run although its repetition has failed', () => {
    const { world, attempt } = lost({ on_lost: 'rerun' });
    finish(world, attemptOf(world, 'p'), 'failed');
    finish(world, attempt, 'success');
    expect([world.notDone('p'), world.state.job('p').status, world.drain('child')]).toEqual([
      [],
      'success',
      ['parents'],
    ]);
  });

  it('can have it stopped again while it is still running', () => {
    const { world, attempt } = lost();
    const stop = (): number =>
      world.send('POST', `/v1/jobs/p/executions/${attemptIdOf(attempt.stamp, attempt.node)}/stop`).status;
    expect(stop()).toBe(409);
    const { job, stamp, node } = attempt;
    world.state.apply({ type: 'noteRunning', nowMs: world.state.nowMs, items: [{ job, stamp, node }] });
    expect(world.ask('GET', '/v1/jobs/p/why').answer).toContain('is still running it');
    expect([stop(), world.state.attemptsOfJob('p')[0]?.stop]).toEqual([202, 'request']);
  });
});

describe('an application that reports a result', () => {
  const key = Buffer.alloc(32, 1);

  function called(settings: object = {}) {
    const world = new FateWorld();
    world.setSecret(`whsec_${key.toString('base64')}`);
    const config = { url: 'http://shop.example/', sign: 'key', result_within: '1h' };
    world.save('p', { schedule: '@every 1m', executor: 'http', executor_config: config, ...settings });
    world.save('child', { parent_job: 'p' });
    world.tick('p');
    const report = ({ stamp, node }: AttemptRecord, suffix = ''): number =>
      world.send('POST', `/ping/${resultToken(key, { job: 'p', id: attemptIdOf(stamp, node) })}${suffix}`).status;
    return { world, report, attempt: attemptOf(world, 'p') };
  }

  it.each([
    [0, 4],
    [5, 6],
  ])('is not called for ever if it never does: with %i retries, %i calls', (retries, calls) => {
    const { world } = called({ on_lost: 'rerun', retries });
    while (world.running('p').length > 0 && world.state.attemptsOfJob('p').length < 20) {
      finish(world, attemptOf(world, 'p'), 'success', { resultWithinMs: HOUR });
      world.pass(2 * HOUR);
    }
    expect([world.state.attemptsOfJob('p').length, world.notDone('p'), world.problems.length]).toEqual([
      calls,
      ['lost'],
      1,
    ]);
  });

  it('can overturn a success, after which texts say that the child has already run', async () => {
    const { world, attempt, report } = called({ notify: { to: ['mail:ops@example.com'] } });
    finish(world, attempt, 'success');
    world.drain('child');
    report(attempt, '/fail');
    const { answer, late_result: text } = world.ask('GET', `/v1/runs/${runId(attempt.runStamp)}`);
    expect(text).toBe('The result was reported late, and child has already run');
    expect(answer).toMatch(new RegExp(`^Failed .*${text}$`));
    expect(world.ask('GET', '/v1/problems').causes).toMatchObject([{ blocked: [] }]);
    const notified = new NotifiedWorld(world.state);
    await notified.pass(100);
    expect(JSON.stringify(notified.mails)).toContain('child has already started.');
    expect(JSON.stringify(notified.mails)).not.toContain('will not start');
  });

  it('ends the repetitions with a late success', () => {
    const { world, report, attempt } = called({ on_lost: 'rerun' });
    finish(world, attempt, 'success', { resultWithinMs: HOUR });
    world.pass(2 * HOUR);
    finish(world, attemptOf(world, 'p'), 'success', { resultWithinMs: HOUR });
    expect(report(attempt)).toBe(200);
    world.pass(2 * HOUR);
    expect([world.running('p'), world.state.job('p').status, world.drain('child')]).toEqual([
      [],
      'success',
      ['parents'],
    ]);
  });

  it.each([0, 2])('overrides a call that has timed out, with %i retries', (retries) => {
    const { world, report, attempt } = called({ retries });
    finish(world, attempt, 'failed');
    expect([report(attempt), report(attempt), report(attempt, '/fail')]).toEqual([200, 200, 409]);
    world.pass(HOUR);
    expect([world.running('p'), world.notDone('p'), world.problems, world.drain('child')]).toEqual([
      [],
      [],
      [],
      ['parents'],
    ]);
  });

  it('overrides the status 200 with a failure, whose rerun does not start the child again', () => {
    const { world, report, attempt } = called();
    finish(world, attempt, 'success');
    expect(world.drain('child')).toEqual(['parents']);
    expect(report(attempt, '/fail')).toBe(200);
    expect([world.state.job('p').status, world.notDone('p'), world.problems.length]).toEqual(['failed', ['failed'], 1]);
    world.rerun('p');
    expect([world.drain('p'), world.drain('child'), world.problems]).toEqual([['rerun'], [], []]);
  });

  it('adds its error to a call that has timed out', () => {
    const { world, report, attempt } = called();
    finish(world, attempt, 'failed');
    report(attempt, '/fail');
    const [shown] = world.ask('GET', '/v1/jobs/p/executions');
    expect([shown.output, shown.late_end]).toEqual(['failed output\nreported a failure\n', undefined]);
    expect(world.ask('GET', '/v1/executions?job=p')).toMatchObject([{ error: 'reported a failure' }]);
  });

  it('may have ignored a retry that it answers without 202', () => {
    const { world, report, attempt } = called({ retries: 1 });
    report(attempt, '/fail');
    world.pass(HOUR);
    finish(world, attemptOf(world, 'p'), 'success');
    const [{ run }] = world.ask('GET', '/v1/executions?job=p');
    expect(world.ask('GET', `/v1/runs/${run}`).answer).toContain('may have ignored the retry');
  });
});

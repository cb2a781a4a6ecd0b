import { beforeEach, describe, expect, it } from 'vitest';
import { jobName, wallMs, wallNsOf } from '../../../../../src/common/units.ts';
import { textOf } from '../../../../support/api/api-harness.ts';
import { WhyWorld } from '../../../../support/api/why-world.ts';

let world: WhyWorld;
beforeEach(() => {
  world = new WhyWorld('2027-03-26T00:00:00Z');
  world.api.state.adoptRules();
  world.by('ann').set('backup', { schedule: '0 0 * * * *', timezone: 'UTC', retries: 2 });
});

function get(path: string) {
  const answer = world.api.send('GET', path);
  expect(answer.status, textOf(answer)).toBe(200);
  return JSON.parse(textOf(answer));
}

describe('a retry that is still to come', () => {
  it('is described in the same way everywhere', () => {
    world.launch('backup', '2027-03-26T14:00:00Z');
    world.finish('backup', { outcome: 'failed', retryAt: '2027-03-26T14:16:00Z' });
    const next = {
      attempt: 2,
      attempts: 3,
      at: '2027-03-26T14:16:00Z',
      text: 'failed; attempt 2 of 3 starts at 14:16',
    };
    expect(get('/v1/executions?state=waiting')).toMatchObject([{ attempt: 2, attempts: 3, reason: next.text }]);
    expect(get('/v1/executions')).toMatchObject([{ state: 'failed', next_attempt: next }]);
    const { entries } = get('/v1/agenda?from=2027-03-26T14:00:00Z&to=2027-03-26T14:30:00Z');
    expect(entries).toMatchObject([{ state: 'waiting', jobs: [{ job: 'backup', next_attempt: next }] }]);
    expect(world.ask('backup', '14:00').answer).toBe('Failed; attempt 2 of 3 starts at 14:16');
  });

  it('is not mentioned for earlier attempts', () => {
    world.launch('backup', '2027-03-26T14:00:00Z');
    world.finish('backup', { outcome: 'failed', retryAt: '2027-03-26T14:16:00Z' });
    world.assign('2027-03-26T14:16:00Z');
    world.finish('backup', { outcome: 'failed', retryAt: '2027-03-26T14:30:00Z' });
    const texts = get('/v1/executions').map((one: { next_attempt?: { text: string } }) => one.next_attempt?.text);
    expect(texts).toEqual(['failed; attempt 3 of 3 starts at 14:30', undefined]);
  });
});

describe('a run that was repeated', () => {
  const repeat = (clock: string): void => {
    const nowNs = wallNsOf(world.clock('2027-03-26T07:00:00Z'));
    const dueTimes = [wallMs(Date.parse(`2027-03-26T${clock}:00Z`))];
    world.by('ben').apply({ type: 'backfill', nowNs, name: jobName('backup'), dueTimes, atOnce: 1 });
    world.assign('2027-03-26T07:00:00Z');
  };
  const runs = () => get('/v1/runs?from=2027-03-26T00:00:00Z&to=2027-03-26T08:00:00Z');

  it('names the run that has repeated it, and the result of that run', () => {
    world.run('backup', '2027-03-26T02:00:00Z', { outcome: 'failed' });
    repeat('02:00');
    const running = {
      state: 'running',
      at: '2027-03-26T07:00:00Z',
      text: 'backfill of 02:00 by ben has been running since 07:00',
    };
    expect(runs()).toMatchObject([{ scheduled_at: '2027-03-26T02:00:00Z', repeated_by: running }]);
    world.finish('backup', { tookMs: 12 * 60_000 });
    const ended = {
      trigger: 'backfill of 02:00 by ben',
      state: 'succeeded',
      at: '2027-03-26T07:12:00Z',
      text: 'backfill of 02:00 by ben succeeded at 07:12',
    };
    expect(runs()).toMatchObject([{ result: 'failed', repeated_by: ended }]);
    const [repetition, first] = get('/v1/executions?job=backup');
    expect([repetition.repeated_by, first.repeated_by]).toEqual([
      undefined,
      { ...ended, started_by: { how: 'backfill', who: 'ben' }, execution: repetition.id, run: repetition.run },
    ]);
    expect(world.ask('backup', '02:00').answer).toContain('. Backfill of 02:00 by ben succeeded at 07:12');
  });

  it('is named in the list of due times for a backfill', () => {
    world.run('backup', '2027-03-26T02:00:00Z', { outcome: 'failed' });
    repeat('02:00');
    world.finish('backup');
    expect(get('/v1/jobs/backup/backfill?from=2027-03-26T02:00:00Z&to=2027-03-26T02:00:00Z').due_times).toMatchObject([
      { state: 'succeeded', repeated_by: { text: 'backfill of 02:00 by ben succeeded at 07:01' } },
    ]);
  });

  it('names the repetition of a missed run', () => {
    world.missed('backup', '2027-03-26T03:00:00Z', '2027-03-26T03:00:00Z', 1);
    repeat('03:00');
    world.finish('backup', { tookMs: 60_000 });
    expect(runs()).toMatchObject([{ result: 'missed', repeated_by: { state: 'succeeded' } }]);
  });
});

import { expect, it } from 'vitest';
import { runToCompletion } from '../../../../../src/common/time-slices.ts';
import { type WallMs, wallMs } from '../../../../../src/common/units.ts';
import {
  describeRehearsal,
  needsConfirmation,
  type RehearsedRuns,
  rehearse,
} from '../../../../../src/state/jobs/rehearsal.ts';
import { testRules } from '../../../../support/api/api-harness.ts';

const fromMs = wallMs(Date.UTC(2026, 10, 16));
const MINUTE_MS = 60_000;

interface Options {
  readonly concurrency?: string;
  readonly queueLimit?: number;
  readonly durationsMs?: readonly number[];
  readonly doneBy?: string;
}

function runsOf(schedule: string, { concurrency = 'allow', queueLimit, durationsMs = [], doneBy }: Options = {}) {
  const dueTimes: Iterable<WallMs> = testRules.dueTimes(
    { name: 'a', schedule, timezone: '' },
    fromMs,
    wallMs(fromMs - 1),
  );
  return runToCompletion(
    rehearse(
      { dueTimes, concurrency, queueLimit: queueLimit ?? null, doneBy: doneBy ?? null },
      { fromMs, durationsMs },
    ),
  );
}

const effects = (
  before: RehearsedRuns | null,
  after: RehearsedRuns,
  concurrency = 'allow',
  poolSize = null as number | null,
) => [
  ...describeRehearsal({
    before,
    after,
    job: { concurrency, pool: 'db', notify: { on: [], to: [], doneBy: '07:00' } },
    poolSize,
  }),
];

it('a star in the wrong field results in 3,600 runs a day, which has to be confirmed', () => {
  const [before, after] = [runsOf('0 0 6 * * *'), runsOf('* * 6 * * *')];
  expect([before.due, before.perDay, after.due, after.perDay]).toEqual([7, 1, 25_200, 3_600]);
  expect(effects(before, after)).toEqual(['1 → 3,600 runs a day']);
  expect(needsConfirmation(before, after)).toBe(true);
});

it('a change requires confirmation above 100 runs a day, if that is at least 10 times as many as before', () => {
  const hourly = runsOf('@hourly');
  expect(needsConfirmation(runsOf('0 0 6 * * *'), hourly)).toBe(false);
  expect(needsConfirmation(hourly, runsOf('0 */10 * * * *'))).toBe(false);
  expect(needsConfirmation(hourly, runsOf('0 */6 * * * *'))).toBe(true);
  expect(needsConfirmation(null, runsOf('@every 1s'))).toBe(false);
});

it('a job that is due every second is simulated for the whole week', () => {
  const runs = runsOf('@every 1s', { durationsMs: [3_000] });
  expect(runs).toMatchObject({ due: 604_800, perDay: 86_400, overlaps: 604_799, concurrent: 3 });
});

it.each([
  ['allow', { overlaps: 167, concurrent: 2, skipped: 0 }, 'up to 2 run in parallel'],
  ['forbid', { overlaps: 84, concurrent: 1, skipped: 84 }, 'they are skipped (concurrency forbid)'],
  ['replace', { overlaps: 167, concurrent: 1, replaced: 167 }, 'the earlier runs are stopped (concurrency replace)'],
])('overlapping runs of a job with concurrency %s', (concurrency, expected, effect) => {
  const after = runsOf('@hourly', { concurrency, durationsMs: [90 * MINUTE_MS] });
  expect(after).toMatchObject(expected);
  expect(effects(runsOf('0 0 6 * * *'), after, concurrency)).toEqual([
    '1 → 24 runs a day',
    `${expected.overlaps} of 168 runs a week are due while an earlier run is active: ${effect}`,
  ]);
});

it('queued runs wait for earlier ones, and are skipped if the queue is full', () => {
  const queue = { concurrency: 'queue', durationsMs: [90 * MINUTE_MS] };
  // Due at 0:00, 1:00, 2:00 and 3:00; they start at 0:00, 1:30, 3:00 and 4:30.
  expect(runsOf('0 0 0-3 16 11 *', { ...queue, queueLimit: 2 })).toMatchObject({
    overlaps: 3,
    delayed: 3,
    longestDelayMs: 90 * MINUTE_MS,
    skipped: 0,
  });
  expect(runsOf('0 */30 0-3 16 11 *', { ...queue, queueLimit: 1 })).toMatchObject({
    overlaps: 7,
    delayed: 3,
    skipped: 4,
  });
});

it('a rehearsal reports if a job would have more concurrent runs than its pool allows', () => {
  const after = runsOf('@hourly', { durationsMs: [150 * MINUTE_MS] });
  expect(effects(runsOf('@daily'), after, 'allow', 2)).toContain(
    'up to 3 runs at the same time, but the pool db allows 2: the others wait',
  );
});

it('days on which the job is not done by its deadline are reported', () => {
  const done = { doneBy: '07:00', durationsMs: [90 * MINUTE_MS] };
  const [early, late] = [runsOf('0 0 5 * * *', done), runsOf('0 0 6 * * *', done)];
  expect([early.missedDeadlines, late.missedDeadlines]).toEqual([0, 7]);
  expect(effects(early, late)).toEqual(['on 7 of 7 days, the job is not done by 07:00 (notify.done_by)']);
  expect(runsOf('0 0 8 * * *', done).missedDeadlines).toBe(0);
  expect(runsOf('0 */30 5-6 * * *', { ...done, concurrency: 'replace' }).missedDeadlines).toBe(7);
  // The run at 4:00 is done in time, but the one at 6:00 isn't.
  expect(runsOf('0 0 4,6 * * *', done).missedDeadlines).toBe(7);
  // A run that is due exactly at the deadline has to meet the next one.
  expect(runsOf('0 0 5,7 * * *', done).missedDeadlines).toBe(0);
});

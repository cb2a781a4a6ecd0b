import { describe, expect, it } from 'vitest';
import { wallMs } from '../../../../src/common/units.ts';
import { nextDueMs } from '../../../../src/schedule/schedule.ts';
import { compiled, errorOf } from '../../../support/state/schedules.ts';

const plannedMs = Date.UTC(2027, 0, 1);
const HOUR_MS = 3_600_000;

/** Returns all due times of a job that is created this long after the planned time, relative to the planned time. */
function dueTimes(grace: string, createdAfterMs: number): readonly number[] {
  const schedule = compiled(`@after 2027-01-01T00:00:00Z <${grace}`);
  const createdMs = wallMs(plannedMs + createdAfterMs);
  const times: number[] = [];
  for (let atMs = nextDueMs(schedule, createdMs, createdMs); atMs !== null; atMs = nextDueMs(schedule, atMs, createdMs))
    times.push(atMs - plannedMs);
  return times;
}

describe('@after', () => {
  it.each([
    ['PT2H', -HOUR_MS, [0]],
    ['PT2H', 0, [1]],
    ['PT2H', 2 * HOUR_MS, [2 * HOUR_MS + 1]],
    ['PT2H', 2 * HOUR_MS + 1, []],
    ['P1M', 30 * 24 * HOUR_MS, [30 * 24 * HOUR_MS + 1]],
    ['PT1M', HOUR_MS, []],
    ['P1DT0.5S', 24 * HOUR_MS + 501, []],
  ])('with the grace period %s, created after %i ms, is due after %j ms', (grace, createdAfterMs, expected) => {
    expect(dueTimes(grace, createdAfterMs)).toEqual(expected);
  });

  it.each([
    ['@after 2027-01-01T00:00:00Z', '@after requires format'],
    ['@after tomorrow <PT2H', 'failed to parse date in @after: tomorrow'],
    ['@after 2027-01-01T00:00:00Z PT2H', "grace period must start with '<'"],
    ['@after 2027-01-01T00:00:00Z <2h', 'expected an ISO 8601 duration'],
    ['@after 2027-01-01T00:00:00Z <PT0S', 'expected an ISO 8601 duration'],
  ])('rejects %s', (schedule, error) => {
    expect(errorOf(schedule)).toContain(error);
  });
});

import { expect, it } from 'vitest';
import { barMs, shownRun } from '../../../../src/web/format/shown-run.ts';

const start = { started_at: '2027-03-01T03:00:00Z' };
const end = '2027-03-01T04:23:00Z';
const spellings = [{ finished_at: end }, { ended_at: end }, { duration_ms: 83 * 60_000 }];

it.each(spellings)('a run with %o has a duration, unless it was lost or is active', (times) => {
  const run = { ...start, ...times };
  expect(shownRun({ ...run, state: 'failed' }).took).toBe('1 h 23 min');
  expect(shownRun({ ...run, state: 'lost' })).toMatchObject({ took: 'unknown', tookMs: null });
  expect(shownRun({ ...run, state: 'running' })).toMatchObject({ took: '', tookMs: null });
});

it('a lost run does not flatten the bars of the others, and the bar of an active one grows', () => {
  expect(barMs({ ...start, finished_at: end, state: 'lost' }, Date.parse(end))).toBe(0);
  expect(barMs({ ...start, state: 'running' }, Date.parse(end))).toBe(83 * 60_000);
});

it.each([
  [{ state: 'failed', stop: 'replaced' }, 'stopped'],
  [{ state: 'replaced' }, 'stopped'],
  [{ state: 'partially_failed' }, 'partly'],
  [{ state: 'succeeded', started_by: { how: 'done' } }, 'marked'],
] as const)('%o is shown as %s', (run, state) => {
  expect(shownRun(run).state).toBe(state);
});

import { expect, it } from 'vitest';
import { describeMachine } from '../../../bench/frame/machine.ts';
import type { ReadingResult, SuiteResult } from '../../../bench/frame/runner.ts';
import { markdownResults } from '../../../bench/report/markdown.ts';

const reading = (what: string, ours: number, contender: string, value: number): ReadingResult => ({
  what,
  unit: 'ms',
  ours,
  baseline: { contender, value },
  target: null,
  isMet: null,
});

function resultsOf(suite: Partial<SuiteResult>): string {
  const empty = { name: 'bells', about: '', cases: [], experiments: [], loadBefore: 0, loadAfter: 0, error: null };
  return markdownResults({ machine: describeMachine('/'), smoke: false, seed: 1, suites: [{ ...empty, ...suite }] });
}

it('a table in Markdown has one row for each figure, and one column for each contender', () => {
  const readings = [reading('delay', 2, 'Dkron', 3), reading('delay', 2, 'shells', 1), reading('first', 4, 'Dkron', 5)];
  expect(
    resultsOf({ experiments: [{ name: 'one bell', readings, curves: [] }] })
      .split('\n')
      .slice(-6),
  ).toEqual([
    '### One bell',
    '',
    '| Figure | Carillon | Dkron | Shells |',
    '|---|--:|--:|--:|',
    '| Delay | 2.0 ms | 3.0 ms | 1.0 ms |',
    '| First | 4.0 ms | 5.0 ms |  |',
  ]);
});

it('the results in Markdown name a suite that has failed', () => {
  expect(resultsOf({ error: 'Error: no rope\n    at pull' })).toMatch(
    /\*\*The suite bells failed:\*\* Error: no rope$/,
  );
});

import { expect, it } from 'vitest';
import { wallNsOf } from '../../../../../src/common/units.ts';
import { explainEnding } from '../../../../../src/state/outputs/explain-ending.ts';
import { openProblems } from '../../../../../src/state/problems/problem-reads.ts';
import { finishItem, StateHarness } from '../../../../support/state/state-harness.ts';

function countProblems(lines: Readonly<Record<string, string>>): number {
  const state = new StateHarness();
  for (const [job, line] of Object.entries(lines)) {
    state.setJob(job);
    state.run(job);
    const ending = explainEnding(
      { code: 'exit', value: '1' },
      { job, error: 'exit status 1', output: Buffer.from(line) },
    );
    const items = state
      .running(job)
      .map((attempt) => ({ ...finishItem(attempt, 'failed', line, state.nowMs), ending }));
    state.apply({ type: 'finish', nowNs: wallNsOf(state.nowMs), items });
  }
  return openProblems(state.reader).length;
}

it.each([
  [1, { 'billing-acme': 'cannot reach ledger for acme', 'billing-blue-sky': 'cannot reach ledger for Blue Sky' }],
  [2, { 'billing-acme': 'cannot reach ledger for acme', 'billing-zeta': 'cannot reach bank for zeta' }],
  [1, { 'db-backup': 'error: db is locked', report: 'error: db is locked' }],
])('%i problems are opened for %j', (count, lines) => {
  expect(countProblems(lines)).toBe(count);
});

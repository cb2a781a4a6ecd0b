import { wallNsOf } from '../../../src/common/units.ts';
import type { ExecutionRecord } from '../../../src/state/runs/records.ts';
import { finishItem, type StateHarness } from './state-harness.ts';

export const hostName = (at: number): string => `h-${String(at).padStart(4, '0')}`;
export const hostNames = (count: number): readonly string[] => Array.from({ length: count }, (_, at) => hostName(at));

/** Returns the error line of an attempt, null for a success, or undefined if it keeps running. */
export type ErrorOn = (node: string) => string | null | undefined;

/** Ends these attempts with one command. */
export function endAttempts(state: StateHarness, attempts: readonly ExecutionRecord[], errorOn: ErrorOn): void {
  const items = attempts.flatMap((attempt) => {
    const error = errorOn(attempt.node);
    if (error === undefined) return [];
    const output = error === null ? 'done' : `exit status 1\n${error}\n`;
    return finishItem(attempt, error === null ? 'success' : 'failed', output, state.nowMs);
  });
  state.apply({ type: 'finish', nowNs: wallNsOf(state.nowMs), items });
}

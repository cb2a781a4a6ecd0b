import { assert } from '../../../common/assert.ts';
import type { WallMs } from '../../../common/units.ts';

/** What whoever did the work can report. */
export type ReportedResult = 'success' | 'failed';
export type AttemptResult = ReportedResult | 'lost';

/**
 * Where an attempt stands. `result` is always the last word, so most readers need nothing else. `endAttempt` has the
 * transitions, and `run-codec.ts` the stored form.
 */
export type AttemptState =
  | { readonly type: 'running'; readonly result: 'running' }
  /** It runs elsewhere, and no node watches it. It is lost at `untilMs`, unless its result has arrived. */
  | { readonly type: 'awaited'; readonly result: 'running'; readonly untilMs: WallMs }
  /** `runningAtMs`: when its node last reported that it is still running. */
  | { readonly type: 'lost'; readonly result: 'lost'; readonly runningAtMs?: WallMs }
  /** Its node has seen it end. For a call, the result is only inferred from the response. */
  | { readonly type: 'ended'; readonly result: ReportedResult }
  /** The application has reported or confirmed the result. */
  | { readonly type: 'reported'; readonly result: ReportedResult }
  /** A late report has replaced the result that `was` recorded. */
  | {
      readonly type: 'corrected';
      readonly result: ReportedResult;
      readonly was: AttemptResult;
      readonly isByApplication: boolean;
      readonly runningAtMs?: WallMs;
    };

type HasState = { readonly state: AttemptState };

/** The states of ordinary attempts. Records share these objects, so that reading a record creates none. */
export const plainStates = {
  running: { type: 'running', result: 'running' },
  success: { type: 'ended', result: 'success' },
  failed: { type: 'ended', result: 'failed' },
  lost: { type: 'lost', result: 'lost' },
} as const satisfies Record<AttemptState['result'], AttemptState>;

/** Returns the result that was recorded first. Only the history of an attempt needs it. */
export const firstResultOf = ({ state }: HasState): AttemptState['result'] =>
  state.type === 'corrected' ? state.was : state.result;

export const isReportedByApplication = ({ state }: HasState): boolean =>
  state.type === 'reported' || (state.type === 'corrected' && state.isByApplication);

/** Returns the state of an attempt after a late report. */
export function correctedState(
  before: HasState,
  report: { readonly outcome: AttemptResult; readonly isByApplication?: true },
): AttemptState {
  const { state } = before;
  assert(state.result !== 'running' && report.outcome !== 'lost', 'only a known result can replace an earlier one');
  const isByApplication = report.isByApplication ?? isReportedByApplication(before);
  return { ...state, type: 'corrected', result: report.outcome, was: state.result, isByApplication };
}

import { duration } from './duration.ts';
import { type StateName, shownRunStates } from './states.ts';
import { whenWords } from './time-of-day.ts';

/** A run or an attempt. The routes of the API report its duration in one of three ways. */
export interface ReportedRun {
  readonly state: keyof typeof shownRunStates | StateName;
  readonly stop?: string | undefined;
  readonly started_by?: { readonly how: string } | undefined;
  readonly scheduled_at?: string | undefined;
  readonly started_at?: string | undefined;
  readonly finished_at?: string | undefined;
  readonly ended_at?: string | undefined;
  readonly duration_ms?: number | undefined;
}

interface ShownRun {
  readonly state: StateName;
  /** The scheduled time, in the browser's time zone. */
  readonly due: string;
  /** Null if the run hasn't ended, or if its end is unknown. */
  readonly tookMs: number | null;
  /** Empty if the run hasn't ended. */
  readonly took: string;
}

/** Decides the state, time and duration with which a run is shown, so that all pages agree. */
export function shownRun(run: ReportedRun, formatDuration = duration): ShownRun {
  const state = run.started_by?.how === 'done' ? 'marked' : runState(run);
  const due = run.scheduled_at === undefined ? '' : whenWords(Date.parse(run.scheduled_at));
  // The stored end of a lost run is only the time at which the loss was noticed.
  if (state === 'lost') return { state, due, tookMs: null, took: 'unknown' };
  const tookMs = state === 'running' ? null : reportedMs(run);
  return { state, due, tookMs, took: tookMs === null ? '' : formatDuration(tookMs) };
}

/** Returns the result of a run, for counts and bars. A step that was marked as done counts as a success. */
export function runState({ state, stop }: Pick<ReportedRun, 'state' | 'stop'>): StateName {
  if (state === 'partially_failed' || state === 'replaced') return shownRunStates[state];
  return state === 'failed' && stop !== undefined ? 'stopped' : state;
}

function reportedMs(run: ReportedRun): number | null {
  if (run.duration_ms !== undefined) return run.duration_ms;
  const end = run.finished_at ?? run.ended_at;
  if (run.started_at === undefined || end === undefined) return null;
  return Math.max(0, Date.parse(end) - Date.parse(run.started_at));
}

/** Returns the duration that the bar of a run represents. An active run's bar grows. */
export const barMs = (run: ReportedRun & { readonly started_at: string }, nowMs: number): number =>
  run.state === 'running' ? Math.max(0, nowMs - Date.parse(run.started_at)) : (shownRun(run).tookMs ?? 0);

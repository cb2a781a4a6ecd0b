import type { Operations } from '../../../../../dist/api-types.d.ts';

export type Chain = Operations['GET /v1/runs/{run}/chain']['answer'];
export type ChainRun = Chain['runs'][number];

export type Neighbour = Operations['GET /v1/jobs/{job}/chains']['answer']['neighbours'][number];

/** The state of each job in one run of its chain. */
export type ChainStates = Readonly<Record<string, Neighbour['states'][string] | 'blocked'>>;

export function statesOf({ states, blocked }: Neighbour): ChainStates {
  const isBlocked = (job: string): boolean => states[job] === 'not_started' && blocked.includes(job);
  return Object.fromEntries(Object.entries(states).map(([job, state]) => [job, isBlocked(job) ? 'blocked' : state]));
}

/** A part of the time axis, from 0 (its beginning) to 1 (its end). */
export interface Span {
  readonly from: number;
  readonly to: number;
}

export interface Bars {
  /** From the end of the first parent, or the due time, to the start. Null if the run has started immediately. */
  readonly wait: Span | null;
  readonly run: Span | null;
  /** The part of the run that exceeds the usual duration. */
  readonly excess: Span | null;
}

/** An additional duration is shown if it is at least this share of the usual one. */
const excessShare = 0.2;

/** Returns the positions of the parts of a run on the time axis of its chain. */
export function barsOf({ from, to, runs }: Chain, run: ChainRun, nowMs: number): Bars {
  const [fromMs, toMs] = [Date.parse(from), Math.max(Date.parse(to), Date.parse(from) + 1)];
  const placeOf = (atMs: number): number => Math.min(1, Math.max(0, (atMs - fromMs) / (toMs - fromMs)));
  const span = (start: number, end: number): Span => ({ from: placeOf(start), to: placeOf(end) });
  if (run.started_at === undefined) return { wait: null, run: null, excess: null };
  const startMs = Date.parse(run.started_at);
  const endMs = run.ended_at === undefined ? nowMs : Date.parse(run.ended_at);
  const ends = run.after.flatMap((at) => runs[at]?.ended_at ?? []).map((time) => Date.parse(time));
  const readyMs = ends.length === 0 ? Date.parse(run.scheduled_at) : Math.min(...ends);
  const usualMs = run.usual_ms ?? Number.POSITIVE_INFINITY;
  const hasExcess = endMs - startMs > usualMs * (1 + excessShare) && endMs - startMs - usualMs > 1_000;
  return {
    wait: readyMs < startMs ? span(readyMs, startMs) : null,
    run: span(startMs, endMs),
    excess: hasExcess ? span(startMs + usualMs, endMs) : null,
  };
}

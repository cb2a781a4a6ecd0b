import { type WallMs, wallMs } from '../../../common/units.ts';

/** The times of a run in a chain. */
export interface ChainTimes {
  /** Positions of the runs that have triggered this one. They come before it in the list. */
  readonly parents: readonly number[];
  /** When the run was due. Runs that were triggered by others don't need this. */
  readonly dueMs: WallMs;
  /** Null if the run hasn't started, or hasn't ended. */
  readonly startMs: WallMs | null;
  readonly endMs: WallMs | null;
  /** The usual duration of the job. Null if it isn't known. */
  readonly usualMs: number | null;
}

/** Why a run started later than usual: the run that took longer than usual, or that had to wait before it started. */
export interface Delay {
  readonly lateMs: number;
  readonly run: number;
  readonly kind: 'duration' | 'wait';
  /** How much longer than usual the run took, or how long it waited before it started. */
  readonly byMs: number;
}

/** A run isn't late if it starts less than this after the usual time. */
const LATE_MS = 60_000;

/** What has delayed a run and everything that follows it. */
type Cause = Omit<Delay, 'lateMs'>;

const larger = (one: Cause | null, other: Cause | null): Cause | null =>
  (other?.byMs ?? 0) > (one?.byMs ?? 0) ? other : one;

/** Returns the parent that ended last. The run started because of it. Null if the run has no parents. */
function lastParent(runs: readonly ChainTimes[], { parents }: ChainTimes): number | null {
  const endOf = (at: number): number => runs[at]?.endMs ?? Number.POSITIVE_INFINITY;
  return parents.reduce<number | null>((last, at) => (last === null || endOf(at) > endOf(last) ? at : last), null);
}

/**
 * Returns for each run of a chain how much later it started than on a usual day, and what has caused most of this delay.
 * Null for runs that started on time. On a usual day, all runs take as long as usual and start without waiting.
 */
export function findDelays(runs: readonly ChainTimes[], nowMs: WallMs): readonly (Delay | null)[] {
  const usualEnds: number[] = [];
  const causes: (Cause | null)[] = [];
  return runs.map((run, at) => {
    const last = lastParent(runs, run);
    const usualStartMs = last === null ? run.dueMs : Math.max(...run.parents.map((parent) => usualEnds[parent] ?? 0));
    const readyMs = last === null ? run.dueMs : (runs[last]?.endMs ?? nowMs);
    const startMs = run.startMs ?? nowMs;
    const endMs = run.endMs ?? nowMs;
    const usualMs = run.usualMs ?? Math.max(0, endMs - startMs);
    usualEnds[at] = usualStartMs + usualMs;
    const waited: Cause = { run: at, kind: 'wait', byMs: startMs - readyMs };
    const before = larger(last === null ? null : (causes[last] ?? null), waited);
    causes[at] = larger(before, { run: at, kind: 'duration', byMs: endMs - startMs - usualMs });
    const lateMs = startMs - usualStartMs;
    return lateMs < LATE_MS || before === null ? null : { lateMs, ...before };
  });
}

/**
 * Returns the runs that determined when the chain ended: the one that ended last, the parent that it had waited for, and
 * so on. The first one comes first.
 */
export function criticalPath(runs: readonly ChainTimes[], nowMs: WallMs): readonly number[] {
  const endOf = ({ startMs, endMs }: ChainTimes): number => (startMs === null ? 0 : (endMs ?? nowMs));
  const path: number[] = [];
  let next: number | null = runs.reduce<number | null>(
    (last, run, at) => (last === null || endOf(run) > endOf(runs[last] ?? run) ? at : last),
    null,
  );
  while (next !== null) {
    path.push(next);
    const run = runs[next];
    next = run === undefined ? null : lastParent(runs, run);
  }
  return path.reverse();
}

/** Returns the period that contains all runs. */
export function periodOf(runs: readonly ChainTimes[], nowMs: WallMs): readonly [from: WallMs, to: WallMs] {
  const begun = runs.filter(({ startMs }) => startMs !== null);
  const starts = begun.map((run) => (run.parents.length === 0 ? Math.min(run.dueMs, run.startMs ?? nowMs) : nowMs));
  const from = starts.reduce((first, one) => Math.min(first, one), Number(nowMs));
  const to = begun.reduce((last, { endMs }) => Math.max(last, endMs ?? nowMs), from);
  return [wallMs(from), wallMs(to)];
}

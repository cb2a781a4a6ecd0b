import { type WallMs, wallMs } from '../../common/units.ts';

/** More frequent jobs run again so soon that one run more or less needs no warning. */
const MIN_CYCLE_MS = 3_600_000;

interface Transition {
  readonly nowMs: WallMs;
  /** The latest due time of the old schedule, and its next one. */
  readonly lastMs: WallMs;
  readonly nextMs: WallMs;
  /** Returns the due times of the new schedule after a time. */
  readonly dueAfter: (afterMs: WallMs) => Iterable<WallMs>;
  readonly describe: (atMs: WallMs) => string;
}

/**
 * Returns a sentence if a new schedule repeats the last run or leaves out the next one. Each new due time replaces the
 * old one that is closest to it.
 */
export function describeTransition({ nowMs, lastMs, nextMs, dueAfter, describe }: Transition): string | null {
  const cycleMs = nextMs - lastMs;
  if (cycleMs < MIN_CYCLE_MS) return null;
  const [nearLast, nearNext] = [lastMs, nextMs].map((oldMs) => {
    const [first, second] = dueAfter(wallMs(Math.floor(oldMs - cycleMs / 2)));
    const isOnly = first !== undefined && first < oldMs + cycleMs / 2 && (second ?? Infinity) >= oldMs + cycleMs / 2;
    return isOnly ? first : null;
  });
  if (nearLast != null && nearLast > nowMs)
    return `runs a second time in this cycle: it was due at ${describe(lastMs)}, and will be due again at ${describe(nearLast)}`;
  if (nearNext == null || nearNext > nowMs) return null;
  const [followingMs] = dueAfter(nowMs);
  const following = followingMs === undefined ? '' : `; the next run is at ${describe(followingMs)}`;
  return `doesn't run in this cycle: the run at ${describe(nextMs)} is dropped, and its new time has passed${following}`;
}

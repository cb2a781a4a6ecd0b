import { type WallMs, wallMsOf, wallNs } from '../../../common/units.ts';
import type { Run, RunRef, StartPermission, UnplacedWork } from '../records.ts';

/*
 * Work that waits for its hours, for its turn, for the end of a pause, or as a queued run for its node, is *held*. Its run is
 * open, but it overlaps nothing, and takes no place in a queue.
 */

type Permitted = { readonly permission?: StartPermission | undefined };

export const isQueued = ({ permission }: Permitted): boolean => permission === 'queue' || permission === 'queue_anyway';
export const ignoresHours = ({ permission }: Permitted): boolean =>
  permission === 'anyway' || permission === 'queue_anyway';

export const hasAnyAttempt = ({ attempts, more, succeeded, failed }: Run): boolean =>
  attempts.length + succeeded + failed > 0 || more !== undefined;

/** For code that only has the record of an open run. It may also wait for another run by now, which then counts instead. */
export const mayBeHeld = (run: Run): boolean => !hasAnyAttempt(run) && (run.heldUntilMs !== undefined || isQueued(run));

/** Returns since when a run could have started. Its wait for its first opening is no delay. */
export const releasedMsOf = (of: { readonly scheduledAtMs: WallMs; readonly heldUntilMs?: WallMs }): WallMs =>
  of.heldUntilMs ?? of.scheduledAtMs;

/** A run for one node can have the due time of the run that it continues, but its stamp is always that of the request. */
export const requestedMsOf = ({ runStamp }: RunRef): WallMs => wallMsOf(wallNs(runStamp));

/** Whether the work waits for a time, until which nothing is wrong with it. */
export const awaitsItsTime = ({ awaits, dueAtMs }: UnplacedWork, nowMs: WallMs): boolean =>
  (awaits === 'hours' || awaits === 'spread') && dueAtMs > nowMs;

/** Returns what the work waits for by design, and not because something is full or away. Null if there is no such thing. */
export function findPlannedWait(work: UnplacedWork, nowMs: WallMs): 'hours' | 'spread' | 'turn' | 'pause' | null {
  if (work.waits?.isTurn === true) return 'turn';
  if (work.awaits === undefined || work.awaits === 'node') return null;
  return awaitsState(work) || awaitsItsTime(work, nowMs) ? work.awaits : null;
}

/** Whether only a change of the state ends the wait. The dispatcher hears of the work again then. */
export const awaitsState = ({ awaits }: UnplacedWork): boolean => awaits === 'turn' || awaits === 'pause';

/** Returns the first scheduled run among this work that is held as a whole. */
export const findHeldDueTime = (all: readonly UnplacedWork[]): UnplacedWork | undefined =>
  all.find(
    ({ cause, reason, awaits, node }) =>
      cause === 'schedule' && reason === 'start' && awaits !== undefined && node === null,
  );

export function withoutHold(work: UnplacedWork): UnplacedWork {
  if (work.awaits === undefined) return work;
  const { awaits: _, ...released } = work;
  return released;
}

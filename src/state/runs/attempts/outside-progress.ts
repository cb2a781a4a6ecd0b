import { type WallMs, type WallNs, wallMs, wallMsOf } from '../../../common/units.ts';
import { count, flag, later, record, type Static, text } from '../../../encoding/shapes.ts';

/** What a node reports about a running attempt that runs outside of the nodes, as a Kubernetes Job, or that waits on the node. */
export const outsideProgress = record({
  /** Whether the Kubernetes Job was created. If it is missing later, it must not be created again. */
  isCreated: flag,
  /** Why the attempt makes no progress, for example because its pod can't start. Empty if it does. */
  waitingFor: text(),
  /** Whether Kubernetes refuses to stop the Job. If it then ends by itself, it doesn't count as stopped. */
  isStopRefused: flag,
  /** Whether the call still waits for a connection, and afterwards, how long it has waited. */
  isInReserve: later(flag),
  reserveMs: later(count()),
});
export type OutsideProgress = Static<typeof outsideProgress>;

export const noProgress: OutsideProgress = { isCreated: false, waitingFor: '', isStopRefused: false };

/** A node that takes over an attempt may not know yet that its Job was created. */
export const mergeProgress = (known: OutsideProgress, reported: OutsideProgress): OutsideProgress => ({
  ...reported,
  isCreated: known.isCreated || reported.isCreated,
});

export const isSameProgress = (a: OutsideProgress, b: OutsideProgress): boolean =>
  a.isCreated === b.isCreated &&
  a.waitingFor === b.waitingFor &&
  a.isStopRefused === b.isStopRefused &&
  a.isInReserve === b.isInReserve &&
  a.reserveMs === b.reserveMs;

/**
 * Whether a node has started an attempt that runs outside of the nodes before. `certain`: it has reported that it
 * created the Kubernetes Job. `possible`: it may have received the start message.
 */
export type EarlierStart = 'certain' | 'possible';

/** Returns since when a running attempt has been at work. The time in the reserve of its node doesn't count. */
export function workingSinceMs(
  { startedAtNs, progress }: { readonly startedAtNs: WallNs; readonly progress?: OutsideProgress },
  nowMs: WallMs,
): WallMs {
  return progress?.isInReserve === true ? nowMs : wallMs(wallMsOf(startedAtNs) + (progress?.reserveMs ?? 0));
}

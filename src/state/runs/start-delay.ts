import { type WallMs, type WallNs, wallNsOf } from '../../common/units.ts';
import type { ExecutionStart } from '../machine/changes.ts';

/** Leaders of the releases 0.4 and 0.5 may commit a launch up to this time before it is due. */
export const earlyLaunchMs = 250;

/**
 * Returns how long the node has to wait before it starts an execution, in ms. This is 0, unless an earlier leader has
 * committed the launch before it was due.
 */
export function getStartDelayMs({ scheduledAtMs, assignedAtNs }: ExecutionStart, wallNowNs: WallNs): number {
  const isEarly = assignedAtNs < wallNsOf(scheduledAtMs);
  return isEarly ? Math.max(0, Math.min(msUntil(scheduledAtMs, wallNowNs), earlyLaunchMs)) : 0;
}

export const msUntil = (atMs: WallMs, nowNs: WallNs): number => Number(wallNsOf(atMs) - nowNs) / 1e6;

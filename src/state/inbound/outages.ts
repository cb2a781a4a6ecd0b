import { type WallMs, wallMs } from '../../common/units.ts';
import type { JobRecord } from '../jobs/records.ts';
import type { Ledger } from '../machine/ledger.ts';
import { graceMsOf } from './grace.ts';

const STORED_OUTAGES = 20;

/** A client whose clock is a little ahead sends its ping this long before the due time. */
export const EARLY_PING_MS = 10_000;

/** Called when the leader looks at the deadlines. `outageEndMs`: see `Expire`. */
export function noteServersUp(ledger: Ledger, nowMs: WallMs, outageEndMs: WallMs | undefined): void {
  const { overlay } = ledger;
  const isNew = outageEndMs !== undefined && outageEndMs !== overlay.single('outageEndMs');
  if (outageEndMs !== undefined) overlay.setSingle('outageEndMs', outageEndMs);
  if (isNew) {
    const outage = { fromMs: overlay.single('awaitedAtMs') ?? wallMs(0), toMs: outageEndMs };
    overlay.setSingle('outages', [...(overlay.single('outages') ?? []), outage].slice(-STORED_OUTAGES));
  }
  overlay.setSingle('awaitedAtMs', nowMs);
}

/** Whether a ping or a result may have been sent since this time, and found no server. */
export const mayBeUnheard = ({ overlay }: Ledger, sinceMs: number): boolean =>
  (overlay.single('outageEndMs') ?? 0) > sinceMs;

/** Returns for how long no server was available during the grace time of a due time. */
export function downtimeMsOf({ overlay }: Ledger, job: JobRecord, dueMs: WallMs): number {
  const untilMs = dueMs + graceMsOf(job);
  const overlaps = (overlay.single('outages') ?? []).map(
    ({ fromMs, toMs }) => Math.min(toMs, untilMs) - Math.max(fromMs, dueMs),
  );
  return overlaps.reduce((sum, overlapMs) => sum + Math.max(0, overlapMs), 0);
}

/**
 * If an outage explains why the ping for a due time is missing, returns when it ended. Clients repeat their pings, so a
 * short one doesn't.
 */
export function mayHaveMissedPing(ledger: Ledger, job: JobRecord, dueMs: WallMs): WallMs | null {
  const isExplained = downtimeMsOf(ledger, job, dueMs) > graceMsOf(job) / 2;
  return isExplained ? (ledger.overlay.single('outageEndMs') ?? null) : null;
}

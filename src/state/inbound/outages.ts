import type { WallMs } from '../../common/units.ts';
import type { JobRecord } from '../jobs/records.ts';
import type { Ledger } from '../machine/ledger.ts';

/** A client whose clock is a little ahead sends its ping before the due time. */
const EARLY_PING_MS = 10_000;

/** Whether a ping or a result may have been sent since this time, and found no server. */
export const mayBeUnheard = ({ overlay }: Ledger, sinceMs: number): boolean =>
  (overlay.single('outageEndMs') ?? 0) > sinceMs;

/** If the ping for a due time may have found no server, returns when that outage ended. */
export function mayHaveMissedPing(ledger: Ledger, job: JobRecord, dueMs: WallMs): WallMs | null {
  const sinceMs = Math.max(dueMs - EARLY_PING_MS, job.effectiveFromMs);
  return mayBeUnheard(ledger, sinceMs) ? (ledger.overlay.single('outageEndMs') ?? null) : null;
}

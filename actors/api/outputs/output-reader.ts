import type { StateReads } from '../../../src/state/machine/state-reader.ts';
import type { AttemptRecord } from '../../../src/state/runs/records.ts';
import type { Caller } from '../access/authentication.ts';

/** Only admins get an output that a processor plugin has failed to process. */
export const isWithheld = (caller: Caller | null, { failedProcessor }: AttemptRecord): boolean =>
  failedProcessor !== undefined && caller?.role !== 'admin';

export const outputFor = (state: StateReads, caller: Caller | null, attempt: AttemptRecord): Uint8Array =>
  attempt.failedProcessor !== undefined && caller?.role === 'admin'
    ? state.outputForAdmins(attempt)
    : state.output(attempt);

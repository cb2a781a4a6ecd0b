import type { StateReads } from '../../../src/state/machine/state-reader.ts';
import type { ExecutionRecord } from '../../../src/state/runs/records.ts';
import type { Caller } from '../access/authentication.ts';

/** Admins also get an output that a processor plugin has failed to process. */
export const outputFor = (state: StateReads, caller: Caller | null, execution: ExecutionRecord): Uint8Array =>
  caller?.role === 'admin' ? state.outputForAdmins(execution) : state.output(execution);

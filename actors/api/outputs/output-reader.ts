import type { StateReads } from '../../../src/state/machine/state-reader.ts';
import type { ExecutionRecord } from '../../../src/state/runs/records.ts';
import type { Caller } from '../access/authentication.ts';

/** Only admins get an output that a processor plugin has failed to process. */
export const isWithheld = (caller: Caller | null, { failedProcessor }: ExecutionRecord): boolean =>
  failedProcessor !== undefined && caller?.role !== 'admin';

export const outputFor = (state: StateReads, caller: Caller | null, execution: ExecutionRecord): Uint8Array =>
  execution.failedProcessor !== undefined && caller?.role === 'admin'
    ? state.outputForAdmins(execution)
    : state.output(execution);

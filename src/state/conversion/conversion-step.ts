import type { StoreWrite } from '../../store/port.ts';
import type { RefusedPlanEvent } from '../runs/planned/plan-ledger.ts';

export const limits = {
  /** Approximate number of records that one step converts or deletes, which takes some tens of milliseconds. */
  recordsPerStep: 4_000,
  jobsPerStep: 200,
} as const;

/** One transaction of a conversion. */
export interface ConversionStep {
  readonly writes: readonly StoreWrite[];
  /** Number of jobs that it converts. */
  readonly jobs: number;
  readonly refusals?: readonly RefusedPlanEvent[];
}

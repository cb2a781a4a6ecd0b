import { release013Level } from '../../machine/command-levels.ts';
import type { Ledger } from '../../machine/ledger.ts';
import { jobLimits } from '../limits.ts';

/** Returns how many instances one command may handle. Servers of the previous release handle all at once. */
export const instancesPerCommand = (ledger: Pick<Ledger, 'hasRules'>): number =>
  ledger.hasRules(release013Level) ? jobLimits.instancesPerStep : Number.POSITIVE_INFINITY;

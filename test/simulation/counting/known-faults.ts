import type { CostName } from './measure.ts';
import type { DimensionName } from './sizes.ts';

/** The costs that grow, but shouldn't. The test expects exactly these. */
export const knownFaults: Readonly<Partial<Record<DimensionName, readonly CostName[]>>> = {
  // If 1,000 runs retry at once, the search for the second attempt of each passes over those of the others.
  'retrying planned runs': [
    'turn of notifier',
    'turn of command finish',
    'turn of command assign',
    'turn of POST /v1/jobs/work/stop {"all":true}',
    'turn of command stopJob',
  ],
};

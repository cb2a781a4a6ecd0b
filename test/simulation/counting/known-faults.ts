import type { CostName } from './measure.ts';
import type { DimensionName } from './sizes.ts';

/** The costs that grow, but shouldn't. The test expects exactly these. */
export const knownFaults: Readonly<Partial<Record<DimensionName, readonly CostName[]>>> = {};

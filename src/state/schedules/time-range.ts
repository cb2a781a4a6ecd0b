import type { WallMs } from '../../common/units.ts';
import { amount, record, type Static } from '../../encoding/shapes.ts';

/** A range of due times, including both ends. */
export const timeRange = record({ fromMs: amount<WallMs>(), toMs: amount<WallMs>() });
export type TimeRange = Static<typeof timeRange>;

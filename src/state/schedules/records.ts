import type { WallMs } from '../../common/units.ts';
import { amount, listOf, record, type Static } from '../../encoding/shapes.ts';

/** What a move does in addition to changing the schedule, so that the current cycle has exactly one run. */
export const moveEffects = record({
  /** See `JobRecord.movedUntilMs`. */
  untilMs: amount<WallMs>(),
  /** Due times of the old schedule whose new times have already passed. The job still runs at these times. */
  keptMs: listOf(amount<WallMs>()),
});
export type MoveEffects = Static<typeof moveEffects>;

import type { WallMs } from '../../common/units.ts';
import { amount, record, type Static, text } from '../../encoding/shapes.ts';

/**
 * A value that several jobs share. Parameters of jobs refer to it in their default value, as `${var.region}`. Each
 * run stores the value that it has used, so that users can still see it after the variable was changed.
 */
export const variableRecord = record({
  name: text(),
  value: text(),
  /** When the value was last set. */
  changedAtMs: amount<WallMs>(),
});
export type Variable = Static<typeof variableRecord>;

import type { NodeName, WallMs } from '../../../common/units.ts';
import { amount, later, listOf, oneOf, record, type Static, text } from '../../../encoding/shapes.ts';

/** Why some work was left undone without being listed. `unmatched`: the tags of the job selected no node. */
export const decision = record({
  kind: oneOf('paused', 'disabled', 'skipped', 'stopped', 'dismissed', 'unmatched'),
  /** The time of the work, and that of the decision. */
  forMs: amount<WallMs>(),
  atMs: amount<WallMs>(),
  /** Set if the decision is only about the parts of these nodes. */
  nodes: later(listOf(text<NodeName>())),
});
export type Decision = Static<typeof decision>;

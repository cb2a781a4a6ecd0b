import type { NodeName, WallMs } from '../../common/units.ts';
import { amount, record, type Static, text } from '../../encoding/shapes.ts';

/**
 * Marks a node on which no new executions start, for example during maintenance. Running ones continue. This is part of
 * the replicated state, so that it survives restarts of the node and of the leader.
 */
export const cordon = record({
  node: text<NodeName>(),
  /** The name of the client's token. */
  by: text(),
  sinceMs: amount<WallMs>(),
});
export type Cordon = Static<typeof cordon>;

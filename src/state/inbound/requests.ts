import type { Stamp, WallMs } from '../../common/units.ts';
import { amount, count, long, nullable, oneOf, record, type Static, text } from '../../encoding/shapes.ts';

export const deliveryOutcomes = ['started', 'waiting', 'not_done', 'duplicate', 'skipped'] as const;
export const requestOutcomes = [...deliveryOutcomes, 'ignored', 'refused'] as const;

/** A delivery of a webhook, or a refused ping. Servers only keep these in memory. */
export const inboundRequest = record({
  atMs: amount<WallMs>(),
  outcome: oneOf(...requestOutcomes),
  /** Why it has started no run, and which parameters it has no value for. */
  reason: text(),
  /** Such as `push`. Empty if the sender names none, or isn't authenticated. */
  event: text(),
  count: count(),
  run: nullable(long<Stamp>()),
});
export type InboundRequest = Static<typeof inboundRequest>;

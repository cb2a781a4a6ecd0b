import type { Timers } from '../../../src/platform/timers.ts';
import type { KeeperProcess } from './keepers.ts';
import { type KeeperEvent, keeperProtocol, type LinkListener, type StoredResult } from './messages.ts';

/**
 * Stands in for a keeper that has ended, and has left results in its folder. The node takes them over like those of a
 * running keeper, so the files remain until the journal has the results. Null if there are none.
 */
export function endedKeeper(
  results: readonly StoredResult[],
  timers: Timers,
  deleteFiles: (done: () => void) => void,
): KeeperProcess | null {
  if (results.length === 0) return null;
  const byId = new Map(results.map((result) => [result.facts.id, result]));
  const attempts = results.map(({ facts }) => ({ facts, hasEnded: true }));
  let listener: LinkListener<KeeperEvent> | null = null;
  return {
    hello: { type: 'hello', protocol: keeperProtocol, leaseEndMs: null, attempts },
    link: {
      isCongested: false,
      listen: (given) => {
        listener = given;
      },
      send: (order) => {
        const result = order.type === 'follow' ? byId.get(order.id) : undefined;
        if (result === undefined) return;
        timers.after(0, () => {
          for (const event of result.events) listener?.received(event);
        });
      },
      flush: () => undefined,
      close: () => void timers.after(0, () => listener?.closed()),
    },
    remove: (done) => deleteFiles(() => done('', null)),
  };
}

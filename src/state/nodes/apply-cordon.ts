import type { NodeName } from '../../common/units.ts';
import type { Change } from '../machine/changes.ts';
import { type CommandResult, DONE, refused } from '../machine/command-results.ts';
import type { Ledger } from '../machine/ledger.ts';
import type { Cordon } from './records.ts';

export const limits = {
  /** Maximum number of nodes on which no new attempts may start. The API reads all of them with the list of nodes. */
  cordons: 1_000,
} as const;

export function applySetCordon(
  ledger: Ledger,
  { node, value }: { readonly node: NodeName; readonly value: Cordon | null },
  out: Change[],
): CommandResult {
  const cordons = ledger.overlay.table('cordons');
  const isCordoned = cordons.get(node) !== undefined;
  // If two people cordon the same node, the first of them remains visible to the others.
  if (isCordoned === (value !== null)) return DONE;
  if (value === null) cordons.delete(node);
  else {
    let count = 0;
    cordons.visit('', () => ++count < limits.cordons);
    if (count >= limits.cordons)
      return refused('limit_reached', `there are already ${limits.cordons} cordoned nodes: uncordon one of them first`);
    cordons.put(node, value);
  }
  out.push({ type: 'cordonSet', node, value });
  return DONE;
}

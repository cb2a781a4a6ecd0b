import type { NodeName } from '../../common/units.ts';
import type { Change } from '../machine/changes.ts';
import type { Ledger } from '../machine/ledger.ts';

/** Sets the list of a node. With null as `prefixes`, the node has none any more. */
export function putAllowList(
  { overlay }: Ledger,
  node: NodeName,
  prefixes: readonly string[] | null,
  out: Change[],
): void {
  const table = overlay.table('allowLists');
  if (prefixes === null) table.delete(node);
  else table.put(node, { node, prefixes });
  out.push({ type: 'allowListSet', node });
}

import type { NodeName, WallMs } from '../../common/units.ts';
import { amount, listOf, record, type Static, text } from '../../encoding/shapes.ts';
import type { Change } from '../machine/changes.ts';
import type { Ledger } from '../machine/ledger.ts';
import { type ExpectedNode, expectedNode } from './records.ts';

/* The state has a record of each node that gossips, so that the cluster still expects it however long it is away. */

/** How the leader's list of members differs from the records. */
export const nodeChanges = record({
  nowMs: amount<WallMs>(),
  changed: listOf(expectedNode),
  /** These get no new work, but still owe what they have missed. */
  drained: listOf(text<NodeName>()),
  /** These won't return, and owe nothing any more. */
  gone: listOf(text<NodeName>()),
});
export type NodeChanges = Static<typeof nodeChanges>;

export function putExpectedNode({ overlay, retaggedNodes }: Ledger, node: ExpectedNode, out: Change[]): void {
  const table = overlay.table('expectedNodes');
  // A user may have removed the node while the leader's command was on its way.
  if (node.away !== null && table.get(node.name) === undefined) return;
  if ((table.get(node.name)?.taggedMs ?? node.taggedMs) !== node.taggedMs) retaggedNodes.push(node.name);
  table.put(node.name, node);
  out.push({ type: 'agentChanged', node: node.name });
}

export function deleteExpectedNode({ overlay }: Ledger, name: NodeName, out: Change[]): void {
  const table = overlay.table('expectedNodes');
  if (table.get(name) === undefined) return;
  table.delete(name);
  out.push({ type: 'agentChanged', node: name });
}

/** A restored agent counts as shut down until it joins. So it is removed if it still belongs to the former cluster a day later. */
export function restoreExpectedNode({ overlay, nowMs }: Ledger, node: ExpectedNode, out: Change[]): void {
  const table = overlay.table('expectedNodes');
  if (table.get(node.name) !== undefined) return;
  const away = node.away?.hasDied === true ? node.away : { sinceMs: nowMs, hasDied: false };
  table.put(node.name, { ...node, taggedMs: nowMs, away });
  out.push({ type: 'agentChanged', node: node.name });
}

import { type CommandResult, DONE } from '../machine/command-results.ts';
import type { Ledger } from '../machine/ledger.ts';
import type { Handover } from './records.ts';

/** Records the absence that a node has announced. It replaces the node's previous one, and the time 0 ends it. */
export function applyHandover(ledger: Ledger, { node, epoch, untilMs }: Handover): CommandResult {
  const handovers = ledger.overlay.table('handovers');
  if (untilMs > 0) handovers.put(node, { node, epoch, untilMs });
  else if (handovers.get(node)?.epoch === epoch) handovers.delete(node);
  return DONE;
}

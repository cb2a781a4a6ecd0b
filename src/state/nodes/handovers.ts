import type { Change } from '../machine/changes.ts';
import { type CommandResult, DONE } from '../machine/command-results.ts';
import type { Ledger } from '../machine/ledger.ts';
import type { Handover } from './records.ts';

/** Records the absence that a node has announced. It replaces the node's previous one. */
export function applyHandover(ledger: Ledger, { node, epoch, untilMs }: Handover, out: Change[]): CommandResult {
  const handover = { node, epoch, untilMs };
  ledger.overlay.table('handovers').put(node, handover);
  out.push({ type: 'handoverRecorded', handover });
  return DONE;
}

import type { NodeName } from '../../common/units.ts';
import { type CommandResult, DONE } from '../machine/command-results.ts';
import type { Ledger } from '../machine/ledger.ts';
import type { StateReads } from '../machine/state-reader.ts';
import type { Handover } from './records.ts';

/** Records the absence that a node has announced. It replaces the node's previous one, and the time 0 ends it. */
export function applyHandover(ledger: Ledger, { node, epoch, untilMs }: Handover): CommandResult {
  const handovers = ledger.overlay.table('handovers');
  if (untilMs > 0) handovers.put(node, { node, epoch, untilMs });
  else if (handovers.get(node)?.epoch === epoch) handovers.delete(node);
  return DONE;
}

/** Whether a node isn't available because of a handover, and is expected back. */
export const isRestarting = (
  state: Pick<StateReads, 'get'>,
  { name, status }: { readonly name: NodeName; readonly status: string },
  nowMs: number,
): boolean => status !== 'alive' && (state.get('handovers', name)?.untilMs ?? 0) > nowMs;

/** Like `isRestarting`, for all nodes. Reading the few handovers is cheaper than asking for each of thousands of offline hosts. */
export function restartingAmongAll(
  state: Pick<StateReads, 'get' | 'list'>,
  nowMs: number,
): (member: Parameters<typeof isRestarting>[1]) => boolean {
  const announced = new Set(state.list('handovers').map(({ node }) => node));
  return (member) => announced.has(member.name) && isRestarting(state, member, nowMs);
}

import type { NodeName, WallMs } from '../../common/units.ts';
import type { TableReader } from '../machine/overlay.ts';

/** A node that is cordoned for longer has probably been forgotten. */
const QUIET_CORDON_MS = 86_400_000;

/** Whether a node is cordoned, or is short-lived and has said goodbye. The leader removes such a host after a day. */
export function isAwayAsPlanned(reads: Pick<TableReader, 'get'>, node: NodeName, nowMs: WallMs): boolean {
  const cordon = reads.get('cordons', node);
  if (cordon !== undefined && nowMs - cordon.sinceMs < QUIET_CORDON_MS) return true;
  const session =
    reads.get('outboundAgents', node)?.isShortLived === true ? reads.get('agentSessions', node) : undefined;
  return session?.report.isLeaving === true || session?.end?.how === 'stopped' || session?.end?.how === 'left';
}

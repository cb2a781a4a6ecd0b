import type { NodeName, WallMs } from '../../common/units.ts';
import { isUpgradingFrom013 } from '../machine/command-levels.ts';
import type { Ledger } from '../machine/ledger.ts';
import type { TableReader } from '../machine/overlay.ts';
import type { AgentSession, NodeAbsence, OutboundAgent } from './records.ts';
import { isShortLivedNode } from './targets.ts';

/* What the state knows about nodes that are away, however they connect. */

type Reads = Pick<TableReader, 'get'>;

/** A node that is cordoned for longer has probably been forgotten. */
const QUIET_CORDON_MS = 86_400_000;

/** Returns when an outbound agent has lost its connection, also if that was before a restore. Undefined if that isn't known. */
export const disconnectedSinceMs = (
  agent: OutboundAgent | undefined,
  session: AgentSession | undefined,
): WallMs | undefined => (session === undefined ? agent?.restored?.awaySinceMs : session.end?.atMs);

/** Undefined if the node is running, or if the time isn't known. */
export const awaySinceMsOf = (reads: Reads, node: NodeName): WallMs | undefined =>
  reads.get('expectedNodes', node)?.away?.sinceMs ??
  disconnectedSinceMs(reads.get('outboundAgents', node), reads.get('agentSessions', node));

/** Whether nobody needs an alert if this node misses a run, because it is cordoned or short-lived. */
export function isAwayAsPlanned(reads: Reads, node: NodeName, nowMs: WallMs): boolean {
  const cordon = reads.get('cordons', node);
  if (cordon !== undefined && nowMs - cordon.sinceMs < QUIET_CORDON_MS) return true;
  const session = reads.get('agentSessions', node);
  const { tags = null } = session?.report ?? reads.get('expectedNodes', node) ?? {};
  return isShortLivedNode(tags) || reads.get('outboundAgents', node)?.isShortLived === true;
}

export function absenceOf(ledger: Ledger, node: NodeName | undefined): NodeAbsence {
  const { reads, overlay } = ledger;
  if (isUpgradingFrom013(ledger)) return 'away';
  if (node === undefined || awaySinceMsOf(reads, node) !== undefined) return 'away';
  if (reads.get('cordons', node) !== undefined) return 'cordoned';
  if ((reads.get('expectedNodes', node) ?? reads.get('outboundAgents', node)) !== undefined) return 'away';
  let hasRecords = false;
  overlay.table('expectedNodes').visit('', () => {
    hasRecords = true;
    return false;
  });
  // The leader may not have recorded any nodes yet.
  return hasRecords ? 'unknown' : 'away';
}

import type { WallMs } from '../../common/units.ts';
import type { AgentSession, OutboundAgent } from './records.ts';

/** Returns when an outbound agent has lost its connection, also if that was before a restore. Undefined if that isn't known. */
export const awaySinceMsOf = (
  agent: OutboundAgent | undefined,
  session: AgentSession | undefined,
): WallMs | undefined => (session === undefined ? agent?.restored?.awaySinceMs : session.end?.atMs);

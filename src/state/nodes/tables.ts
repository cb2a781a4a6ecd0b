import { clusterInternals, fields, inBackups, notInBackups, table } from '../machine/table-row.ts';
import {
  agentSession,
  allowList,
  clusterIdentity,
  cordon,
  endlessLease,
  expectedNode,
  handover,
  outboundAgent,
  registrationToken,
} from './records.ts';

export const nodeTables = {
  /** Keys: the name of the node. */
  cordons: table(72, fields(cordon), inBackups),
  /** A list outlasts its node, which would otherwise be open if it returns. Keys: the name of the node. */
  allowLists: table(136, fields(allowList), inBackups),
  /** Keys: the fingerprint. There is only one, unless a backup of another cluster was restored or its key is lost. */
  clusterIdentities: table(130, fields(clusterIdentity), inBackups),
  /** Keys: the hash. */
  registrationTokens: table(131, fields(registrationToken), inBackups),
  /** Keys: the name of the agent. */
  outboundAgents: table(132, fields(outboundAgent), inBackups),
  /** Keys: the name of the agent. */
  agentSessions: table(133, fields(agentSession), clusterInternals),
  /** Short-lived hosts that were removed for their absence, and may return while their token lasts. Keys: the name. */
  lapsedAgents: table(134, fields(outboundAgent), notInBackups('these hosts were removed')),
  /** Backups only contain the agents. Keys: the name of the node. */
  expectedNodes: table(135, fields(expectedNode), inBackups),
  /** Keys: the name of the node. */
  handovers: table(180, fields(handover), clusterInternals),
  /** Keys: the name of the node. */
  endlessLeases: table(230, fields(endlessLease), clusterInternals),
} as const;

import type { StringMap } from '../../common/string-map.ts';
import type { NodeName, WallMs } from '../../common/units.ts';
import { sortedMap } from '../../encoding/json-writer.ts';
import { amount, listOf, nullable, record, type Static, tagged, text } from '../../encoding/shapes.ts';
import type { Change } from '../machine/changes.ts';
import { isUpgradingFrom013 } from '../machine/command-levels.ts';
import { type CommandResult, DONE, refused } from '../machine/command-results.ts';
import type { Ledger } from '../machine/ledger.ts';
import { applySetCordon } from './apply-cordon.ts';
import { restoreExpectedNode } from './expected-nodes.ts';
import {
  type AgentSession,
  agentReport,
  agentSession,
  type OutboundAgent,
  type OutboundRecord,
  type RegistrationToken,
  sessionEnd,
} from './records.ts';
import { isUsable, objectionTo, objectionToReturn } from './registration.ts';

export const limits = {
  /** Maximum number of registration tokens that can still be used. Creating one reads all of them. */
  registrationTokens: 1_000,
} as const;

/** Tokens that can't be used any more stay until their space is needed, so that their hosts get the exact reason. */
export function applyAddToken(ledger: Ledger, token: RegistrationToken): CommandResult {
  const tokens = ledger.overlay.table('registrationTokens');
  const all: RegistrationToken[] = [];
  tokens.visit('', (_, one) => all.push(one) > 0);
  if (all.length >= limits.registrationTokens) {
    const spent = all.filter((one) => !isUsable(one, token.createdAtMs)).map(({ hash }) => hash);
    if (spent.length === 0)
      return refused('limit_reached', `there are already ${all.length} registration tokens: revoke one of them first`);
    applyRevokeTokens(ledger, spent);
  }
  forgetLapsed(
    ledger,
    all.filter((one) => one.expiresAtMs <= token.createdAtMs).map(({ hash }) => hash),
  );
  tokens.put(token.hash, token);
  return DONE;
}

export function applyRevokeTokens(ledger: Ledger, hashes: readonly string[]): CommandResult {
  for (const hash of hashes) ledger.overlay.table('registrationTokens').delete(hash);
  ledger.access.markRevoked(hashes);
  forgetLapsed(ledger, hashes);
  return DONE;
}

/** Called when no host can return with these tokens any more. */
function forgetLapsed({ overlay }: Ledger, hashes: readonly string[]): void {
  const [lapsed, tokens] = [overlay.table('lapsedAgents'), new Set(hashes)];
  const all: OutboundAgent[] = [];
  lapsed.visit('', (_, one) => all.push(one) > 0);
  for (const { name, token } of all) if (tokens.has(token)) lapsed.delete(name);
}

const notRegistered = (name: NodeName): CommandResult =>
  refused('node_not_found', `there is no outbound agent with the name ${name}`);

export function applySetAgentTags(ledger: Ledger, name: NodeName, tags: StringMap, out: Change[]): CommandResult {
  const agents = ledger.overlay.table('outboundAgents');
  const agent = agents.get(name);
  if (agent === undefined) return notRegistered(name);
  agents.put(name, { ...agent, tags, taggedMs: ledger.nowMs });
  ledger.retaggedNodes.push(name);
  out.push({ type: 'agentChanged', node: name });
  return DONE;
}

export function applyRemoveAgent(ledger: Ledger, name: NodeName, out: Change[]): CommandResult {
  const lapsed = ledger.overlay.table('lapsedAgents');
  const agent = ledger.overlay.table('outboundAgents').get(name) ?? lapsed.get(name);
  if (agent === undefined) return notRegistered(name);
  if (lapsed.get(name) !== undefined) lapsed.delete(name);
  ledger.access.markRevoked([agent.id, agent.key]);
  return unregister(ledger, name, out);
}

/** Removes a short-lived host for its absence. Its key isn't revoked, because nobody has decided against the host. */
export function applyLapseAgent(ledger: Ledger, name: NodeName, nowMs: WallMs, out: Change[]): CommandResult {
  const { overlay } = ledger;
  const agent = overlay.table('outboundAgents').get(name);
  if (agent === undefined) return notRegistered(name);
  if (objectionToReturn(overlay.table('registrationTokens').get(agent.token), nowMs) !== null)
    return applyRemoveAgent(ledger, name, out);
  overlay.table('lapsedAgents').put(name, agent);
  ledger.access.markRevoked([agent.id]);
  return unregister(ledger, name, out);
}

function unregister(ledger: Ledger, name: NodeName, out: Change[]): CommandResult {
  ledger.overlay.table('outboundAgents').delete(name);
  ledger.overlay.table('agentSessions').delete(name);
  out.push({ type: 'agentChanged', node: name });
  // Another host that registers with this name later must be able to run jobs.
  return applySetCordon(ledger, { node: name, value: null }, out);
}

/**
 * `after` is the ID of the session on which the server has based its decision. If the agent has another session by now,
 * the change has no effect.
 */
const about = { name: text<NodeName>(), after: nullable(text()) };
const sessionChange = tagged({
  /** With the hash of a `token`, an unknown agent is registered. */
  open: [1, record({ ...about, key: text(), token: nullable(text()), session: agentSession })],
  report: [2, record({ ...about, report: agentReport })],
  end: [3, record({ ...about, how: sessionEnd })],
  copy: [4, record({ ...about, address: text() })],
});
export type SessionChange = Static<typeof sessionChange>;
type Opening = Extract<SessionChange, { type: 'open' }>;
export const sessionChanges = record({ nowMs: amount<WallMs>(), changes: listOf(sessionChange) });

export function applySessionChanges(
  ledger: Ledger,
  { nowMs, changes }: Static<typeof sessionChanges>,
  out: Change[],
): CommandResult {
  const sessions = ledger.overlay.table('agentSessions');
  for (const change of changes) {
    const { name } = change;
    const session = sessions.get(name);
    if ((session?.id ?? null) !== change.after) continue;
    if (change.type === 'open') {
      if (!admit(ledger, change, nowMs, out)) continue;
      sessions.put(name, change.session);
    } else if (session === undefined) continue;
    else if (change.type === 'copy') sessions.put(name, { ...session, copy: { address: change.address, atMs: nowMs } });
    else if (change.type === 'report') sessions.put(name, { ...session, report: change.report });
    else sessions.put(name, { ...session, end: session.end ?? { how: change.how, atMs: nowMs } });
    noteNewTags(ledger, name, session, nowMs);
    out.push({ type: 'agentChanged', node: name });
  }
  return DONE;
}

function noteNewTags(
  { overlay, retaggedNodes }: Ledger,
  name: NodeName,
  before: AgentSession | undefined,
  nowMs: WallMs,
): void {
  const tagsOf = (session: AgentSession | undefined): string =>
    session === undefined || session.end?.how === 'left' ? '' : JSON.stringify(sortedMap(session.report.tags));
  if (tagsOf(before) === tagsOf(overlay.table('agentSessions').get(name))) return;
  if (before !== undefined) retaggedNodes.push(name);
  const agent = overlay.table('outboundAgents').get(name);
  if (agent !== undefined) overlay.table('outboundAgents').put(name, { ...agent, taggedMs: nowMs });
}

/** Returns whether the agent is registered with this key, after using its token if necessary. */
function admit(ledger: Ledger, opening: Opening, nowMs: WallMs, out: Change[]): boolean {
  const { overlay, access } = ledger;
  const { name, key, session } = opening;
  const known = overlay.table('outboundAgents').get(name);
  if (known !== undefined) return known.key === key;
  if (access.isRevoked(key)) return false;
  const lapsed = overlay.table('lapsedAgents').get(name);
  const isReturning = lapsed?.key === key && opening.token === null;
  const agent = isReturning ? returning(ledger, lapsed, nowMs) : useToken(ledger, opening, nowMs);
  if (agent === null) return false;
  if (lapsed !== undefined) overlay.table('lapsedAgents').delete(name);
  overlay.table('outboundAgents').put(name, { ...agent, id: session.id });
  const entry = { who: name, from: session.address, atMs: nowMs, action: 'node_registered', about: name };
  access.audit.add(entry, isUpgradingFrom013(ledger));
  out.push({ type: 'audited', record: entry });
  return true;
}

const returning = ({ overlay }: Ledger, lapsed: OutboundAgent, nowMs: WallMs): OutboundAgent | null =>
  objectionToReturn(overlay.table('registrationTokens').get(lapsed.token), nowMs) === null ? lapsed : null;

/** Returns null if the agent can't register with its token. */
function useToken(
  { overlay }: Ledger,
  { name, key, token: hash }: Opening,
  nowMs: WallMs,
): Omit<OutboundAgent, 'id'> | null {
  const token = hash === null ? undefined : overlay.table('registrationTokens').get(hash);
  if (token === undefined || objectionTo(token, name, nowMs) !== null) return null;
  overlay.table('registrationTokens').put(token.hash, { ...token, uses: token.uses + 1 });
  const { tags, isShortLived } = token;
  return { name, key, tags, token: token.hash, ...(isShortLived && { isShortLived }) };
}

/** Restores a record of a backup, unless this cluster has a record with its key, or has revoked it. */
export function restoreOutbound(ledger: Ledger, given: OutboundRecord, out: Change[]): void {
  const { overlay, access } = ledger;
  if (given.type === 'gossiping') restoreExpectedNode(ledger, given.node, out);
  else if (given.type === 'identity') {
    const { identity } = given;
    const identities = overlay.table('clusterIdentities');
    if (identities.get(identity.fingerprint) === undefined) identities.put(identity.fingerprint, identity);
  } else if (given.type === 'token') {
    const { token } = given;
    const tokens = overlay.table('registrationTokens');
    if (tokens.get(token.hash) === undefined && !access.isRevoked(token.hash)) tokens.put(token.hash, token);
  } else {
    const { agent } = given;
    if (overlay.table('outboundAgents').get(agent.name) !== undefined || access.isRevoked(agent.id)) return;
    // Backups of releases before 0.13 lack the tags that the agent has set itself.
    overlay
      .table('outboundAgents')
      .put(agent.name, { restored: { tags: {}, hasLeft: false }, ...agent, taggedMs: ledger.nowMs });
    out.push({ type: 'agentChanged', node: agent.name });
  }
}

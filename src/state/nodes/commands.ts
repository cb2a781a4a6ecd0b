import type { NodeName } from '../../common/units.ts';
import { type JobName, type WallMs, wallNsOf } from '../../common/units.ts';
import { amount, flag, later, listOf, nullable, record, sortedStringMap, text } from '../../encoding/shapes.ts';
import { matchInstances, matchRows } from '../jobs/instances/instances.ts';
import { applyMissWithoutNodes, missWithoutNodes } from '../jobs/instances/without-nodes.ts';
import { release014Level } from '../machine/command-levels.ts';
import { DONE } from '../machine/command-results.ts';
import { command } from '../machine/command-row.ts';
import { releaseGoneNode, releaseNode } from '../runs/absences/removed-nodes.ts';
import { allowTagOf } from './allow-lists.ts';
import { putAllowList } from './apply-allow-list.ts';
import { applySetCordon } from './apply-cordon.ts';
import {
  applyAddToken,
  applyLapseAgent,
  applyRemoveAgent,
  applyRevokeTokens,
  applySessionChanges,
  applySetAgentTags,
  sessionChanges,
} from './apply-outbound.ts';
import { deleteExpectedNode, nodeChanges, putExpectedNode } from './expected-nodes.ts';
import { applyHandover } from './handovers.ts';
import { clusterIdentity, cordon, handover, registrationToken } from './records.ts';

const nodeNames = listOf(text<NodeName>());

export const nodeCommands = {
  /** `value`: null if the node may start new attempts again. */
  setCordon: command({
    code: 63,
    fields: record({ node: text<NodeName>(), value: nullable(cordon) }),
    // Counts as a deletion, because the node may need maintenance because its disk is full.
    purpose: 'deletion',
    audit: ({ node, value }) => ({ action: value === null ? 'node_uncordoned' : 'node_cordoned', about: node }),
    apply: applySetCordon,
  }),
  setAllowList: command({
    code: 128,
    fields: record({ node: text<NodeName>(), prefixes: nullable(listOf(text())) }),
    level: release014Level,
    purpose: 'change',
    audit: ({ node, prefixes }) => ({
      action: 'node_list_set',
      about: `${node}: ${prefixes === null ? 'default' : allowTagOf(prefixes)}`,
    }),
    apply(ledger, { node, prefixes }, out) {
      putAllowList(ledger, node, prefixes, out);
      return DONE;
    },
  }),
  /** Adds an identity, or replaces it after its key was encrypted again. */
  setClusterIdentity: command({
    code: 120,
    fields: record({ identity: clusterIdentity }),
    purpose: 'change',
    apply(ledger, { identity }) {
      ledger.overlay.table('clusterIdentities').put(identity.fingerprint, identity);
      return DONE;
    },
  }),
  addRegistrationToken: command({
    code: 121,
    fields: record({ token: registrationToken }),
    purpose: 'change',
    audit: ({ token }) => ({ action: 'registration_token_created', about: token.name }),
    apply: (ledger, { token }) => applyAddToken(ledger, token),
  }),
  revokeRegistrationToken: command({
    code: 122,
    fields: record({ hash: text(), name: text() }),
    purpose: 'deletion',
    audit: ({ name }) => ({ action: 'registration_token_revoked', about: name }),
    apply: (ledger, { hash }) => applyRevokeTokens(ledger, [hash]),
  }),
  setAgentTags: command({
    code: 123,
    fields: record({ name: text<NodeName>(), tags: sortedStringMap }),
    purpose: 'change',
    audit: ({ name }) => ({ action: 'node_tags_set', about: name }),
    apply: (ledger, { name, tags }, out) => applySetAgentTags(ledger, name, tags, out),
  }),
  removeAgent: command({
    code: 124,
    fields: record({ name: text<NodeName>(), nowMs: later(amount<WallMs>()) }),
    purpose: 'deletion',
    audit: ({ name }) => ({ action: 'node_removed', about: name }),
    apply(ledger, { name, nowMs }, out, index) {
      const result = applyRemoveAgent(ledger, name, out);
      if (result.type !== 'refused' && nowMs !== undefined) releaseNode(ledger, name, wallNsOf(nowMs), out, index);
      return result;
    },
  }),
  /** Like `removeAgent`, for a short-lived host that has been away for too long. It may return. */
  lapseAgent: command({
    code: 126,
    fields: record({ name: text<NodeName>(), nowMs: amount<WallMs>() }),
    purpose: 'deletion',
    audit: ({ name }) => ({ action: 'node_removed', about: name }),
    apply(ledger, { name, nowMs }, out, index) {
      const result = applyLapseAgent(ledger, name, nowMs, out);
      if (result.type !== 'refused') releaseNode(ledger, name, wallNsOf(nowMs), out, index);
      return result;
    },
  }),
  /** Records which outbound agents a server has accepted and lost. */
  changeAgentSessions: command({
    code: 125,
    fields: sessionChanges,
    // Counts as a deletion, because agents must be able to reconnect and renew their leases even if the disk is full.
    purpose: 'deletion',
    apply: applySessionChanges,
  }),
  recordNodes: command({
    code: 127,
    fields: nodeChanges,
    level: release014Level,
    purpose: 'end',
    isRequested: false,
    apply(ledger, { nowMs, changed, drained, gone }, out, index) {
      for (const node of changed) putExpectedNode(ledger, node, out);
      for (const name of drained) deleteExpectedNode(ledger, name, out);
      for (const name of gone) releaseGoneNode(ledger, name, nowMs, out, index);
      return DONE;
    },
  }),
  /** Follows the removal of a node that gossips. */
  releaseNode: command({
    code: 190,
    fields: record({ node: text<NodeName>(), nowMs: amount<WallMs>() }),
    purpose: 'deletion',
    apply(ledger, { node, nowMs }, out, index) {
      releaseNode(ledger, node, wallNsOf(nowMs), out, index);
      return DONE;
    },
  }),
  /** The leader has found nodes that have begun or ceased to match the tags of jobs. Only jobs with `per_node` need `matched`. */
  matchNodes: command({
    code: 210,
    fields: record({
      nowMs: amount<WallMs>(),
      jobs: listOf(record({ job: text<JobName>(), matched: nodeNames, unmatched: nodeNames, removed: nodeNames })),
    }),
    purpose: 'change',
    isRequested: false,
    apply(ledger, { nowMs, jobs }, out, index) {
      for (const { job: name, ...nodes } of jobs) {
        const job = ledger.job(name);
        if (job?.perNode === true) matchInstances(ledger, job, nodes, { nowMs, index, out });
        else if (job !== undefined) matchRows(ledger, name, nodes, nowMs);
      }
      return DONE;
    },
  }),
  missWithoutNodes: command({
    code: 219,
    fields: missWithoutNodes,
    purpose: 'end',
    isRequested: false,
    apply(ledger, miss, out) {
      applyMissWithoutNodes(ledger, miss, out);
      return DONE;
    },
  }),
  recordHandover: command({
    code: 180,
    fields: handover,
    purpose: 'end',
    isRequested: false,
    apply: applyHandover,
  }),
  recordEndlessLease: command({
    code: 230,
    fields: record({ node: text<NodeName>(), isHeld: flag }),
    purpose: 'end',
    isRequested: false,
    apply: ({ overlay }, { node, isHeld }) => {
      if (isHeld) overlay.table('endlessLeases').put(node, { node });
      else overlay.table('endlessLeases').delete(node);
      return DONE;
    },
  }),
};

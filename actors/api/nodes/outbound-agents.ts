import { isNodeName } from '../../../src/common/servers.ts';
import type { StringMap } from '../../../src/common/string-map.ts';
import { listOf, objectOf, stringMap, text } from '../../../src/encoding/json-schema.ts';
import { readSealingKeyId } from '../../../src/security/secret-keys.ts';
import { jobOfInstance } from '../../../src/state/jobs/instances/names.ts';
import { tagsOf } from '../../../src/state/jobs/listed-job.ts';
import { selectorOf } from '../../../src/state/nodes/node-selector.ts';
import type { OutboundAgent } from '../../../src/state/nodes/records.ts';
import { isOwnTag, nodeTag, tagsWithName } from '../../../src/state/nodes/targets.ts';
import { writeCodes } from '../server/documentation.ts';
import { describeError } from '../server/errors.ts';
import { refuse, reject } from '../server/refusals.ts';
import { propose, route } from '../server/route.ts';
import type { Services } from '../server/services.ts';

const LISTED_JOBS = 100;

export const limits = {
  /** Maximum size of all tags of an outbound agent, in bytes. Each list of nodes contains them. */
  agentTagBytes: 1_024,
} as const;

export function checkAgentTags(tags: StringMap): StringMap {
  const pairs = Object.entries(tags);
  for (const [key, value] of pairs) {
    if (key === '' || /\p{Cc}/u.test(key + value))
      reject('tags', 'tags need a name, and must not contain control characters');
    if (key === nodeTag || (isOwnTag(key) && key !== 'dc'))
      reject('tags', `the tag ${key} is set by Carillon: use another name`);
    if (value.includes(':'))
      reject('tags', `the tag ${key} must not contain a colon, because jobs write the number of nodes after one`);
  }
  if (Buffer.byteLength(pairs.flat().join('')) > limits.agentTagBytes)
    reject('tags', `all tags together can have at most ${limits.agentTagBytes} bytes`);
  return tags;
}

export const findOutboundAgent = ({ state }: Pick<Services, 'state'>, name: string): OutboundAgent | undefined =>
  isNodeName(name) ? state.get('outboundAgents', name) : undefined;

const setTags = route('PUT /v1/members/:node/tags', {
  id: 'setMemberTags',
  tag: 'members',
  summary: 'Replace the tags of an outbound agent.',
  access: 'admin',
  body: { ...objectOf({ tags: stringMap }), example: '{"tags":{"kind":"web"}}' },
  invalid: 'registration_invalid',
  answers: {
    200: [
      'The tags, and those that the agent no longer has.',
      objectOf({
        node: text,
        tags: stringMap,
        removed: stringMap,
        lost_jobs: { ...listOf(text), description: `Up to ${LISTED_JOBS} jobs whose tags no longer select the agent.` },
      }),
    ],
  },
  errors: ['node_not_found', ...writeCodes],
  handle({ path, body }, services: Pick<Services, 'state' | 'writes' | 'cluster' | 'jobIndex'>) {
    const { name, tags: former } =
      findOutboundAgent(services, path.node) ??
      refuse('node_not_found', `${path.node} is not an outbound agent. Other nodes set their own tags with --tag`);
    const tags = checkAgentTags(body.tags);
    const removed = Object.fromEntries(Object.entries(former).filter(([key]) => !Object.hasOwn(tags, key)));
    const before = services.cluster.members().find((member) => member.name === name)?.tags ?? former;
    const kept = Object.fromEntries(Object.entries(before).filter(([key]) => !Object.hasOwn(removed, key)));
    const after = { ...services.state.get('agentSessions', name)?.report.tags, ...kept, ...tags };
    const losesNode = (tagPairs: string): boolean => {
      const query = selectorOf(tagsOf(tagPairs));
      return query.matches(tagsWithName(name, before)) && !query.matches(tagsWithName(name, after));
    };
    return ({ reply }) =>
      services.jobIndex((index) => {
        const losing = index.stuck((tagPairs) => !losesNode(tagPairs)).filter(({ lacks }) => lacks === 'node');
        const jobs = [...new Set(losing.map((job) => jobOfInstance(job.name)))].sort().slice(0, LISTED_JOBS);
        reply(() =>
          propose(services.writes, { type: 'setAgentTags', name, tags }, () => ({
            node: name,
            tags,
            removed,
            lost_jobs: jobs,
          })),
        );
      });
  },
});

const notUpgraded = describeError(
  'agents_only',
  426,
  'Outbound agents connect here with a WebSocket. If there is a proxy, it must forward the headers Upgrade and Connection.',
);
const otherCluster = describeError(
  'other_cluster',
  404,
  'This server belongs to another cluster than the agent or its token, or its backup has not been restored yet.',
);

/** The errors are sent without authentication, so agents only use them to explain why they can't connect. */
const connect = route('GET /connect', {
  id: 'connectAgent',
  tag: 'members',
  summary: 'Connect an outbound agent over a WebSocket.',
  access: 'inbound',
  isVital: true,
  query: { cluster: { ...text, description: "The fingerprint of the cluster's identity." } },
  responses: { 101: { description: 'The WebSocket is open.' } },
  errors: [notUpgraded, otherCluster, 'secrets_key_missing', 'no_leader', 'not_ready'],
  handle(
    { query: { cluster: fingerprint = '' }, call },
    services: Pick<Services, 'state' | 'cluster' | 'secretKeys' | 'agentSockets'>,
  ) {
    const { state, cluster, secretKeys, agentSockets } = services;
    if (call.upgrade === null) return refuse(notUpgraded);
    if (cluster.leader() === null) return refuse('no_leader');
    const isFingerprint = /^[0-9a-f]{64}$/.test(fingerprint);
    const { sealed } =
      (isFingerprint ? state.get('clusterIdentities', fingerprint) : undefined) ?? refuse(otherCluster);
    if (!secretKeys.ids.includes(readSealingKeyId(sealed)))
      refuse('secrets_key_missing', 'This server is missing the secrets key of its cluster: see its log.');
    const listener = agentSockets.accept(call.address, fingerprint) ?? refuse('not_ready');
    return () => call.upgrade?.(listener);
  },
});

export const outboundAgentRoutes = [setTags, connect];

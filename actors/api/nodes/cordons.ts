import { objectOf, text } from '../../../src/encoding/json-schema.ts';
import type { Cordon } from '../../../src/state/nodes/records.ts';
import { writeCodes } from '../server/documentation.ts';
import { propose, route } from '../server/route.ts';
import type { Services } from '../server/services.ts';
import { cordonJson, cordonSchema } from './cordon-json.ts';
import { findMember } from './members.ts';

type Changing = Pick<Services, 'cluster' | 'writes' | 'nowMs'>;

const cordonNode = route('POST /v1/members/:node/cordon', {
  id: 'cordonMember',
  tag: 'members',
  summary:
    'Cordon a node, so that it starts no new runs until this is undone. Running jobs continue, and the node stays in the cluster.',
  access: 'operator of all jobs',
  answers: { 200: ['The node is cordoned.', cordonSchema] },
  errors: ['node_not_found', 'limit_reached', 'servers_too_old', ...writeCodes],
  handle({ path, caller }, { cluster, writes, nowMs }: Changing) {
    const { name: node, cordon: existing } = findMember({ cluster }, path.node);
    const value: Cordon = existing ?? { node, by: caller?.name ?? '', sinceMs: nowMs() };
    return propose(writes, { type: 'setCordon', node, value }, () => cordonJson(value));
  },
});

const uncordonNode = route('DELETE /v1/members/:node/cordon', {
  id: 'uncordonMember',
  tag: 'members',
  summary: 'Start new jobs on a cordoned node again.',
  access: 'operator of all jobs',
  answers: {
    200: [
      'The node is no longer cordoned.',
      objectOf({ node: text, status: { ...text, description: 'It only starts jobs while this is `alive`.' } }),
    ],
  },
  errors: ['node_not_found', 'servers_too_old', ...writeCodes],
  handle({ path }, { cluster, writes }: Changing) {
    const { name: node, status } = findMember({ cluster }, path.node);
    return propose(writes, { type: 'setCordon', node, value: null }, () => ({ node, status }));
  },
});

export const cordonRoutes = [cordonNode, uncordonNode];

import { named, objectOf, stringMap } from '../../../src/encoding/json-schema.ts';
import { sortedMap } from '../../../src/encoding/json-writer.ts';
import type { MemberStatus } from '../../membership/protocol.ts';
import { type Input, route } from '../server/route.ts';
import type { Services } from '../server/services.ts';
import { findMissingKeyIds } from './cluster-view.ts';
import { shownTags } from './members.ts';

const status = {
  access: 'anybody',
  tag: 'default',
  needsCurrentState: false,
  summary:
    'Get the name, version and tags of the node, and the number of nodes in the cluster. The tags require a token.',
  answers: { 200: ['The node.', named('Status', objectOf({ agent: stringMap, serf: stringMap, tags: stringMap }))] },
  /** Counters that only exist in Serf are 0. */
  handle(
    { caller }: Pick<Input, 'caller'>,
    { node, cluster, secretKeys, state }: Pick<Services, 'node' | 'cluster' | 'secretKeys' | 'state'>,
  ) {
    const members = cluster.members();
    const count = (status: MemberStatus): string => String(members.filter((each) => each.status === status).length);
    const lacking =
      caller !== null && cluster.isReady() ? [...new Set(findMissingKeyIds(secretKeys, state))].join() : '';
    return {
      agent: {
        ...(lacking === '' ? {} : { missing_secrets_key: lacking }),
        name: node.name,
        version: node.version,
      },
      serf: sortedMap({
        members: String(members.length),
        failed: count('failed'),
        left: count('left'),
        health_score: '0',
        member_time: '1',
        event_time: '1',
        query_time: '1',
        intent_queue: '0',
        event_queue: '0',
        query_queue: '0',
        encrypted: String(node.encrypted),
        coordinate_resets: '0',
      }),
      tags:
        caller === null
          ? {}
          : shownTags(members.find(({ name }) => name === node.name)?.tags ?? { region: node.region }),
    };
  },
} as const;

const getStatus = route('GET /v1', { id: 'status', ...status });
const getStatusWithSlash = route('GET /v1/', { id: 'statusWithSlash', ...status });

export const statusRoutes = [getStatus, getStatusWithSlash];

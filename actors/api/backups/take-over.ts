import { listOf, objectOf, oneOf, optional, text } from '../../../src/encoding/json-schema.ts';
import { askCodes } from '../server/documentation.ts';
import { route } from '../server/route.ts';
import type { Services } from '../server/services.ts';

const takeOver = route('POST /v1/clusters/:cluster/take-over', {
  id: 'takeOverCluster',
  tag: 'default',
  summary:
    'Move the nodes of a former cluster to this one, after its backup was restored here. Nodes refuse if the former cluster still has a leader.',
  access: 'admin',
  needsCurrentState: false,
  isVital: true,
  answers: {
    200: [
      '`taken`: nodes that were moved. `refused`: nodes that refused. `working`: nodes that already belonged to this cluster.',
      objectOf({
        taken: listOf(text),
        refused: listOf(objectOf({ node: text, reason: oneOf(['has_leader', 'other_cluster', 'no_answer']) })),
        working: optional(listOf(text)),
      }),
    ],
  },
  errors: askCodes,
  handle:
    ({ path: { cluster } }, { requests, writes }: Pick<Services, 'requests' | 'writes'>) =>
    ({ whenDone }) =>
      requests.takeOver(
        cluster,
        whenDone(({ taken, refused, working }) => {
          writes.recordAuditEntry('cluster_taken_over', cluster);
          return { taken, refused, ...(working === undefined ? {} : { working }) };
        }),
      ),
});

export const takeOverRoutes = [takeOver];

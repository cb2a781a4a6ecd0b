import { listOf } from '../../../src/encoding/json-schema.ts';
import { isListed } from '../access/authentication.ts';
import { askCodes } from '../server/documentation.ts';
import { route } from '../server/route.ts';
import type { Services } from '../server/services.ts';
import { busyJson } from './attempt-json.ts';
import { attemptSchema } from './attempt-schemas.ts';

const listBusy = route('GET /v1/busy', {
  id: 'busy',
  tag: 'default',
  summary: 'List running attempts with their latest output.',
  access: 'viewer of their jobs',
  needsCurrentState: false,
  answers: { 200: ['The attempts, oldest first.', listOf(attemptSchema)] },
  emptyErrors: askCodes,
  handle:
    ({ caller }, { requests, state }: Pick<Services, 'requests' | 'state'>) =>
    ({ whenDone }) =>
      requests.listBusy(
        whenDone((attempts) => {
          const theirs = attempts.filter(({ job }) => isListed(caller, job));
          const sorted = theirs.toSorted((a, b) =>
            a.startedAtNs < b.startedAtNs ? -1 : Number(a.startedAtNs > b.startedAtNs),
          );
          return sorted.map((busy) => busyJson(busy, state.attempt(busy.job, busy.id)));
        }),
      ),
});

export const busyRoutes = [listBusy];

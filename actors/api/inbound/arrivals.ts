import type { JobName } from '../../../src/common/units.ts';
import { count, listOf, nullable, objectOf, text, time } from '../../../src/encoding/json-schema.ts';
import { describeOffset } from '../../../src/state/inbound/offset-text.ts';
import type { InboundRequest } from '../../../src/state/inbound/requests.ts';
import { shownPings } from '../../../src/state/inbound/shown-pings.ts';
import { runId } from '../../../src/state/runs/runs.ts';
import { timeOf } from '../server/answers.ts';
import { route } from '../server/route.ts';
import type { Services } from '../server/services.ts';
import { requestProperties } from './hooks.ts';
import { findJobWithUrl } from './job-urls.ts';
import { latestOf } from './traffic.ts';

export type RequestSources = Pick<Services, 'state' | 'inbound' | 'cluster' | 'requests' | 'node'>;

/** Collects the latest requests to the URL of a job from all servers, because a load balancer may have chosen any. */
export function gatherRequests(
  { state, inbound, cluster, requests, node }: RequestSources,
  job: JobName,
  done: (latest: readonly InboundRequest[]) => void,
): void {
  const url = state.get('jobUrls', job);
  const found = [url === undefined ? [] : inbound.latest(url)];
  const servers = cluster
    .regionMembers()
    .filter(({ name, status, tags }) => name !== node.name && status === 'alive' && tags.server === 'true');
  const endIfComplete = (): void => {
    if (found.length > servers.length) done(latestOf(found.flat()));
  };
  endIfComplete();
  for (const { name } of servers)
    requests.listInbound(name, job, (theirs) => {
      found.push(theirs);
      endIfComplete();
    });
}

const getArrivals = route('GET /v1/jobs/:job/inbound', {
  id: 'getJobInbound',
  summary: 'Show what has arrived at the URL of a job.',
  access: 'viewer of the job',
  answers: {
    200: [
      'The state of its pings, and the latest requests.',
      objectOf({
        last_ping: nullable(time),
        waiting: {
          ...nullable(objectOf({ due_at: time, until: time })),
          description: 'A due time that waits for its ping.',
        },
        hint: { ...text, description: 'Says how far pings are from their due times, if they miss the grace time.' },
        requests: {
          ...listOf(
            objectOf({
              at: time,
              ...requestProperties,
              event: { ...text, description: 'The kind of event, if the sender names it.' },
              count: { ...count, description: 'Refusals with the same reason are one entry.' },
            }),
          ),
          description:
            'Deliveries of webhooks, and refused pings, newest first. Servers forget them when they restart.',
        },
      }),
    ],
  },
  errors: ['job_not_found', 'job_has_no_url'],
  handle({ path }, services: RequestSources) {
    const job = findJobWithUrl(services, path.job);
    const { waiting, lastPingMs, offsetMs } = shownPings(services.state, job);
    const [due] = waiting;
    return ({ answer }) =>
      gatherRequests(services, job.name, (latest) =>
        answer({
          last_ping: lastPingMs === 0 ? null : timeOf(lastPingMs),
          waiting: due === undefined ? null : { due_at: timeOf(due.dueMs), until: timeOf(due.untilMs) },
          hint: offsetMs === 0 ? '' : describeOffset(offsetMs),
          requests: latest.map(({ atMs, run, ...request }) => ({
            at: timeOf(atMs),
            ...request,
            run: run === null ? undefined : runId(run),
          })),
        }),
      );
  },
});

export const arrivalRoutes = [getArrivals];

import { useQuery } from '@tanstack/react-query';
import type { Member, NodeMatches } from '../../../dist/api-types.d.ts';
import { type Executed, mostNames, type Placement, type Tags, tagsFor, targetsOf } from '../format/run-on.ts';
import { request } from './client.ts';
import { useEvents, useLiveQuery, useRenewal } from './live.ts';

const limits = {
  /** The server accepts no more sets of tags in a request. */
  tagSets: 200,
  /** Minimum time between a response and the next request, in ms. */
  restMs: 1_000,
  /** No event reports that a node has refused the leader, which it does some time after it has connected. */
  refusalPollMs: 10_000,
} as const;

type Job = Executed & { readonly tags: Tags | null };

const keyOf = (job: Job): string => JSON.stringify(tagsFor(job, job.tags));

/** Returns a function with the numbers of the nodes that match one of these jobs. Its result is undefined while loading. */
export function useNodeMatchesOf(jobs: readonly Job[], names: number): (job: Job) => NodeMatches | undefined {
  const tagsByKey = new Map(jobs.map((job) => [keyOf(job), tagsFor(job, job.tags)]));
  const keys = [...tagsByKey.keys()].sort().slice(0, limits.tagSets);
  const { data } = useQuery({
    queryKey: ['node matches', names, keys],
    queryFn: async ({ signal }) => {
      const tags = keys.map((key) => tagsByKey.get(key) ?? {});
      const { body } = await request('POST /v1/nodes/match', { body: { tags, names }, signal });
      return Object.fromEntries(keys.map((key, at) => [key, body[at]]));
    },
    enabled: keys.length > 0,
    // Events only renew data while it is displayed.
    staleTime: 0,
    placeholderData: (before) => before,
  });
  const renewal = useRenewal({ queryKey: ['node matches', names] });
  useEvents(({ events, missed }) => {
    if (missed || events.some(({ topic }) => topic === 'member')) renewal.dataChanged(limits.restMs);
  });
  return (job) => data?.[keyOf(job)];
}

export const useNodeMatches = (job: Job): NodeMatches | undefined => useNodeMatchesOf([job], mostNames)(job);

/** Returns the online nodes with all given tags. A number of nodes, as in `web:2`, is ignored. Null while loading. */
export function useTargets(tags: Tags): readonly Member[] | null {
  const members = useMembers();
  return members === null ? null : targetsOf(tags, members);
}

/** Returns all nodes that the cluster knows, which can be thousands. Null while loading. */
export function useMembers(): readonly Member[] | null {
  const { answer } = useLiveQuery('GET /v1/members', {}, { concerns: ({ topic }) => topic === 'member' });
  return answer?.body ?? null;
}

/** Returns the nodes that are connected, but belong to another cluster. `nodes` is undefined while loading. */
export function useRefusingNodes() {
  const { answer, renew } = useLiveQuery(
    'GET /v1/members/refusing',
    {},
    { concerns: ({ topic }) => topic === 'member', pollMs: limits.refusalPollMs },
  );
  return { nodes: answer?.body, renew };
}

/** Returns the settings that determine on which nodes jobs without tags run. Null while loading. */
export function usePlacement(): Placement | null {
  const { data } = useQuery({
    queryKey: ['placement'],
    // No event reports changes of these settings, so they are loaded again whenever a component that needs them is
    // displayed.
    staleTime: 0,
    queryFn: async ({ signal }): Promise<Placement> => {
      const [settings, status] = await Promise.all([
        request('GET /v1/settings', { signal }),
        request('GET /v1', { signal }),
      ]);
      return { untagged: settings.body.untagged_jobs, region: status.body.tags.region ?? '' };
    },
  });
  return data ?? null;
}

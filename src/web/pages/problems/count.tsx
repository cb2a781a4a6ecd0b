import { useQueryClient } from '@tanstack/react-query';
import { useCallback } from 'react';
import type { Attention, ProblemAccount, Problems, ResolvedProblem } from '../../../../dist/api-types.d.ts';
import { type LiveQuery, type ServerEvent, useLiveQuery } from '../../api/live.ts';
import { allows } from '../../api/offers.ts';
import { ownZone } from '../../format/zone.ts';
import type { Cause } from './words.ts';

const route = 'GET /v1/problems';
const attentionRoute = 'GET /v1/attention';

/** No events report what the leader finds by itself, for example that due jobs don't start. */
const pollMs = 10_000;

/** Shows in the navigation how many jobs need attention. A dot stands for problems without jobs. */
export function ProblemCount() {
  const count = useAttentionCounts('')?.groups.open.jobs ?? 0;
  const problems = useProblemCounts().answer?.body;
  if (count === 0) return problems !== undefined && hasOtherProblems(problems) && <Dot />;
  return (
    <span className="count">
      {count > 999 ? '999+' : count}
      <span className="only-reader"> open</span>
    </span>
  );
}

/** Shows in the navigation that a node has a problem which the number of jobs doesn't include. */
export function NodeDot() {
  const nodes = useProblemCounts().answer?.body.nodes ?? [];
  return nodes.some(({ node, acknowledged }) => node !== '' && acknowledged === null) && <Dot />;
}

const Dot = () => <span className="dot" role="img" aria-label="with a problem" />;

/** Loads the jobs that need attention, and the number of runs that are not done. `limit`: rows of each group. */
export const useAttention = (owner: string, limit: number, restMs: number): LiveQuery<Attention> =>
  useLiveQuery(attentionRoute, { limit, ...(owner !== '' && { owner }) }, { concerns, restMs, pollMs });

/** Loads only the numbers. Undefined until those of this owner have arrived. */
export function useAttentionCounts(owner: string): Attention | undefined {
  const { answer, isPrevious } = useAttention(owner, 0, 2_000);
  return isPrevious ? undefined : answer?.body;
}

/** Loads the number of problems. All pages show it, so the request is not repeated often. */
export const useProblemCounts = (): LiveQuery<Problems> =>
  useLiveQuery(route, { _end: 0, fold: true }, { concerns, restMs: 10_000, pollMs });

/**
 * Loads the problems of a team or, without `owner`, of all teams. `restMs` is the minimum time between two requests,
 * because every finished attempt may change the result.
 */
export const useProblems = (restMs: number, owner = ''): LiveQuery<Problems> =>
  useLiveQuery(route, { fold: true, ...(owner !== '' && { owner }) }, { concerns, restMs, pollMs });

/** Loads the problems that affect no job, and the state of the servers. */
export const useOtherProblems = (owner: string): LiveQuery<Problems> =>
  useLiveQuery(route, { _end: 0, fold: true, ...(owner !== '' && { owner }) }, { concerns, restMs: 2_000, pollMs });

/** Loads some of the jobs that have the same problem. */
export const useProblemJobs = (
  query: { readonly cause: string; readonly owner: string; readonly _start: number; readonly _end: number },
  isOff: boolean,
): LiveQuery<Problems> => useLiveQuery(route, query, { concerns, restMs: 2_000, isOff });

/** Loads the problem of a job, with its cause. */
export const useProblemsOf = (job: string): LiveQuery<Problems> =>
  useLiveQuery(route, { job }, { concerns, restMs: 2_000, isOff: job === '' });

/** Loads an open or resolved problem. Its texts contain times in the zone of the browser. */
export const useProblem = (problem: string): LiveQuery<ProblemAccount> =>
  useLiveQuery(
    'GET /v1/problems/{problem}',
    { timezone: ownZone },
    { path: { problem }, concerns, restMs: 2_000, pollMs },
  );

export const useResolvedProblems = (owner: string): LiveQuery<readonly ResolvedProblem[]> =>
  useLiveQuery('GET /v1/resolved-problems', { owner, timezone: ownZone }, { concerns, restMs: 10_000, pollMs });

/** Returns the problem of a job, if the user can acknowledge it. Large problems and lists don't name all their jobs. */
export function useProblemOf(job: string): Cause | null {
  const { answer } = useProblemsOf(job);
  return (job !== '' && answer?.body.causes.find((cause) => allows(cause, 'acknowledge'))) || null;
}

/**
 * Returns a function that loads all data about problems again, and resolves when it has arrived. Acknowledgements are
 * also listed among the actions of a job.
 */
export function useRenewProblems(): () => Promise<void> {
  const client = useQueryClient();
  return useCallback(async () => {
    await Promise.all(
      [route, attentionRoute, 'GET /v1/problems/{problem}', 'GET /v1/jobs/{job}/actions'].map((changed) =>
        client.invalidateQueries({ queryKey: [changed] }),
      ),
    );
  }, [client]);
}

const concerns = ({ topic }: ServerEvent): boolean => topic !== 'pause';

const hasOtherProblems = ({ nodes, no_leader_since: since }: Problems): boolean =>
  since !== null || nodes.some(({ acknowledged }) => acknowledged === null);

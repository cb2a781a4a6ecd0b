import { useQueryClient } from '@tanstack/react-query';
import { useCallback } from 'react';
import type { ProblemAccount, Problems, ResolvedProblem } from '../../../../dist/api-types.d.ts';
import { type LiveQuery, type ServerEvent, useLiveQuery } from '../../api/live.ts';
import { ownZone } from '../../format/zone.ts';
import type { Cause } from './words.ts';

const route = 'GET /v1/problems';

/** No events report what the leader finds by itself, for example that due jobs don't start. */
const pollMs = 10_000;

/** Shows the number of open problems in the navigation. */
export function ProblemCount() {
  const { answer } = useProblemCounts();
  const count = answer === undefined ? 0 : countOf(answer.body);
  if (count === 0) return null;
  return (
    <span className="count">
      {count > 999 ? '999+' : count}
      <span className="only-reader"> open</span>
    </span>
  );
}

/** Loads the number of problems. All pages show it, so the request is not repeated often. */
export const useProblemCounts = (): LiveQuery<Problems> =>
  useLiveQuery(route, { _end: 0, fold: true }, { concerns, restMs: 10_000, pollMs });

/**
 * Loads the problems of a team or, without `owner`, of all teams. `restMs` is the minimum time between two requests,
 * because every finished execution may change the result.
 */
export const useProblems = (restMs: number, owner = ''): LiveQuery<Problems> =>
  useLiveQuery(route, { fold: true, ...(owner !== '' && { owner }) }, { concerns, restMs, pollMs });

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

/** Returns the problem of a job, unless it has been acknowledged. Large problems and lists don't name all their jobs. */
export function useProblemOf(job: string): Cause | null {
  const { answer } = useProblemsOf(job);
  return (job !== '' && answer?.body.causes.find(({ acknowledged }) => acknowledged === null)) || null;
}

/**
 * Returns a function that loads all data about problems again, and resolves when it has arrived. Acknowledgements are
 * also listed among the actions of a job.
 */
export function useRenewProblems(): () => Promise<void> {
  const client = useQueryClient();
  return useCallback(async () => {
    await Promise.all(
      [route, 'GET /v1/problems/{problem}', 'GET /v1/jobs/{job}/actions'].map((changed) =>
        client.invalidateQueries({ queryKey: [changed] }),
      ),
    );
  }, [client]);
}

const concerns = ({ topic }: ServerEvent): boolean => topic !== 'pause';

/** Returns the number of problems that haven't been acknowledged. A missing leader counts as another problem. */
export const countOf = ({ open, nodes, no_leader_since: since }: Problems): number =>
  open.causes + nodes.filter(({ acknowledged }) => acknowledged === null).length + (since === null ? 0 : 1);

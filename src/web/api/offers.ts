import { useQuery } from '@tanstack/react-query';
import type { ListedJob, Operations } from '../../../dist/api-types.d.ts';
import { definingJob } from '../format/job-state.ts';
import { request } from './client.ts';
import { useEvents } from './live.ts';

/* The server says what the user can do. Until it has, nothing is offered. */

export type Route = keyof Operations;
export type JobAction = NonNullable<ListedJob['actions']>[number];

/** A job, run, planned run, node or pause. Jobs only have `actions` if the request has `health` or `runs`. */
export interface WithActions<Action> {
  readonly actions?: readonly Action[] | undefined;
}

export const allows = <Action>(subject: WithActions<Action> | undefined, action: NoInfer<Action>): boolean =>
  subject?.actions?.includes(action) === true;

/** The same for a job of which only the name is known. Undefined until the answer is there, and without a job. */
export function useAllows(job: string | undefined, action: JobAction): boolean | undefined {
  const query = { health: true };
  const path = { job: job ?? '' };
  const { data, refetch } = useQuery({
    // The pages of a job load it with the same key, so they need no further request.
    queryKey: ['GET /v1/jobs/{job}', query, path],
    queryFn: ({ signal }) => request('GET /v1/jobs/{job}', { query, path, signal }),
    enabled: job !== undefined,
    staleTime: 60_000,
  });
  useEvents(({ events }) => {
    const hasChanged =
      job !== undefined && events.some((event) => event.topic === 'job' && event.job === definingJob(job));
    if (hasChanged) void refetch({ cancelRefetch: false });
  });
  return data && allows(data.body, action);
}

/** Returns the routes that the user may use, except for those about one job. Undefined until they have arrived. */
export const useAllowedRoutes = (): readonly string[] | undefined =>
  useQuery({
    queryKey: ['allowed routes'],
    queryFn: async ({ signal }) => (await request('GET /v1/allowed-routes', { signal })).body,
  }).data;

export const useMay = (route: Route): boolean | undefined => useAllowedRoutes()?.includes(route);

import { useQuery } from '@tanstack/react-query';
import type { Calendar } from '../../../dist/api-types.d.ts';
import { request } from './client.ts';

/** Returns all calendars. Undefined while loading. */
export function useCalendars(): readonly Calendar[] | undefined {
  const { data } = useQuery({
    queryKey: ['all calendars'],
    // No event reports changed calendars, so cached ones are only used for this time, in ms.
    staleTime: 10_000,
    queryFn: async ({ signal }) => (await request('GET /v1/calendars', { signal })).body,
  });
  return data;
}

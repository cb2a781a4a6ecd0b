import { useQuery } from '@tanstack/react-query';
import { request } from './client.ts';

/** No event reports a change of the setting, and each row of a long list needs it. */
const staleMs = 10_000;

/** Returns the time zone of schedules that don't set one. Empty while loading. */
export function useClusterZone(): string {
  const { data } = useQuery({
    queryKey: ['cluster zone'],
    staleTime: staleMs,
    queryFn: async ({ signal }) => (await request('GET /v1/settings', { signal })).body.timezone,
  });
  return data ?? '';
}

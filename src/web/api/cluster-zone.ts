import { useQuery } from '@tanstack/react-query';
import { request } from './client.ts';

/** No event reports a change of the setting, and each row of a long list needs it. */
const staleMs = 10_000;

function useClusterSettings() {
  const { data } = useQuery({
    queryKey: ['cluster zone'],
    staleTime: staleMs,
    queryFn: async ({ signal }) => (await request('GET /v1/settings', { signal })).body,
  });
  return data;
}

/** Returns the time zone of schedules that don't set one. Empty while loading. */
export const useClusterZone = (): string => useClusterSettings()?.timezone ?? '';

/** Returns the `clock_change` of jobs that don't set one. Empty while loading. */
export const useClusterClockChange = (): string => useClusterSettings()?.clock_change ?? '';

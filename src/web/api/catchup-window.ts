import { useLiveQuery } from './live.ts';

/** Returns in words how late a run may start if its job has no window. Null until the cluster's settings are loaded. */
export function useCatchupWindow(): string | null {
  const settings = useLiveQuery('GET /v1/settings', {}, { concerns: () => false }).answer?.body;
  if (settings === undefined) return null;
  return settings.catchup_window === 'half_interval'
    ? 'half the time to the next run, between a minute and an hour'
    : 'a minute';
}

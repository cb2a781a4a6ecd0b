import { useQueryClient } from '@tanstack/react-query';
import type { Operations } from '../../../../dist/api-types.d.ts';
import { request } from '../../api/client.ts';
import { useLiveQuery } from '../../api/live.ts';

export type Channel = Operations['GET /v1/channels']['answer'][number];

/** No event reports a delivery, or a change of the default recipients. */
const pollMs = 5_000;

export const notificationsPath = '/settings#notifications';

export const useChannels = () => useLiveQuery('GET /v1/channels', {}, { concerns: () => false, pollMs });

/** Returns the default recipients. Undefined while they are loading. */
export const useDefaultRecipients = (): readonly string[] | undefined =>
  useLiveQuery('GET /v1/settings', {}, { concerns: () => false }).answer?.body.default_recipients;

export const useJobRecipients = (job: string) =>
  useLiveQuery(
    'GET /v1/jobs/{job}/recipients',
    {},
    { path: { job }, concerns: (event) => event.topic === 'job' && event.job === job, pollMs: 2 * pollMs },
  );

/** Returns a function that loads everything about channels and default recipients again. */
export function useRenewChannels(): () => void {
  const client = useQueryClient();
  return () => {
    for (const route of ['GET /v1/channels', 'GET /v1/webhooks', 'GET /v1/settings', 'GET /v1/secrets'])
      void client.invalidateQueries({ queryKey: [route] });
  };
}

/** Applies a change to the current default recipients, which someone else may have changed since the page was loaded. */
export async function changeDefaultRecipients(
  change: (current: readonly string[]) => readonly string[],
): Promise<void> {
  const { body } = await request('GET /v1/settings', { query: { versions: true } });
  await request('PUT /v1/settings', {
    query: { version: body.versions?.default_recipients ?? '' },
    body: { default_recipients: [...change(body.default_recipients)] },
  });
}

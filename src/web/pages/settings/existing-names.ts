import { request } from '../../api/client.ts';

const lists = {
  secret: 'GET /v1/secrets',
  calendar: 'GET /v1/calendars',
  pool: 'GET /v1/pools',
  webhook: 'GET /v1/webhooks',
  summary: 'GET /v1/summaries',
  variable: 'GET /v1/vars',
} as const;

/** Throws an error if the name of a new entry is already in use. Saving would replace the existing entry. */
export async function refuseExisting(
  kind: keyof typeof lists,
  name: string,
  message = `A ${kind} with this name already exists`,
): Promise<void> {
  const { body } = await request(lists[kind]);
  // The list also contains pools that jobs refer to, but that don't have a limit yet.
  const isTaken = body.some((entry) => entry.name === name && !('size' in entry && entry.size === null));
  if (isTaken) throw new Error(message);
}

/**
 * Throws an error if someone has changed or deleted the entry since the page loaded it. Saving would undo this. `shown`
 * consists of the name and the fields that would be replaced.
 */
export async function refuseChanged(
  kind: 'calendar' | 'summary' | 'webhook',
  shown: { readonly name: string },
): Promise<void> {
  const { body } = await request(lists[kind]);
  const stored = body.find(({ name }) => name === shown.name);
  if (JSON.stringify({ ...stored, ...shown }) !== JSON.stringify(stored))
    throw new Error(`This ${kind} was changed in the meantime. Reload the page.`);
}

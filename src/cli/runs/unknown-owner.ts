import { visible } from '../../encoding/visible-text.ts';
import { type ApiClient, objectsIn } from '../client/api-client.ts';

/** A misspelled owner must not look like a team whose jobs had no trouble. Null if a job has this owner. */
export async function readUnknownOwnerText(client: ApiClient, owner: string | undefined): Promise<string | null> {
  if (owner === undefined) return null;
  const query = new URLSearchParams({ owner, _start: '0', _end: '1' });
  const answer = await client.send({ method: 'GET', path: `v1/jobs?${query}`, about: 'the jobs' });
  if (answer.status !== 200 || objectsIn(answer).length > 0) return null;
  return `No job matches --owner ${visible(owner)}. Owners are case-sensitive`;
}

import { visible } from '../../encoding/visible-text.ts';
import { type ApiClient, objectIn, objectsOf } from '../client/api-client.ts';
import { jobPath } from '../runs/execution-requests.ts';
import { quantity } from '../show/words.ts';

/* Older servers and Dkron don't have these routes. The texts are then empty. */

/** Returns the hint that the failures of some jobs would notify nobody. */
export async function readUnheardText(client: ApiClient): Promise<string> {
  const answer = await client.send({ method: 'GET', path: 'v1/unheard-jobs', about: 'the recipients' });
  if (answer.status !== 200) return '';
  const { count, dismissed } = objectIn(answer);
  if (count === 0 || dismissed) return '';
  return `Nobody is notified about failures of ${quantity(count, 'job')}: run 'carillon alerts default'\n  with a recipient, and add default to notify.to of jobs that have others.\n  To hide this hint: carillon alerts dismiss\n`;
}

/** Returns a line for each recipient of the job whose messages don't arrive. */
export async function readUndeliveredText(client: ApiClient, job: string): Promise<string> {
  const answer = await client.send({ method: 'GET', path: jobPath(job, '/recipients'), about: `job ${visible(job)}` });
  const recipients = answer.status === 200 ? objectsOf(objectIn(answer), 'recipients') : [];
  const lines = recipients.flatMap(({ to, undelivered }) =>
    undelivered === undefined ? [] : `${visible(`Alerts to ${to} are not delivered: ${undelivered}`)}\n`,
  );
  return lines.length === 0 ? '' : `\n${lines.join('')}`;
}

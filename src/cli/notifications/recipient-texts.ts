import type { JsonObject } from '../../encoding/json-object.ts';
import { textOf } from '../../encoding/json-object.ts';
import { visible } from '../../encoding/visible-text.ts';
import { type ApiClient, listOf, objectIn, objectsOf } from '../client/api-client.ts';
import { jobPath } from '../runs/attempt-requests.ts';
import { quantity } from '../show/words.ts';

/** Returns the hint that the failures of some jobs would notify nobody. */
export async function readUnheardText(client: ApiClient): Promise<string> {
  const answer = await client.send({ method: 'GET', path: 'v1/unheard-jobs', about: 'the recipients' });
  if (answer.status !== 200) return '';
  const { count, dismissed } = objectIn(answer);
  if (count === 0 || dismissed) return '';
  const jobs = listOf(objectIn(answer), 'jobs').map(visible);
  const names = jobs.length === 0 ? '' : `  The jobs: ${jobs.join(', ')}${count > jobs.length ? ', …' : ''}\n`;
  return `Nobody is notified about failures of ${quantity(count, 'job')}: run 'carillon alerts default'\n  with a recipient, and add default to notify.to of jobs that have others.\n${names}  To hide this hint: carillon alerts dismiss\n`;
}

/** Says who hears of the job's failures. Empty if neither the job nor the cluster has any recipients. */
export async function readFailureLines(client: ApiClient, shown: JsonObject): Promise<readonly string[]> {
  const path = jobPath(textOf(shown, 'name'), '/recipients');
  const answer = await client.send({ method: 'GET', path, about: 'the recipients' });
  const all = answer.status === 200 ? objectsOf(objectIn(answer), 'recipients') : [];
  if (all.length === 0) return [];
  const told = all.flatMap(({ to, gets_failures: getsFailures }) => (getsFailures ? to : []));
  return [`Failures are reported to: ${told.join(', ') || 'none of its recipients'}`];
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

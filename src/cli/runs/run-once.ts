import { randomBytes } from 'node:crypto';
import { type JsonObject, textOf } from '../../encoding/json-object.ts';
import { type ApiClient, objectIn } from '../client/api-client.ts';
import { attemptPath, attemptsOfRun, idOf, jobPath } from './attempt-requests.ts';

interface Ended {
  readonly output: string;
  /** The error message of the job. Null if it has succeeded. */
  readonly error: string | null;
}

/** Creates a temporary job with these settings, runs it once, and deletes it. `about` names the check in errors. */
export async function runOnce(settings: JsonObject, about: string, client: ApiClient): Promise<Ended> {
  const name = `switch-check-${randomBytes(6).toString('hex')}`;
  const job = { ...settings, name, schedule: '@manually' };
  await client.ask({ method: 'POST', path: 'v1/jobs', body: JSON.stringify(job), about });
  try {
    await client.ask({ method: 'POST', path: jobPath(name, '/run?wait'), about });
    const [attempt] = await attemptsOfRun(client, name);
    if (attempt === undefined) return { output: '', error: 'the test job did not start' };
    const whole = objectIn(await client.ask({ method: 'GET', path: attemptPath(name, idOf(attempt)), about }));
    const output = textOf(whole, 'output');
    return { output, error: whole.success === true ? null : output.trim().split('\n').at(-1) || 'the test job failed' };
  } finally {
    await client.send({ method: 'DELETE', path: jobPath(name), about });
  }
}

import { request } from '../../../api/client.ts';
import { hasCrontabLine } from '../../../format/crontab.ts';

/**
 * Imports jobs from a file that was created by `GET /v1/jobs` or as a backup. Throws an error that lists the rejected
 * jobs, or the keys that the secrets lack.
 */
export async function importJobs(file: File): Promise<void> {
  const advice = adviceFor(await file.slice(0, inspectedBytes).text(), file.name);
  if (advice !== null) throw new Error(advice);
  const form = new FormData();
  form.set('file', file);
  const { body } = await request('POST /v1/restore', { form });
  const failed = failures(body);
  if (failed.length > 0) throw new Error(`Not imported: ${failed.join(', ')}`);
  if (typeof body !== 'string' && body.missing_keys !== undefined)
    throw new Error(
      `The backup was restored, but this server lacks the key of its secrets (${body.missing_keys.join(', ')}). Add the old secrets.key to each server, or set the secrets again.`,
    );
}

const inspectedBytes = 65_536;

/** Says what to do with a file that isn't a backup, because the server could only report a syntax error. */
function adviceFor(start: string, name: string): string | null {
  if (/^\s*[[{]/.test(start) || start.includes('\0')) return null;
  const file = /^[\w.-]+$/.test(name) ? name : 'FILE';
  if (hasCrontabLine(start)) return 'This is a crontab. To convert it to jobs, choose "Import" on the Jobs page.';
  if (/^(?:name|jobs|- name):/m.test(start))
    return `This is a file of jobs. To create them, run: carillon apply ${file}`;
  return `This isn't a backup. To convert the jobs of another scheduler, run: carillon jobs import ${file}`;
}

/**
 * Returns the jobs that were rejected by an import. If the file was a list of jobs, the response is a text that
 * contains JSON; if it was a backup, the response is an object.
 */
function failures(body: Awaited<ReturnType<typeof request<'POST /v1/restore'>>>['body']): readonly string[] {
  if (typeof body !== 'string') return body.failed.map(({ job, message }) => `${job} (${message})`);
  const results: readonly string[] = JSON.parse(body);
  return results.flatMap((result) => /^fail \w+ (.*)$/.exec(result)?.[1] ?? []);
}

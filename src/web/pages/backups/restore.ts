import { request } from '../../api/client.ts';
import { hasCrontabLine } from '../../format/crontab.ts';

type Restored = Exclude<Awaited<ReturnType<typeof request<'POST /v1/restore'>>>['body'], string>;
export type FormerCluster = NonNullable<Restored['former_cluster']>;

/** A backup that was chosen on another page. The page Backups then asks for its key. */
export const chosenBackup: { file: File | null } = { file: null };

export const isBackupFile = async (file: File): Promise<boolean> =>
  (await file.slice(0, inspectedBytes).text()).startsWith('carillon-backup ');

/**
 * Restores a backup, or a file that was created by `GET /v1/jobs`. Throws an error that lists the rejected jobs, or the
 * keys that the secrets lack. Returns the cluster whose hosts can be taken over, if there is one.
 */
export async function restoreFile(file: File, keyFile?: File): Promise<FormerCluster | undefined> {
  const advice = adviceFor(await file.slice(0, inspectedBytes).text(), file.name);
  if (advice !== null) throw new Error(advice);
  if (keyFile !== undefined)
    await request('POST /v1/secrets-key', { body: { key: await keyFile.slice(0, keyBytes).text() } });
  const form = new FormData();
  form.set('file', file);
  const { body } = await request('POST /v1/restore', { form });
  const failed = failures(body);
  if (failed.length > 0) throw new Error(`Not imported: ${failed.join(', ')}`);
  if (typeof body === 'string') return undefined;
  if (body.missing_keys !== undefined)
    throw new Error(
      `The backup was restored, but its secrets need the key ${body.missing_keys.join(', ')}. Restore it again with the file of this key.`,
    );
  return body.former_cluster;
}

/** Whatever is longer is no key, and the server says so. */
const keyBytes = 2_048;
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
function failures(body: Restored | string): readonly string[] {
  if (typeof body !== 'string') return body.failed.map(({ job, message }) => `${job} (${message})`);
  const results: readonly string[] = JSON.parse(body);
  return results.flatMap((result) => /^fail \w+ (.*)$/.exec(result)?.[1] ?? []);
}

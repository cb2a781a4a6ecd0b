import { chmodSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Command } from 'commander';
import { resolvePath } from '../../config/file.ts';
import { type JsonObject, textOf } from '../../encoding/json-object.ts';
import { visible } from '../../encoding/visible-text.ts';
import { HIDDEN } from '../../state/secrets/masked-command.ts';
import { objectsIn, withApi } from '../client/api-client.ts';
import { type ApiOptions, addApiOptions, nonEmpty } from '../program/shared.ts';
import { CliError, type CliHost } from '../program/types.ts';
import { jobsInText } from './apply/job-files.ts';
import { jobYaml } from './apply/job-yaml.ts';

interface ExportOptions extends ApiOptions {
  readonly owner?: string;
  readonly jobs?: string;
  readonly secrets?: true;
}

export function addExportCommand(jobs: Command, host: CliHost): void {
  const command = jobs
    .command('export <folder>')
    .description('Write all jobs into a folder, one file per job, as accepted by jobs apply')
    .usage('<folder> [options]')
    .option('--owner <name>', 'Only jobs of this owner', nonEmpty('--owner'))
    .option('--jobs <prefix>', 'Only jobs whose names begin with this text', nonEmpty('--jobs'))
    .option('--secrets', `Write passwords instead of ${HIDDEN}. 'jobs apply' restores them if the job exists`);
  addApiOptions(command).action((folder: string, options: ExportOptions) => exportJobs(folder, options, host));
}

/**
 * Writes only files whose content changes. A file that doesn't define the job with its name isn't overwritten, and no
 * file is deleted.
 */
async function exportJobs(folder: string, options: ExportOptions, host: CliHost): Promise<void> {
  const { api, json, owner, jobs: prefix = '', secrets } = options;
  const directory = resolvePath(host.config, folder);
  await withApi(api, host, async (client) => {
    const path = `v1/jobs?_sort=name${secrets ? '&secrets=shown' : ''}`;
    const all = objectsIn(await client.ask({ method: 'GET', path, about: 'list of jobs', timeoutMs: 0 }));
    const wanted = all.filter(
      (job) => textOf(job, 'name').startsWith(prefix) && (owner === undefined || textOf(job, 'owner') === owner),
    );
    writing(folder, () => mkdirSync(directory, { recursive: true }));
    const files = wanted.map((job) => ({ job, ...fileOf(directory, job) }));
    const foreign = files.filter(({ isForeign }) => isForeign).map(({ file }) => visible(file));
    if (foreign.length > 0)
      throw new CliError(
        `${foreign.join(', ')}: the file doesn't define the job with its name, so it isn't overwritten`,
      );
    const changed = files.filter(({ before, text }) => before !== text);
    for (const { file, text, before } of changed) {
      writing(file, () => {
        // An export with passwords must not be readable by other users. `mode` has no effect on a file that already exists.
        if (secrets && before !== null) chmodSync(file, 0o600);
        writeFileSync(file, text, { mode: secrets ? 0o600 : 0o666 });
      });
    }
    const names = new Set(all.map((job) => `${textOf(job, 'name')}.yaml`));
    const left = readdirSync(directory).filter((name) => /^[^.].*\.yaml$/.test(name) && !names.has(name));
    if (json) host.output.out(`${JSON.stringify({ jobs: files.length, changed: changed.length, left })}\n`);
    else host.output.out(`Exported ${files.length} jobs to ${visible(folder)}, ${changed.length} of them changed\n`);
    if (left.length > 0)
      host.output.error(`These files belong to no job: ${left.slice(0, 20).map(visible).join(', ')}\n`);
  });
}

interface JobFile {
  readonly file: string;
  readonly text: string;
  /** The current content. Null if the file doesn't exist. */
  readonly before: string | null;
  readonly isForeign: boolean;
}

function fileOf(directory: string, job: JsonObject): JobFile {
  const name = textOf(job, 'name');
  const file = join(directory, `${name}.yaml`);
  const text = jobYaml(job);
  const before = readIfExists(file);
  return { file, text, before, isForeign: before !== null && before !== text && !definesJob(before, name) };
}

function readIfExists(file: string): string | null {
  try {
    return readFileSync(file, 'utf8');
  } catch (error) {
    if (error instanceof Error && 'code' in error && error.code === 'ENOENT') return null;
    throw new CliError(`${visible(file)} can't be read: ${error instanceof Error ? error.message : String(error)}`);
  }
}

/** Runs `write`. If a file or folder can't be written, throws an error for the user. */
function writing(path: string, write: () => void): void {
  try {
    write();
  } catch (error) {
    throw new CliError(`${visible(path)} can't be written: ${error instanceof Error ? error.message : String(error)}`);
  }
}

function definesJob(text: string, name: string): boolean {
  try {
    const jobs = jobsInText(text, false);
    return jobs.length === 1 && jobs[0]?.name === name;
  } catch {
    return false;
  }
}

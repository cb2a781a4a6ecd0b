import { createHash } from 'node:crypto';
import { chmodSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Command } from 'commander';
import { resolvePath } from '../../config/file.ts';
import { type JsonObject, textOf } from '../../encoding/json-object.ts';
import { visible } from '../../encoding/visible-text.ts';
import { yamlOf } from '../../encoding/yaml-writer.ts';
import {
  fileFormat,
  formatKey,
  type SectionKey,
  sectionKeys,
  sections,
} from '../../state/jobs/definition/file-format.ts';
import { jobFileSchemaText } from '../../state/jobs/definition/file-schema.ts';
import { withStatedTags } from '../../state/jobs/spelling/implied-tags.ts';
import { HIDDEN } from '../../state/secrets/masked-command.ts';
import { type ApiClient, objectIn, objectsIn, withApi } from '../client/api-client.ts';
import { type ApiOptions, addApiOptions, nonEmpty } from '../program/shared.ts';
import { CliError, type CliHost, messageOf } from '../program/types.ts';
import type { Setting } from './apply/file-settings.ts';
import { withService } from './apply/file-settings.ts';
import { withoutPasswords } from './apply/hidden-passwords.ts';
import { contentOfText } from './apply/job-files.ts';
import { jobYaml } from './apply/job-yaml.ts';
import { withoutSecrets } from './apply/settings-plan.ts';
import { permissionsOfCaller, storedSettings } from './apply/stored-settings.ts';
import { readPlacement } from './cluster-facts.ts';

/** No job can have these names, because they contain dots. `apply` ignores files whose names begin with a dot. */
const settingsFile = 'cluster.settings.yaml';
const schemaFile = '.carillon.schema.json';
/** Makes editors that use the YAML language server complete and check the file. */
const schemaLine = `# yaml-language-server: $schema=${schemaFile}\n`;

/** Longest file name that common file systems allow. */
const maxFileNameBytes = 255;

interface ExportOptions extends ApiOptions {
  readonly owner?: string;
  readonly jobs?: string;
  readonly secrets?: true;
  readonly short?: true;
}

export function addExportCommand(jobs: Command, host: CliHost): void {
  const command = jobs
    .command('export <folder>')
    .description('Write all jobs and the settings that they share into a folder, as accepted by jobs apply')
    .usage('<folder> [options]')
    .option('--owner <name>', 'Only jobs of this owner', nonEmpty('--owner'))
    .option('--jobs <prefix>', 'Only jobs whose names begin with this text', nonEmpty('--jobs'))
    .option('--short', 'Write jobs as the guide does, with keys such as command and url next to the name')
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
  // biome-ignore lint/complexity/noExcessiveCognitiveComplexity: split it before you add a case
  await withApi(api, host, async (client) => {
    const path = `v1/jobs?_sort=name${secrets ? '&secrets=shown' : ''}`;
    const all = objectsIn(await client.ask({ method: 'GET', path, about: 'list of jobs', timeoutMs: 0 }));
    const wanted = all.filter(
      (job) => textOf(job, 'name').startsWith(prefix) && (owner === undefined || textOf(job, 'owner') === owner),
    );
    // A token for some jobs doesn't get all settings, so the file would lose the others.
    const isWhole = owner === undefined && prefix === '' && (await permissionsOfCaller(client)).jobs === '';
    writing(folder, () => mkdirSync(directory, { recursive: true }));
    const exported = isWhole ? sectionsToExport(join(directory, settingsFile)) : [];
    const settings = await storedSettings(client, exported);
    const ofSettings = settingsFileOf(
      directory,
      exported,
      settings.map(withService).map((one) => (secrets || 'service' in one.values ? one : withoutSecrets(one))),
    );
    const hasSettings = settings.length > 0 || (isWhole && ofSettings.before !== null);
    if (hasSettings && ofSettings.isForeign)
      throw new CliError(
        `${visible(ofSettings.file)} isn't a valid file with only settings, so it isn't overwritten. 'carillon jobs check' shows errors in it`,
      );
    const placement = await readPlacement(client);
    const shown = secrets ? wanted : wanted.map(withoutPasswords);
    const files = shown.map((job) => fileOf(directory, withStatedTags(job, placement), options));
    const foreign = files.filter(({ isForeign }) => isForeign).map(({ file }) => visible(file));
    if (foreign.length > 0)
      throw new CliError(
        `${foreign.join(', ')}: the file doesn't define the job with its name, so it isn't overwritten`,
      );
    const changed = files.filter(isChanged);
    const schema = join(directory, schemaFile);
    writing(schema, () => writeFileSync(schema, jobFileSchemaText()));
    for (const { file, text, before } of hasSettings && isChanged(ofSettings) ? [...changed, ofSettings] : changed) {
      writing(file, () => {
        // An export with passwords must not be readable by other users. `mode` has no effect on a file that already exists.
        if (secrets && before !== null) chmodSync(file, 0o600);
        writeFileSync(file, text, { mode: secrets ? 0o600 : 0o666 });
      });
    }
    const names = new Set([settingsFile, ...all.map((job) => fileNameOf(textOf(job, 'name')))]);
    const left = readdirSync(directory).filter((name) => /^[^.].*\.yaml$/.test(name) && !names.has(name));
    if (json) host.output.out(`${JSON.stringify({ jobs: files.length, changed: changed.length, left })}\n`);
    else host.output.out(`Exported ${files.length} jobs to ${visible(folder)}, ${changed.length} of them changed\n`);
    if (!json && settings.length > 0)
      host.output.out(`Exported ${settings.length} shared settings to ${settingsFile}\n`);
    if (isWhole && !exported.includes('cluster') && (await hasDefaultRecipients(client)))
      host.output.error(
        `Note: the default recipients were not exported. To include the settings of the cluster, make sure that ${settingsFile} has the lines '${formatKey}: ${fileFormat}' and 'cluster: {}', and export again\n`,
      );
    if (left.length > 0)
      host.output.error(`These files belong to no job: ${left.slice(0, 20).map(visible).join(', ')}\n`);
  });
}

async function hasDefaultRecipients(client: ApiClient): Promise<boolean> {
  const answer = await client.send({ method: 'GET', path: 'v1/settings', about: 'settings' });
  return answer.status === 200 && (objectIn(answer).default_recipients ?? []).length > 0;
}

interface JobFile {
  readonly file: string;
  readonly text: string;
  /** The current content. Null if the file doesn't exist. */
  readonly before: string | null;
  readonly isForeign: boolean;
}

const isChanged = ({ before, text }: JobFile): boolean => before !== text;

/** Names that are too long for a file are cut off, and get a hash that keeps them apart. */
function fileNameOf(job: string): string {
  const whole = `${job}.yaml`;
  if (Buffer.byteLength(whole) <= maxFileNameBytes) return whole;
  // A letter has at most four bytes.
  return `${[...job].slice(0, 50).join('')}.${createHash('sha256').update(job).digest('hex').slice(0, 16)}.yaml`;
}

function fileOf(directory: string, job: JsonObject, { short }: ExportOptions): JobFile {
  const name = textOf(job, 'name');
  return compared(
    join(directory, fileNameOf(name)),
    jobYaml(job, short ? 'short' : 'api'),
    ({ jobs, sections: found }) => jobs.length === 1 && jobs[0]?.name === name && found.length === 0,
  );
}

function sectionsToExport(file: string): readonly SectionKey[] {
  const before = readIfExists(file) ?? '';
  return sectionKeys.filter((key) => !sections[key].isOptIn || holds(before, (found) => found.sections.includes(key)));
}

function settingsFileOf(directory: string, keys: readonly SectionKey[], settings: readonly Setting[]): JobFile {
  const filled = keys.flatMap((key) => {
    const { only, isOptIn } = sections[key];
    const entries = settings
      .filter(({ section }) => section === key)
      .map(({ name, values }) => [name, only === undefined || Object.keys(values).length > 1 ? values : values[only]]);
    return entries.length === 0 && !isOptIn ? [] : [[key, Object.fromEntries(entries)]];
  });
  const yaml = yamlOf({ [formatKey]: fileFormat, ...Object.fromEntries(filled) });
  return compared(join(directory, settingsFile), yaml, ({ jobs, warnings }) => jobs.length + warnings.length === 0);
}

type IsOwn = (content: ReturnType<typeof contentOfText>) => boolean;

/** `isOwn`: whether an existing file contains an earlier version of the same thing, and nothing else. */
function compared(file: string, yaml: string, isOwn: IsOwn): JobFile {
  const text = schemaLine + yaml;
  const before = readIfExists(file);
  return { file, text, before, isForeign: before !== null && before !== text && !holds(before, isOwn) };
}

function readIfExists(file: string): string | null {
  try {
    return readFileSync(file, 'utf8');
  } catch (error) {
    if (error instanceof Error && 'code' in error && error.code === 'ENOENT') return null;
    throw new CliError(`${visible(file)} can't be read: ${messageOf(error)}`);
  }
}

/** Runs `write`. If a file or folder can't be written, throws an error for the user. */
function writing(path: string, write: () => void): void {
  try {
    write();
  } catch (error) {
    throw new CliError(`${visible(path)} can't be written: ${messageOf(error)}`);
  }
}

function holds(text: string, isOwn: IsOwn): boolean {
  try {
    return isOwn(contentOfText(text, false));
  } catch {
    return false;
  }
}

import type { Command } from 'commander';
import { resolvePath } from '../../config/file.ts';
import { textOf } from '../../encoding/json-object.ts';
import { visible } from '../../encoding/visible-text.ts';
import { type ApiClient, objectIn, objectsIn, withApi } from '../client/api-client.ts';
import { standardInput } from '../jobs/apply/job-files.ts';
import { type ApiOptions, addApiOptions } from '../program/shared.ts';
import { CliError, type CliHost, exitCodes, messageOf } from '../program/types.ts';
import { shownTime } from '../show/table.ts';
import { quantity } from '../show/words.ts';
import { describeDowngradedJobs } from './downgraded-jobs.ts';
import { takeOverAgents } from './take-over.ts';
import { downloadBackup, type Restored, uploadBackup, withSeekableFile } from './transfer.ts';

interface BackupOptions extends ApiOptions {
  readonly output?: string;
  readonly previousFormat?: true;
}

interface RestoreOptions extends ApiOptions {
  readonly disabled?: true;
  readonly takeOver?: true;
  readonly fromCluster?: string;
  readonly timezone?: string;
}

const maxFailures = 20;
const maxKeyBytes = 16_384;

export function addBackupCommands(program: Command, host: CliHost): void {
  const backup = program
    .command('backup')
    .description('Write the jobs, their history and all settings of the cluster to a file')
    .option(
      '-o, --output <file>',
      'File to write, or - for standard output (default: a file in the working directory, named after the node and the time)',
    )
    .option('--previous-format', 'Write a backup that the previous release can restore, for a downgrade');
  addApiOptions(backup).action((options: BackupOptions) => makeBackup(options, host));
  const restore = program
    .command('restore <file> [key-file]')
    .description('Restore a backup with the key of its secrets, or the jobs of a JSON list; - reads standard input')
    .usage('<file> [key-file] [options]');
  restore
    .option(
      '--disabled',
      'Restore all jobs as disabled, because another system still runs them. To enable them later: carillon jobs enable --backup <file>',
    )
    .option('--timezone <name>', "For Dkron's list of jobs: the time zone of its server, for jobs that name none")
    .option(
      '--take-over',
      "After restoring, move the agents of the backup's cluster to this one. Use this if that cluster no longer exists",
    )
    .option(
      '--from-cluster <id>',
      'With --take-over: id of the former cluster, if an older backup does not contain it',
    );
  addApiOptions(restore).action((file: string, keyFile: string | undefined, options: RestoreOptions) =>
    restoreFile(file, keyFile, options, host),
  );
}

async function makeBackup({ api, json, output, previousFormat }: BackupOptions, host: CliHost): Promise<void> {
  await withApi(api, host, async (client) => {
    const source = { client, hasPreviousFormat: previousFormat === true };
    const { path, bytes, header, keys, downgraded, isStream } = await downloadBackup(source, output ?? null, host);
    const { jobs, node, appliedIndex } = header;
    const tell = isStream ? host.output.error : host.output.out;
    if (json)
      tell(
        `${JSON.stringify({ file: path, bytes, jobs, node, index: appliedIndex, ...(keys.length === 0 ? {} : { keys }) })}\n`,
      );
    else tell(`Wrote ${jobs} jobs and their history to ${visible(path)} (${bytes} bytes)\n`);
    if (downgraded.length > 0) host.output.error(describeDowngradedJobs(downgraded));
    if (keys.length > 0 && !json)
      tell(
        `Its secrets are encrypted with ${nameKeys(keys)}. Keys are not part of backups. To save them: carillon secrets key -o secrets.key\n`,
      );
  });
}

const nameKeys = (ids: readonly string[]): string =>
  `the ${ids.length === 1 ? 'key' : 'keys'} ${ids.map(visible).join(', ')}`;

async function restoreFile(
  file: string,
  keyFile: string | undefined,
  options: RestoreOptions,
  host: CliHost,
): Promise<void> {
  const { api, json, takeOver } = options;
  await withApi(api, host, async (client) => {
    if (keyFile !== undefined) await addKey(client, keyFile, host);
    const name = file === standardInput ? 'standard input' : file;
    const restored = await withSeekableFile(file, host, (path) =>
      uploadBackup(client, path, { name, isDisabled: options.disabled === true, timezone: options.timezone }, host),
    );
    const { agents = null, ...result } = restored;
    const { jobs, executions, notes, cluster: ofBackup } = result;
    const cluster = options.fromCluster ?? ofBackup;
    if (json) host.output.out(`${JSON.stringify(result)}\n`);
    else
      host.output.out(
        `Restored ${jobs} jobs, ${executions} attempts, and ${notes} records of missed or skipped runs\n`,
      );
    if (restored.gap !== undefined)
      host.output.error(
        `The backup is from ${shownTime(restored.gap.from)}. ${quantity(restored.gap.runs, 'run')} that it shows as unfinished, or that became due since then, may have taken place in the original cluster. None of them starts by itself. To see them, and to run them: carillon rerun --not-done\n`,
      );
    await warnOfPauses(client, host);
    if (restored.missing_keys !== undefined)
      host.output.error(
        `Warning: the secrets of this backup need ${nameKeys(restored.missing_keys)}, which the server doesn't have. Jobs that use them fail until you repeat the command with the file of the key as its second argument\n`,
      );
    if (options.disabled)
      host.output.error(
        `All restored jobs are disabled. To enable those that are enabled in the backup: carillon jobs enable --backup ${file === standardInput ? 'FILE' : visible(file)}\n`,
      );
    const refused = refusedJobs(restored);
    try {
      if (takeOver && cluster === undefined) {
        throw new CliError(
          `${name} does not contain the id of its cluster, so no agents were moved. Pass the id with --from-cluster; the log of an agent shows it as ownCluster`,
        );
      }
      if (takeOver && cluster !== undefined) await takeOverAgents(client, { id: cluster, agents }, host);
      else if (cluster !== undefined)
        await nameTakeOver(client, cluster, `${options.disabled ? '--disabled ' : ''}${visible(file)}`, host);
    } catch (error) {
      if (!(error instanceof CliError)) throw error;
      throw new CliError([...refused, ...error.problems], error.exitCode);
    }
    if (refused.length > 0) throw new CliError(refused, exitCodes.refused);
  });
}

async function addKey(client: ApiClient, file: string, { config, input }: CliHost): Promise<void> {
  let key: string | undefined;
  try {
    const piped = file === standardInput ? await input.readAll(maxKeyBytes) : undefined;
    key = piped === undefined ? config.readFile(resolvePath(config, file)) : Buffer.from(piped ?? []).toString();
  } catch (error) {
    throw new CliError(`${visible(file)} can't be read as a key (${messageOf(error)}); nothing was restored`);
  }
  if (key === undefined) throw new CliError(`${visible(file)} does not exist; nothing was restored`);
  await client.ask({ method: 'POST', path: 'v1/secrets-key', body: JSON.stringify({ key }), about: visible(file) });
}

/** The backup can't show whether somebody has ended a pause early, and has thereby started the runs that it held. */
async function warnOfPauses(client: ApiClient, host: CliHost): Promise<void> {
  const answer = await client.send({ method: 'GET', path: 'v1/schedule-pauses', about: 'the pauses' });
  const pauses = answer.status === 200 ? objectsIn(answer) : [];
  if (!pauses.some((pause) => pause.on_resume === 'run-once')) return;
  host.output.error(
    'Warning: paused jobs that were due run when their pause ends, even if the original cluster has resumed them since the backup. To prevent this, disable them until then. To see the pauses: carillon pause list\n',
  );
}

/**
 * If the backup is from another cluster, prints the command that moves the agents of that cluster to this one. Agents
 * don't join a new cluster on their own.
 */
async function nameTakeOver(client: ApiClient, cluster: string, args: string, host: CliHost): Promise<void> {
  const answer = await client.send({ method: 'GET', path: 'v1/servers', about: 'the servers' });
  if (answer.status !== 200 || textOf(objectIn(answer), 'cluster_id') === cluster) return;
  host.output.error(
    `This backup is from another cluster. If that cluster no longer exists, move its agents to this one: carillon restore --take-over ${args}\n`,
  );
}

/** Returns an error message for each job that the server has rejected. */
function refusedJobs({ failed }: Restored): readonly string[] {
  const problems = failed.slice(0, maxFailures).map(({ job, message }) => `job ${visible(job)}: ${message}`);
  if (failed.length > problems.length) problems.push(`and ${failed.length - problems.length} more`);
  return problems;
}

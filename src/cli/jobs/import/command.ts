import { createHash } from 'node:crypto';
import { basename, resolve } from 'node:path';
import { type Command, Option } from 'commander';
import { oncePerKey } from '../../../common/caches.ts';
import { wallMs } from '../../../common/units.ts';
import { configLimits } from '../../../config/limits.ts';
import { visible } from '../../../encoding/visible-text.ts';
import { findInPath } from '../../../executors/shell/programs.ts';
import {
  type CronKind,
  cronKinds,
  findCronKind,
  type ReadFile,
  readAccounts,
} from '../../../importers/crontab/cron-environment.ts';
import { parseCrontab } from '../../../importers/crontab/crontab.ts';
import { MachineFiles } from '../../../importers/crontab/crontab-files.ts';
import { importCrontab, scopeDocument } from '../../../importers/crontab/crontab-jobs.ts';
import { isSystemCrontab, isSystemPath } from '../../../importers/crontab/crontab-users.ts';
import { findLinesIgnoredByCron, whyIgnored } from '../../../importers/crontab/ignored-crontabs.ts';
import type { Homes } from '../../../importers/crontab/line-job.ts';
import {
  type CrontabSource,
  cronSettings,
  exists,
  findAccounts,
  homesOf,
  isContainer,
  sourcesOfMachine,
  usersIn,
} from '../../../importers/crontab/machine-crontabs.ts';
import { zoneNames } from '../../../schedule/time-zones.ts';
import { ownNodeName } from '../../client/api-client.ts';
import { checkTimes } from '../../crontabs/crontab-check.ts';
import { repairCrontabs, switchBack, switchCommand, switchOver } from '../../crontabs/crontab-switch.ts';
import { ownersOption, readOwnersFile } from '../../crontabs/owner-rules.ts';
import { type ApiOptions, addApiOptions } from '../../program/shared.ts';
import { CliError, type CliHost } from '../../program/types.ts';
import { standardInput } from '../apply/job-files.ts';
import { type ForeignOptions, importForeign, isForeign } from './foreign-import.ts';
import { type ImportInput, nameOfInput, readInputs, refuseOtherFormats, refuseWrappedData } from './import-inputs.ts';
import { printImported } from './import-output.ts';

interface ImportOptions extends ApiOptions, ForeignOptions {
  readonly system?: boolean;
  readonly cron?: CronKind;
  readonly machine?: true;
  readonly root: string;
  readonly check?: true;
  readonly switch?: true;
  readonly undo?: true;
  readonly yes?: true;
  readonly keepJobs?: true;
  readonly owners?: string;
}

export function addImportCommand(jobs: Command, host: CliHost): void {
  const command = jobs
    .command('import [path]')
    .description(
      "Convert a crontab, Kubernetes CronJobs, or jobs of Cronicle or Rundeck to job definitions in YAML for 'jobs apply'",
    )
    .usage('<path> [options]')
    .option('--host <name>', 'Node that will run the jobs (default: the node of this machine)')
    .option('--user <name>', 'User that runs the jobs (default: the owner of the crontab, or you)')
    .option('--system', 'The sixth column is a user, as in /etc/crontab (default: detected)')
    .option('--no-system', "The sixth column is the command, as in the output of 'crontab -l'")
    .option('--timezone <name>', 'Time zone of the schedules (default: the time zone of this machine)')
    .addOption(
      new Option(
        '--cron <kind>',
        'Cron implementation that the crontab was written for (default: that of this machine)',
      ).choices(cronKinds),
    )
    .option(...ownersOption)
    .option('--machine', 'Import all crontabs of this machine.')
    .option('--root <folder>', 'With --machine: root folder of the file system that contains the crontabs', '/')
    .option('--check', 'Compare when cron and Carillon would run each line in the next seven days')
    .option('--namespace <name>', 'Namespace of CronJobs whose manifests specify none (default: default)')
    .option(
      '--kubernetes-cluster <name>',
      'Cluster of the CronJobs, if the agents run jobs in several Kubernetes clusters',
    )
    .option('--context <name>', 'Context in the kubeconfig file, for --switch (default: the current one)')
    .option(
      '--switch',
      'With --machine: comment out the imported lines in cron, and enable their jobs. With CronJobs: suspend them, and enable their jobs',
    )
    .option('--undo', 'With --switch: let cron or Kubernetes run the jobs again, and disable them here')
    .option('--yes', 'With --switch: do not ask for confirmation')
    .option('--keep-jobs', 'With --switch --yes: also enable jobs whose crontab lines were edited after the import');
  addApiOptions(command).action((path: string | undefined, options: ImportOptions) => importJobs(path, options, host));
}

// biome-ignore lint/complexity/noExcessiveCognitiveComplexity: split it before you add a case
async function importJobs(path: string | undefined, options: ImportOptions, host: CliHost): Promise<void> {
  if ((path === undefined) !== (options.machine === true)) {
    throw new CliError(
      'jobs import: expected a file, a folder, - for standard input, or --machine for all crontabs of this machine',
    );
  }
  if (options.undo && !options.switch) throw new CliError('--undo requires --switch');
  if (options.timezone !== undefined && !zoneNames.has(options.timezone))
    throw new CliError(`--timezone: unknown time zone ${options.timezone}; expected a name such as Europe/Berlin`);
  if (path !== undefined) {
    const inputs = await readInputs(path, host);
    const [input] = inputs;
    if (input !== undefined && inputs.length === 1) refuseWrappedData(input);
    if (input === undefined || inputs.length > 1 || isForeign(input)) {
      if (options.check) throw new CliError('--check can only be used with crontabs');
      if (options.owners !== undefined) throw new CliError('--owners can only be used with crontabs');
      return await importForeign(path, inputs, options, host);
    }
    refuseOtherFormats(input);
    if (options.switch) throw new CliError('--switch requires --machine, or a file with Kubernetes CronJobs');
    const source = sourceOf(input, options, host);
    if (options.check) checkTimes([source], host);
    else await writeJobs([source], path, options, host);
    return;
  }
  const files = new MachineFiles(options.root);
  const node = options.host ?? ownNodeName(host.config);
  const ownerRules = readOwnersFile(options.owners, host);
  if (options.switch) readable(() => repairCrontabs(files, host));
  const sources = readable(() => sourcesOfMachine(files, node, { ...options, ownerRules }, host.config));
  for (const path of options.undo ? [] : readable(() => files.misnamedCrontabs(findCronKind(files.read))))
    host.output.error(
      `Note: ${visible(path)} is not imported. Cron ignores it, because its name may only contain letters, digits, - and _\n`,
    );
  if (sources.length === 0)
    throw new CliError(`no crontab was found in ${options.root}: --root must be a folder that contains etc and var`);
  if (options.check) return checkTimes(sources, host);
  if (options.undo) return await switchBack(sources, files, options, host);
  const ignored = findLinesIgnoredByCron(sources, files, host.clock.nowMs());
  if (options.switch) {
    for (const { warning } of ignored) host.output.error(`${warning}\n`);
    return await switchOver(sources, files, options, host);
  }
  if (files.hasUnusedAnacrontab()) host.output.error(noAnacron);
  const checked = sources.map(({ crontab, origin, of }) => ({
    crontab,
    origin: { ...origin, whyIgnored: (user: string) => whyIgnored(ignored, of.path, user) },
  }));
  await writeJobs(checked, 'this machine', options, host);
}

/** Returns the result of `read`. If the crontabs can't be read, throws an error for the user. */
function readable<Result>(read: () => Result): Result {
  try {
    return read();
  } catch (error) {
    if (!(error instanceof Error && 'code' in error)) throw error;
    const advice = error.code === 'EACCES' ? '. Run the command as root' : '';
    throw new CliError(`the crontabs can't be read: ${error.message}${advice}`);
  }
}

const noAnacron = '/etc/anacrontab is not imported, because anacron (/usr/sbin/anacron) is not installed\n';

/** Reads a text file of this machine. Returns undefined if it doesn't exist or can't be read. */
function readOwnFile(path: string, { config }: CliHost): string | undefined {
  try {
    return config.readFile(path);
  } catch {
    return undefined;
  }
}

function sourceOf({ file, text }: ImportInput, options: ImportOptions, host: CliHost): CrontabSource {
  if (text.length > configLimits.configFileBytes)
    throw new CliError(`${nameOfInput(file)} is larger than ${configLimits.configFileBytes} bytes`);
  const path = file === standardInput ? file : resolve(host.config.workingDirectory, file);
  const read: ReadFile = (name) => readOwnFile(name, host);
  const local = readAccounts(read);
  const names = { users: new Set(local.keys()), isProgram: oncePerKey((word: string) => isProgram(word, host)) };
  const hasUsers = options.system ?? isSystemPath(path) ?? isSystemCrontab(text, names);
  const isSpooled = isSystemPath(path) === false;
  const user = options.user ?? (isSpooled ? basename(path) : callerOf(host, homesOf(local)));
  const isOwn = file === standardInput || /^\/(?:etc|var\/spool\/cron)\//.test(path);
  const ownName = ownNodeName(host.config);
  const node = options.host ?? ownName;
  const crontab = parseCrontab(text, hasUsers);
  const accounts = node === ownName ? findAccounts(usersIn(crontab, user), read) : local;
  const { list } = new MachineFiles('/');
  const machine = { read, list, isContainer: isContainer(host.config), otherRoot: null };
  const cron = cronSettings(options, accounts, machine, host.config);
  const where = `the jobs will run on ${node}, in the time zone ${cron.timezone}`;
  host.output.error(
    crontab.entries.some(({ anacron }) => anacron !== undefined)
      ? `The file is an anacrontab; ${where}\n`
      : hasUsers
        ? `The crontab has a column for users (if not, use --no-system); ${where}\n`
        : `The crontab is that of the user ${user} (for another user, use --user NAME; if it has a column for users, use --system); ${where}\n`,
  );
  if (!isOwn && options.host === undefined)
    host.output.error('If the crontab is from another machine, use --host NAME and --timezone ZONE\n');
  if (options.timezone === undefined && node !== ownName) {
    host.output.error(
      `The time zone, environment and limits were read from this machine. If they differ on ${visible(node)}, run the import there. To change only the time zone, use --timezone\n`,
    );
  }
  const source = hasUsers ? (isOwn && path !== standardInput ? path : basename(path)) : user;
  const isUnnamed = source === standardInput;
  const contentHash = isUnnamed ? { contentHash: createHash('sha256').update(text).digest('hex').slice(0, 8) } : {};
  // Whether a home directory exists is only known if the jobs run on this machine.
  const isMissing = (folder: string): boolean => node === ownName && !exists(folder, host.config);
  const homes = homesOf(accounts);
  const ownerRules = readOwnersFile(options.owners, host);
  const about = { host: node, source, ...contentHash, user, homes, ownerRules };
  return { crontab, origin: { ...about, isMissing, isInstalled: false, cron } };
}

const isProgram = (word: string, { config }: CliHost): boolean =>
  word.includes('/') ? findInPath(word, '/') !== null : findInPath(word, config.environment.PATH ?? '') !== null;

/** Returns the name of the current user, which is found through the environment or the home directory. */
function callerOf({ config }: CliHost, homes: Homes): string {
  const { LOGNAME, USER } = config.environment;
  return LOGNAME || USER || [...homes].find(([, home]) => home === config.homeDirectory)?.[0] || 'root';
}

async function writeJobs(
  sources: readonly CrontabSource[],
  what: string,
  options: ImportOptions,
  host: CliHost,
): Promise<void> {
  const names = new Set<string>();
  const written = sources.map(({ crontab, origin }) => {
    const { text, ...imported } = importCrontab(crontab, origin, names);
    return {
      ...imported,
      text: `${scopeDocument(crontab, origin)}${text}`,
      prefix: sources.length > 1 ? `${origin.source}: ` : '',
    };
  });
  const count = printImported(written, host, {
    emptyMessage: sources.some(({ crontab }) => crontab.entries.some(({ isSwitched }) => isSwitched))
      ? null
      : `${nameOfInput(what)} contains no lines that can be imported`,
    notes: sources.flatMap(({ origin }) => origin.cron.notes),
  });
  // Loaded only here, so that other commands start faster.
  const { describeSchedules } = await import('./schedule-words.ts');
  const jobs = written.flatMap(({ definitions }) => definitions);
  host.output.error(describeSchedules(jobs, wallMs(host.clock.nowMs())));
  if (count > 0 && sources.some(({ origin }) => origin.isInstalled)) {
    host.output.error(
      `The jobs are disabled. Apply them, and then switch from cron to Carillon: ${switchCommand(options, host)}\n`,
    );
  }
}

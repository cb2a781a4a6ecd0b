import { isJsonObject, type JsonObject, textOf } from '../../encoding/json-object.ts';
import { visible } from '../../encoding/visible-text.ts';
import { quietPauseMs } from '../../importers/crontab/quiet-time.ts';
import { isComputedKey } from '../../state/jobs/definition/defined-part.ts';
import { type ApiClient, objectIn, objectsIn } from '../client/api-client.ts';
import { importKeysOf, jobsByOrigin, metadataOf } from '../jobs/apply/scopes.ts';
import { answersYes } from '../program/shared.ts';
import { CliError, type CliHost, exitCodes, messageOf, untilInterrupted } from '../program/types.ts';
import { jobPath } from '../runs/attempt-requests.ts';
import { wordOf } from '../show/shell-words.ts';
import { quantity } from '../show/words.ts';

/** Signals that end the command when its SSH connection is lost, or when its session ends. */
const endingSignals = ['SIGHUP', 'SIGTERM'] as const;

/** Returns the options that have a value, as text for a command that the user can copy. */
export const optionsText = (options: readonly (readonly [name: string, value: string | null | undefined])[]): string =>
  options.flatMap(([name, value = null]) => (value === null ? [] : ` ${name} ${wordOf(value)}`)).join('');

interface ServerOptions {
  readonly api?: string;
}

/** Returns the options that select the server. The user and password in a URL are never printed. */
export const serverOptions = ({ api }: ServerOptions, host: CliHost): string =>
  optionsText([
    ['--api', api?.replace(/(?<=:\/\/).*@/s, '…@')],
    ['--cluster', host.cluster()],
    ['--ca-file', host.caFile()],
  ]);

/** Returns the command that enables or disables these jobs. */
export const bulkCommand = (
  action: 'enable' | 'disable',
  jobs: readonly JsonObject[],
  options: ServerOptions,
  host: CliHost,
): string =>
  `carillon jobs ${action} ${jobs.map((job) => visible(textOf(job, 'name'))).join(' ')}${serverOptions(options, host)}`;

export async function isConfirmed(question: string, { yes }: { readonly yes?: true }, host: CliHost): Promise<boolean> {
  if (yes) return true;
  if (host.terminal.ask === null) throw new CliError("can't ask for confirmation without a terminal: use --yes");
  return await answersYes(question, host);
}

/**
 * Waits until jobs can move from one scheduler to the other. Like cron, Kubernetes starts jobs at the start of a minute.
 * `reason` continues a sentence.
 */
export async function waitForQuietSecond(reason: string, { clock, output }: CliHost): Promise<void> {
  const seconds = quietPauseMs(clock.nowMs()) / 1000;
  if (seconds === 0) return;
  output.out(`Waiting ${quantity(seconds, 'second')}, because ${reason}\n`);
  await clock.pause(seconds * 1000, new AbortController().signal);
}

const minuteOf = ({ clock }: CliHost): number => Math.floor(clock.nowMs() / 60_000);

/** Runs `enable`, and warns if this took so long that runs may be missing. */
export async function withinMinute(host: CliHost, enable: () => Promise<void>): Promise<void> {
  const minute = minuteOf(host);
  await enable();
  if (minuteOf(host) === minute) return;
  host.output.error(
    'Warning: enabling the jobs took until after the start of the next minute, so runs due at that time may be missing. To list them: carillon jobs backfill NAME --from TIME\n',
  );
}

/** Returns the imported jobs, by what they were imported from. */
export async function importedJobs(client: ApiClient): Promise<ReadonlyMap<string, JsonObject>> {
  const answer = await client.ask({ method: 'GET', path: 'v1/jobs?consistent', about: 'list of jobs', timeoutMs: 0 });
  return jobsByOrigin(objectsIn(answer));
}

export const isDisabled = (job: JsonObject): boolean => job.disabled === true;
const hasDisabledNote = (job: JsonObject): boolean => metadataOf(job, importKeysOf(job).disabled) !== '';

/** Whether the job was already disabled before Carillon was to run it, and nobody has enabled it since then. */
export const staysDisabled = (job: JsonObject): boolean => isDisabled(job) && hasDisabledNote(job);

/**
 * Runs `change`. If it fails, undoes the changes of the other scheduler and of the jobs, so that each job still runs in
 * one of them. `restore` returns what it couldn't restore.
 */
export async function withRollback(
  jobs: readonly JsonObject[],
  client: ApiClient,
  restore: () => Promise<readonly string[]>,
  change: () => Promise<void>,
): Promise<void> {
  try {
    await change();
  } catch (error) {
    const lost = await restore();
    const restored = await Promise.allSettled(jobs.map((job) => setDisabled(job, isDisabled(job), client)));
    const names = jobs
      .filter((_, index) => restored[index]?.status === 'rejected')
      .map((job) => visible(textOf(job, 'name')));
    const left = [...lost, ...names.map((name) => `job ${name}`)];
    const advice = left.length === 0 ? 'nothing was changed' : `these could not be restored: ${left.join(', ')}`;
    throw new CliError(
      `${messageOf(error)}; ${advice}`,
      error instanceof CliError ? error.exitCode : exitCodes.refused,
    );
  }
}

/**
 * Completes `work` even if the user presses Ctrl-C or the SSH connection is lost. If the command ended halfway, some
 * jobs would run in neither of the two schedulers.
 */
export async function uninterrupted(host: CliHost, work: () => Promise<void>): Promise<void> {
  const ignore = (): void => undefined;
  for (const signal of endingSignals) process.on(signal, ignore);
  try {
    await untilInterrupted(host, async (signal) => {
      signal.addEventListener('abort', () => host.output.error('This can no longer be interrupted. Please wait\n'));
      await work();
    });
  } finally {
    for (const signal of endingSignals) process.off(signal, ignore);
  }
}

/**
 * Waits for all promises, and then throws the first error. Otherwise, a request could still arrive after the caller has
 * restored the previous state.
 */
export async function allDone(promises: readonly Promise<unknown>[]): Promise<void> {
  const results = await Promise.allSettled(promises);
  const failed = results.find((result) => result.status === 'rejected');
  if (failed !== undefined) throw failed.reason;
}

export const setAllDisabled = (jobs: readonly JsonObject[], isDisabled: boolean, client: ApiClient): Promise<void> =>
  allDone(jobs.map((job) => setDisabled(job, isDisabled, client)));

/**
 * Stores in the metadata of each job whether a user has disabled it, so that the next `--switch` doesn't enable it. Must
 * be called before `--undo` disables the other jobs. If this fails, the undo continues.
 */
export async function rememberDisabledJobs(
  jobs: readonly JsonObject[],
  client: ApiClient,
  host: CliHost,
): Promise<void> {
  const outdated = jobs.filter((job) => isDisabled(job) !== hasDisabledNote(job));
  const results = await Promise.allSettled(outdated.map((job) => rememberWhetherDisabled(textOf(job, 'name'), client)));
  const failed = outdated.filter((job, index) => isDisabled(job) && results[index]?.status === 'rejected');
  if (failed.length === 0) return;
  const names = failed.map((job) => visible(textOf(job, 'name'))).join(', ');
  host.output.error(`Warning: the next --switch will enable these jobs, although they are disabled now: ${names}\n`);
}

async function rememberWhetherDisabled(name: string, client: ApiClient): Promise<void> {
  const request = { path: jobPath(name), about: `job ${visible(name)}` };
  const job = objectIn(await client.ask({ method: 'GET', ...request }));
  const { disabled } = importKeysOf(job);
  const { [disabled]: _, ...others } = isJsonObject(job.metadata) ? job.metadata : {};
  const metadata = isDisabled(job) ? { ...others, [disabled]: 'true' } : others;
  const settings = Object.entries({ ...job, metadata }).filter(([key]) => !isComputedKey(key));
  await client.ask({ method: 'PUT', ...request, body: JSON.stringify(Object.fromEntries(settings)) });
}

/** Enables or disables a job. The API can only toggle this setting, so its current value is requested first. */
async function setDisabled(listed: JsonObject, shouldBeDisabled: boolean, client: ApiClient): Promise<void> {
  const name = textOf(listed, 'name');
  const about = `job ${visible(name)}`;
  const job = objectIn(await client.ask({ method: 'GET', path: jobPath(name), about }));
  if (isDisabled(job) === shouldBeDisabled) return;
  await client.ask({ method: 'POST', path: jobPath(name, '/toggle'), about });
}

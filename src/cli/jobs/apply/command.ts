import type { Command } from 'commander';
import { visible } from '../../../encoding/visible-text.ts';
import { listed as listNames } from '../../../state/jobs/checks/job-set.ts';
import { renamedFromKey } from '../../../state/jobs/spelling/short-keys.ts';
import { type ApiClient, codeOf, sentenceOf, withApi } from '../../client/api-client.ts';
import { type JobRequest, type Outcome, sendInWaves } from '../../client/batches.ts';
import { withStoredIds } from '../../crontabs/piped-crontabs.ts';
import { type ApiOptions, addApiOptions, addSelector, answersYes, collect } from '../../program/shared.ts';
import { CliError, type CliHost, exitCodes, untilInterrupted } from '../../program/types.ts';
import { Progress, painter } from '../../show/table.ts';
import { quantity } from '../../show/words.ts';
import { checkLines, type JobsCheck } from '../job-checks.ts';
import { describePrunedWork } from '../remaining-work.ts';
import { refuseFormerNames } from '../rename.ts';
import { UnsupportedJobs } from '../unsupported-jobs.ts';
import { sendMarks } from './applied-marks.ts';
import { calendarNotes } from './calendar-notes.ts';
import { checkPlan, checkPlanWithoutServer } from './check-plan.ts';
import { withUndoneDeletions } from './deleted-jobs.ts';
import { describeDisabledImports } from './disabled-imports.ts';
import { withComparablePasswords } from './hidden-passwords.ts';
import { type FileContents, type JobFiles, readJobs, standardInput } from './job-files.ts';
import { nameMistakes, nameMistakesOffline, outsideParents } from './name-mistakes.ts';
import { withChosenNodes } from './node-choice.ts';
import { switchChain } from './per-node-chains.ts';
import {
  countsOf,
  type Effects,
  makePlan,
  type Plan,
  type PlannedWrite,
  planJson,
  planText,
  type SettingStep,
  withShortKeys,
} from './plan.ts';
import { refuseUnstorable, settingWarnings } from './settings-checks.ts';
import { planSettings, refuseUsedDeletions } from './settings-plan.ts';
import { withChosenShells } from './shell-choice.ts';
import { relevantJobs } from './stored-jobs.ts';
import { permissionsOfCaller, storedSettings, storeSetting } from './stored-settings.ts';
import { plainRules } from './value-mistakes.ts';
import { withTimesOfJobs } from './zoned-times.ts';

interface DiffOptions extends ApiOptions {
  readonly file?: readonly string[];
  readonly prune?: true;
  readonly selector?: ReadonlyMap<string, string>;
  readonly strict?: true;
  readonly exitCode?: true;
}

interface ApplyOptions extends DiffOptions {
  readonly dryRun?: true;
  readonly yes?: true;
}

/**
 * Maximum number of lines that are shown before the confirmation question. With more lines, important ones would scroll
 * off the screen.
 */
const linesBeforeQuestion = 60;
const maxRefusals = 20;

export function addApplyCommand(parent: Command, host: CliHost): void {
  const apply = parent
    .command('apply [path...]')
    .description('Create, update and optionally delete jobs to match a file, a folder or standard input');
  addPlanOptions(apply)
    .option('--dry-run', 'Only show the changes')
    .option('--yes', 'Apply the changes without asking for confirmation')
    .action((paths: readonly string[], options: ApplyOptions) => applyFiles(paths, options, host));
}

export function addDiffCommand(parent: Command, host: CliHost): void {
  const diff = parent
    .command('diff [path...]')
    .description('Show the changes that apply would make')
    .option('--exit-code', `Exit with code ${exitCodes.differences} if there are any`);
  addPlanOptions(diff).action((paths: readonly string[], options: DiffOptions) =>
    applyFiles(paths, { ...options, dryRun: true }, host),
  );
}

const fileTexts = [
  '-f, --file <path>',
  'YAML or JSON file with one or more jobs, a folder with such files, or - for standard input; can be repeated',
] as const;
const strictTexts = ['--strict', 'Treat warnings as errors'] as const;

interface CheckOptions {
  readonly file?: readonly string[];
  readonly strict?: true;
}

export function addCheckCommand(parent: Command, host: CliHost): void {
  parent
    .command('check [path...]')
    .description('Check files with jobs, without a server')
    .usage('-f <path> [options]')
    .option(...fileTexts, collect)
    .option(...strictTexts)
    .action((paths: readonly string[], options: CheckOptions) => checkFiles(paths, options, host));
}

async function checkFiles(paths: readonly string[], options: CheckOptions, host: CliHost): Promise<void> {
  const files = await readJobs(allPaths(paths, options), host, async (invalid) => nameMistakesOffline(invalid));
  const others = outsideParents(files);
  const plan = makePlan({
    files,
    stored: others.map((name) => ({ name })),
    prune: null,
    rules: plainRules(),
    isOffline: true,
  });
  const check = checkPlanWithoutServer(plan, files, host);
  planSettings({ filed: files.settings, stored: [], prunes: false, isOffline: true });
  report(files.warnings + checkLines(check), options, host);
  if (others.length > 0) host.output.error(`Note: these parent jobs must exist on the server: ${listed(others)}\n`);
  host.output.out(`${quantity(files.jobs.length, 'job')} checked\n`);
}

/** Prints warnings, or throws them as an error with `--strict`. */
function report(warnings: string, { strict }: Pick<DiffOptions, 'strict'>, host: CliHost): void {
  const lines = warnings.split('\n').filter((line) => line !== '');
  const serious = lines.filter((line) => line.startsWith('Warning: '));
  if (strict && serious.length > 0)
    throw new CliError(
      serious.map((line) => line.replace('Warning: ', '')),
      exitCodes.refused,
    );
  host.output.error(warnings);
}

function allPaths(paths: readonly string[], { file = [] }: CheckOptions): readonly string[] {
  const all = [...new Set([...file, ...paths])];
  if (all.length === 0) throw new CliError('give the file or folder with the jobs, such as -f jobs.yaml');
  return all;
}

function addPlanOptions(command: Command): Command {
  command
    .usage('-f <path> [options]')
    .option(...fileTexts, collect)
    .option(...strictTexts)
    .option(
      '--prune',
      'Also delete applied jobs that are now missing from the files, and entries that are missing from their sections such as vars. If all files are imported crontabs, this only deletes jobs of these crontabs',
    )
    .option(
      '--selector <key=value>',
      'With --prune: only delete jobs with this metadata; can be repeated',
      addSelector,
    );
  return addApiOptions(command);
}

async function applyFiles(paths: readonly string[], options: ApplyOptions, host: CliHost): Promise<void> {
  const { api, prune, selector, dryRun, json } = options;
  const sources = allPaths(paths, options);
  const isPiped = sources.includes(standardInput);
  if (selector !== undefined && !prune)
    throw new CliError('--selector limits what --prune deletes, so it requires --prune');
  // If jobs are piped into the command, only deletions require confirmation.
  const yes = options.yes === true || (isPiped && !prune);
  if (!yes && !dryRun) checkThatItCanAsk(isPiped, host);
  if (isPiped && host.terminal.ask !== null) host.output.error('Reading jobs from standard input; end with Ctrl-D\n');
  const read = await readJobs(sources, host, (invalid) => nameMistakes(invalid, api, host));
  const prunesSettings = prune === true && selector === undefined;
  if (prunesSettings && read.blankSections.length > 0) throw new CliError(read.blankSections);
  // biome-ignore lint/complexity/noExcessiveCognitiveComplexity: split it before you add a case
  await withApi(api, host, async (client) => {
    const pruned = prune ? (selector ?? new Map()) : null;
    const stored = await relevantJobs(client, read, pruned, !dryRun);
    const zoned = await withTimesOfJobs(read, client);
    const mayAsk = !yes && !dryRun;
    const placed = await withChosenNodes(zoned, stored, mayAsk, client, host);
    const chosen = await withChosenShells(placed, stored, mayAsk, host);
    const comparable = await withComparablePasswords(chosen, stored, client);
    const { files, maybeOutdated } = withStoredIds({ ...zoned, jobs: comparable }, stored);
    const caller = read.sections.size === 0 ? null : await permissionsOfCaller(client);
    const settings = planSettings({
      filed: read.settings,
      stored: await storedSettings(client, read.sections),
      prunes: prunesSettings,
      prefix: caller?.jobs ?? '',
    });
    const ofJobs = makePlan({
      files,
      stored,
      // Files that only contain settings say nothing about jobs.
      prune: files.jobs.length + files.scopes.length > 0 ? pruned : null,
      rules: plainRules(),
    });
    const whole = { ...ofJobs, settings: settings.steps, unchanged: ofJobs.unchanged + settings.unchanged };
    const { plan, notes: deletionNotes } = await withUndoneDeletions(whole, client);
    refuseUncertainDeletions(plan, read);
    const check = await checkPlan(plan, read, client, host);
    const jobs = files.jobs.map(({ job }) => job);
    const replaced = new Set([...plan.prunes.flat(), ...plan.formerNames.values(), ...jobs.map(({ name }) => name)]);
    refuseUsedDeletions(plan.settings, [...jobs, ...stored.filter(({ name }) => !replaced.has(name))]);
    if (!dryRun && caller !== null) await refuseUnstorable(plan.settings, caller, client);
    await refuseFormerNames(plan, client);
    const effects = new Map(check.plan.map((one) => [one.job, one.effects]));
    showPlan(withShortKeys(plan, read.shortJobs), effects, yes ? { ...options, yes } : options, host);
    const notes = [...deletionNotes, ...(await calendarNotes(plan, client))];
    host.output.error(notes.map((note) => `Note: ${visible(note)}\n`).join(''));
    noteScopes(plan, files, options, host);
    noteOthersJobs(plan, host);
    noteOutdated(maybeOutdated, host);
    noteReplaced(plan, host);
    const unsupported = new UnsupportedJobs();
    for (const job of jobs) unsupported.addJson(job);
    const aboutPruned = check.deleted.map(describePrunedWork).join('');
    const aboutSettings = settings.notes + (await settingWarnings(client, read.settings));
    report(aboutPruned + read.warnings + aboutSettings + unsupported.notes + checkLines(check), options, host);
    if (!dryRun && options.yes !== true) warnOfRunCounts(check, host);
    if (dryRun || !(yes || (await isConfirmed(plan, host)))) {
      if (json) host.output.out(`${planJson(plan, effects, false, [])}\n`);
      if (options.exitCode && steps(plan) > 0) throw new CliError([], exitCodes.differences);
      return;
    }
    const refused = await execute(plan, client, host, 'files');
    if (json)
      host.output.out(
        `${planJson(isAboutWrites(plan, refused) ? withoutDeletions(plan) : plan, effects, !hasRejectedSetting(plan, refused), refused)}\n`,
      );
    else if (refused.length === 0 && steps(plan) > 0) host.output.out('Applied\n');
    failOnRefused(plan, refused);
    await sendMarks(plan.marks, client, host);
    host.output.error(describeDisabledImports(plan, files.jobs, stored));
  });
}

/** Throws if the plan deletes something that may be defined in a place that wasn't read. */
function refuseUncertainDeletions(plan: Plan, { skipped }: FileContents): void {
  if (skipped.length === 0 || countsOf(plan).pruned === 0) return;
  throw new CliError(
    [...skipped, 'nothing was changed, because --prune could delete what is defined there: correct or remove it'],
    exitCodes.refused,
  );
}

function checkThatItCanAsk(isPiped: boolean, { terminal }: CliHost): void {
  const advice = 'use --yes to apply the changes without confirmation, or --dry-run to only show them';
  if (isPiped) throw new CliError(`can't ask for confirmation, because standard input contains the jobs: ${advice}`);
  if (terminal.ask === null) throw new CliError(`can't ask for confirmation without a terminal: ${advice}`);
}

const listed = (names: readonly string[]): string => visible(listNames(names));

/**
 * Prints notes about jobs of imported crontabs: those that are missing from the files, those that stay enabled or
 * will be disabled, and those whose line neither cron nor Carillon runs, now or after the changes.
 */
function noteScopes(plan: Plan, { scopes, hasOtherFiles }: JobFiles, options: ApplyOptions, host: CliHost): void {
  const { missingInFiles: missing, linesWithoutJob: lines, otherCrontabs, stayEnabled, willBeDisabled } = plan;
  const { prunedImports } = plan;
  const declared = scopes
    .filter(({ isComplete }) => isComplete)
    .map(({ selector }) => [...selector].map((pair) => pair.join('=')).join(', '));
  if (missing.length > 0) {
    const are = missing.length === 1 ? 'is' : 'are';
    host.output.error(
      `Note: ${quantity(missing.length, 'job')} of ${listed(declared)} ${are} missing from the input, but ${are} not deleted: ${listed(missing)}. ` +
        'If Carillon runs them instead of cron now, keep them. Otherwise, delete them with --prune\n',
    );
  }
  if (stayEnabled.length > 0) {
    host.output.error(
      `Note: ${quantity(stayEnabled.length, 'job')} with "disabled: true" in the input ${stayEnabled.length === 1 ? 'was' : 'were'} enabled after the import, and will stay enabled: ${listed(stayEnabled)}. ` +
        'If cron still runs their lines, disable the jobs: carillon jobs disable NAME\n',
    );
  }
  if (willBeDisabled.length > 0) {
    host.output.error(
      `Warning: ${quantity(willBeDisabled.length, 'imported job')} will be disabled, as in the input: ${listed(willBeDisabled)}. ` +
        'If --switch has commented out their lines in cron, nothing will run them. To enable the jobs again: carillon jobs enable NAME\n',
    );
  }
  if (prunedImports.length > 0) {
    host.output.error(
      `Warning: --prune will delete ${quantity(prunedImports.length, 'enabled imported job')}: ${listed(prunedImports)}. ` +
        'If cron no longer runs their lines, nothing will run them. To keep the jobs, add them to the files, or limit --prune with --selector. ' +
        'To restore a deleted job: carillon jobs undo NAME\n',
    );
  }
  if (lines.length > 0) {
    host.output.error(
      `Warning: neither cron nor Carillon runs ${quantity(lines.length, 'crontab line')}, because --switch commented out the lines and their jobs don't exist: ${listed(lines)}. ` +
        'To return the lines to cron: carillon jobs import --machine --switch --undo\n',
    );
  }
  const isLimited = options.prune && options.selector === undefined && scopes.length > 0 && hasOtherFiles;
  if (isLimited && otherCrontabs.length > 0) {
    host.output.error(
      `Note: --prune doesn't delete jobs of other crontabs: ${listed(otherCrontabs)}. ` +
        'To delete those of one crontab, add --selector crontab=NAME\n',
    );
  }
}

function noteOthersJobs({ othersJobs }: Plan, host: CliHost): void {
  if (othersJobs.length === 0) return;
  host.output.error(
    `Note: --prune keeps ${quantity(othersJobs.length, 'job')} that apply has never had in its files: ${listed(othersJobs)}. ` +
      'To delete one: carillon jobs delete NAME\n',
  );
}

/** Prints a note about stored jobs that may come from an older version of an imported crontab. */
function noteOutdated(names: readonly string[], host: CliHost): void {
  if (names.length === 0) return;
  host.output.error(
    "Note: a crontab that was piped into 'jobs import' has no line in common with earlier ones, so it counts as a new crontab. " +
      "If it is an edited version of an earlier one, delete the outdated jobs with 'carillon jobs delete', because they continue to run. " +
      `Jobs of earlier crontabs: ${listed(names)}\n`,
  );
}

/** If one job is deleted and one is created, the job has probably been renamed in its file. */
function noteReplaced({ prunes, writes }: Plan, host: CliHost): void {
  const [former, ...otherDeleted] = prunes.flat();
  const [created, ...otherCreated] = writes.flat().filter(({ changes }) => changes === null);
  if (former === undefined || created === undefined || otherDeleted.length + otherCreated.length > 0) return;
  host.output.error(
    `Note: if ${visible(created.name)} is the new name of ${visible(former)}, add "${renamedFromKey}: ${visible(former)}" to the job, so that it keeps its history\n`,
  );
}

function showPlan(plan: Plan, effects: Effects, { json, dryRun, yes, selector }: ApplyOptions, host: CliHost): void {
  if (!json) host.output.out(planText(plan, effects, dryRun || yes ? null : linesBeforeQuestion, painter(host)));
  if (selector !== undefined && plan.unselected > 0) {
    host.output.error(
      `Note: ${plan.unselected} jobs in the files don't match --selector, so --prune with this selector won't delete them later\n`,
    );
  }
}

/** Warns about jobs that would run much more often than before. The usual cause is a mistake in the schedule. */
function warnOfRunCounts({ plan }: JobsCheck, host: CliHost): void {
  const names = plan.filter((one) => one.needs_confirmation).map(({ job }) => job);
  if (names.length === 0) return;
  host.output.error(
    `Warning: ${quantity(names.length, 'job')} will run at least 10 times as often as before: ${listed(names)}\n`,
  );
}

function steps(plan: Plan): number {
  const { created, changed, pruned } = countsOf(plan);
  return created + changed + pruned;
}

const isConfirmed = async (plan: Plan, host: CliHost): Promise<boolean> =>
  steps(plan) === 0 || (await answersYes('Apply these changes?', host));

/** Where the jobs of a plan come from. Only files are applied again, so that they overwrite later edits. */
type Source = 'files' | 'crontabs';

export async function execute(
  plan: Plan,
  client: ApiClient,
  host: CliHost,
  source: Source,
): Promise<readonly Refused[]> {
  const progress = new Progress(host, 'Applying', steps(plan));
  try {
    // After Ctrl-C, the connections are closed, which aborts the pending requests.
    return await untilInterrupted(host, (signal) =>
      Promise.race([executePlan(plan, client, progress, source), failAtSignal(signal, progress)]),
    );
  } finally {
    progress.end();
  }
}

const failAtSignal = (signal: AbortSignal, progress: Progress): Promise<never> =>
  new Promise((_, reject) => {
    const fail = (): void => reject(new CliError(`interrupted; ${goOnAdvice(progress)}`, exitCodes.interrupted));
    signal.addEventListener('abort', fail, { once: true });
  });

function failOnRefused(plan: Plan, refused: readonly Refused[]): void {
  if (refused.length === 0) return;
  const settings = new Set(plan.settings.map(({ name }) => name));
  const problems = refused
    .slice(0, maxRefusals)
    .map(({ name, message }) => `${settings.has(name) ? '' : 'job '}${name}: ${message}`);
  const more = refused.length - problems.length;
  if (more > 0) problems.push(`and ${more} more`);
  const hasFailedWrite = isAboutWrites(plan, refused);
  if (hasRejectedSetting(plan, refused))
    problems.push(refused.length === 1 ? 'nothing was changed' : 'nothing else was changed');
  else if (hasFailedWrite && countsOf(plan).pruned > 0)
    problems.push(
      `${plan.settings.some(isDeletion) ? 'nothing was' : 'no jobs were'} deleted, because some changes were rejected. Correct the errors above, and repeat the command`,
    );
  throw new CliError(problems, exitCodes.refused);
}

const hasRejectedSetting = (plan: Plan, refused: readonly Refused[]): boolean =>
  withoutDeletions(plan).settings.some((step) => refused.some(({ name }) => name === step.name));

/** Whether the server has rejected something else than a deletion. Nothing is deleted then. */
function isAboutWrites(plan: Plan, refused: readonly Refused[]): boolean {
  const deleted = new Set([...plan.prunes.flat(), ...plan.settings.filter(isDeletion).map(({ name }) => name)]);
  return refused.some(({ name }) => !deleted.has(name));
}

const withoutDeletions = (plan: Plan): Plan => ({
  ...plan,
  prunes: [],
  settings: plan.settings.filter((step) => !isDeletion(step)),
});

const isDeletion = (step: SettingStep): boolean => step.isDeletion;

/** A job or setting that the server has rejected. */
interface Refused {
  readonly name: string;
  readonly message: string;
}

/**
 * Applies the plan. If the server rejects a job, its children aren't written and no jobs are deleted, but all other
 * jobs are written. Throws if the server can't be reached or accepts no changes at all. Changes that were already made
 * remain, and repeating the command makes the rest.
 */
async function executePlan(
  plan: Plan,
  client: ApiClient,
  progress: Progress,
  source: Source,
): Promise<readonly Refused[]> {
  const refused = new Map<string, string>();
  const result = (): readonly Refused[] => [...refused].map(([name, message]) => ({ name, message }));
  const rejected = await storeAllOrNone(withoutDeletions(plan).settings, client, progress);
  if (rejected.length > 0) return rejected;
  const written = new Set(plan.writes.flat().map(({ name }) => name));
  for (const [name, former] of plan.formerNames) {
    const message = await renameJob(former, name, client, progress);
    if (message !== null) refused.set(name, message);
    if (!written.has(name)) progress.advance();
  }
  const writeJob = (job: JobWrite) => change(progress, () => client.send(writeRequest(job, source)));
  for (const steps of plan.switches.filter((chain) => chain.every(({ name }) => !refused.has(name))))
    for (const [name, message] of await switchChain(steps, writeJob)) refused.set(name, message);
  const settle = (name: string, message: string | null): void => {
    if (message !== null) refused.set(name, message);
    progress.advance();
  };
  const requestOf = (write: PlannedWrite): JobRequest | null => {
    // If the rename has failed, writing the job would create a second one.
    if (refused.has(write.name)) return null;
    const parent = write.parents.find((name) => refused.has(name));
    if (parent === undefined) return writeRequest(write, source);
    settle(write.name, `its parent ${parent} was rejected`);
    return null;
  };
  await withAdvice(progress, async () => {
    await sendInWaves(client, plan.writes, {
      requestOf,
      answered: ({ name }, outcome) => settle(name, reasonOf(outcome)),
    });
    if (refused.size > 0) return;
    await sendInWaves(client, plan.prunes, {
      requestOf: deleteRequest,
      // If the job no longer exists, this counts as a success.
      answered: (name, outcome) => settle(name, codeOf(outcome) === 'job_not_found' ? null : reasonOf(outcome)),
    });
  });
  // Summaries are deleted before the webhooks that they may use.
  for (const step of refused.size === 0 ? plan.settings.filter(isDeletion).reverse() : []) {
    settle(step.name, await change(progress, () => storeSetting(client, step)));
  }
  return result();
}

/**
 * Stores settings. If the server rejects one, the earlier ones are undone. The cluster's own settings come late, because
 * they affect all jobs at once, and login groups come last, because they may take away the caller's role.
 */
async function storeAllOrNone(
  steps: readonly SettingStep[],
  client: ApiClient,
  progress: Progress,
): Promise<readonly Refused[]> {
  const rank = ({ setting }: SettingStep): number => ['cluster', 'login_groups'].indexOf(setting.section);
  const ordered = steps.toSorted((a, b) => rank(a) - rank(b));
  for (const [at, step] of ordered.entries()) {
    const message = await change(progress, () => storeSetting(client, step));
    if (message !== null) return [{ name: step.name, message }, ...(await undo(ordered.slice(0, at), client))];
    progress.advance();
  }
  return [];
}

/** Restores the former settings. Returns those for which this is impossible. */
async function undo(steps: readonly SettingStep[], client: ApiClient): Promise<readonly Refused[]> {
  const remaining: Refused[] = [];
  for (const { name, setting, stored } of steps.toReversed()) {
    const answer = await storeSetting(client, { name, setting: stored ?? setting, isDeletion: stored === undefined });
    if (answer.status >= 300)
      remaining.push({ name, message: `was saved, and can't be undone: ${sentenceOf(answer)}` });
  }
  return remaining;
}

const renameJob = (former: string, name: string, client: ApiClient, progress: Progress): Promise<string | null> =>
  change(progress, () => {
    const path = `v1/jobs/${encodeURIComponent(former)}/rename`;
    return client.send({ method: 'POST', path, body: JSON.stringify({ name }), about: `job ${former}` });
  });

type JobWrite = Pick<PlannedWrite, 'name' | 'body' | 'undoes'>;

/** Creates, updates or restores a job. */
function writeRequest({ name, body, undoes }: JobWrite, source: Source): JobRequest {
  const about = `job ${name}`;
  if (undoes === undefined)
    return { method: 'POST', path: source === 'files' ? 'v1/jobs?applied' : 'v1/jobs', body, about };
  return { method: 'POST', path: `v1/jobs/${encodeURIComponent(name)}/changes/${undoes}/undo`, about };
}

const deleteRequest = (name: string): JobRequest => ({
  method: 'DELETE',
  path: `v1/jobs/${encodeURIComponent(name)}?pruned`,
  about: `job ${name}`,
});

const goOnAdvice = ({ done, total }: Progress): string =>
  `${done} of ${total} changes were made. Repeat the command to make the rest`;

/** Returns the error message if the server rejects the change, and otherwise null. */
const change = (progress: Progress, send: () => Promise<Outcome>): Promise<string | null> =>
  withAdvice(progress, async () => reasonOf(await send()));

async function withAdvice<Value>(progress: Progress, work: () => Promise<Value>): Promise<Value> {
  try {
    return await work();
  } catch (error) {
    if (!(error instanceof CliError)) throw error;
    throw new CliError(`${error.message}; ${goOnAdvice(progress)}`, error.exitCode);
  }
}

function reasonOf(outcome: Outcome): string | null {
  if (outcome.status < 300) return null;
  // An error of the server itself, such as a missing leader, also affects all other jobs, so they aren't sent.
  if (outcome.status >= 500) throw new CliError(sentenceOf(outcome).replace(/\.$/, ''), exitCodes.refused);
  return sentenceOf(outcome);
}

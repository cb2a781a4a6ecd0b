import { type JsonObject, textOf } from '../../encoding/json-object.ts';
import { visible } from '../../encoding/visible-text.ts';
import { carriageReturn } from '../../importers/crontab/crontab.ts';
import {
  anacrontab,
  commentOut,
  type MachineCrontab,
  type MachineFiles,
  uncomment,
} from '../../importers/crontab/crontab-files.ts';
import { lineIds } from '../../importers/crontab/crontab-jobs.ts';
import { crontabId } from '../../importers/crontab/line-job.ts';
import type { MachineSource } from '../../importers/crontab/machine-crontabs.ts';
import {
  type CrontabChange,
  changeCrontabs,
  completeChanges,
  copiesAt,
} from '../../importers/crontab/unfinished-changes.ts';
import { crontabKey } from '../../state/crontabs/crontab-key.ts';
import { lineKey } from '../../state/crontabs/crontab-switches.ts';
import { withApi } from '../client/api-client.ts';
import { lineRef, metadataOf } from '../jobs/apply/scopes.ts';
import { CliError, type CliHost, exitCodes } from '../program/types.ts';
import { quantity } from '../show/words.ts';
import { findChangedLines } from './changed-lines.ts';
import { findEndingEmails, findSwitchProblems, isTaken, type SwitchedLines } from './switch-checks.ts';
import {
  bulkCommand,
  importedJobs,
  isConfirmed,
  isDisabled,
  optionsText,
  rememberDisabledJobs,
  serverOptions,
  setAllDisabled,
  staysDisabled,
  uninterrupted,
  waitForQuietSecond,
  withinMinute,
  withRollback,
} from './switch-steps.ts';

export interface SwitchOptions {
  readonly api?: string;
  readonly host?: string;
  readonly root: string;
  readonly timezone?: string;
  readonly cron?: string;
  readonly yes?: true;
  readonly keepJobs?: true;
}

/** Returns the command that imports the crontabs. With other options, it could find other crontabs or create other jobs. */
const importCommand = ({ host, root, timezone, cron }: SwitchOptions): string =>
  `carillon jobs import --machine${optionsText([
    ['--host', host],
    ['--root', root === '/' ? null : root],
    ['--timezone', timezone],
    ['--cron', cron],
  ])}`;

/**
 * Returns the command that switches from cron to Carillon. It needs the same options as the import to find the same
 * crontabs and jobs, and to compare them correctly.
 */
export const switchCommand = (options: SwitchOptions, host: CliHost): string =>
  `${importCommand(options)}${serverOptions(options, host)} --switch`;

const readsCrontabs = 'cron reads the crontabs at the start of the minute';

const countOf = (switched: readonly SwitchedLines[]): number =>
  switched.reduce((sum, { lines }) => sum + lines.size, 0);

/** Returns the IDs of the lines, by line number. */
const lineIdsOf = ({ lines }: SwitchedLines): ReadonlyMap<number, string> =>
  new Map([...lines].map(([line, job]) => [line, metadataOf(job, lineKey)]));

/** Comments out the lines in cron, and then enables their jobs. In the opposite order, some lines could run twice. */
export async function switchOver(
  sources: readonly MachineSource[],
  files: MachineFiles,
  options: SwitchOptions,
  host: CliHost,
): Promise<void> {
  await withApi(options.api, host, async (client) => {
    const jobs = await importedJobs(client);
    warnOfStoppedLines(selectLines(linesWithJobs(sources, jobs, true), isDisabled), options, host);
    const taken = linesWithJobs(sources, jobs, false);
    refuseCarriageReturns(selectLines(taken, isDisabled));
    if (taken.length === 0) {
      throw new CliError(
        `none of the lines that cron runs has been imported as a job. To import them: ${importCommand(options)} | carillon jobs apply -f -${serverOptions(options, host)}`,
      );
    }
    const enabled = selectLines(taken, (job) => !staysDisabled(job));
    const count = countOf(enabled);
    checkChangedLines(enabled, options, host);
    // Without sendmail, cron can't send emails either.
    const warning = files.isMissing('/usr/sbin/sendmail') ? null : await findEndingEmails(taken, client, host.output);
    if (warning !== null) host.output.error(`Warning: ${warning}\n`);
    const problems = await findSwitchProblems(taken, client, host.output);
    if (problems.length > 0)
      throw new CliError(['nothing was changed: cron still runs its lines', ...problems], exitCodes.refused);
    const copies = copiesAt(files, host.clock.nowMs());
    for (const { source, lines } of taken)
      host.output.out(`Will comment out ${quantity(lines.size, 'line')} in ${source.of.path}\n`);
    host.output.out(`Will enable ${quantity(count, 'job')}, and save copies of the crontabs in ${copies}\n`);
    showDisabledJobs(jobsIn(selectLines(taken, staysDisabled)), options, host);
    const left = sources.flatMap(({ crontab, of }) => {
      const entries = crontab.entries.filter(({ line, isSwitched }) => !isSwitched && !isTaken(taken, of.path, line));
      // Anacron also runs lines that can't be imported, for example every 3 days. Cron ignores such lines.
      const unread = of.path === anacrontab ? crontab.unread : [];
      return [...entries, ...unread].map(({ line }) => `${of.path}, line ${line}`);
    });
    if (left.length > 0)
      host.output.out(`Will leave ${quantity(left.length, 'line')} in cron that have no job: ${left.join('; ')}\n`);
    if (!(await isConfirmed('Switch from cron to Carillon?', options, host))) return;
    await waitForQuietSecond(readsCrontabs, host);
    refuseChanged(taken, files);
    await uninterrupted(host, () =>
      withinMinute(host, () =>
        withRollback(jobsIn(taken), client, restoring(taken, files), async () => {
          writeCrontabs(
            taken.map((one) => ({ of: one.source.of, bytes: commentOut(one.source.of.bytes, lineIdsOf(one)) })),
            files,
            copies,
          );
          await setAllDisabled(jobsIn(enabled), false, client);
        }),
      ),
    );
    host.output.out(`Switched to Carillon. To return to cron: ${switchCommand(options, host)} --undo\n`);
  });
}

/** Such lines aren't imported, but they may have jobs from an earlier version of the crontab or of Carillon. */
function refuseCarriageReturns(taken: readonly SwitchedLines[]): void {
  const problems = taken.flatMap(({ source: { crontab, of }, lines }) =>
    crontab.entries
      .filter(({ line, endsWithCarriageReturn }) => endsWithCarriageReturn && lines.has(line))
      .map(({ line }) => `${of.path}, line ${line}: ${carriageReturn}, or delete the job`),
  );
  if (problems.length > 0)
    throw new CliError(
      ["nothing was changed, because jobs would run lines that don't work in cron", ...problems],
      exitCodes.refused,
    );
}

/** Shows the jobs that `--switch` doesn't enable. Cron stops running their lines, so nothing runs them afterwards. */
function showDisabledJobs(jobs: readonly JsonObject[], options: SwitchOptions, host: CliHost): void {
  if (jobs.length === 0) return;
  const command = bulkCommand('enable', jobs, options, host);
  host.output.out(
    `Will leave ${quantity(jobs.length, 'job')} disabled, as before --undo. To enable ${jobs.length === 1 ? 'it' : 'them'} afterwards: ${command}\n`,
  );
}

/**
 * Shows lines that neither cron nor Carillon runs, because they were commented out, but their jobs are disabled. This
 * happens if the machine is switched off during the switch.
 */
function warnOfStoppedLines(stopped: readonly SwitchedLines[], options: SwitchOptions, host: CliHost): void {
  if (stopped.length === 0) return;
  const places = stopped.flatMap(({ source, lines }) =>
    [...lines.keys()].map((line) => `${source.of.path}, line ${line}`),
  );
  const title = 'neither cron nor Carillon runs these lines, because their jobs are disabled';
  const command = bulkCommand('enable', jobsIn(stopped), options, host);
  host.output.error(`Warning: ${title}: ${places.join('; ')}. To enable the jobs: ${command}\n`);
}

/**
 * Shows jobs that differ from their crontab lines. If a line was edited after the import, its job would run with the
 * old settings, so the user must confirm this. But if the job is already enabled, cron and Carillon both run the line
 * until the switch, so nothing has to be confirmed.
 */
function checkChangedLines(taken: readonly SwitchedLines[], options: SwitchOptions, { output }: CliHost): void {
  const changed = taken.flatMap(({ source, lines }) => findChangedLines(source, source.of.path, lines));
  if (changed.length === 0) return;
  const title = 'after the switch, these jobs will run with other settings than their crontab lines';
  output.error(`Warning: ${title} (job → crontab):\n${changed.map(({ text }) => text).join('\n')}\n`);
  const edited = changed.filter(({ isEdited, job }) => isEdited && job.disabled === true);
  if (edited.length === 0) return;
  const names = edited.map(({ job }) => visible(textOf(job, 'name'))).join(', ');
  const problem = `the crontab lines of these jobs were edited after the import: ${names}`;
  const advice = 'To update the jobs, import and apply the crontabs again';
  if (options.yes && !options.keepJobs) {
    throw new CliError(
      `nothing was changed, because ${problem}. ${advice}. To switch without updating them, add --keep-jobs`,
      exitCodes.refused,
    );
  }
  output.error(`Warning: ${problem}. ${advice}\n`);
}

/**
 * Disables the jobs, and then restores their lines in cron. In the opposite order, some lines could run twice.
 *
 * After the switch, a tool such as Ansible may have written a crontab again without the marks. Then both cron and
 * Carillon run its lines, so their jobs are disabled too.
 */
export async function switchBack(
  sources: readonly MachineSource[],
  files: MachineFiles,
  options: SwitchOptions,
  host: CliHost,
): Promise<void> {
  const marked = sources.map(({ crontab, ...source }) => ({
    source: { ...source, crontab },
    numbers: new Set(crontab.entries.filter(({ isSwitched }) => isSwitched).map(({ line }) => line)),
  }));
  const switched = marked.filter(({ numbers }) => numbers.size > 0);
  await withApi(options.api, host, async (client) => {
    const jobs = await importedJobs(client);
    const replaced = linesWithJobs(sources, jobs, true);
    const running = [...replaced, ...selectLines(linesWithJobs(sources, jobs, false), (job) => !isDisabled(job))];
    if (switched.length === 0 && running.length === 0) {
      throw new CliError('--undo: no crontab has lines that --switch commented out, or lines whose jobs are enabled');
    }
    checkOtherHosts(switched, jobs, options, host);
    warnOfOldLines(switched, replaced, host);
    warnOfRemainingJobs(sources, jobs, running, options, host);
    for (const { source, numbers } of switched)
      host.output.out(`Will restore ${quantity(numbers.size, 'line')} in ${source.of.path}\n`);
    host.output.out(`Will disable ${quantity(countOf(running), 'job')}\n`);
    if (!(await isConfirmed('Return to cron?', options, host))) return;
    await waitForQuietSecond(readsCrontabs, host);
    refuseChanged([...switched, ...running], files);
    await uninterrupted(host, () =>
      withRollback(jobsIn(running), client, restoring(switched, files), async () => {
        await rememberDisabledJobs(jobsIn(running), client, host);
        await setAllDisabled(jobsIn(running), true, client);
        writeCrontabs(
          switched.map(({ source: { of }, numbers }) => ({ of, bytes: uncomment(of.bytes, numbers) })),
          files,
          null,
        );
      }),
    );
    host.output.out('Returned to cron\n');
  });
}

/**
 * Shows lines that cron will run differently from Carillon, because their jobs were changed, disabled or deleted after
 * the switch.
 */
function warnOfOldLines(
  switched: readonly { readonly source: MachineSource; readonly numbers: ReadonlySet<number> }[],
  running: readonly SwitchedLines[],
  { output }: CliHost,
): void {
  const changed = running.flatMap(({ source, lines }) => findChangedLines(source, source.of.path, lines));
  const stopped = switched.flatMap(({ source: { of }, numbers }) => {
    const jobs = running.find(({ source }) => source.of.path === of.path)?.lines;
    return [...numbers].flatMap((line) => {
      const job = jobs?.get(line);
      if (job !== undefined && job.disabled !== true) return [];
      return `${of.path}, line ${line}: ${job === undefined ? 'its job no longer exists' : `its job ${visible(textOf(job, 'name'))} is disabled`}`;
    });
  });
  if (changed.length > 0) {
    const title = 'cron will run these lines with their old settings, which differ from those of the jobs';
    output.error(`Warning: ${title} (job → crontab):\n${changed.map(({ text }) => text).join('\n')}\n`);
  }
  if (stopped.length > 0) {
    const title = "cron will also run these lines, although Carillon doesn't run them";
    output.error(`Warning: ${title}:\n${stopped.join('\n')}\n`);
  }
}

/**
 * Shows enabled jobs whose lines are no longer in the crontabs. If a line was removed, Carillon must continue to run
 * its job. But if its command was changed, cron runs the new command in addition to the job.
 */
function warnOfRemainingJobs(
  sources: readonly MachineSource[],
  jobs: ReadonlyMap<string, JsonObject>,
  running: readonly SwitchedLines[],
  options: SwitchOptions,
  host: CliHost,
): void {
  const disabled = new Set(jobsIn(running));
  const node = `${sources[0]?.origin.host}:`;
  const remaining = [...jobs.values()].filter(
    (job) => job.disabled !== true && !disabled.has(job) && metadataOf(job, crontabKey).startsWith(node),
  );
  if (remaining.length === 0) return;
  const title = `Carillon will continue to run ${quantity(remaining.length, 'job')} whose lines are no longer in the crontabs`;
  const command = bulkCommand('disable', remaining, options, host);
  host.output.error(`Warning: ${title}. If cron runs changed versions of these lines, disable the jobs: ${command}\n`);
}

/**
 * Checks whether this machine was renamed after the import. In that case, the enabled jobs belong to a node with the
 * old name, and both cron and Carillon would run the restored lines. So if jobs of another node were imported from the
 * same lines, this function throws, unless the user has specified the node with `--host`. Then it only prints a
 * warning.
 */
function checkOtherHosts(
  switched: readonly { readonly source: MachineSource }[],
  jobs: ReadonlyMap<string, JsonObject>,
  options: SwitchOptions,
  host: CliHost,
): void {
  const lines = new Set(
    switched.flatMap(({ source: { crontab, origin } }) =>
      lineIds(crontab.entries)
        .filter((id, index) => crontab.entries[index]?.isSwitched && !jobs.has(lineRef(crontabId(origin), id)))
        .map((id) => `${origin.source} ${id}`),
    ),
  );
  const found = [...jobs].flatMap(([line, job]) => {
    const [, name = '', rest = ''] = /^(.*?):(.*)$/s.exec(line) ?? [];
    return job.disabled !== true && lines.has(rest) ? { name: visible(name), job: visible(textOf(job, 'name')) } : [];
  });
  if (found.length === 0) return;
  const node = visible(switched[0]?.source.origin.host ?? '');
  const others = [...new Set(found.map(({ name }) => name))].join(', ');
  const problem = `the node ${node} has no jobs for ${quantity(lines.size, 'line')} that --switch commented out, but these nodes have: ${others}`;
  if (options.host === undefined) {
    throw new CliError(
      `nothing was changed, because ${problem}. If one of them is this machine, repeat the command with --host and its name. ` +
        `Otherwise, use --host ${node}`,
      exitCodes.refused,
    );
  }
  host.output.error(
    `Warning: ${problem}. If one of them is this machine, both cron and Carillon will run the lines until you disable these jobs: ${found.map(({ job }) => job).join(', ')}\n`,
  );
}

/** Throws an error if somebody has changed a crontab since this command has read it. */
function refuseChanged(switched: readonly { readonly source: MachineSource }[], files: MachineFiles): void {
  const changed = switched.filter(({ source }) => !files.isUnchanged(source.of)).map(({ source }) => source.of.path);
  if (changed.length > 0)
    throw new CliError(
      `nothing was changed, because ${[...new Set(changed)].join(', ')} was edited in the meantime. Repeat the command`,
    );
}

/** Returns the given crontab lines together with the jobs that were imported from them. */
function linesWithJobs(
  sources: readonly MachineSource[],
  jobs: ReadonlyMap<string, JsonObject>,
  areSwitched: boolean,
): readonly SwitchedLines[] {
  return sources.flatMap((source) => {
    const ids = lineIds(source.crontab.entries);
    const lines = new Map<number, JsonObject>();
    for (const [index, { line, isSwitched }] of source.crontab.entries.entries()) {
      const job = jobs.get(lineRef(crontabId(source.origin), ids[index] ?? ''));
      if (job !== undefined && isSwitched === areSwitched) lines.set(line, job);
    }
    return lines.size === 0 ? [] : [{ source, lines }];
  });
}

/** Returns only the lines with certain jobs. */
const selectLines = (
  switched: readonly SwitchedLines[],
  isWanted: (job: JsonObject) => boolean,
): readonly SwitchedLines[] =>
  switched
    .map(({ source, lines }) => ({ source, lines: new Map([...lines].filter(([, job]) => isWanted(job))) }))
    .filter(({ lines }) => lines.size > 0);

/** Returns a function that restores the previous content of the crontabs, for `withRollback`. */
const restoring =
  (crontabs: readonly { readonly source: MachineSource }[], files: MachineFiles) =>
  async (): Promise<readonly string[]> =>
    crontabs.filter(({ source }) => !restoreCrontab(source.of, files)).map(({ source }) => source.of.path);

/** Restores the previous content of a crontab. Returns whether this succeeded. */
function restoreCrontab(crontab: MachineCrontab, files: MachineFiles): boolean {
  const bytes = files.readBytes(crontab.path);
  if (bytes === null || files.isUnchanged(crontab)) return bytes !== null;
  try {
    changeCrontabs([{ of: { ...crontab, bytes }, bytes: crontab.bytes }], files, null);
  } catch {
    // If the crontab can't be restored, the caller reports this.
  }
  return files.isUnchanged(crontab);
}

/** Writes all of these crontabs. Throws if one of them can't be written. */
function writeCrontabs(changes: readonly CrontabChange[], files: MachineFiles, copies: string | null): void {
  const failures = changeCrontabs(changes, files, copies);
  if (failures.size > 0) throw new Error([...failures.values()].join('; '));
}

/** Restores crontabs that are half written, because the machine has stopped during an earlier switch. */
export function repairCrontabs(files: MachineFiles, { output }: CliHost): void {
  for (const path of completeChanges(files))
    output.error(`Restored ${path}, which was half written when this machine stopped during an earlier switch\n`);
}

const jobsIn = (switched: readonly SwitchedLines[]): readonly JsonObject[] =>
  switched.flatMap(({ lines }) => [...lines.values()]);

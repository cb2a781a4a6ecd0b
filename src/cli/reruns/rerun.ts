import type { Command } from 'commander';
import { isJsonObject, numberOf, textOf } from '../../encoding/json-object.ts';
import { visible } from '../../encoding/visible-text.ts';
import { rerunLimits } from '../../state/reruns/limits.ts';
import type { Answer } from '../client/answer-types.ts';
import { type ApiClient, objectIn, objectsIn, objectsOf, withApi } from '../client/api-client.ts';
import { addApiOptions, addSelectorOptions, type SelectorOptions, selectorOf } from '../program/shared.ts';
import { CliError, type CliHost, exitCodes } from '../program/types.ts';
import { jobPath, shownReason } from '../runs/attempt-requests.ts';
import { dueTimeOf } from '../runs/due-time.ts';
import { readUndoneKey } from '../runs/planned-key.ts';
import { singleRows } from '../show/groups.ts';
import { type Column, painter, renderTable, shownTime } from '../show/table.ts';
import { remainingText } from '../show/words.ts';
import { keyOption, onlyOption, readChosenRun, selectionOf } from './chosen-run.ts';
import { describeClosedJobs, describeStretchedPlan } from './closed-jobs.ts';
import { dateHelp } from './done.ts';
import { awaitRerun, type Rerun, readRerun, rerunPath } from './progress.ts';
import { addRepeatOptions, type RepeatOptions, refuseOtherOptions, repeatRun, repeatsOneRun } from './repeat-run.ts';
import { readRetryHints, retryNow } from './retry-now.ts';
import { showPlan } from './show-plan.ts';

interface RerunOptions extends RepeatOptions, SelectorOptions {
  readonly from?: string;
  readonly to?: string;
  readonly state?: string;
  readonly job?: readonly string[];
  readonly skipRecovered?: true;
  readonly notDone?: true;
  readonly problem?: string;
  readonly latest?: true;
  readonly only?: string;
  readonly key?: string;
  readonly retrying?: true;
  readonly for?: string;
  readonly atOnce?: string;
  readonly stop?: true;
}

export function addRerunCommand(parent: Command, host: CliHost): void {
  const rerun = parent
    .command('rerun [job]')
    .description(
      "Show which runs would be repeated, and repeat them with --run: a job's runs that are not done, or those that the options select. Without a selection, lists the reruns and backfills; with a number, shows one of them",
    )
    .usage('[job|number] [options]')
    .option(
      '--from <time>',
      'Earliest scheduled time of the runs: a time such as 2026-12-24T01:00:00Z, or only 01:00 for the latest 01:00 in the time zone of the cluster',
    )
    .option('--to <time>', 'Latest scheduled time of the runs (default: now)')
    .option('--not-done', 'Instead of a period: all runs whose work is not done')
    .option('--problem <id>', 'Instead of a period: the runs of this problem whose work was not done')
    .option('--latest', 'With --not-done or --problem: only the latest run of each job')
    .option('--job <name>', 'Only this job; can be repeated', (name, names: readonly string[] = []) => [...names, name])
    .option(...onlyOption)
    .option(...keyOption)
    .option('--retrying', "Start the retries of the job's planned runs now, instead of at their times")
    .option(
      '--for <date>',
      `With --job: repeat its step of this date, even a successful one, and all later steps. ${dateHelp}`,
    )
    .option(
      '--state <states>',
      'Results of the runs to repeat: failed, lost, missed, skipped (default: failed,lost,missed)',
    )
    .option(
      '--skip-recovered',
      'Skip runs whose job has succeeded since then, even if that run had a different scheduled time',
    )
    .option(
      '--run [plan]',
      'Start the rerun. With the ID of a plan, only if the plan has not changed since it was shown',
    )
    .option(
      '--at-once <number>',
      `Maximum number of concurrent runs (default: ${rerunLimits.concurrentRerunSteps}; for very many planned runs, what the job's pool or connections allow)`,
    )
    .option('--wait', 'Wait for the rerun and its later steps. The exit code is 5 if a run has failed or was cancelled')
    .option('--stop', 'Start no further runs of the rerun; running ones continue');
  addRepeatOptions(rerun);
  addApiOptions(addSelectorOptions(rerun)).action((argument: string | undefined, options: RerunOptions) => {
    const jobs = [argument ?? [], options.job ?? []].flat();
    if (options.retrying) return retryNow(rerun, jobs, options, host);
    if (repeatsOneRun(options)) return repeatRun(rerun, jobs, options, host);
    if (options.key !== undefined) {
      refuseOtherOptions(rerun, '--key', ['--key', '--run', '--wait', '--not-done', '--anyway']);
      if (new Set(jobs).size !== 1 || jobs.includes(''))
        throw new CliError('rerun: --key requires the name of one job');
      return withApi(options.api, host, (client) => planOrRun(client, { ...options, job: jobs.slice(0, 1) }, host));
    }
    // `--stop` only takes the number of a rerun, because a rerun can contain other jobs too.
    const namesJob = argument !== undefined && !/^\d*$/.test(argument) && options.stop === undefined;
    return namesJob ? runRerun(undefined, withJob(options, argument), host) : runRerun(argument, options, host);
  });
}

function withJob(options: RerunOptions, name: string): RerunOptions {
  const job = [...new Set([...(options.job ?? []), name])];
  const hasSelection = (options.from ?? options.problem ?? options.only ?? options.for) !== undefined;
  return hasSelection ? { ...options, job } : { ...options, job, notDone: true };
}

async function runRerun(id: string | undefined, options: RerunOptions, host: CliHost): Promise<void> {
  await withApi(options.api, host, async (client) => {
    if (options.stop) await stopRerun(client, id, options, host);
    else if (
      (options.from ?? options.notDone ?? options.problem ?? options.latest ?? options.only ?? options.for) !==
      undefined
    )
      await planOrRun(client, options, host);
    else if (id === undefined) await listReruns(client, options, host);
    else if (options.wait) await awaitRerun(client, id, options.json, host);
    else await showRerun(client, id, options, host);
  });
}

type Step = Answer<'GET /v1/reruns/{rerun}'>['steps'][number];

async function readSelection(client: ApiClient, options: RerunOptions): Promise<object> {
  const { from, to, state, skipRecovered, only } = options;
  if (options.key !== undefined)
    return selectionOf(await readUndoneKey(client, options.job?.[0] ?? '', options.key, 'repeat'));
  if (options.for !== undefined) {
    const [job = '', ...others] = options.job ?? [];
    if (
      job === '' ||
      others.length > 0 ||
      (from ?? to ?? only ?? state ?? options.notDone ?? options.problem) !== undefined
    )
      throw new CliError('rerun: --for requires one --job, and no other selection');
    return { step: { job, for: options.for } };
  }
  if (only !== undefined) {
    const [job = '', ...others] = options.job ?? [];
    if (only === '' || job === '' || others.length > 0 || (from ?? to) !== undefined)
      throw new CliError('rerun: --only requires a run and one --job, and no period');
    return selectionOf(await readChosenRun(client, { job }, only));
  }
  return {
    from,
    to,
    states: state?.split(','),
    selector: { ...selectorOf(options), names: options.job },
    skip_recovered: skipRecovered,
    not_repeated: options.notDone,
    problem: options.problem,
    latest: options.latest,
  };
}

/** Scripts get each run, and people a summary. The two plans have different IDs, and `--run` accepts both. */
async function readPlan(client: ApiClient, wish: object, { json, run }: RerunOptions) {
  const read = async (isFolded: boolean) => {
    const path = isFolded ? 'v1/reruns/plan?fold=true' : 'v1/reruns/plan';
    const answer = await client.ask({ method: 'POST', path, about: 'the rerun', body: JSON.stringify(wish) });
    return { answer, isFolded };
  };
  const usual = await read(json !== true);
  if (typeof run !== 'string' || objectIn(usual.answer).id === run) return usual;
  const other = await read(json === true);
  return objectIn(other.answer).id === run ? other : usual;
}

async function planOrRun(client: ApiClient, options: RerunOptions, host: CliHost): Promise<void> {
  const { from, run, atOnce, json, wait } = options;
  const about = 'the rerun';
  const wish = {
    ...(await readSelection(client, options)),
    at_once: atOnce === undefined ? undefined : Number(atOnce),
  };
  const { answer, isFolded } = await readPlan(client, wish, options);
  const plan = objectIn(answer);
  const steps = objectsOf(plan, 'steps');
  if (json && (run === undefined || steps.length === 0)) host.output.out(`${answer.text}\n`);
  else if (!json) showPlan(plan, host);
  host.output.error(describeClosedJobs(plan, options) + describeStretchedPlan(plan, options));
  const id = textOf(plan, 'id');
  const unplanned = options.job?.filter((name) => steps.every(({ job }) => job !== name)) ?? [];
  await refuseUnknownJobs(client, unplanned);
  if (steps.length === 0) host.output.error(`There is nothing to repeat\n${await readRetryHints(client, unplanned)}`);
  else if (run === undefined) {
    const count = (plan.further_runs ?? []).reduce((sum, further) => sum + further.runs, steps.length);
    const runs = count === 1 ? 'this run' : `these ${count} runs`;
    host.output.error(`To repeat ${runs}, add --run ${id}\n`);
  } else if (run !== true && run !== id) {
    const advice = `to start the plan as it is now, use --run ${id}`;
    throw new CliError(`the plan has changed since ${visible(run)}: ${advice}`, exitCodes.refused);
  } else {
    // The request contains the exact times from the plan. A relative time such as `01:00` could meanwhile refer to
    // another day.
    const times = from === undefined ? {} : { from: textOf(plan, 'from'), to: textOf(plan, 'to') };
    const body = JSON.stringify({ ...wish, ...times, plan: id, anyway: options.anyway });
    const started = await client.ask({
      method: 'POST',
      path: `v1/reruns?steps=${json && !wait ? 'all' : 'none'}&fold=${isFolded}`,
      about,
      body,
    });
    const number = numberOf(objectIn(started), 'id');
    if (!json) host.output.error(`Started rerun ${number}. To see its progress: carillon rerun ${number}\n`);
    if (wait) await awaitRerun(client, String(number), json, host);
    else if (json) host.output.out(`${started.text}\n`);
  }
}

/** With a wrong name, an empty plan would suggest that all work is done. */
async function refuseUnknownJobs(client: ApiClient, names: readonly string[]): Promise<void> {
  for (const name of names) {
    const about = `job ${visible(name)}`;
    const { status } = await client.send({ method: 'GET', path: jobPath(name, ''), about });
    if (status === 404) throw new CliError(`${about} does not exist`, exitCodes.notFound);
  }
}

const rerunColumns: readonly Column[] = [
  { title: 'ID', align: 'right' },
  'KIND',
  'STARTED',
  'BY',
  'STATE',
  { title: 'RUNS', align: 'right' },
  { title: 'SUCCEEDED', align: 'right' },
  { title: 'FAILED', align: 'right' },
  { title: 'CANCELLED', align: 'right' },
  { title: 'RUNNING', align: 'right' },
  { title: 'WAITING', align: 'right' },
];

const rerunRow = (rerun: Rerun) => [
  String(numberOf(rerun, 'id')),
  textOf(rerun, 'kind'),
  shownTime(textOf(rerun, 'started_at')),
  textOf(rerun, 'started_by'),
  textOf(rerun, 'state'),
  ...(['total', 'succeeded', 'failed', 'cancelled', 'running', 'waiting'] as const).map((key) =>
    String(numberOf(rerun, key)),
  ),
];

async function listReruns(client: ApiClient, { json }: RerunOptions, host: CliHost): Promise<void> {
  // Scripts expect that all entries in the JSON output are reruns of the kind that `--run` starts.
  const list = json ? 'v1/reruns' : 'v1/reruns?kind=all';
  const answer = await client.ask({ method: 'GET', path: list, about: 'the reruns' });
  const reruns = objectsIn(answer);
  if (json) host.output.out(`${answer.text}\n`);
  else if (reruns.length > 0) host.output.out(renderTable(rerunColumns, reruns.map(rerunRow), painter(host)));
  else host.output.error('There are no reruns. To plan one, use --not-done or --from\n');
}

const waitWords: Readonly<Record<string, string>> = {
  hours: 'waiting for its hours',
  turn: 'waiting for its turn',
  pause: 'waiting for the end of a pause',
};

/** Returns the state of a step and, while it runs on several nodes, its progress. */
function stepState(step: Step): string {
  const state = textOf(step, 'state');
  const wait = textOf(step, 'waits_for');
  if (wait !== '') return waitWords[wait] ?? 'waiting';
  const { nodes } = step;
  if (!isJsonObject(nodes)) return state;
  const ended = numberOf(nodes, 'succeeded') + numberOf(nodes, 'failed');
  const total = ended + numberOf(nodes, 'pending');
  return total > 1 ? `${state}, ended on ${ended} of ${total} nodes` : state;
}

async function showRerun(client: ApiClient, id: string, { json }: RerunOptions, host: CliHost): Promise<void> {
  if (json) {
    host.output.out(`${(await readRerun(client, id)).text}\n`);
    return;
  }
  const notable = objectIn(await readRerun(client, id, 'notable'));
  const isLong = numberOf(notable, 'total') > singleRows;
  const rerun = isLong ? notable : objectIn(await readRerun(client, id));
  const paint = painter(host);
  const rows = objectsOf(rerun, 'steps')
    .slice(0, singleRows)
    .map((step) => [shownTime(dueTimeOf(step)), textOf(step, 'job'), stepState(step), shownReason(step)]);
  const remaining = remainingText(rerun.remaining_ms);
  host.output.out(renderTable(rerunColumns, [rerunRow(rerun)], paint));
  if (remaining !== '') host.output.out(`At this rate: ${remaining}\n`);
  if (rows.length > 0) host.output.out(`\n${renderTable(['SCHEDULED', 'JOB', 'STATE', 'REASON'], rows, paint)}`);
  if (isLong) host.output.error('To list each run, add --json\n');
}

async function stopRerun(
  client: ApiClient,
  id: string | undefined,
  { json }: RerunOptions,
  host: CliHost,
): Promise<void> {
  const wanted = id ?? (await onlyActive(client));
  const answer = await client.ask({ method: 'DELETE', path: rerunPath(wanted), about: `rerun ${visible(wanted)}` });
  if (json) host.output.out(`${answer.text}\n`);
  else host.output.out(`Stopped rerun ${visible(wanted)}; its running jobs continue\n`);
}

async function onlyActive(client: ApiClient): Promise<string> {
  const reruns = objectsIn(await client.ask({ method: 'GET', path: 'v1/reruns', about: 'the reruns' }));
  const [one, ...others] = reruns.filter((rerun) => textOf(rerun, 'state') === 'running');
  if (one === undefined) throw new CliError('no rerun is in progress', exitCodes.notFound);
  if (others.length > 0)
    throw new CliError("several reruns are in progress: 'carillon rerun' lists them; add the ID of one");
  return String(numberOf(one, 'id'));
}

import { isDeepStrictEqual } from 'node:util';
import type { Command } from 'commander';
import { jobName } from '../../common/units.ts';
import { type JsonObject, textOf } from '../../encoding/json-object.ts';
import { visible } from '../../encoding/visible-text.ts';
import { type Permissions, prefixesFor } from '../../state/access/sessions.ts';
import { belongsToJob } from '../../state/jobs/instances/names.ts';
import { describeSelector, selectsJob } from '../../state/jobs/job-selector.ts';
import type { ActivePause } from '../../state/jobs/left-pauses.ts';
import type { AnyJob, Listed } from '../client/answer-types.ts';
import { type ApiClient, codeOf, objectIn, objectsIn, refusalOf, withApi } from '../client/api-client.ts';
import {
  type ApiOptions,
  addApiOptions,
  addSelectorOptions,
  type SelectorOptions,
  selectorOf,
  showList,
} from '../program/shared.ts';
import { CliError, type CliHost, exitCodes } from '../program/types.ts';
import { jobPath } from '../runs/attempt-requests.ts';
import { isPausedAnywhere } from '../schedules/next.ts';
import { someNames } from '../show/groups.ts';
import { type Column, shownTime } from '../show/table.ts';
import { quantity } from '../show/words.ts';
import { readActivePauses, selectableJob } from './paused-jobs.ts';

const columns: readonly Column[] = ['ID', 'JOBS', 'UNTIL', 'ON RESUME', 'BY', 'REASON'];

const EARLIER_RUNS =
  'If a job is due several times during a pause, the earlier runs stay skipped. They are only listed as not done with latest_only: false. To start them: carillon rerun --job JOB --state skipped --from TIME';

type SelectedOptions = ApiOptions & SelectorOptions;

interface PauseOptions extends SelectedOptions {
  readonly until?: string;
  readonly reason?: string;
  readonly onResume?: string;
  readonly holdPlanned?: boolean;
}

export function addPauseCommands(program: Command, host: CliHost): void {
  const pause = program
    .command('pause [job]')
    .description('Pause the schedule of one job, of some jobs or of all jobs, until a given time')
    .usage('[job] --until <time> [options]')
    .option('--until <time>', 'When the pause ends: 2h, 06:00 in the time zone of the cluster, or 2026-12-24T06:00:00Z')
    .option(
      '--hold-planned',
      'With --on-resume skip: list the planned runs of the pause as not done, instead of starting them afterwards',
    )
    .option('--no-hold-planned', 'Let planned runs and their retries start during the pause')
    .option('--reason <text>', 'Reason for the pause, shown to other users')
    .option(
      '--on-resume <rule>',
      'What happens to jobs that were due during the pause: run-once runs each of them once when the pause ends, skip does not run them (default run-once)',
    );
  addApiOptions(addSelectorOptions(pause)).action((job: string | undefined, options: PauseOptions) =>
    begin(job, options, host),
  );
  // `pause` and `list` have some options in common. Commander assigns their values to `pause`, even if they follow
  // `list`.
  addApiOptions(pause.command('list').description('List the pauses').usage('[options]')).action(
    (_: ApiOptions, command: Command) =>
      showList({ path: 'v1/schedule-pauses', about: 'the pauses', columns, rowOf }, command.optsWithGlobals(), host),
  );
  const resume = program.command('resume [job]').description('End a pause early').usage('[job or id] [options]');
  addApiOptions(addSelectorOptions(resume)).action((target: string | undefined, options: SelectedOptions) =>
    end(target, options, host),
  );
}

async function begin(job: string | undefined, options: PauseOptions, host: CliHost): Promise<void> {
  const { api, json, until, reason, onResume, holdPlanned } = options;
  // The option can't be declared as required, because Commander would then also require it for `pause list`.
  if (until === undefined) {
    const advice =
      job === undefined ? '' : `. To disable the job until further notice: carillon jobs disable ${visible(job)}`;
    throw new CliError(`pause: --until is required, such as --until 2h or --until 06:00${advice}`);
  }
  const names = job === undefined ? {} : { names: [job] };
  const body = JSON.stringify({
    selector: { ...selectorOf(options), ...names },
    until,
    reason,
    on_resume: onResume,
    hold_planned: holdPlanned,
  });
  await withApi(api, host, async (client) => {
    // A pause may also select jobs that don't exist yet, but a wrong name is probably a mistake.
    if (job !== undefined) await client.ask({ method: 'GET', path: jobPath(job), about: `job ${visible(job)}` });
    const answer = await client.ask({ method: 'POST', path: 'v1/schedule-pauses', about: 'the pause', body });
    const pause = objectIn(answer);
    const then = textOf(pause, 'on_resume') === 'skip' ? 'are skipped' : 'run once when the pause ends';
    const handedOver =
      pause.handed_over === undefined
        ? ''
        : `${quantity(pause.handed_over, 'attempt')} had already been handed to nodes, and will still run.\n`;
    const waiting =
      pause.waiting_attempts === undefined
        ? ''
        : `So will ${quantity(pause.waiting_attempts, 'further attempt')} of the same runs. To prevent that: carillon stop ${job === undefined ? '<job>' : visible(job)} --all\n`;
    host.output.out(
      json
        ? `${answer.text}\n`
        : `Paused ${describe(pause)} until ${shownTime(textOf(pause, 'until'))}. Jobs that are due in the meantime ${then}.\n` +
            describePlannedRuns(pause) +
            (pause.waiting_runs === undefined
              ? ''
              : `It also holds ${quantity(pause.waiting_runs, 'requested run')} that had not started yet.\n`) +
            handedOver +
            waiting +
            `To end the pause earlier: carillon resume ${visible(textOf(pause, 'id'))}\n`,
    );
    if (!json && pause.on_resume !== 'skip') host.output.error(`${EARLIER_RUNS}\n`);
  });
}

function describePlannedRuns({
  hold_planned: isHeld,
  planned_runs: count,
  drops_planned: areDropped,
}: Listed<'GET /v1/schedule-pauses'>): string {
  if (count === undefined && !areDropped) return '';
  if (isHeld) return `Planned runs wait, and ${areDropped ? 'are listed as not done' : 'start'} when the pause ends.\n`;
  return `${quantity(count ?? 0, 'planned run')} will still start when due.\n`;
}

const describe = (pause: Listed<'GET /v1/schedule-pauses'>): string => visible(textOf(pause, 'jobs'));

const rowOf = (pause: Listed<'GET /v1/schedule-pauses'>) => [
  textOf(pause, 'id'),
  textOf(pause, 'jobs') + (pause.hold_planned ? '' : ', without planned runs'),
  pause.ended === true ? 'now' : shownTime(textOf(pause, 'until')),
  ...(['on_resume', 'by', 'reason'] as const).map((key) => textOf(pause, key)),
];

/** Ends the pauses of this job or the one with this ID. Without either, ends all pauses that were created with the same options. */
async function end(target: string | undefined, options: SelectedOptions, host: CliHost): Promise<void> {
  const { api, json } = options;
  await withApi(api, host, async (client) => {
    const job = target === undefined ? undefined : await findJob(target, client);
    const holdsJob = (pause: ActivePause): boolean => job !== undefined && affectsJob(pause, job);
    if (target !== undefined && job !== undefined && (await resumeJob(target, job, client))) {
      host.output.out(
        json
          ? `${JSON.stringify({ name: target })}\n`
          : resumeLine(visible(target), await describePauses(client, holdsJob)),
      );
      return;
    }
    const ids = target === undefined ? await pausesWith(options, client) : await pausesOf(target, client);
    if (ids.length === 0)
      throw new CliError("resume: no pause has these options; 'carillon pause list' shows all", exitCodes.notFound);
    for (const id of ids) {
      const starting = await describeStartingJobs(id, client);
      const ended = await endPause(id, client, holdsJob);
      const pause = objectIn(ended);
      const others = pause.still_paused_by;
      if (json) host.output.out(`${ended.text}\n`);
      else if (id === ids.at(-1))
        host.output.out(
          resumeLine(describe(pause), others ? await describePauses(client, (other) => others.includes(other.id)) : ''),
        );
      host.output.error(starting + describeRelease(pause));
    }
  });
}

function describeRelease({
  drops_planned: areDropped,
  still_paused_by: others,
}: Listed<'GET /v1/schedule-pauses'>): string {
  if (!areDropped) return '';
  return `Planned runs that are due are listed as not done now${others === undefined ? '' : ', unless another pause of their job holds them too'}.\n`;
}

async function endPause(id: string, client: ApiClient, holdsJob: (pause: ActivePause) => boolean) {
  const about = `the pause ${visible(id)}`;
  const ended = await client.send({ method: 'DELETE', path: `v1/schedule-pauses/${encodeURIComponent(id)}`, about });
  if (ended.status === 200) return ended;
  if (codeOf(ended) !== 'pause_not_found') throw refusalOf(ended, about);
  const missing = `resume: there is no pause for only the job ${visible(id)}, and none with this ID; 'carillon pause list' shows all`;
  throw new CliError(`${missing}\n${await describePauses(client, holdsJob)}`.trimEnd(), exitCodes.notFound);
}

/** Whether a pause selects the job, or one of its instances. */
const affectsJob = ({ selector }: ActivePause, job: JsonObject): boolean =>
  selectsJob(selector, selectableJob(job)) ||
  selector.names.some((name) => belongsToJob(jobName(name), textOf(job, 'name')));

const resumeLine = (jobs: string, otherPauses: string): string =>
  otherPauses === '' ? `Resumed ${jobs}\n` : `Ended one pause of ${jobs}.\n${otherPauses}`;

async function describePauses(client: ApiClient, isMeant: (pause: ActivePause) => boolean): Promise<string> {
  const pauses = (await readActivePauses(client)).filter(isMeant);
  const lineOf = ({ id, selector, until }: ActivePause): string =>
    `Still paused by the pause of ${visible(describeSelector(selector))} until ${shownTime(until)}. To end it: carillon resume ${visible(id)}\n`;
  return pauses.map(lineOf).join('');
}

async function findJob(name: string, client: ApiClient) {
  const found = await client.send({ method: 'GET', path: jobPath(name), about: `job ${visible(name)}` });
  return found.status === 200 ? objectIn(found) : undefined;
}

/** Names the jobs that start when a pause ends. Empty if there are none, or if the pause doesn't exist. */
async function describeStartingJobs(id: string, client: ApiClient): Promise<string> {
  const path = `v1/schedule-pauses/${encodeURIComponent(id)}/jobs` as const;
  const answer = await client.send({ method: 'GET', path, about: `the pause ${visible(id)}` });
  if (answer.status !== 200 || answer.total === 0) return '';
  const names = someNames(JSON.parse(answer.text), answer.total);
  return `Jobs that were due during the pause now run once: ${visible(names)}\n${await describeSpread(id, client)}${EARLIER_RUNS}\n`;
}

async function describeSpread(id: string, client: ApiClient): Promise<string> {
  const path = `v1/schedule-pauses/${encodeURIComponent(id)}/spread` as const;
  const answer = await client.send({ method: 'GET', path, about: `the pause ${visible(id)}` });
  const lastAt = answer.status === 200 ? objectIn(answer).last_start_at : undefined;
  return lastAt === undefined
    ? ''
    : `Nodes with H in their schedule keep their order. The last one starts at ${lastAt}\n`;
}

/** Undoes `jobs skip`, and continues a schedule that is paused because of failed runs. Returns false if neither applies. */
async function resumeJob(name: string, job: AnyJob, client: ApiClient): Promise<boolean> {
  const about = `job ${visible(name)}`;
  if (job.skips_next === true) await client.ask({ method: 'DELETE', path: jobPath(name, '/skip'), about });
  if (isPausedAnywhere(job)) await client.ask({ method: 'POST', path: jobPath(name, '/resume'), about });
  return job.skips_next === true || isPausedAnywhere(job);
}

/** Returns the IDs of the pauses of a single job. If there are none, `target` is the ID of a pause. */
async function pausesOf(target: string, client: ApiClient): Promise<readonly string[]> {
  const pauses = objectsIn(await client.ask({ method: 'GET', path: 'v1/schedule-pauses', about: 'the pauses' }));
  const ofJob = pauses.filter(
    ({ selector, ended }) => ended !== true && isDeepStrictEqual(selector, { names: [target] }),
  );
  return ofJob.length > 0 ? ofJob.map((pause) => textOf(pause, 'id')) : [target];
}

/** Returns the IDs of the pauses that were created with the same options. */
async function pausesWith(options: SelectorOptions, client: ApiClient): Promise<readonly string[]> {
  const answer = await client.ask({ method: 'GET', path: 'v1/schedule-pauses', about: 'the pauses' });
  const pauses = objectsIn(answer).filter((pause) => pause.ended !== true);
  const idsOf = (wanted: SelectorOptions): readonly string[] =>
    pauses
      .filter(({ selector }) => isDeepStrictEqual(selector, selectorOf(wanted)))
      .map((pause) => textOf(pause, 'id'));
  // If the caller may pause only some of the selected jobs, the server has added their prefix to the selector.
  const caller = objectIn(await client.ask({ method: 'GET', path: 'v1/whoami', about: 'your permissions' }));
  const prefixes = prefixesFor(caller as JsonObject & Permissions, 'operator');
  const [prefix, other] = prefixes.filter((one) => one.startsWith(options.jobs ?? ''));
  const limited = prefix !== undefined && other === undefined ? idsOf({ ...options, jobs: prefix }) : [];
  return limited.length > 0 ? limited : idsOf(options);
}

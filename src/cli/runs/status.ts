import type { Command } from 'commander';
import { numberOf, textOf } from '../../encoding/json-object.ts';
import { visible } from '../../encoding/visible-text.ts';
import type { Answer, AnyJob } from '../client/answer-types.ts';
import { type ApiClient, objectIn, objectsIn, withApi } from '../client/api-client.ts';
import { briefWhy } from '../client/brief-explanation.ts';
import { timeFormatFor } from '../client/time-zones.ts';
import { readFailureLines, readUndeliveredText, readUnheardText } from '../notifications/recipient-texts.ts';
import { readPauseEnds } from '../pauses/paused-jobs.ts';
import { incidentText } from '../problems/incident.ts';
import { type ApiOptions, addApiOptions, showAnswer } from '../program/shared.ts';
import { CliError, type CliHost } from '../program/types.ts';
import { readActiveRerunsText } from '../reruns/progress.ts';
import { nextText } from '../schedules/next.ts';
import { painter, renderTable } from '../show/table.ts';
import { type TimeFormat, timesIn } from '../show/time-zone.ts';
import { attemptsOfRun, isRunning, jobPath } from './attempt-requests.ts';
import { shortAttemptColumns, shortAttemptRow } from './attempts.ts';
import { asksForNodes, type NodeOptions, nodesText, readRunningLines, showNodes } from './job-nodes.ts';
import { type JobNodes, readJobNodes } from './node-requests.ts';
import { healthText, readNotDoneText } from './not-done.ts';
import { readPlanLines } from './planned-runs.ts';
import { showBriefly, showTop } from './top.ts';

export function addStatusCommand(program: Command, host: CliHost): void {
  const status = program
    .command('status [job]')
    .description('Show how a job is doing. Without a job, show the problems of the cluster, and what runs and waits')
    .usage('[job] [options]')
    .option('--nodes', 'List each node of a job that runs on all matching nodes')
    .option('--failing', 'List the nodes on which the job fails')
    .option('--without-success <time>', 'List the nodes without a success since this time, such as 2d or 22:00')
    .option('--node <name>', 'Show the history of the job on this node');
  addApiOptions(status).action((job: string | undefined, options: NodeOptions) => {
    if (asksForNodes(options)) {
      if (job === undefined) throw new CliError('name a job to see its nodes. For all nodes, run: carillon nodes');
      return showNodes(job, options, host);
    }
    if (job === undefined) return showCluster(options, host);
    return options.json ? printJob(job, options, host) : showJob(job, options, host);
  });
}

async function printJob(name: string, { api }: ApiOptions, host: CliHost): Promise<void> {
  await withApi(api, host, async (client) => {
    const path = jobPath(name, '?health=true');
    const { text } = await client.ask({ method: 'GET', path, about: `job ${visible(name)}` });
    const nodes = await readJobNodes(client, name, true);
    // The job is passed on as text, because parsing it would reorder its maps.
    const end = text.lastIndexOf('}');
    host.output.out(nodes === null ? `${text}\n` : `${text.slice(0, end)},"nodes":${JSON.stringify(nodes)}}\n`);
  });
}

async function showCluster(options: ApiOptions, host: CliHost): Promise<void> {
  if (options.json) return showTop({ ...options, once: true }, host);
  await withApi(options.api, host, async (client) => {
    // The server reads both at the same time.
    const shownJobs = showBriefly(client, host);
    const readFurther = async (): Promise<string> => {
      const time = await timeFormatFor(client);
      const notDone = await readNotDoneText(client, { limit: briefNotDone, shownJobs }, time, host);
      const pauses = await readPausesText(client, time);
      return notDone + pauses + (await readActiveRerunsText(client)) + (await readUnheardText(client));
    };
    const [further] = await Promise.all([readFurther(), shownJobs]);
    host.output.out(further);
  });
}

/** Deliveries and cycles wait during a pause, and no other part of the status shows them. */
async function readPausesText(client: ApiClient, time: TimeFormat): Promise<string> {
  const answer = await client.send({ method: 'GET', path: 'v1/schedule-pauses?deliveries=true', about: 'the pauses' });
  const pauses = answer.status === 200 ? objectsIn(answer).filter(({ ended }) => ended !== true) : [];
  const lines = pauses.map(({ jobs, until, reason, waiting_deliveries: deliveries = 0 }) => {
    const why = reason === '' ? '' : ` (${visible(reason)})`;
    const waiting = deliveries === 0 ? '' : `. Waiting deliveries: ${deliveries}`;
    return `Paused until ${time(until)}: ${visible(jobs)}${why}${waiting}\n`;
  });
  return lines.length === 0 ? '' : `\n${lines.join('')}`;
}

const briefNotDone = 3;
const listedAttempts = 5;

async function showJob(name: string, options: ApiOptions, host: CliHost): Promise<void> {
  const about = `job ${visible(name)}`;
  await showAnswer({ path: jobPath(name, '?health=true'), about }, options, host, async (answer, client) => {
    const job = objectIn(answer);
    const nodes = await readJobNodes(client, name);
    // On many nodes, the latest attempts are an arbitrary sample, and there may be thousands.
    const attempts = nodes === null ? await attemptsOfRun(client, name, 'latest') : [];
    const latest = objectIn(await client.ask(briefWhy(name)));
    const timezone = textOf(latest, 'timezone');
    const time = timesIn(timezone);
    const isActive = nodes === null ? attempts.some(isRunning) : latest.outcome === 'running';
    const heading = headingOf(job, nodes, isActive ? 'running' : latest.outcome);
    const waitLines = await readWaitLines(client, job, time);
    const runningLines = nodes === null ? [] : await readRunningLines(client, name, time);
    const lines = [
      `${name}: ${heading}`,
      ...waitLines,
      // For a job that was never due, the server explains its first due time.
      ...(latest.outcome === 'upcoming' || nodes?.per_node ? [] : [`Latest run: ${textOf(latest, 'answer')}`]),
      ...runningLines,
      ...(nodes === null ? await readHeldLines(client, name, textOf(latest, 'at'), time) : []),
      await readNextLine(client, job, latest.after_pause_at, time),
      `Attempts: ${numberOf(job, 'success_count')} succeeded, ${numberOf(job, 'error_count')} failed`,
      ...(await readFailureLines(client, job)),
      ...(await readTagNotes(client, name)),
    ];
    host.output.out(lines.map((line) => `${visible(line)}\n`).join(''));
    host.output.out(await incidentText(client, job, timezone, host));
    const isAtWork = waitLines.length + runningLines.length > 0 || latest.outcome === 'waiting';
    if (nodes !== null) host.output.out(nodesText(nodes, time, host, isAtWork));
    host.output.out(await readUndeliveredText(client, name));
    host.output.out(await readNotDoneText(client, { job: name }, time, host));
    if (attempts.length === 0) return;
    const rows = attempts.slice(0, listedAttempts).map((one) => shortAttemptRow(one, host.clock.nowMs(), time));
    host.output.out(`\n${renderTable(shortAttemptColumns, rows, painter(host))}`);
  });
}

/** `outcome`: that of the latest run. A run that nobody expects, such as a manual one, doesn't change a good verdict. */
function headingOf(job: Answer<'GET /v1/jobs/{job}'>, nodes: JobNodes | null, outcome: string): string {
  if (job.disabled) return 'disabled';
  if (nodes?.trouble !== undefined && nodes.trouble.state !== 'failed') return nodes.trouble.text;
  const isQuiet = job.verdict === undefined || job.verdict === 'fine' || job.verdict === 'new';
  if (isQuiet && (outcome === 'running' || outcome === 'waiting')) return outcome;
  return healthText(job) || 'not run yet';
}

/** Names the hosts that the job's tags leave out. */
async function readTagNotes(client: ApiClient, name: string): Promise<readonly string[]> {
  const answer = await client.send({ method: 'GET', path: jobPath(name, '/warnings'), about: 'the warnings' });
  const warnings = answer.status === 200 ? objectsIn(answer) : [];
  return warnings.filter(({ field }) => field === 'tags').map(({ text }) => `Note: ${text}`);
}

async function readNextLine(
  client: ApiClient,
  job: Answer<'GET /v1/jobs/{job}'>,
  afterPause: string | undefined,
  time: TimeFormat,
): Promise<string> {
  if (afterPause === undefined) return nextText(client, job, time);
  const forecast = job.runs_after_pause === true ? '' : ', because the job will be due during the pause';
  return `Next run: ${time(afterPause)}, when the pause ends${forecast}`;
}

async function readWaitLines(client: ApiClient, job: AnyJob, time: TimeFormat): Promise<readonly string[]> {
  const pauseEnds = await readPauseEnds(client);
  const until = pauseEnds(job);
  const deliveries = numberOf(job, 'waiting_deliveries');
  return [
    ...(until === '' ? [] : [`Paused until ${time(until)}`]),
    ...(deliveries === 0 ? [] : [`Waiting deliveries: ${deliveries}`]),
    ...(await readPlanLines(client, textOf(job, 'name'))),
  ];
}

/** A queued run can wait for days, while the latest run is a later one, or one that was due. */
async function readHeldLines(client: ApiClient, name: string, explainedAt: string, time: TimeFormat) {
  const query = new URLSearchParams({ state: 'waiting', job: name, _end: String(shownWaitingRuns) });
  const path = `v1/executions?${query}` as const;
  const answer = await client.send({ method: 'GET', path, about: `job ${visible(name)}` });
  const isExplained = (at: string): boolean => Math.abs(Date.parse(at) - Date.parse(explainedAt)) < 1_000;
  const lines = (answer.status === 200 ? objectsIn(answer) : [])
    .filter((one) => heldCodes.includes(textOf(one, 'waits_for')) && !isExplained(textOf(one, 'scheduled_at')))
    .map((one) => {
      const until = textOf(one, 'starts_at') && `, until ${time(textOf(one, 'starts_at'))}`;
      return `Waiting since ${time(textOf(one, 'scheduled_at'))}: ${textOf(one, 'reason')}${until}`;
    });
  const hasMore = lines.length > 0 && answer.total > shownWaitingRuns;
  return hasMore ? [...lines, `${answer.total} runs are waiting in all`] : lines;
}

const shownWaitingRuns = 3;
const heldCodes = ['hours', 'spread', 'offline_node', 'queue', 'turn', 'pause'];

import type { ToolAnnotations } from '@modelcontextprotocol/sdk/types.js';
import { z } from 'zod';
import { isJsonObject, type JsonObject, textOf } from '../../encoding/json-object.ts';
import type { Role } from '../../state/access/records.ts';
import { endedStatuses } from '../../state/runs/records.ts';
import { type ApiClient, codeOf, objectIn, refusalOf } from '../client/api-client.ts';
import { CliError } from '../program/types.ts';
import { attemptPath, jobPath } from '../runs/attempt-requests.ts';

/** A tool for an assistant. It sends requests to the public API, so the server checks the permissions of the token. */
export interface AssistantTool<Input extends z.ZodRawShape = z.ZodRawShape> {
  readonly name: string;
  readonly title: string;
  readonly description: string;
  readonly input: Input;
  /** The role that the token needs. Tools that need more than `viewer` change something. */
  readonly role: Role;
  /** Whether repeated calls with the same input have no additional effect. Only needed for tools that change something. */
  readonly isIdempotent?: true;
  /** Whether the tool can start commands of jobs, which may contact any other system. */
  readonly startsJobs?: true;
  /** Returns the text for the assistant. Throws a `CliError` if the server rejects the request. */
  readonly call: (client: ApiClient, input: z.infer<z.ZodObject<Input>>) => Promise<string>;
}

/**
 * Describes the effects of a tool to the assistant's program. In the MCP specification, a tool that isn't destructive
 * "performs only additive updates", and some programs, such as Codex, run such tools without asking their user. A job can
 * delete or overwrite anything, so every tool that starts, stops or changes jobs is destructive.
 */
export const annotationsOf = ({ role, isIdempotent, startsJobs }: AssistantTool): Required<Hints> => ({
  readOnlyHint: role === 'viewer',
  destructiveHint: role !== 'viewer',
  idempotentHint: role === 'viewer' || isIdempotent === true,
  openWorldHint: startsJobs === true,
});

type Hints = Omit<ToolAnnotations, 'title'>;

/** Returns its argument unchanged. Through this function, TypeScript infers the type of the tool's input. */
const tool = <Input extends z.ZodRawShape>(row: AssistantTool<Input>): AssistantTool => row as unknown as AssistantTool;

const job = z.string().describe('Name of the job');
const run = z.string().describe('ID of the run, as returned by list_runs_of_job');
const time = z.string().describe('Time in RFC 3339, such as 2026-12-24T03:00:00Z');
const owner = z.string().optional().describe('Only jobs of this owner');
const limit = z.number().int().min(1).max(200).default(50).describe('Maximum number of results');

const get = async (client: ApiClient, path: string, about: string): Promise<string> =>
  (await client.ask({ method: 'GET', path, about })).text;

/** Returns a query string with all parameters that have a value. */
function queryOf(parameters: Readonly<Record<string, string | number | undefined>>): string {
  const query = new URLSearchParams();
  for (const [key, value] of Object.entries(parameters)) if (value !== undefined) query.set(key, String(value));
  return query.size === 0 ? '' : `?${query}`;
}

export const assistantTools: readonly AssistantTool[] = [
  tool({
    name: 'list_jobs',
    title: 'List jobs',
    description: 'Lists jobs with their schedules, settings, latest results and next runs.',
    input: {
      search: z.string().optional().describe('Words that the name, command or another setting contains'),
      owner,
      status: z.enum(endedStatuses).optional().describe('Result of the last run'),
      limit,
    },
    role: 'viewer',
    call: (client, { search, owner, status, limit }) =>
      get(client, `v1/jobs${queryOf({ search, owner, status, _end: limit })}`, 'list of jobs'),
  }),
  tool({
    name: 'get_job',
    title: 'Show a job',
    description: 'Returns the complete definition of a job, its counters and its next run.',
    input: { job },
    role: 'viewer',
    call: (client, { job }) => get(client, jobPath(job, ''), `job ${job}`),
  }),
  tool({
    name: 'explain_job',
    title: 'Explain why a job ran or not',
    description:
      "Explains why a job ran or didn't run at a certain time. Without a time, explains its latest due time.",
    input: { job, at: time.optional() },
    role: 'viewer',
    call: (client, { job, at }) => get(client, jobPath(job, `/why${queryOf({ at })}`), `job ${job}`),
  }),
  tool({
    name: 'list_problems',
    title: 'List problems',
    description: 'Lists jobs that failed, were missed or can never run, grouped by cause, with their error messages.',
    input: { owner },
    role: 'viewer',
    call: (client, { owner }) => get(client, `v1/problems${queryOf({ owner })}`, 'list of problems'),
  }),
  tool({
    name: 'summarize_runs',
    title: 'Summarize the runs of a period',
    description:
      'Counts how the runs of a period ended, and lists the jobs that still fail, did not run or have recovered.',
    input: { from: time, to: time, owner },
    role: 'viewer',
    call: (client, period) => get(client, `v1/runs/summary${queryOf(period)}`, 'summary of runs'),
  }),
  tool({
    name: 'list_runs_of_job',
    title: 'List the runs of a job',
    description: 'Lists the latest runs of a job, newest first, with their results and IDs, but without their output.',
    input: { job, limit },
    role: 'viewer',
    call: (client, { job, limit }) =>
      get(
        client,
        jobPath(job, `/executions${queryOf({ _sort: 'started_at', _end: limit, output_size_limit: 0 })}`),
        `job ${job}`,
      ),
  }),
  tool({
    name: 'read_log',
    title: 'Read the log of a run',
    description: 'Returns lines of the output of a run with their numbers. By default, these are the last lines.',
    input: {
      job,
      run,
      from: z.number().int().min(1).optional().describe('Number of the first line to return'),
      limit: z.number().int().min(1).max(500).default(100).describe('Maximum number of lines'),
    },
    role: 'viewer',
    call: (client, { job, run, from, limit }) =>
      get(client, attemptPath(job, run, `/lines${queryOf({ from, limit })}`), `run ${run}`),
  }),
  tool({
    name: 'search_log',
    title: 'Search the log of a run',
    description: 'Searches the whole output of a run. Returns the number of matches, and the next match after a line.',
    input: {
      job,
      run,
      text: z.string().min(1).describe('Text to search for, ignoring case'),
      after: z.number().int().min(0).default(0).describe('Search after this line'),
    },
    role: 'viewer',
    call: (client, { job, run, text, after }) =>
      get(client, attemptPath(job, run, `/matches${queryOf({ text, after })}`), `run ${run}`),
  }),
  tool({
    name: 'list_schedule',
    title: 'List what ran and what is due',
    description: 'Lists past and upcoming runs of a period, grouped by minute.',
    input: { from: time, to: time, owner },
    role: 'viewer',
    call: (client, period) => get(client, `v1/agenda${queryOf(period)}`, 'schedule'),
  }),
  tool({
    name: 'run_job',
    title: 'Run a job now',
    description: 'Runs a job now, in addition to its schedule. Returns the ID of the run without waiting for its end.',
    input: {
      job,
      params: z.record(z.string(), z.string()).optional().describe('Values for the parameters that the job declares'),
    },
    role: 'runner',
    startsJobs: true,
    async call(client, { job, params }) {
      const body = JSON.stringify(params === undefined ? {} : { params });
      const answer = await client.ask({ method: 'POST', path: jobPath(job, '/run'), body, about: `job ${job}` });
      return JSON.stringify(answer.rerun === '' ? { launch: answer.launch } : { rerun: answer.rerun });
    },
  }),
  tool({
    name: 'stop_run',
    title: 'Stop a run',
    description:
      'Stops a run with its processes, its remaining nodes and its retries. `remaining` counts what the job still runs or will start.',
    input: { job, run },
    role: 'runner',
    isIdempotent: true,
    async call(client, { job, run }) {
      const about = `run ${run}`;
      // list_runs_of_job returns the IDs of attempts, which end with the name of a node.
      const attempt = run.includes('-')
        ? await client.ask({ method: 'GET', path: attemptPath(job, run, '?run'), about })
        : null;
      const body = JSON.stringify({ run: attempt === null ? run : textOf(objectIn(attempt), 'run') });
      const answer = await client.ask({ method: 'POST', path: jobPath(job, '/stop'), body, about });
      const { found, stopped, elsewhere, remaining } = objectIn(answer);
      if (!found) throw new CliError(`${about} is neither running nor waiting`);
      return JSON.stringify({ ...stopped[0], elsewhere, remaining });
    },
  }),
  tool({
    name: 'pause_jobs',
    title: 'Pause schedules',
    description: 'Pauses the schedules of some jobs until a given time. Runs that have started continue.',
    input: {
      jobs: z.string().min(1).optional().describe('Only jobs whose names begin with this text'),
      owner: z.string().min(1).optional().describe('Only jobs of this owner'),
      until: time,
      reason: z.string().min(1).describe('Shown to everybody who looks at these jobs'),
      hold_planned: z.boolean().default(true).describe('Whether planned runs, such as reminders, wait too'),
    },
    role: 'operator',
    async call(client, { jobs, owner, until, reason, hold_planned }) {
      const body = JSON.stringify({ selector: { jobs, owner }, until, reason, hold_planned });
      return (await client.ask({ method: 'POST', path: 'v1/schedule-pauses', body, about: 'pause' })).text;
    },
  }),
  tool({
    name: 'list_pauses',
    title: 'List pauses',
    description: 'Lists pauses of schedules, with their IDs.',
    input: {},
    role: 'viewer',
    call: (client) => get(client, 'v1/schedule-pauses', 'list of pauses'),
  }),
  tool({
    name: 'end_pause',
    title: 'End a pause',
    description: 'Ends a pause of schedules early. `still_paused_by` names other pauses that hold some of its jobs.',
    input: { pause: z.string().describe('ID of the pause, as returned by list_pauses') },
    role: 'operator',
    isIdempotent: true,
    startsJobs: true,
    async call(client, { pause }) {
      const path = `v1/schedule-pauses/${encodeURIComponent(pause)}`;
      return (await client.ask({ method: 'DELETE', path, about: `pause ${pause}` })).text;
    },
  }),
  tool({
    name: 'save_job',
    title: 'Create or change a job',
    description:
      'Creates a job, or changes the given settings of an existing one. All other settings stay as they are. The settings are those that get_job returns.',
    input: { job, settings: z.record(z.string(), z.unknown()).describe('Settings by their names, such as schedule') },
    role: 'operator',
    isIdempotent: true,
    startsJobs: true,
    async call(client, { job, settings }) {
      const about = `job ${job}`;
      const path = jobPath(job, '');
      const found = await client.send({ method: 'GET', path, about });
      const isNew = codeOf(found) === 'job_not_found';
      if (found.status >= 300 && !isNew) throw refusalOf(found, about);
      const { parent_job, ...stored }: JsonObject = isNew ? {} : objectIn(found);
      // If the stored job has `after`, its `parent_job` is left out. It only repeats the first job in `after`, and
      // could contradict a new value.
      const parent = isJsonObject(stored.after) ? {} : { parent_job };
      const body = JSON.stringify({ ...stored, ...parent, ...settings, name: job });
      return (await client.ask({ method: 'PUT', path, body, about })).text;
    },
  }),
];

import {
  type ExecutionId,
  executionId,
  type Instant,
  instantOfNs,
  type JobName,
  jobName,
  type WallNs,
  wallMsOf,
  wallNsOf,
  ZERO_INSTANT,
} from '../../../src/common/units.ts';
import { count, flag, listOf, oneOf, type Schema, text, unchecked } from '../../../src/encoding/json-schema.ts';
import { formatInstant } from '../../../src/encoding/json-time.ts';
import { jsonBytes, jsonString, jsonStringMap } from '../../../src/encoding/json-writer.ts';
import { isJobName } from '../../../src/state/jobs/definition/job-rules.ts';
import { definitionAt } from '../../../src/state/jobs/job-changes.ts';
import type { JobRecord } from '../../../src/state/jobs/records.ts';
import {
  isLateExecution,
  latenessNs,
  type RecentQuery,
  type StateReads,
  startNs,
  type TimeRange,
} from '../../../src/state/machine/reads.ts';
import { describeLongerOutput } from '../../../src/state/outputs/outputs.ts';
import { fillRunDates } from '../../../src/state/runs/fill-run-dates.ts';
import type { HeldRun } from '../../../src/state/runs/held-runs.ts';
import { isFirstAttempt } from '../../../src/state/runs/launch-rules.ts';
import { runLimits } from '../../../src/state/runs/limits.ts';
import type { ExecutionRecord, RunNote, UnplacedWork } from '../../../src/state/runs/records.ts';
import { hasRunDates } from '../../../src/state/runs/run-dates.ts';
import { endStates, hasSucceeded, lastAttempts } from '../../../src/state/runs/run-results.ts';
import { runId, stampOfRunId } from '../../../src/state/runs/runs.ts';
import type { BusyExecution } from '../../dispatcher/protocol.ts';
import { noteMembers, waitReasonOf } from '../problems/overview.ts';
import { Repetitions } from '../reruns/repetitions.ts';
import { bytesAnswer, outputHead, timeJson } from '../server/answers.ts';
import type { Caller } from '../server/authentication.ts';
import type { Call } from '../server/call.ts';
import { answered, textContent, writeCodes } from '../server/documentation.ts';
import type { Header } from '../server/http.ts';
import { answerList } from '../server/long-answers.ts';
import {
  type ExecutionState,
  executionStates,
  localTime,
  order,
  pageWithin,
  parseLenientInteger,
  readPastTime,
} from '../server/query.ts';
import { refuse, reject } from '../server/refusals.ts';
import { propose, type QueryValues, type Reply, route } from '../server/route.ts';
import { reference } from '../server/schemas.ts';
import { findJob, type Services, shownJob } from '../server/services.ts';
import { OutputFollower, storedOutput } from '../server/subscriptions.ts';
import { findEndedLast } from './ended-last.ts';
import { resultMembers } from './execution-properties.ts';
import { errorMembers, stateOf, usualDurations } from './execution-texts.ts';
import { runListLimits } from './limits.ts';
import { nextAttemptMembers, shownAttempt } from './next-attempts.ts';
import { inputJson } from './run-input.ts';
import { runMembers, type TriggerSources } from './run-members.ts';
import { type HeldTimes, heldTimes } from './running.ts';

export const limits = {
  /**
   * Maximum total size of the outputs in one list of executions, in bytes. This is enough for 100 outputs of the
   * default maximum size.
   */
  listedOutputBytes: 32 << 20,
} as const;

/**
 * Returns a function that replaces the dates in the parameters of an execution in the same way as when it started. The job
 * may have had a different schedule or time zone at that time.
 */
function datesFrom({
  state,
  rules,
}: Pick<Services, 'state' | 'rules'>): (execution: ExecutionRecord) => ExecutionRecord {
  const changes = new Map<JobName, ReturnType<StateReads['jobChanges']>>();
  return (execution) => {
    const { input, job: name, scheduledAtMs } = execution;
    if (input === undefined || !hasRunDates(input.params)) return execution;
    const known = changes.get(name) ?? state.jobChanges(name);
    changes.set(name, known);
    const job = state.job(name);
    const definition = job && definitionAt(job, known, wallMsOf(startNs(execution)));
    return { ...execution, input: { ...input, params: fillRunDates(input.params, rules, definition, scheduledAtMs) } };
  };
}

/**
 * An execution with its complete stored output. Times are in UTC. `processors` are those of the job, which may have
 * received a longer part of the output. `members` contains additional JSON members, each with a comma in front.
 */
function executionJson(
  execution: ExecutionRecord,
  output: Uint8Array,
  processors: JobRecord['processors'] = null,
  members = '',
): string {
  const { droppedBytes, stamp, node } = execution;
  const longer = droppedBytes === 0 ? '' : describeLongerOutput(processors, executionId(stamp, node));
  const where = longer === '' ? '' : `,"longer_output":${jsonString(longer)}`;
  return executionObject(execution, output, () => 0, `${members}${droppedMember(execution)}${where}`);
}

const droppedMember = ({ droppedBytes }: ExecutionRecord): string =>
  droppedBytes === 0 ? '' : `,"dropped_bytes":${droppedBytes}`;

/**
 * An execution in the list of a job. Times are in the job's time zone, and the output is cut to its last `limit` bytes.
 */
function listedExecutionJson(
  execution: ExecutionRecord,
  output: Uint8Array,
  limit: number,
  offsetSeconds: (at: Instant) => number,
  members: string,
): string {
  const isTruncated = execution.outputBytes > limit || execution.droppedBytes > 0;
  const shown = output.subarray(Math.max(0, output.length - limit));
  return executionObject(execution, shown, offsetSeconds, `${members},"output_truncated":${isTruncated}`);
}

/**
 * Formats an execution for a list that contains executions of all jobs. Times are in UTC, and there is no output.
 * `more` contains additional JSON members, each with a comma in front.
 */
const recentExecutionJson = (execution: ExecutionRecord, more: string): string =>
  executionObject(execution, new Uint8Array(0), () => 0, more);

/** A running execution with the latest piece of its output. */
export function busyJson(busy: BusyExecution): string {
  const { id, job, node, runStamp, attempt, startedAtNs, latestOutput } = busy;
  return executionMembers({
    id,
    job,
    startedAt: formatInstant(instantOfNs(startedAtNs)),
    finishedAt: formatInstant(ZERO_INSTANT),
    success: false,
    output: latestOutput,
    node,
    runStamp,
    attempt,
    extra: '',
  });
}

function executionObject(
  execution: ExecutionRecord,
  output: Uint8Array,
  offsetSeconds: (at: Instant) => number,
  extra: string,
): string {
  const zoned = (at: WallNs): string => {
    const instant = instantOfNs(at);
    return formatInstant(instant, offsetSeconds(instant));
  };
  const isRunning = execution.outcome === 'running';
  // Fields that Dkron doesn't have are left out unless they have a value.
  const late = execution.late === null ? '' : `,"late_end":"${execution.late}"`;
  const stop = execution.stop === null ? '' : `,"stop":"${execution.stop}"`;
  const stoppedBy = execution.stoppedBy === undefined ? '' : `,"stopped_by":${jsonString(execution.stoppedBy)}`;
  const input = execution.input === undefined ? '' : `,"input":${inputJson(execution.input)}`;
  const values = execution.values === undefined ? '' : `,"values":${jsonStringMap(execution.values)}`;
  return executionMembers({
    id: executionId(execution.stamp, execution.node),
    job: execution.job,
    startedAt: zoned(startNs(execution)),
    // Always in UTC, because clients recognise running executions by exactly this text: `0001-01-01T00:00:00Z`.
    finishedAt: isRunning ? formatInstant(ZERO_INSTANT) : zoned(execution.finishedAtNs),
    success: hasSucceeded(execution),
    output,
    node: execution.node,
    runStamp: execution.runStamp,
    attempt: execution.attempt,
    extra: `${extra}${late}${stop}${stoppedBy}${input}${values}`,
  });
}

interface Members {
  readonly id: string;
  readonly job: string;
  readonly startedAt: string;
  readonly finishedAt: string;
  readonly success: boolean;
  readonly output: Uint8Array;
  readonly node: string;
  readonly runStamp: bigint;
  readonly attempt: number;
  readonly extra: string;
}

/** As in Dkron, an empty output is omitted. */
function executionMembers(members: Members): string {
  const output = members.output.length === 0 ? '' : `,"output":${jsonBytes(members.output)}`;
  return (
    `{"id":${jsonString(members.id)},"job_name":${jsonString(members.job)}` +
    `,"started_at":"${members.startedAt}","finished_at":"${members.finishedAt}","success":${members.success}${output}` +
    `,"node_name":${jsonString(members.node)},"group":${members.runStamp},"attempt":${members.attempt}${members.extra}}`
  );
}

/**
 * Matches every possible ID of an execution. The length is limited because the database limits the length of its keys.
 */
const possibleId = /^[0-9]{1,19}-[^\0]{1,256}$/;

type Order = (a: ExecutionRecord, b: ExecutionRecord) => number;

/** As in Dkron, any other value of `_sort` results in an empty list. */
const orders: ReadonlyMap<string, Order> = new Map<string, Order>([
  // Without `_sort`, executions keep the order in which they are stored: by launch, then by node.
  ['', () => 0],
  ['id', (a, b) => compare(a.startedAtNs, b.startedAtNs)],
  ['started_at', (a, b) => compare(a.startedAtNs, b.startedAtNs)],
  ['finished_at', (a, b) => compare(a.finishedAtNs, b.finishedAtNs)],
  ['attempt', (a, b) => a.attempt - b.attempt],
]);

const compare = (a: bigint, b: bigint): number => (a < b ? -1 : a > b ? 1 : 0);

const withRun = {
  run: { ...flag, description: 'Include the id of the run (`run`) and what started it (`trigger`).' },
};

/**
 * Returns a function that formats the run of an execution, if the client has requested it. Otherwise, the responses are
 * the same as those of Dkron, byte for byte.
 */
const runWanted =
  (services: TriggerSources, isWanted = false) =>
  (execution: ExecutionRecord): string =>
    isWanted ? runMembers(services, execution) : '';

const listExecutions = route('GET /v1/jobs/:job/executions', {
  id: 'listExecutionsByJob',
  tag: 'executions',
  summary: "List the stored executions of a job, with times in the job's time zone.",
  access: 'viewer of the job',
  query: {
    ...unchecked({
      ...order('id', 'started_at', 'finished_at', 'attempt'),
      output_size_limit: {
        ...count,
        description: 'Maximum number of bytes of output per execution; the end of the output is returned.',
      },
      _start: { ...count, description: 'Number of executions to skip. There is no `_end`: the rest is returned.' },
    }),
    ...withRun,
  },
  answers: { 200: ['The executions, newest first.', listOf(reference('ListedExecution'))] },
  emptyErrors: ['job_not_found'],
  handle({ path, query, call }, services: Pick<Services, 'state' | 'rules' | 'after'>) {
    const { state, rules } = services;
    const name = jobName(path.job);
    // The running executions of a deleted job are still listed.
    const hasRunning = isJobName(name) && state.job(name) === undefined && state.openExecutions(name).length > 0;
    const job = hasRunning ? { name, timezone: '' } : findJob(services, name);
    const order = orders.get(query._sort ?? '');
    // The sort is stable, so executions with the same value remain in the order in which they are stored. The whole list
    // is then reversed, as in Dkron.
    const shown = order === undefined ? [] : state.executions(job.name).filter(({ wiped }) => !wiped);
    const executions = shown.toSorted(order);
    if ((query._order ?? 'DESC') === 'DESC') executions.reverse();
    const limit = outputLimit(query.output_size_limit ?? '');
    const offset = (at: Instant): number => rules.offsetSeconds(job.timezone, at);
    const runOf = runWanted(services, query.run);
    const withDates = datesFrom(services);
    // Dkron always returns all executions, and its web interface shows them on a single page, although it requests only
    // 25. So `_end` is ignored. A program that requests further pages gets an empty one after the last execution.
    const skipped = Math.max(0, parseLenientInteger(query._start ?? ''));
    const texts = function* (): Generator<string> {
      let leftBytes: number = limits.listedOutputBytes;
      for (const execution of executions.slice(skipped)) {
        const bytes = Math.min(execution.outputBytes, limit ?? execution.outputBytes, leftBytes);
        leftBytes -= bytes;
        const output = bytes === 0 ? NO_OUTPUT : state.output(execution);
        // If the client reads slowly, the output may have been deleted in the meantime. Such an execution is left out.
        if (bytes === 0 || output.length > 0)
          yield listedExecutionJson(withDates(execution), output, bytes, offset, runOf(execution));
      }
    };
    return () => answerList(call, services, executions.length, texts());
  },
});

const NO_OUTPUT = new Uint8Array(0);

/** Reads the maximum length of each output in the list. Null if there is no limit. */
function outputLimit(text: string): number | null {
  return /^\+?[0-9]+$/.test(text) ? Number(text) : null;
}

const getExecution = route('GET /v1/jobs/:job/executions/:execution', {
  id: 'showExecutionByID',
  tag: 'executions',
  summary: 'Get an execution with its complete output.',
  access: 'viewer of the job',
  query: withRun,
  answers: { 200: ['The execution.', reference('Execution')] },
  emptyErrors: ['job_not_found', 'execution_not_found'],
  handle({ path, query, call }, services: Pick<Services, 'state' | 'rules'>) {
    const execution = findExecution(services, path);
    if (execution.wiped) refuseExecution(path);
    const processors = services.state.job(execution.job)?.processors;
    const runOf = runWanted(services, query.run);
    return () =>
      call.json(
        200,
        executionJson(datesFrom(services)(execution), services.state.output(execution), processors, runOf(execution)),
      );
  },
});

const getOutput = route('GET /v1/jobs/:job/executions/:execution/output', {
  id: 'getExecutionOutput',
  tag: 'executions',
  summary: 'Get the output of an execution. With `follow`, new output is streamed while it runs.',
  access: 'viewer of the job',
  isQueryStrict: true,
  query: {
    follow: { ...flag, description: 'Stream the existing output and then new output, until the execution ends.' },
    from: { ...count, default: 0, description: 'With `follow` or `times`: number of bytes to skip at the beginning.' },
    times: {
      ...flag,
      description:
        'Start each line with the time at which it was written: 24 characters and a space, or `-` and spaces if the time is unknown. Times are accurate to the second, and less accurate in long outputs.',
    },
  },
  responses: answered(200, 'The bytes of the output, in their original encoding.', textContent),
  errors: ['job_not_found', 'execution_not_found', 'output_not_stored', 'query_invalid', 'overloaded'],
  handle({ path, query, call }, services: Pick<Services, 'state' | 'outputs'>) {
    const { state, outputs } = services;
    const { follow: isFollowed = false, times: isTimed = false, from } = query;
    const execution = findExecution(services, path);
    const { job, stamp, node, outcome, droppedBytes } = execution;
    if (!isFollowed && outcome === 'running') refuse('output_not_stored');
    if (!isFollowed && !isTimed) {
      const { headers, ...answer } = bytesAnswer(state.output(execution));
      const dropped: readonly Header[] = droppedBytes === 0 ? [] : [['Carillon-Dropped-Bytes', String(droppedBytes)]];
      return () => call.answer({ ...answer, headers: [...headers, ...dropped] });
    }
    const id = executionId(stamp, node);
    const options = { from, isTimed };
    if (outcome !== 'running')
      return () => new OutputFollower(call.stream(outputHead), options).ended(() => storedOutput(state, job, id));
    if (outputs.isFull)
      refuse('overloaded', 'Too many clients are following the output of executions: try again later.');
    return () => call.onAborted(outputs.begin(job, id, options, call.stream(outputHead)));
  },
});

interface ExecutionPath {
  readonly job: string;
  readonly execution: string;
}

/**
 * Returns the execution with the ID in the path. If this is the ID of a run, returns the last attempt of the run. If the
 * run has several last attempts, because it ran on several nodes, it's unclear which of them is meant.
 */
export function storedExecution(state: StateReads, path: ExecutionPath): ExecutionRecord | undefined {
  if (!isJobName(path.job)) return undefined;
  const job = jobName(path.job);
  if (possibleId.test(path.execution)) return state.execution(job, path.execution as ExecutionId);
  const runStamp = stampOfRunId(path.execution);
  if (runStamp === null) return undefined;
  const last = lastAttempts(state.executions(job).filter((execution) => execution.runStamp === runStamp));
  return last.length === 1 ? last[0] : undefined;
}

/** Returns the execution that a request names. If it doesn't exist, the request is refused. */
export function findExecution(services: Pick<Services, 'state'>, path: ExecutionPath): ExecutionRecord {
  const execution = storedExecution(services.state, path);
  // The running executions of a deleted job can still be found. So the job is only needed for the error.
  if (execution === undefined) findJob(services, path.job);
  return execution ?? refuseExecution(path);
}

const refuseExecution = ({ job, execution }: ExecutionPath): never =>
  refuse('execution_not_found', `job ${job} has no execution ${execution}`);

const stoppedSchema: Schema = { oneOf: [reference('Execution'), reference('WaitingExecution')] };

/**
 * If the path contains the ID of a run that can't be stopped like a single execution, returns an attempt that still
 * waits. This is a run that has not started on all its nodes, or that is retried on several ones.
 */
function findWaitingRun(state: StateReads, path: ExecutionPath): UnplacedWork | undefined {
  const runStamp = possibleId.test(path.execution) ? null : stampOfRunId(path.execution);
  if (runStamp === null || !isJobName(path.job)) return undefined;
  const waiting = state.waitingWork(jobName(path.job)).filter((work) => work.runStamp === runStamp);
  return (
    waiting.find(({ reason }) => isFirstAttempt(reason)) ??
    (storedExecution(state, path) === undefined ? waiting[0] : undefined)
  );
}

/** Stops the run on all nodes. With `awaitsEnd`, responds when it has also ended where it was already running. */
function stopWaitingRun(
  services: Pick<Services, 'state' | 'rules' | 'writes' | 'nowMs'>,
  waiting: UnplacedWork,
  call: Call,
  awaitsEnd: boolean,
): Reply<never> {
  const { state, writes, nowMs } = services;
  const { job, runStamp } = waiting;
  const shown = waitingJson(services, waiting, state.job(job)?.owner ?? '');
  return propose(writes, { type: 'stopRun', nowNs: wallNsOf(nowMs()), job, runStamp }, () => ({ refuse }) => {
    const respond = (): void => {
      const running = awaitsEnd ? state.openExecutions(job).find((one) => one.runStamp === runStamp) : undefined;
      if (running === undefined) call.json(awaitsEnd ? 200 : 202, shown);
      else
        call.onAborted(
          writes.stop(running, true, (outcome) => {
            if (outcome.ok || outcome.failure.code === 'execution_ended') respond();
            else refuse(outcome.failure);
          }),
        );
    };
    respond();
  });
}

const stopExecution = route('POST /v1/jobs/:job/executions/:execution/stop', {
  id: 'stopExecution',
  tag: 'executions',
  summary: 'Stop an execution, or cancel its pending retry. With the id of a run, also stop a run that still waits.',
  access: 'runner of the job',
  isQueryStrict: true,
  query: { wait: { ...flag, description: 'Respond only when the execution has ended.' } },
  answers: {
    200: ['With `wait`: the finished execution, or the run that waited.', stoppedSchema],
    202: ['The execution, which is being stopped, or the run that waited.', stoppedSchema],
  },
  errors: [
    ...(['query_invalid', 'job_not_found', 'execution_not_found', 'execution_ended', 'servers_too_old'] as const),
    ...writeCodes,
  ],
  handle({ path, query, call }, services: Pick<Services, 'state' | 'rules' | 'writes' | 'nowMs'>) {
    const { state, writes } = services;
    const waiting = findWaitingRun(state, path);
    if (waiting !== undefined) return stopWaitingRun(services, waiting, call, query.wait === true);
    const execution = findExecution(services, path);
    const awaitsEnd = query.wait === true;
    // The executions of a deleted job are removed when they end. In that case, the response contains the execution as it
    // was before.
    const endsWithJob = state.job(execution.job) === undefined ? execution : undefined;
    return ({ whenDone }) => {
      const stopped = whenDone(() => {
        const ended = storedExecution(state, path) ?? endsWithJob ?? refuseExecution(path);
        return () => call.json(awaitsEnd ? 200 : 202, executionJson(datesFrom(services)(ended), state.output(ended)));
      });
      call.onAborted(writes.stop(execution, awaitsEnd, stopped));
    };
  },
});

const deleteExecutions = route('DELETE /v1/jobs/:job/executions', {
  id: 'deleteExecutionsByJob',
  tag: 'executions',
  summary: 'Delete the executions and counters of a job.',
  access: 'operator of the job',
  answers: { 200: ['The job.', reference('Job')] },
  emptyErrors: ['job_not_found', ...writeCodes],
  handle({ path, call }, services: Pick<Services, 'state' | 'writes' | 'secrets'>) {
    const { name } = findJob(services, path.job);
    return ({ whenDone }) =>
      services.writes.deleteExecutions(
        name,
        whenDone((job) => () => call.json(200, shownJob(services, job))),
      );
  },
});

const listedParameters = {
  state: {
    ...oneOf(executionStates),
    description: 'Only executions in this state. Default: all that have started.',
  },
  job: { ...text, description: 'Only executions of this job.' },
  node: { ...text, description: 'Only executions on this node; requires state=running.' },
  owner: {
    ...text,
    description: 'Only executions of jobs of this owner; requires state=running or state=waiting.',
  },
  _order: {
    ...oneOf(['ASC', 'DESC']),
    isUnchecked: true,
    description: 'ASC sorts by start time, oldest first; requires state=running.',
  },
  from: {
    ...localTime,
    description:
      'Only executions that ended at this time or later: a time in RFC 3339, the last `22:00` in the time zone of the cluster, or a period before now, such as `12h`. With state=late, the time of the launch counts; with state=missed or state=skipped, the last due time.',
  },
  to: { ...localTime, description: 'The same for the end of the period.' },
  ...pageWithin(runLimits.listedLaunches),
};

interface ExecutionsQuery extends Omit<RecentQuery, keyof TimeRange>, TimeRange {
  /** The state of the executions to list. Null for all executions that have begun. */
  readonly state: ExecutionState | null;
  /** The node whose executions are listed. Null for all nodes. */
  readonly node: string | null;
  /** Only jobs of this owner. Null for all jobs. */
  readonly owner: string | null;
  /** True if the oldest execution comes first. */
  readonly isOldestFirst: boolean;
  readonly end: number;
  readonly prefix: string;
}

type Reads = Pick<Services, 'state' | 'rules' | 'activeWork' | 'jobIndex' | 'nowMs' | 'after'>;

/**
 * Running and late executions are ordered by their launch, and finished ones by their end. Launches that were missed or
 * skipped are ordered by their last due time.
 */
const listAllExecutions = route('GET /v1/executions', {
  id: 'getExecutions',
  tag: 'executions',
  summary:
    'List executions of all jobs, newest first. With state=missed or state=skipped, list runs that did not start.',
  access: 'viewer of the asked job, or of theirs',
  isQueryStrict: true,
  query: listedParameters,
  answers: {
    200: [
      `One page of the list. Without \`_end\`, the page has up to ${runListLimits.executionsPerPage} entries.`,
      listOf({ oneOf: [reference('RecentExecution'), reference('UnrunLaunch'), reference('WaitingExecution')] }),
    ],
  },
  errors: ['query_invalid', 'job_not_found'],
  handle({ query, caller, call }, services: Reads) {
    const asked = executionsQuery(services, query, caller);
    const { state, job } = asked;
    if (job !== null) findJob(services, job);
    return () => {
      if (state === 'missed' || state === 'skipped') {
        const { total, records } = services.state.recentNotes(state, asked);
        answerList(call, services, total, textsOf(records, noteJson));
      } else if (state === 'waiting') {
        answerWaiting(call, services, asked);
      } else if (state === 'late' || state === 'lost') {
        const { total, records } =
          state === 'late' ? services.state.recentLates(asked) : services.state.recentLosses(asked);
        answerExecutions(call, services, total, records, job);
      } else {
        answerBegun(call, services, asked, state);
      }
    };
  },
});

function executionsQuery(
  services: Pick<Services, 'rules' | 'nowMs'>,
  { state, job, node, owner, from, to, _order, _start: start = 0, _end }: QueryValues<typeof listedParameters>,
  caller: Caller | null,
): ExecutionsQuery {
  if (node !== undefined && state !== 'running') reject('node', '`node` can only be used with state=running');
  if (owner !== undefined && state !== 'running' && state !== 'waiting')
    reject('owner', '`owner` can only be used with state=running or state=waiting');
  const isOldestFirst = _order === 'ASC';
  if (isOldestFirst && state !== 'running') reject('_order', '_order=ASC can only be used with state=running');
  const isAboutPast = state !== 'running' && state !== 'waiting';
  if (from !== undefined && !isAboutPast) reject('from', '`from` can only be used for runs that have ended');
  if (to !== undefined && !isAboutPast) reject('to', '`to` can only be used for runs that have ended');
  const [fromMs, toMs] = [
    from === undefined ? null : readPastTime(services, 'from', from),
    to === undefined ? null : readPastTime(services, 'to', to),
  ];
  if (fromMs !== null && toMs !== null && fromMs >= toMs) reject('from', '`from` must be before `to`');
  return {
    state: state ?? null,
    fromMs,
    toMs,
    job: job === undefined ? null : jobName(job),
    node: node ?? null,
    owner: owner ?? null,
    isOldestFirst,
    start,
    end: Math.min(_end ?? start + runListLimits.executionsPerPage, runLimits.listedLaunches),
    prefix: job === undefined ? (caller?.jobs ?? '') : '',
  };
}

function answerWaiting(call: Call, services: Reads, { job, owner, start, end, prefix }: ExecutionsQuery): void {
  const { activeWork, jobIndex } = services;
  jobIndex((jobs) => {
    const ownerOf = (name: JobName): string => jobs.find(name)?.owner ?? '';
    const isWanted = (one: { readonly job: JobName }): boolean =>
      one.job.startsWith(prefix) && (owner === null || ownerOf(one.job) === owner);
    activeWork.held(job, (held) => {
      activeWork.waiting(job, (work) => {
        const rows = [
          ...held.filter(isWanted).map((each) => () => heldJson(each, heldTimes(services, each), ownerOf(each.job))),
          ...work.filter(isWanted).map((each) => () => waitingJson(services, each, ownerOf(each.job))),
        ];
        const shown = textsOf(rows.slice(start, end), (text) => text());
        answerList(call, services, rows.length, shown);
      });
    });
  });
}

/** Responds with executions that have begun, either all or only those in one state. */
function answerBegun(
  call: Call,
  services: Reads,
  asked: ExecutionsQuery,
  state: 'running' | 'succeeded' | 'failed' | null,
): void {
  const { job, node, owner, fromMs, toMs } = asked;
  if (state === 'succeeded' || state === 'failed' || fromMs !== null || toMs !== null) {
    answerWithEnded(call, services, asked, [], state);
    return;
  }
  const { activeWork, jobIndex } = services;
  activeWork.executions(job, (executions) => {
    const prefix = call.caller?.jobs ?? '';
    const open = executions.filter((one) => (node === null || one.node === node) && one.job.startsWith(prefix));
    if (asked.isOldestFirst) open.reverse();
    if (owner === null) answerWithEnded(call, services, asked, open, state);
    else {
      jobIndex((jobs) => {
        const theirs = open.filter((one) => jobs.find(one.job)?.owner === owner);
        answerWithEnded(call, services, asked, theirs, state);
      });
    }
  });
}

/** Responds with the running executions in `open`, followed by executions that have ended. */
function answerWithEnded(
  call: Call,
  services: Reads,
  { job, start, end, prefix, fromMs, toMs }: ExecutionsQuery,
  open: readonly ExecutionRecord[],
  state: 'running' | 'succeeded' | 'failed' | null,
): void {
  const answer = (ended: readonly ExecutionRecord[]): void =>
    answerExecutions(call, services, open.length + ended.length, [...open, ...ended].slice(start, end), job);
  // Reads one more execution than requested, to find out whether there are further pages.
  const count = job === null ? end + 1 - open.length : runLimits.listedLaunches;
  if (state === 'running' || count <= 0) {
    answer([]);
    return;
  }
  const results = state === null ? endStates : [state];
  findEndedLast(services, { count, results, job, prefix, fromMs, toMs }, answer);
}

const answerExecutions = (
  call: Call,
  services: Reads,
  total: number,
  records: readonly ExecutionRecord[],
  job: ExecutionsQuery['job'],
): void => answerList(call, services, total, textsOf(records, recentExecutions(services, job)));

/**
 * Formats executions for lists that contain the executions of all jobs. If the list only contains one job, each execution
 * also names the run that has repeated it.
 */
export function recentExecutions(
  services: Pick<Services, 'state' | 'rules' | 'nowMs'>,
  job: JobName | null = null,
): (record: ExecutionRecord) => string {
  const { state } = services;
  const usual = usualDurations(state);
  const nextAttempt = nextAttemptMembers(services);
  const withDates = datesFrom(services);
  const repetitions = job === null ? null : new Repetitions(services, job);
  return (record) => {
    const { cause, scheduledAtMs, outcome } = record;
    const late = isLateExecution(record) ? `,"late_ms":${latenessNs(record) / 1_000_000n}` : '';
    const usually =
      outcome === 'running' ? `,"usual_ms":${usual(record.job)}${ownerMember(state.listedJob(record.job)?.owner)}` : '';
    const members = `${runMembers(services, record)},"state":"${stateOf(record)}","cause":"${cause}","scheduled_at":${timeJson(scheduledAtMs)}${droppedMember(record)}`;
    return recentExecutionJson(
      withDates(record),
      `${members}${late}${usually}${resultMembers(record)}${errorMembers(state, record)}${nextAttempt(record)}${repetitions?.member(scheduledAtMs, record.runStamp) ?? ''}`,
    );
  };
}

function* textsOf<Value>(records: readonly Value[], text: (record: Value) => string): Generator<string> {
  for (const record of records) yield text(record);
}

const noteJson = (note: RunNote): string => `{"job_name":${jsonString(note.job)}${noteMembers(note)}}`;

/** An additional JSON member with a comma in front of it. Empty if the job has no owner. */
const ownerMember = (owner = ''): string => (owner === '' ? '' : `,"owner":${jsonString(owner)}`);

const heldJson = ({ job, dueAtMs, reason }: HeldRun, { due, launches }: HeldTimes, owner: string): string =>
  `{"job_name":${jsonString(job)},"state":"waiting","scheduled_at":${timeJson(dueAtMs)},"due_at":${timeJson(dueAtMs)}` +
  `,"attempt":1,"due_times":${due},"launches":${launches},"reason":${jsonString(reason)}${ownerMember(owner)}}`;

/** An attempt that can't start yet. `owner` is the owner of its job. */
export function waitingJson(
  services: Pick<Services, 'state' | 'rules' | 'nowMs'>,
  work: UnplacedWork,
  owner: string,
): string {
  const { job, scheduledAtMs, dueAtMs, node, attempt } = work;
  const where = node === null ? '' : `,"node_name":${jsonString(node)}`;
  const next = shownAttempt(services, work);
  const attempts = next === null ? '' : `,"attempts":${next.attempts}`;
  const why = next?.text ?? waitReasonOf(work, services.nowMs());
  return (
    `{"job_name":${jsonString(job)},"state":"waiting","scheduled_at":${timeJson(scheduledAtMs)},"due_at":${timeJson(dueAtMs)}` +
    `,"attempt":${attempt}${attempts},"run":"${runId(work.runStamp)}"${where},"reason":${jsonString(why)}${ownerMember(owner)}}`
  );
}

export const executionRoutes = [
  listExecutions,
  deleteExecutions,
  getExecution,
  getOutput,
  stopExecution,
  listAllExecutions,
];

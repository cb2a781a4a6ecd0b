import { oncePerKey } from '../../../src/common/caches.ts';
import { mapInSlices, runInSlices, type TimeSliced } from '../../../src/common/time-slices.ts';
import {
  type AttemptId,
  type Instant,
  type JobName,
  jobName,
  type Stamp,
  wallNsOf,
} from '../../../src/common/units.ts';
import {
  count,
  either,
  flag,
  listOf,
  oneOf,
  text,
  unchecked,
  type ValueOf,
} from '../../../src/encoding/json-schema.ts';
import { isJobOrInstanceName } from '../../../src/state/jobs/definition/job-rules.ts';
import { readInstanceNames } from '../../../src/state/jobs/instances/instance-reads.ts';
import { isInstanceOn, jobOfInstance } from '../../../src/state/jobs/instances/names.ts';
import type { RecentPage } from '../../../src/state/machine/reads.ts';
import type { StateReads } from '../../../src/state/machine/state-reader.ts';
import { isFirstAttempt } from '../../../src/state/runs/launch/launch-rules.ts';
import { runLimits } from '../../../src/state/runs/limits.ts';
import { waitingAttemptsOfRun } from '../../../src/state/runs/planned/find-plan.ts';
import { findMissedKey } from '../../../src/state/runs/planned/missed-key.ts';
import { readSleepers } from '../../../src/state/runs/planned/unopened-plans.ts';
import type { AttemptRecord, UnplacedWork } from '../../../src/state/runs/records.ts';
import { endStates, lastAttempts } from '../../../src/state/runs/results/run-results.ts';
import { stampOfRunId } from '../../../src/state/runs/runs.ts';
import { isEarlier } from '../../../src/state/runs/storage/attempt-reads.ts';
import type { Caller } from '../access/authentication.ts';
import { jobSchema } from '../jobs/job-schemas.ts';
import { isWithheld, outputFor } from '../outputs/output-reader.ts';
import { noteRepetitionsOf } from '../reruns/repetitions.ts';
import type { Call } from '../server/call.ts';
import { writeCodes } from '../server/documentation.ts';
import { mapLazily } from '../server/long-answers.ts';
import { localTime, order, pageWithin, parseLenientInteger, readPastTime } from '../server/query.ts';
import { refuse, reject } from '../server/refusals.ts';
import { propose, type QueryValues, type Reply, type Responder, route } from '../server/route.ts';
import { findJobOrInstance, type Services, shownJob } from '../server/services.ts';
import {
  attemptJson,
  datesFrom,
  heldJson,
  listedAttemptJson,
  NO_OUTPUT,
  recentAttempts,
  waitingJson,
  withActions,
} from './attempt-json.ts';
import {
  attemptSchema,
  listedAttemptSchema,
  recentAttemptSchema,
  unrunLaunchSchema,
  waitingAttemptSchema,
} from './attempt-schemas.ts';
import { deleteHistory } from './delete-history.ts';
import { findEndedLast } from './ended-last.ts';
import { notedJson } from './launches.ts';
import { runListLimits } from './limits.ts';
import { runOf } from './run-members.ts';
import { attemptStateNames } from './run-schemas.ts';
import { heldTimes } from './running.ts';

export const limits = {
  /** Number of attempts that `latest` selects. Commands show up to five, which needn't have started in this order. */
  latestAttempts: 20,
  /**
   * Maximum total size of the outputs in one list of attempts, in bytes. This is enough for 100 outputs of the
   * default maximum size.
   */
  listedOutputBytes: 32 << 20,
} as const;

/**
 * Matches every possible ID of an attempt. The length is limited because the database limits the length of its keys.
 */
const possibleId = /^[0-9]{1,19}-[^\0]{0,256}$/;

type Order = (a: AttemptRecord, b: AttemptRecord) => number;

/** As in Dkron, any other value of `_sort` results in an empty list. */
const orders: ReadonlyMap<string, Order> = new Map<string, Order>([
  // Without `_sort`, attempts keep the order in which they are stored: by launch, then by node.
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

const listAttempts = route('GET /v1/jobs/:job/executions', {
  id: 'listExecutionsByJob',
  tag: 'executions',
  summary:
    "List the stored attempts of a job, with times in the job's time zone. With `per_node`, the latest one of each node.",
  access: 'viewer of the job',
  query: {
    ...unchecked({
      ...order('id', 'started_at', 'finished_at', 'attempt'),
      output_size_limit: {
        ...count,
        description: 'Maximum number of bytes of output per attempt; the end of the output is returned.',
      },
      _start: { ...count, description: 'Number of attempts to skip. There is no `_end`: the rest is returned.' },
    }),
    latest: { ...flag, description: `Only the latest ${limits.latestAttempts} attempts, and all that are running.` },
    ...withRun,
  },
  answers: { 200: ['The attempts, newest first.', listOf(listedAttemptSchema)] },
  emptyErrors: ['job_not_found'],
  handle({ path, query, caller }, services: Pick<Services, 'state' | 'rules' | 'after'>) {
    const { state, rules } = services;
    const name = jobName(path.job);
    // The running attempts of a deleted job are still listed.
    const hasRunning =
      isJobOrInstanceName(name) && state.job(name) === undefined && state.openAttempts(name).length > 0;
    const job = hasRunning ? { name, timezone: '' } : findJobOrInstance(services, name);
    const order = orders.get(query._sort ?? '');
    const limit = /^\+?[0-9]+$/.test(query.output_size_limit ?? '') ? Number(query.output_size_limit) : Infinity;
    const offset = (at: Instant): number => rules.offsetSeconds(job.timezone, at);
    const withDates = datesFrom(services);
    // Dkron always returns all executions, and its web interface shows them on a single page, although it requests only
    // 25. So `_end` is ignored. A program that requests further pages gets an empty one after the last attempt.
    const skipped = Math.max(0, parseLenientInteger(query._start ?? ''));
    const items = function* (attempts: readonly AttemptRecord[]) {
      let leftBytes: number = limits.listedOutputBytes;
      for (const attempt of attempts.slice(skipped)) {
        const shownBytes = isWithheld(caller, attempt) ? state.output(attempt).length : attempt.outputBytes;
        const bytes = Math.min(shownBytes, limit, leftBytes);
        leftBytes -= bytes;
        const output = bytes === 0 ? NO_OUTPUT : outputFor(state, caller, attempt);
        // If the client reads slowly, the output may have been deleted in the meantime. Such an attempt is left out.
        if (bytes > 0 && output.length === 0) continue;
        const run = query.run ? runOf(services, attempt) : null;
        yield listedAttemptJson(withDates(attempt), output, bytes, offset, run);
      }
    };
    if (order === undefined) return ({ answerEach }) => answerEach([], 0);
    return ({ answerEach }) =>
      runInSlices(readListedAttempts(state, job.name, query.latest === true), services.after, (attempts) => {
        // The sort is stable, so attempts with the same value remain in the order in which they are stored. The whole
        // list is then reversed, as in Dkron.
        const shown = attempts.filter(({ wiped }) => !wiped).sort(order);
        if ((query._order ?? 'DESC') === 'DESC') shown.reverse();
        answerEach(items(shown), shown.length);
      });
  },
});

/** Number of instances whose attempts are read in one slice. */
const INSTANCES_PER_SLICE = 200;

/** For a job with `per_node`, these are the latest attempt on each node, and all that are running. */
function* readListedAttempts(state: StateReads, job: JobName, isLatest: boolean): TimeSliced<readonly AttemptRecord[]> {
  if (state.get('perNodeJobs', job) === undefined)
    return isLatest ? readLatestAttempts(state, job) : state.attemptsOfJob(job);
  const names = yield* readInstanceNames(state, job);
  const ofInstances = yield* mapInSlices(names, INSTANCES_PER_SLICE, (name) => {
    const running = state.openAttempts(name);
    return running.length > 0 ? running : state.lastAttemptsOfJob(name, 1);
  });
  return ofInstances.flat().sort((a, b) => (isEarlier(a, b) ? -1 : 1));
}

function readLatestAttempts(state: StateReads, job: JobName): readonly AttemptRecord[] {
  const ended = state.lastAttemptsOfJob(job, limits.latestAttempts).filter((one) => one.state.result !== 'running');
  return [...ended, ...state.openAttempts(job)].sort((a, b) => (isEarlier(a, b) ? -1 : 1));
}

const getAttempt = route('GET /v1/jobs/:job/executions/:execution', {
  id: 'showExecutionByID',
  tag: 'executions',
  summary: 'Get an attempt with its complete output.',
  access: 'viewer of the job',
  query: withRun,
  answers: { 200: ['The attempt.', attemptSchema] },
  emptyErrors: ['job_not_found', 'execution_not_found'],
  handle({ path, query, caller }, services: Pick<Services, 'state' | 'rules'>) {
    const attempt = findAttemptById(services, path);
    if (attempt.wiped) refuseAttempt(path);
    const processors = services.state.job(attempt.job)?.processors;
    const run = query.run ? runOf(services, attempt) : null;
    const output = outputFor(services.state, caller, attempt);
    return attemptJson(datesFrom(services)(attempt), output, processors, run);
  },
});

interface AttemptPath {
  readonly job: string;
  readonly execution: string;
}

/**
 * Returns the attempt with the ID in the path. If this is the ID of a run, returns the last attempt of the run. If the
 * run has several last attempts, because it ran on several nodes, it's unclear which of them is meant.
 */
export function attemptInPath(state: StateReads, path: AttemptPath): AttemptRecord | undefined {
  if (!isJobOrInstanceName(path.job)) return undefined;
  const job = jobName(path.job);
  if (possibleId.test(path.execution)) return state.attempt(job, path.execution as AttemptId);
  const runStamp = stampOfRunId(path.execution);
  if (runStamp === null) return undefined;
  const last = lastAttempts(state.run({ job: ownerOfRun(state, job, runStamp), runStamp })?.allAttempts ?? []);
  return last.length === 1 ? last[0] : undefined;
}

/** The ID of a run shows to which instance of a job with `per_node` it belongs. */
function ownerOfRun(state: StateReads, job: JobName, runStamp: Stamp): JobName {
  const owner = state.get('perNodeJobs', job) === undefined ? undefined : state.jobOfRun(runStamp);
  return owner != null && jobOfInstance(owner) === job ? owner : job;
}

/** Returns the attempt that a request names. If it doesn't exist, the request is refused. */
export function findAttemptById(services: Pick<Services, 'state'>, path: AttemptPath): AttemptRecord {
  const attempt = attemptInPath(services.state, path);
  // The running attempts of a deleted job can still be found. So the job is only needed for the error.
  if (attempt === undefined) findJobOrInstance(services, path.job);
  return attempt ?? refuseAttempt(path);
}

const refuseAttempt = ({ job, execution }: AttemptPath): never =>
  refuse('execution_not_found', `job ${job} has no attempt ${execution}`);

export const stoppedSchema = either(attemptSchema, waitingAttemptSchema);

/**
 * If the path contains the ID of a run that can't be stopped like a single attempt, returns an attempt that still
 * waits. This is a run that has not started on all its nodes, or that is retried on several ones.
 */
function findWaitingRun(state: StateReads, path: AttemptPath): UnplacedWork | undefined {
  const runStamp = possibleId.test(path.execution) ? null : stampOfRunId(path.execution);
  if (runStamp === null || !isJobOrInstanceName(path.job)) return undefined;
  const waiting = waitingAttemptsOfRun(state, { job: ownerOfRun(state, jobName(path.job), runStamp), runStamp });
  return (
    waiting.find(({ reason }) => isFirstAttempt(reason)) ??
    (attemptInPath(state, path) === undefined ? waiting[0] : undefined)
  );
}

/** Stops the run on all nodes. With `awaitsEnd`, responds when it has also ended where it was already running. */
function stopWaitingRun(
  services: Pick<Services, 'state' | 'rules' | 'writes' | 'nowMs'>,
  waiting: UnplacedWork,
  call: Call,
  awaitsEnd: boolean,
): Reply<ValueOf<typeof stoppedSchema>> {
  const { state, writes, nowMs } = services;
  const { job, runStamp } = waiting;
  const shown = waitingJson(services, waiting, state.job(job)?.owner ?? '');
  return propose(writes, { type: 'stopRun', nowNs: wallNsOf(nowMs()), job, runStamp }, () => ({ answer, refuse }) => {
    const respond = (): void => {
      const running = awaitsEnd ? state.openAttempts(job).find((one) => one.runStamp === runStamp) : undefined;
      if (running === undefined) answer(shown, { status: awaitsEnd ? 200 : 202 });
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
  summary: 'Stop an attempt, or cancel its pending retry. With the id of a run, also stop a run that still waits.',
  access: 'runner of the job',
  query: { wait: { ...flag, description: 'Respond only when the attempt has ended.' } },
  answers: {
    200: ['With `wait`: the finished attempt, or the run that waited.', stoppedSchema],
    202: ['The attempt, which is being stopped, or the run that waited.', stoppedSchema],
  },
  errors: [
    ...(['query_invalid', 'job_not_found', 'execution_not_found', 'execution_ended', 'servers_too_old'] as const),
    ...writeCodes,
  ],
  handle({ path, query, call }, services: Pick<Services, 'state' | 'rules' | 'writes' | 'nowMs'>) {
    const { state, writes } = services;
    const awaitsEnd = query.wait === true;
    const waiting = findWaitingRun(state, path);
    if (waiting !== undefined) return stopWaitingRun(services, waiting, call, awaitsEnd);
    const attempt = findAttemptById(services, path);
    // The attempts of a deleted job are removed when they end. In that case, the response contains the attempt as it
    // was before.
    const endsWithJob = state.job(attempt.job) === undefined ? attempt : undefined;
    return ({ whenDone }) => {
      const stopped = whenDone(() => {
        const ended = attemptInPath(state, path) ?? endsWithJob ?? refuseAttempt(path);
        const shown = attemptJson(datesFrom(services)(ended), state.output(ended));
        return ({ answer }) => answer(shown, { status: awaitsEnd ? 200 : 202 });
      });
      call.onAborted(writes.stop(attempt, awaitsEnd, stopped));
    };
  },
});

const deleteExecutions = route('DELETE /v1/jobs/:job/executions', {
  id: 'deleteExecutionsByJob',
  tag: 'executions',
  summary: 'Delete the attempts and counters of a job.',
  access: 'operator of the job',
  answers: { 200: ['The job.', jobSchema] },
  emptyErrors: ['job_not_found', ...writeCodes],
  handle({ path, call }, services: Pick<Services, 'state' | 'writes' | 'secrets' | 'after'>) {
    const { name } = findJobOrInstance(services, path.job);
    return ({ whenDone }) =>
      deleteHistory(
        services,
        name,
        whenDone(() => {
          const job = findJobOrInstance(services, name);
          return () => call.json(200, shownJob(services, job));
        }),
      );
  },
});

const listedParameters = {
  state: {
    ...oneOf(attemptStateNames),
    description: 'Only attempts in this state. Default: all that have started.',
  },
  job: { ...text, description: 'Only attempts of this job.' },
  node: {
    ...text,
    description: 'Only attempts that run on this node, or wait for it; requires state=running or state=waiting.',
  },
  owner: {
    ...text,
    description: 'Only attempts of jobs of this owner; requires state=running or state=waiting.',
  },
  _order: {
    ...oneOf(['ASC', 'DESC']),
    isUnchecked: true,
    description: 'ASC sorts by start time, oldest first; requires state=running.',
  },
  from: {
    ...localTime,
    description:
      'Only attempts that ended at this time or later: a time in RFC 3339, the last `22:00` in the time zone of the cluster, or a period before now, such as `12h`. With state=late, the time of the run counts; with state=missed or state=skipped, the last due time.',
  },
  to: { ...localTime, description: 'The same for the end of the period.' },
  ...pageWithin(runLimits.listedLaunches),
};

type AttemptsQuery = ReturnType<typeof attemptsQuery>;

const listSchema = listOf(either(recentAttemptSchema, unrunLaunchSchema, waitingAttemptSchema));
type AnswerEach = Responder<ValueOf<typeof listSchema>>['answerEach'];

type Reads = Pick<Services, 'cluster' | 'state' | 'rules' | 'activeWork' | 'jobIndex' | 'nowMs' | 'after'>;

/**
 * Running and late attempts are ordered by their launch, and finished ones by their end. Launches that were missed or
 * skipped are ordered by their last due time.
 */
const listAllAttempts = route('GET /v1/executions', {
  id: 'getExecutions',
  tag: 'executions',
  summary: 'List attempts of all jobs, newest first. With state=missed or state=skipped, list runs that did not start.',
  access: 'viewer of the asked job, or of theirs',
  query: listedParameters,
  answers: {
    200: [
      `One page of the list. Without \`_end\`, the page has up to ${runListLimits.attemptsPerPage} entries.`,
      listSchema,
    ],
  },
  errors: ['query_invalid', 'job_not_found'],
  handle({ query, caller }, services: Reads) {
    const asked = attemptsQuery(services, query, caller);
    const { state, job } = asked;
    if (job !== null) findJobOrInstance(services, job);
    return ({ answerEach }) => {
      const answer = ({ total, records }: RecentPage<AttemptRecord>): void => {
        const toJson = recentAttempts(services, job);
        answerEach(
          mapLazily(records, (record) => withActions(caller, toJson(record))),
          total,
        );
      };
      if (state === 'missed' || state === 'skipped') {
        const { total, records } = services.state.recentNotes(state, asked);
        const repetitionsOf = oncePerKey((name: JobName) => noteRepetitionsOf(services, name));
        answerEach(
          mapLazily(records, (note) => ({
            job_name: note.job,
            ...notedJson(note),
            key: findMissedKey(services.state, note),
            ...(job !== null && repetitionsOf(note.job)(note)),
          })),
          total,
        );
      } else if (state === 'waiting') answerWaiting(answerEach, services, caller, asked);
      else if (state === 'late') answer(services.state.recentLates(asked));
      else if (state === 'lost') answer(services.state.recentLosses(asked));
      else findBegun(services, asked, state, answer);
    };
  },
});

function attemptsQuery(
  services: Pick<Services, 'rules' | 'nowMs'>,
  { state, job, node, owner, from, to, _order, _start: start = 0, _end }: QueryValues<typeof listedParameters>,
  caller: Caller | null,
) {
  if (node !== undefined && state !== 'running' && state !== 'waiting')
    reject('node', '`node` can only be used with state=running or state=waiting');
  if (owner !== undefined && state !== 'running' && state !== 'waiting')
    reject('owner', '`owner` can only be used with state=running or state=waiting');
  const isOldestFirst = _order === 'ASC';
  if (isOldestFirst && state !== 'running') reject('_order', '_order=ASC can only be used with state=running');
  const isAboutPast = state !== 'running' && state !== 'waiting';
  if (from !== undefined && !isAboutPast) reject('from', '`from` can only be used for runs that have ended');
  if (to !== undefined && !isAboutPast) reject('to', '`to` can only be used for runs that have ended');
  const fromMs = from === undefined ? null : readPastTime(services, 'from', from);
  const toMs = to === undefined ? null : readPastTime(services, 'to', to);
  if (fromMs !== null && toMs !== null && fromMs >= toMs) reject('from', '`from` must be before `to`');
  return {
    state,
    fromMs,
    toMs,
    job: job === undefined ? null : jobName(job),
    node,
    owner,
    isOldestFirst,
    start,
    end: Math.min(_end ?? start + runListLimits.attemptsPerPage, runLimits.listedLaunches),
    prefix: job === undefined ? (caller?.jobs ?? '') : '',
  };
}

function answerWaiting(
  answerEach: AnswerEach,
  services: Reads,
  caller: Caller | null,
  { job, node, owner, start, end, prefix }: AttemptsQuery,
): void {
  const { state, activeWork, jobIndex, after } = services;
  jobIndex((jobs) => {
    const ownerOf = (name: JobName): string => jobs.find(name)?.owner ?? '';
    const isWanted = (one: { readonly job: JobName; readonly node?: string | null }): boolean =>
      one.job.startsWith(prefix) &&
      (owner === undefined || ownerOf(one.job) === owner) &&
      (node === undefined || one.node === node || isInstanceOn(one.job, node));
    const isAsked = (name: JobName): boolean => job === null || job === name || job === jobOfInstance(name);
    const rowOf = (each: UnplacedWork) => () => waitingJson(services, each, ownerOf(each.job));
    activeWork.held(job, (held) => {
      activeWork.waiting(job, (work) => {
        const rows = [
          ...held.filter(isWanted).map((each) => () => heldJson(each, heldTimes(services, each), ownerOf(each.job))),
          ...work.filter(isWanted).map(rowOf),
        ];
        const rest = { start: Math.max(0, start - rows.length), end: end - rows.length };
        const sleepers = readSleepers(state, (name) => isAsked(name) && isWanted({ job: name }), rest);
        runInSlices(sleepers, after, ({ total, retries }) => {
          const page = [...rows.slice(start, end), ...retries.map(rowOf)];
          // A client that requests pages up to the total would be refused beyond the limit.
          const listed = Math.min(rows.length + total, Math.max(rows.length, runLimits.listedLaunches));
          answerEach(
            mapLazily(page, (row) => withActions(caller, row())),
            listed,
          );
        });
      });
    });
  });
}

/** Finds attempts that have begun, either all or only those in one state. Running ones come first. */
function findBegun(
  services: Reads,
  asked: AttemptsQuery,
  state: 'running' | 'succeeded' | 'failed' | undefined,
  done: (page: RecentPage<AttemptRecord>) => void,
): void {
  const { job, start, end, prefix, fromMs, toMs } = asked;
  const addEnded = (running: readonly AttemptRecord[]): void => {
    const finish = (ended: readonly AttemptRecord[]): void =>
      done({ total: running.length + ended.length, records: [...running, ...ended].slice(start, end) });
    // Reads one more attempt than requested, to find out whether there are further pages.
    const count = job === null ? end + 1 - running.length : runLimits.listedLaunches;
    if (state === 'running' || count <= 0) finish([]);
    else findEndedLast(services, { count, results: state ? [state] : endStates, job, prefix, fromMs, toMs }, finish);
  };
  if (state === 'succeeded' || state === 'failed' || fromMs !== null || toMs !== null) addEnded([]);
  else findRunning(services, asked, addEnded);
}

function findRunning(
  { activeWork, jobIndex }: Reads,
  { job, node, owner, prefix, isOldestFirst }: AttemptsQuery,
  done: (running: readonly AttemptRecord[]) => void,
): void {
  activeWork.attempts(job, (attempts) => {
    const running = attempts.filter((one) => (node === undefined || one.node === node) && one.job.startsWith(prefix));
    if (isOldestFirst) running.reverse();
    if (owner === undefined) done(running);
    else jobIndex((jobs) => done(running.filter((one) => jobs.find(one.job)?.owner === owner)));
  });
}

export const attemptRoutes = [listAttempts, deleteExecutions, getAttempt, stopExecution, listAllAttempts];

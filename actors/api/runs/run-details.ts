import type { JobName, Stamp } from '../../../src/common/units.ts';
import {
  count,
  either,
  flag,
  listOf,
  objectOf,
  oneOf,
  optional,
  stringMap,
  text,
  time,
  type ValueOf,
} from '../../../src/encoding/json-schema.ts';
import { configKeys } from '../../../src/state/jobs/executor-keys.ts';
import { readFailure } from '../../../src/state/problems/stored-failure.ts';
import { reasonText } from '../../../src/state/runs/explanations/reason-texts.ts';
import { purposeOf } from '../../../src/state/runs/launch/purposes.ts';
import { reasonOfAbsence } from '../../../src/state/runs/reasons/reasons.ts';
import type { AttemptRecord, RunRef } from '../../../src/state/runs/records.ts';
import { hasSucceeded, lastAttempts } from '../../../src/state/runs/results/run-results.ts';
import { isTrialRun, runId, stampOfRunId } from '../../../src/state/runs/runs.ts';
import { actionsOfRun, runActions } from '../access/actions.ts';
import { type Caller, mayAccessJob } from '../access/authentication.ts';
import { changesOf } from '../jobs/job-changes.ts';
import { failedNodesOf } from '../reruns/failed-nodes.ts';
import { repeatedBy, shownRepetition } from '../reruns/repetitions.ts';
import { timeOf } from '../server/answers.ts';
import type { Call } from '../server/call.ts';
import { describeError } from '../server/errors.ts';
import type { Query } from '../server/query.ts';
import { refuse, reject } from '../server/refusals.ts';
import { type Responder, route } from '../server/route.ts';
import type { Services } from '../server/services.ts';
import { recentAttempts, waitingJson } from './attempt-json.ts';
import { recentAttemptSchema, waitingAttemptSchema } from './attempt-schemas.ts';
import { awaitCausedSteps, type Caused, causedSchema, chainParameter } from './caused-steps.ts';
import { triggerOf } from './run-members.ts';
import { trigger } from './run-schemas.ts';
import { JobTimes } from './why/read-situation.ts';
import { type RunSituation, whyOutcomes } from './why/situation.ts';
import { reachVerdict } from './why/verdict.ts';
import { waitTexts } from './why/wait-texts.ts';

export const runNotFound = describeError('run_not_found', 404, 'The run does not exist, or is no longer stored.');

const runProperties = {
  run: { ...text, description: 'Id of the run.' },
  job: text,
  scheduled_at: {
    ...time,
    description: 'When the run was due. For a rerun: the due time of the run that it repeats.',
  },
  work_id: optional({
    ...text,
    description: 'Distinguishes the work of this run from other work with the same time, as `id` does in a rerun.',
  }),
  trigger,
  trial: { ...flag, description: 'Whether the run had a different command or environment than the job.' },
  state: oneOf(whyOutcomes),
  answer: { ...text, description: 'What happened to the run, in one sentence.' },
  late_result: optional({
    ...text,
    description: 'If a late report has changed the result: whether the children of the job have run.',
  }),
  absence: optional({ ...text, description: 'Names the nodes that the run has left out because they were away.' }),
  waited: optional({ ...text, description: 'What a scheduled run waited for. Omitted if it started on time.' }),
  attempts: {
    ...listOf(either(recentAttemptSchema, waitingAttemptSchema)),
    description: 'The attempts on all nodes. A retry that is still to come has the state `waiting`.',
  },
  actions: {
    ...listOf(oneOf(runActions)),
    description: 'What the caller can do with the run. `run_again`: start an additional run with its input.',
  },
  repeated_by: optional(repeatedBy),
  chain: optional(causedSchema),
  exit_code: optional({ ...count, description: 'Exit code of the last attempt, if its program has exited by itself.' }),
  values: optional({ ...stringMap, description: 'The values that the last attempt has returned.' }),
  failed_nodes: optional({
    ...listOf(text),
    description:
      'The nodes on which `POST /v1/jobs/{job}/run-failed` repeats this run. Omitted if there are none, if the job has later work, or if it runs on a single node.',
  }),
};
const output = {
  ...text,
  description: 'The output of the last attempt. If the job ran on several nodes, their outputs follow one another.',
};
const runSchema = objectOf({
  ...runProperties,
  output: optional({ ...output, description: `Only with \`wait\` or \`chain\`. ${output.description}` }),
});

export const runWithOutput = objectOf({ ...runProperties, output });

export const limits = {
  /** Maximum value of `wait` for a run, in seconds. */
  runWaitSeconds: 3_600,
} as const;

/** Proxies usually close a connection that is silent for a minute. */
const defaultWaitSeconds = 30;

export const waitParameterFor = (work: 'run' | 'rerun') => ({
  ...text,
  description: `Respond when the ${work} has ended, but after this number of seconds at the latest. Without a value: ${defaultWaitSeconds}.`,
});

/** Null if the query doesn't have `wait`. */
export function readWaitMs(query: Query): number | null {
  if (!query.has('wait')) return null;
  const seconds = query.get('wait') || String(defaultWaitSeconds);
  // Programs may send the flag that `POST /v1/jobs/{job}/run` has.
  if (/^(?:true|false)$/.test(seconds)) return null;
  if (!/^\d+$/.test(seconds) || Number(seconds) > limits.runWaitSeconds)
    reject('wait', `wait must be a number of seconds, up to ${limits.runWaitSeconds}`);
  return Number(seconds) * 1_000;
}

/** Responds with the run and its output when it has ended, or after `waitMs`. */
export const respondAfterWait =
  (call: Call, services: RunReads & Pick<Services, 'writes'>, job: JobName, runStamp: Stamp, waitMs: number) =>
  ({ reply, refuse }: Responder<ValueOf<typeof runWithOutput>>): void =>
    call.onAborted(
      services.writes.awaitRun(job, runStamp, waitMs, (outcome) => {
        if (outcome.ok) reply(() => runWithOutputJson(services, call.caller, job, runStamp));
        else refuse(outcome.failure);
      }),
    );

/** Like `respondAfterWait`, but waits for the steps that the run causes too. */
export const respondAfterChain =
  (call: Call, services: ChainReads, run: RunRef, waitMs: number) =>
  ({ reply, refuse }: Responder<ValueOf<typeof runWithOutput>>): void => {
    const done = (chain: Caused): void =>
      reply(() => ({ ...runWithOutputJson(services, call.caller, run.job, run.runStamp), chain }));
    call.onAborted(awaitCausedSteps(services, { run, caller: call.caller, waitMs, done, refuse }));
  };

type ChainReads = RunReads & Pick<Services, 'writes' | 'after'>;

const getRun = route('GET /v1/runs/:run', {
  id: 'getRun',
  tag: 'executions',
  summary: 'Get a run: when it was due, what started it, its attempts, its result, and the run that has repeated it.',
  access: 'viewer of their jobs',
  query: { wait: waitParameterFor('run'), chain: chainParameter },
  answers: { 200: ['The run.', runSchema] },
  errors: [runNotFound, 'query_invalid'],
  handle({ path, query, caller, call }, services: ChainReads) {
    const { job, runStamp } = findRun(services, path.run, caller);
    const waitMs = readWaitMs(call.query);
    if (query.chain === true) return respondAfterChain(call, services, { job, runStamp }, waitMs ?? 0);
    if (waitMs !== null) return respondAfterWait(call, services, job, runStamp, waitMs);
    return runJson(services, caller, job, situationOf(services, job, runStamp) ?? refuse(runNotFound));
  },
});

export const runDetailRoutes = [getRun];

export type RunReads = Pick<Services, 'state' | 'rules' | 'cluster' | 'nowMs'>;

/** Returns the run with this ID. If it isn't stored, or the caller may not see its job, the request is refused. */
export function findRun({ state }: Pick<Services, 'state'>, id: string, caller: Caller | null): RunRef {
  const runStamp = stampOfRunId(id) ?? refuse(runNotFound);
  const job = state.jobOfRun(runStamp);
  return job !== undefined && mayAccessJob(caller, job) ? { job, runStamp } : refuse(runNotFound);
}

/** Null if the run is no longer stored. */
const situationOf = (services: RunReads, job: JobName, runStamp: Stamp) =>
  new JobTimes(services, job, changesOf(services.state, job) ?? [], { firstRun: runStamp }).ofRun(runStamp);

/** `formerName`: the name of the job at the start of the request. It may have been renamed during the run. */
export function runWithOutputJson(
  services: RunReads,
  caller: Caller | null,
  formerName: JobName,
  runStamp: Stamp,
): ValueOf<typeof runWithOutput> {
  const job = services.state.jobOfRun(runStamp) ?? formerName;
  const situation =
    situationOf(services, job, runStamp) ?? refuse(runNotFound, 'The run has ended, but is no longer stored.');
  const outputs = lastAttempts(situation.runs).map((run) => Buffer.from(services.state.output(run)).toString());
  return { ...runJson(services, caller, job, situation), output: outputs.join('') };
}

function exitCodeOf({ state }: RunReads, attempt: AttemptRecord): number | undefined {
  const ending = attempt.ending ?? readFailure(attempt);
  if (ending !== null) return ending.code === 'exit' ? Number(ending.value) : undefined;
  const runsProgram = configKeys.get(state.job(attempt.job)?.executor ?? '')?.includes('success_codes') === true;
  return runsProgram && attempt.state.result === 'success' ? 0 : undefined;
}

function describeAbsence({ absentNodes, reason }: RunSituation['record']): string | undefined {
  if (absentNodes !== undefined) return reasonText(reasonOfAbsence(absentNodes));
  return reason?.code === 'nodes_long_away' ? reasonText(reason) : undefined;
}

function runJson(
  services: RunReads,
  caller: Caller | null,
  job: JobName,
  situation: RunSituation,
): ValueOf<typeof runSchema> {
  const { record, runs, waiting, repetition, waitedFor, atMs } = situation;
  const { outcome, answer } = reachVerdict(situation);
  const stored = services.state.job(job);
  const owner = stored?.owner ?? '';
  const purpose = purposeOf(record);

  const attempts = [
    ...runs.map(recentAttempts(services)),
    ...waiting.map((work) => waitingJson(services, work, owner)),
  ];
  const failedNodes = failedNodesOf(services, record);
  const ended = record.result === null ? [] : lastAttempts(runs);
  const last = ended.findLast((one) => !hasSucceeded(one)) ?? ended.at(-1);
  return {
    run: runId(record.runStamp),
    job,
    scheduled_at: timeOf(atMs),
    work_id: purpose?.id || undefined,
    trigger: triggerOf(services, record),
    trial: isTrialRun(record),
    state: outcome,
    answer,
    late_result: situation.lateResult || undefined,
    absence: describeAbsence(record),
    waited: waitedFor === null ? undefined : waitTexts[waitedFor].past(situation),
    attempts,
    actions:
      stored === undefined
        ? []
        : actionsOfRun(services, caller, stored, { record, repetition, hasFailedNodes: failedNodes.length > 0 }),
    exit_code: last && exitCodeOf(services, last),
    values: last?.values,
    repeated_by: shownRepetition(services, repetition),
    failed_nodes: failedNodes.length === 0 ? undefined : failedNodes,
  };
}

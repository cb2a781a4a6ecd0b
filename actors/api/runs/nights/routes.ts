import { runInSlices, type TimeSliced } from '../../../../src/common/time-slices.ts';
import { attemptIdOf, type JobName, jobName } from '../../../../src/common/units.ts';
import {
  count,
  flag,
  integer,
  listOf,
  named,
  objectOf,
  oneOf,
  optional,
  stringMap,
  text,
  time,
  type ValueOf,
} from '../../../../src/encoding/json-schema.ts';
import type { JobRecord } from '../../../../src/state/jobs/records.ts';
import { parentsOf } from '../../../../src/state/runs/chains/after.ts';
import { findStep } from '../../../../src/state/runs/chains/step-inputs.ts';
import { explainSkip } from '../../../../src/state/runs/explanations/reason-texts.ts';
import { wholeOf } from '../../../../src/state/runs/launch/purposes.ts';
import { isBeforeSuccess } from '../../../../src/state/runs/not-done/latest-only.ts';
import { dateOfWork, localTimeOfRun, zoneOfDates } from '../../../../src/state/runs/placeholders/fill-run-dates.ts';
import { dueOutcomes, type Run } from '../../../../src/state/runs/records.ts';
import { hasSucceeded, lastAttempts } from '../../../../src/state/runs/results/run-results.ts';
import { runId } from '../../../../src/state/runs/runs.ts';
import { isRepeatable, offered } from '../../access/actions.ts';
import type { Caller } from '../../access/authentication.ts';
import { mayAccessJob } from '../../access/authentication.ts';
import { WorkUnderWay } from '../../reruns/under-way.ts';
import { timeOf } from '../../server/answers.ts';
import { route } from '../../server/route.ts';
import { findJobOrInstance, type Services } from '../../server/services.ts';
import { failureJson } from '../attempt-texts.ts';
import { columnsOf } from './columns.ts';
import { linkedJobs, readSteps, type StoredStep } from './read-steps.ts';

const defaultNights = 14;
const mostNights = 31;

const stepSchema = named(
  'NightStep',
  objectOf({
    job: text,
    at: { ...time, description: 'The time whose work the step does.' },
    for: { ...text, description: 'The date and time with which a rerun or `POST /v1/jobs/{job}/done` names the step.' },
    state: {
      ...oneOf([...dueOutcomes, 'repaired', 'marked', 'blocked', 'running']),
      description: '`repaired`: a later run for the same night has succeeded. `marked`: a person has done the step.',
    },
    is_done: flag,
    marked_by: optional({ ...text, description: 'Omitted if the name is unknown.' }),
    run: optional({ ...text, description: 'Id of the latest run of the step.' }),
    execution: optional({ ...text, description: 'Id of its last attempt, or on several nodes of a failed one.' }),
    node: optional(text),
    ended_at: optional(time),
    note: optional({ ...text, description: 'The error of the step, or why it did not start.' }),
    values: optional({ ...stringMap, description: 'What the step has passed on.' }),
    actions: { ...listOf(oneOf(['rerun', 'done'])), description: 'What the caller can do with the step.' },
    inputs_lost: optional({ ...flag, description: 'Set if its inputs are no longer stored.' }),
  }),
);
type ShownStep = ValueOf<typeof stepSchema>;

const nightsSchema = named(
  'Nights',
  objectOf({
    jobs: {
      ...listOf(objectOf({ name: text, parents: listOf(text) })),
      description: 'The steps of the chain, each after its parents.',
    },
    nights: {
      ...listOf(
        objectOf({
          at: time,
          for: { ...text, description: 'The same time in the time zone of the chain.' },
          state: { ...oneOf(['running', 'not_done', 'done']), description: 'Skipped steps leave no work to do.' },
          is_manual: { ...flag, description: 'Whether a request has started the chain, and not a schedule.' },
          steps: { ...listOf(stepSchema), description: 'Jobs that have nothing stored for this night are omitted.' },
        }),
      ),
      description: 'The cycles, oldest first. A rerun belongs to the cycle that it repeats.',
    },
    timezone: { ...text, description: 'The time zone of the first job.' },
    total: { ...count, description: 'Number of cycles on all pages.' },
  }),
);

type Reads = Pick<Services, 'state' | 'rules' | 'after'>;

const listNights = route('GET /v1/jobs/:job/nights', {
  id: 'listNights',
  tag: 'executions',
  summary: "Get the result of each step of a job's chain in its latest cycles.",
  access: 'viewer of the job',
  query: {
    skip: { ...count, description: 'Number of latest cycles to leave out.' },
    limit: { ...integer(1, mostNights), description: `Number of cycles. Default: ${defaultNights}.` },
  },
  answers: { 200: ['The steps and cycles.', nightsSchema] },
  errors: ['query_invalid', 'job_not_found'],
  handle({ path, query: { skip = 0, limit = defaultNights }, caller }, services: Reads) {
    const job = findJobOrInstance(services, path.job);
    const jobs = linkedJobs(services.state, job, (name) => mayAccessJob(caller, name));
    return ({ answer }) =>
      runInSlices(readNights(services, caller, job.name, jobs, { skip, limit }), services.after, answer);
  },
});

export const nightRoutes = [listNights];

function* readNights(
  services: Reads,
  caller: Caller | null,
  chosen: JobName,
  jobs: readonly JobRecord[],
  { skip, limit }: { readonly skip: number; readonly limit: number },
): TimeSliced<ValueOf<typeof nightsSchema>> {
  const names = new Set(jobs.map(({ name }) => name));
  const links = jobs.map((job) => ({
    name: job.name,
    parents: parentsOf(job)
      .map(jobName)
      .filter((one) => names.has(one)),
  }));
  const columns = columnsOf(chosen, links, yield* readSteps(services.state, jobs));
  const end = Math.max(0, columns.length - skip);
  const underWay = new WorkUnderWay(services.state);
  const nights = [];
  for (const { work, steps } of columns.slice(Math.max(0, end - limit), end)) {
    const shown: ShownStep[] = [];
    const awaiting = findStepsBeforeRunning(links, steps);
    let localTime: string | undefined;
    for (const job of jobs) {
      const step = steps.get(job.name);
      if (step === undefined) continue;
      const json = stepJson(services, caller, job, step, { underWay, awaitsStep: awaiting.has(job.name) });
      if (step.work.forMs === work.forMs) localTime ??= json.for;
      if (shown.push(json) % STEPS_PER_SLICE === 0) yield;
    }
    nights.push({
      at: timeOf(work.forMs),
      for: localTime ?? '',
      state: stateOfNight(shown),
      is_manual: work.id !== '',
      steps: shown,
    });
    yield;
  }
  const timezone = jobs[0] === undefined ? '' : zoneOfDates(services.rules, jobs[0]).name;
  return { jobs: links, nights, timezone, total: columns.length };
}

/** Reading this many steps takes a few milliseconds. */
const STEPS_PER_SLICE = 20;

function stateOf({ runs, owed }: StoredStep): ShownStep['state'] {
  const last = runs.at(-1);
  if (last?.result === null) return 'running';
  if (last?.result === 'stopped') return 'stopped';
  if (owed !== undefined || last === undefined) return owed?.state ?? 'missed';
  if (last.result !== 'succeeded') return last.reason?.code === 'blocked' ? 'blocked' : last.result;
  if (last.startedBy?.how === 'done') return 'marked';
  return runs.length > 1 || last.startedBy?.how === 'rerun' ? 'repaired' : 'succeeded';
}

function stateOfNight(steps: readonly ShownStep[]): 'running' | 'not_done' | 'done' {
  if (steps.some(({ state }) => state === 'running')) return 'running';
  return steps.every((step) => step.is_done || step.state === 'skipped') ? 'done' : 'not_done';
}

/** Returns the jobs after which a step of this night is still running. `links` has each job after its parents. */
function findStepsBeforeRunning(
  links: readonly { readonly name: JobName; readonly parents: readonly JobName[] }[],
  steps: ReadonlyMap<JobName, StoredStep>,
): ReadonlySet<JobName> {
  const found = new Set<JobName>();
  for (const { name, parents } of links.toReversed()) {
    const isRunning = steps.get(name)?.runs.at(-1)?.result === null;
    if (isRunning || found.has(name)) for (const parent of parents) found.add(parent);
  }
  return found;
}

interface OtherWork {
  readonly underWay: WorkUnderWay;
  /** Whether a later step of the same night is running. */
  readonly awaitsStep: boolean;
}

function mayRepeat(job: JobRecord, { work, owed }: StoredStep, { underWay, awaitsStep }: OtherWork): boolean {
  if (awaitsStep || !isRepeatable(job, null)) return false;
  if (owed !== undefined) return !underWay.has(job, owed) && !underWay.isReplaced(job, owed);
  return job.latestOnly !== true || !isBeforeSuccess(job, work);
}

function stepJson(
  services: Reads,
  caller: Caller | null,
  job: JobRecord,
  step: StoredStep,
  others: OtherWork,
): ShownStep {
  const { state, rules } = services;
  const { work, runs, owed } = step;
  const shownState = stateOf(step);
  const last = runs.at(-1);
  const hasStarted = last !== undefined && last.absence === undefined && shownState !== 'blocked';
  const reason = hasStarted ? undefined : (owed?.reason ?? last?.reason);
  const hasInputs = job.parentJob === '' || owed !== undefined || findStep(state, job.name, work) !== undefined;
  const isOpen = hasInputs && shownState !== 'running' && shownState !== 'blocked';
  return {
    job: job.name,
    at: timeOf(work.forMs),
    for: localTimeOfRun(rules, dateOfWork(state, wholeOf(work), job)),
    state: shownState,
    is_done: step.isDone,
    marked_by: (shownState === 'marked' && last?.startedBy?.who) || undefined,
    note: reason && explainSkip(reason).text,
    ...(hasStarted && runJson(services, last)),
    actions: offered(caller, job.name, { rerun: isOpen && mayRepeat(job, step, others), done: isOpen && !step.isDone }),
    inputs_lost: !hasInputs || undefined,
  };
}

function runJson({ state }: Reads, run: Run): Partial<ShownStep> {
  const stored =
    run.more === undefined || (run.result === 'succeeded' && run.succeeded > 1)
      ? run.attempts
      : state.attemptsByRun(run);
  const attempts = lastAttempts(stored.filter(({ wiped }) => !wiped));
  const attempt = attempts.find((one) => !hasSucceeded(one)) ?? attempts[0];
  const failure = attempt && failureJson(attempt);
  return {
    run: runId(run.runStamp),
    ended_at: run.result === null ? undefined : timeOf(run.endedAtMs),
    execution: attempt && attemptIdOf(attempt.stamp, attempt.node),
    node: attempt?.node || undefined,
    note: failure?.last_line ?? failure?.error,
    values: attempt?.values,
  };
}

import { runInSlices } from '../../../src/common/time-slices.ts';
import { attemptIdOf } from '../../../src/common/units.ts';
import {
  count,
  flag,
  listOf,
  mapOf,
  objectOf,
  oneOf,
  optional,
  text,
  time,
  type ValueOf,
} from '../../../src/encoding/json-schema.ts';
import { criticalPath, type Delay, findDelays, periodOf } from '../../../src/state/runs/chains/chain-delays.ts';
import { endWords } from '../../../src/state/runs/explanations/repetition.ts';
import { waitingAttemptsOfRun } from '../../../src/state/runs/planned/find-plan.ts';
import type { RunResult } from '../../../src/state/runs/records.ts';
import { runId } from '../../../src/state/runs/runs.ts';
import { formatDuration, LocalTimes } from '../../../src/state/schedules/local-time.ts';
import type { Caller } from '../access/authentication.ts';
import { mayAccessJob } from '../access/authentication.ts';
import { notDoneJson, notDoneSchema } from '../reruns/not-done.ts';
import { zoneOfTexts } from '../schedules/time-zone.ts';
import { timeOf } from '../server/answers.ts';
import { refuse } from '../server/refusals.ts';
import { route } from '../server/route.ts';
import { findJobOrInstance, type Services } from '../server/services.ts';
import { readNeighbours } from './chain-neighbours.ts';
import { runListLimits } from './limits.ts';
import { shownAttempt } from './next-attempts.ts';
import { type Chain, type ChainRun, chainStates, readChain } from './read-chain.ts';
import { findRun, runNotFound } from './run-details.ts';

const chainRun = objectOf({
  run: optional({ ...text, description: 'Id of the run. Omitted if the job has not run.' }),
  job: text,
  state: oneOf(chainStates),
  reason: optional({ ...text, description: 'Why the job has not run, such as `load failed`, or when it is retried.' }),
  scheduled_at: time,
  started_at: optional(time),
  ended_at: optional(time),
  execution: optional({ ...text, description: 'Id of the last attempt.' }),
  executions: { ...count, description: 'Number of attempts, including retries.' },
  after: { ...listOf(count), description: 'Positions of the runs in this list that have triggered this one.' },
  repeats: optional({ ...text, description: 'Id of the run that this one has repeated.' }),
  marked_by: optional({
    ...text,
    description: 'Set if a person has marked the step as done. Empty if the name is unknown.',
  }),
  usual_ms: optional({ ...count, description: 'The usual duration of the job.' }),
  late_ms: optional({ ...count, description: 'How much later the run started than usual. Omitted if it was on time.' }),
  delay: optional({ ...text, description: 'What has delayed the run, such as `load took 48 min instead of 10 min`.' }),
  critical: {
    ...flag,
    description: 'Whether the run is on the critical path. These runs determined when the chain ended.',
  },
});

const chainSchema = objectOf({
  answer: { ...text, description: 'How the chain ended, or where it stopped, in one sentence.' },
  from: time,
  to: time,
  not_repeated: {
    ...listOf(notDoneSchema),
    description:
      'The runs of the chain whose work was not done. To repeat them, pass them as `runs` to `POST /v1/reruns`.',
  },
  complete: { ...flag, description: `False if the chain has more than ${runListLimits.chainRuns} runs.` },
  runs: {
    ...listOf(chainRun),
    description: 'All runs, in the order in which they were triggered, and then the jobs that have not run.',
  },
});

const getChain = route('GET /v1/runs/:run/chain', {
  id: 'getChain',
  tag: 'executions',
  summary:
    'Get the chain to which a run belongs: all runs that triggered each other, what was late and why, and where the chain stopped.',
  access: 'viewer of their jobs',
  query: {
    timezone: {
      ...text,
      description: 'Time zone for `answer`, such as `Europe/Berlin`. Default: the time zone of the first job.',
    },
  },
  answers: { 200: ['The chain.', chainSchema] },
  errors: ['query_invalid', runNotFound],
  handle({ path, query: { timezone }, caller }, services: Pick<Services, 'state' | 'rules' | 'nowMs' | 'after'>) {
    const isVisible = (name: string): boolean => mayAccessJob(caller, name);
    const reading = readChain(services.state, findRun(services, path.run, caller), isVisible);
    return ({ reply }) =>
      runInSlices(reading, services.after, (chain) =>
        reply(() => (chain.runs.length === 0 ? refuse(runNotFound) : chainJson(services, caller, chain, timezone))),
      );
  },
});

const nightSchema = objectOf({
  run: { ...text, description: 'Id of one of its runs.' },
  from: time,
  states: { ...mapOf(oneOf(chainStates)), description: 'The latest state of each job.' },
  blocked: { ...listOf(text), description: 'The jobs that wait for the work of their parents.' },
  selected: flag,
});

const listChains = route('GET /v1/jobs/:job/chains', {
  id: 'getJobChains',
  tag: 'executions',
  summary: "Get a run of a job's chain, and its neighbours.",
  access: 'viewer of the job',
  query: {
    run: { ...text, description: 'Id of a run in the chain. Default: the latest one.' },
    timezone: { ...text, description: 'Time zone for `answer`. Default: the time zone of the first job.' },
  },
  answers: {
    200: [
      'The selected chain, which is omitted if it has never run, and its neighbours, oldest first.',
      objectOf({ chain: optional(chainSchema), neighbours: listOf(nightSchema) }),
    ],
  },
  errors: ['query_invalid', 'job_not_found', runNotFound],
  handle({ path, query: { run, timezone }, caller }, services: Pick<Services, 'state' | 'rules' | 'nowMs' | 'after'>) {
    const isVisible = (name: string): boolean => mayAccessJob(caller, name);
    const selected = run === undefined ? null : findRun(services, run, caller);
    const reading = readNeighbours(services.state, findJobOrInstance(services, path.job).name, selected, isVisible);
    return ({ reply }) =>
      runInSlices(reading, services.after, (found) =>
        reply(() => {
          const chosen = found.find(({ isSelected }) => isSelected);
          if (selected !== null && chosen === undefined) return refuse(runNotFound);
          return {
            chain: chosen && chainJson(services, caller, chosen.chain, timezone),
            neighbours: found.map(({ runStamp, chain: { runs }, isSelected }) => ({
              run: runId(runStamp),
              from: timeOf(periodOf(runs, services.nowMs())[0]),
              states: Object.fromEntries(runs.map(({ job, state }) => [job, state])),
              blocked: runs.filter(({ notDone }) => notDone?.state === 'blocked').map(({ job }) => job),
              selected: isSelected,
            })),
          };
        }),
      );
  },
});

export const chainRoutes = [getChain, listChains];

function chainJson(
  services: Pick<Services, 'state' | 'rules' | 'nowMs'>,
  caller: Caller | null,
  { runs, isCut }: Chain,
  timezone: string | undefined,
): ValueOf<typeof chainSchema> {
  const nowMs = services.nowMs();
  const critical = criticalPath(runs, nowMs);
  const onPath = new Set(critical);
  const [fromMs, toMs] = periodOf(runs, nowMs);
  const last = critical.at(-1) ?? 0;
  const end = { parents: [last], dueMs: toMs, startMs: toMs, endMs: toMs, usualMs: 0 };
  const delays = findDelays([...runs, end], nowMs);
  const [first] = runs;
  const zone = zoneOfTexts(services.rules, timezone, first && services.state.job(first.job));
  return {
    answer: answerFor(runs, delays.at(-1) ?? null, new LocalTimes(zone, nowMs).at(toMs - (toMs % 60_000))),
    from: timeOf(fromMs),
    to: timeOf(toMs),
    not_repeated: [...new Map(runs.flatMap(({ notDone: run }) => (run ? [[run.job, run] as const] : []))).values()].map(
      (run) => notDoneJson(services, caller, run),
    ),
    complete: !isCut,
    runs: runs.map((run, at) => runJson(services, runs, run, delays[at] ?? null, onPath.has(at))),
  };
}

function runJson(
  services: Pick<Services, 'state' | 'rules' | 'nowMs'>,
  runs: readonly ChainRun[],
  run: ChainRun,
  delay: Delay | null,
  isCritical: boolean,
): ValueOf<typeof chainRun> {
  const { runStamp, job, state, dueMs, startMs, endMs, allAttempts, parents, repeats, usualMs } = run;
  const last = allAttempts.at(-1);
  const retry =
    state === 'waiting' && runStamp !== null ? waitingAttemptsOfRun(services.state, { job, runStamp })[0] : undefined;
  const reason = run.reason || (retry === undefined ? '' : (shownAttempt(services, retry)?.text ?? ''));
  const shownDelay = runStamp === null ? null : delay;
  return {
    run: runStamp === null ? undefined : runId(runStamp),
    job,
    state,
    reason: reason === '' ? undefined : reason,
    scheduled_at: timeOf(dueMs),
    started_at: startMs === null ? undefined : timeOf(startMs),
    ended_at: endMs === null ? undefined : timeOf(endMs),
    execution: last === undefined ? undefined : attemptIdOf(last.stamp, last.node),
    executions: allAttempts.length,
    after: parents,
    repeats: repeats === null ? undefined : runId(repeats),
    marked_by: last?.startedBy?.how === 'done' ? last.startedBy.who : undefined,
    usual_ms: usualMs ?? undefined,
    late_ms: shownDelay?.lateMs,
    delay: shownDelay === null ? undefined : describeDelay(runs, shownDelay),
    critical: isCritical,
  };
}

function describeDelay(runs: readonly ChainRun[], { run: at, kind, byMs }: Delay): string {
  const run = runs[at];
  if (run === undefined) return '';
  const { job, startMs, endMs, usualMs, repeats } = run;
  if (repeats !== null && kind === 'wait') return `${job} was repeated ${formatDuration(byMs)} after it had failed`;
  if (kind === 'wait') return `${job} waited ${formatDuration(byMs)} before it started`;
  const tookMs = (usualMs ?? 0) + byMs;
  const verb = startMs !== null && endMs === null ? 'has been running for' : 'took';
  return `${job} ${verb} ${formatDuration(tookMs)} instead of ${formatDuration(usualMs ?? 0)}`;
}

/** Maximum number of jobs that the answer names. */
const namedJobs = 3;

function answerFor(runs: readonly ChainRun[], delay: Delay | null, endText: string): string {
  const jobsWith = (...states: readonly ChainRun['state'][]): readonly string[] => [
    ...new Set(runs.filter(({ state }) => states.includes(state)).map(({ job }) => job)),
  ];
  const repeated = new Set(runs.map(({ repeats }) => repeats));
  const failed = runs.flatMap(({ job, runStamp, state }) =>
    state !== 'succeeded' && hasEnded(state) && !repeated.has(runStamp) ? `${job} ${endWords[state]}` : [],
  );
  const [idle, active] = [jobsWith('not_started', 'skipped', 'missed'), jobsWith('running')];
  const waiting = jobsWith('waiting');
  const sentences = [
    ...failed.slice(0, namedJobs),
    ...(failed.length > namedJobs ? [`${failed.length - namedJobs} more runs did not succeed`] : []),
    ...(idle.length === 0 ? [] : [`${listed(idle)} did not run`]),
    ...(active.length === 0 ? [] : [`${listed(active)} ${active.length === 1 ? 'is' : 'are'} running`]),
    ...(waiting.length === 0 ? [] : [`${listed(waiting)} ${waiting.length === 1 ? 'is' : 'are'} waiting`]),
  ];
  if (sentences.length > 0) return `${sentences.join('. ')}.`;
  const late =
    delay === null ? '' : `, ${formatDuration(delay.lateMs)} later than usual, because ${describeDelay(runs, delay)}`;
  return `Finished at ${endText}${late}.`;
}

const hasEnded = (state: ChainRun['state']): state is RunResult => state in endWords;

const listed = (jobs: readonly string[]): string =>
  jobs.length > namedJobs ? `${jobs.length} jobs` : jobs.join(', ').replace(/, ([^,]*)$/, ' and $1');

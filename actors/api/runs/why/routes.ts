import type { TimeSliced } from '../../../../src/common/time-slices.ts';
import { attemptIdOf, instantOfMs, type JobName, jobName, type WallMs } from '../../../../src/common/units.ts';
import {
  count,
  flag,
  listOf,
  nullable,
  objectOf,
  oneOf,
  optional,
  text,
  time,
  type ValueOf,
} from '../../../../src/encoding/json-schema.ts';
import { formatInstant } from '../../../../src/encoding/json-time.ts';
import { titleOfProblem } from '../../../../src/notifications/problem-titles.ts';
import { findProblemOfRun } from '../../../../src/notifications/reported-problems.ts';
import { isJobOrInstanceName } from '../../../../src/state/jobs/definition/job-rules.ts';
import { matchedInstances, readMatchedInstances } from '../../../../src/state/jobs/instances/instance-reads.ts';
import { isInstanceName, jobOfInstance, nodeOfInstance } from '../../../../src/state/jobs/instances/names.ts';
import type { JobRecord } from '../../../../src/state/jobs/records.ts';
import { selectorOf } from '../../../../src/state/nodes/node-selector.ts';
import { neededTags, tagsWithName } from '../../../../src/state/nodes/targets.ts';
import { describeUnmetTag } from '../../../../src/state/nodes/unmatched-nodes.ts';
import { kindOf } from '../../../../src/state/problems/causes.ts';
import { planKeyOf } from '../../../../src/state/runs/launch/purposes.ts';
import type { AttemptRecord } from '../../../../src/state/runs/records.ts';
import { isFailedResult } from '../../../../src/state/runs/results/run-results.ts';
import { judgeJob } from '../../../../src/state/runs/verdict/judge.ts';
import { type Verdict, verdictStates } from '../../../../src/state/runs/verdict/verdict-states.ts';
import { describeVerdict } from '../../../../src/state/runs/verdict/verdict-words.ts';
import { LocalTimes, readLocalTime, zoneOfJob } from '../../../../src/state/schedules/local-time.ts';
import type { Caller } from '../../access/authentication.ts';
import { gatherRequests, type RequestSources } from '../../inbound/arrivals.ts';
import { changesOf } from '../../jobs/job-changes.ts';
import { troubleOf } from '../../jobs/nodes/node-groups.ts';
import { type NodeSources, readJobNodes } from '../../jobs/nodes/read-nodes.ts';
import { titleOfRemoval } from '../../problems/problem-views.ts';
import { notDoneJson, notDoneSchema } from '../../reruns/not-done.ts';
import { ExpectedStarts, nextDay } from '../../schedules/expected-starts.ts';
import { localTime } from '../../server/query.ts';
import { refuse, reject } from '../../server/refusals.ts';
import { type Reply, replyInSlices, route } from '../../server/route.ts';
import type { Services } from '../../server/services.ts';
import { durationMs } from '../attempt-texts.ts';
import { type TriggerSources, triggerOf } from '../run-members.ts';
import { trigger } from '../run-schemas.ts';
import { actionsAt, whyActions } from './actions.ts';
import { withRequests } from './elsewhere.ts';
import { explain } from './explain.ts';
import { instanceAt, mostUrgentInstance } from './instance.ts';
import { JobTimes } from './read-situation.ts';
import {
  type DefinitionInForce,
  type Explanation,
  factKinds,
  type Neighbour,
  type Situation,
  whyOutcomes,
} from './situation.ts';
import { reachVerdict, runningOf } from './verdict.ts';

const outcomeSchema = oneOf(whyOutcomes);
const runSchema = {
  ...objectOf({ job: text, execution: text, trigger }),
  description: 'The last attempt of the run, if it is stored.',
};

const explanation = objectOf({
  job: text,
  at: time,
  key: optional({ ...text, description: 'Set if the answer is about a planned run. Other keys may have its time.' }),
  timezone: { ...text, description: 'The texts show times in this time zone.' },
  answer: { ...text, description: 'The answer in one sentence.' },
  detail: { ...text, description: 'The reason in more detail. Empty if there is nothing to add.' },
  outcome: {
    ...outcomeSchema,
    description:
      'What happened at this time. `not_due`: the job was not supposed to run. `not_stored`: there is no longer a record of what happened.',
  },
  decided_by: { ...oneOf(factKinds), description: 'The kind of the facts that led to the answer.' },
  not_repeated: optional({ ...notDoneSchema, description: 'Set if the work of this time is still missing.' }),
  actions: { ...listOf(oneOf(whyActions)), description: 'What the caller can do about this time.' },
  problem: optional({ ...objectOf({ id: text, title: text }), description: 'The problem to which the run belongs.' }),
  verdict: optional({ ...oneOf(verdictStates), description: 'Without `at`: the verdict of the job.' }),
  after_pause_at: optional({
    ...time,
    description: 'Set if the job starts when a pause ends, and not earlier by its schedule: the time of this start.',
  }),
  facts: listOf(
    objectOf({
      kind: oneOf(factKinds),
      text,
      at: { ...nullable(time), description: 'When this fact occurred or took effect.' },
      run: optional(runSchema),
      outcome: optional({ ...outcomeSchema, description: 'How the run ended.' }),
      definition: optional({
        ...objectOf({
          schedule: text,
          timezone: { ...text, description: 'Time zone of the schedule.' },
          has_parents: optional(flag),
          created: flag,
          by: text,
        }),
        description: 'The definition of the job at that time, and who created or changed it.',
      }),
    }),
  ),
  around: {
    ...listOf(
      objectOf({
        at: time,
        outcome: outcomeSchema,
        decided_by: oneOf(factKinds),
        run: optional(runSchema),
        duration_ms: optional(count),
      }),
    ),
    description: 'The requested time, and up to two earlier and two later times at which the job was due or ran.',
  },
});

type Sources = Pick<Services, 'state' | 'rules' | 'nowMs' | 'cluster' | 'after'> & RequestSources;

interface Question {
  readonly at?: string | undefined;
  readonly id?: string | undefined;
  readonly timezone?: string | undefined;
  readonly brief?: boolean | undefined;
}

const explainRun = route('GET /v1/jobs/:job/why', {
  id: 'explainRun',
  summary: "Explain why a job ran or didn't run at a certain time. Also works for deleted jobs.",
  access: 'viewer of the job',
  query: {
    at: {
      ...localTime,
      description:
        'A time or, in the time zone of the job, `03:00`, `yesterday 03:00` or `2026-12-24 03:00`. Default: the latest due time.',
    },
    id: {
      ...text,
      description:
        'Selects one of several runs with this time, such as planned runs. From `GET /v1/not-repeated-runs`.',
    },
    timezone: {
      ...text,
      description: 'Time zone for `at` and the texts, such as `Europe/Berlin`. Default: the time zone of the job.',
    },
    brief: {
      ...flag,
      description:
        'Leave `detail`, `facts` and `around` empty, which is faster on many nodes. Without `at`, a job with `per_node` is then explained for its first node.',
    },
  },
  answers: { 200: ['The answer, and the facts that led to it.', explanation] },
  errors: ['query_invalid', 'job_not_found'],
  handle: ({ path, query, caller }, services: Sources) =>
    replyInSlices(services, explainJob(services, caller, path.job, query)),
});

export const whyRoutes = [explainRun];

function* explainJob(
  services: Sources,
  caller: Caller | null,
  asked: string,
  query: Question,
): TimeSliced<Reply<ValueOf<typeof explanation>>> {
  const readJob = () => (isJobOrInstanceName(asked) ? services.state.job(jobName(asked)) : undefined);
  const found = readJob();
  const { name, trouble } = found === undefined ? { name: jobName(asked) } : yield* chooseJob(services, found, query);
  // The choice among many nodes takes time, in which the job can change.
  const stored = readJob();
  // Nothing but the results is stored of an ephemeral job that has succeeded.
  const hasResults = isJobOrInstanceName(name) && services.state.list('history', `${name}\0`).length > 0;
  const changes =
    changesOf(services.state, name) ?? (hasResults ? [] : refuse('job_not_found', `job ${name} does not exist`));
  const job = services.state.forPage(() => new JobTimes(services, name, changes, { timezone: query.timezone }));
  const atMs =
    (query.at === undefined ? job.latestMs() : readLocalTime(query.at, job.zone, services.nowMs(), 'today')) ??
    reject(
      'at',
      "at must include a time of day, such as 2026-12-24T03:00:00Z or, in the time zone of the job, 03:00, 'yesterday 03:00' or '2026-12-24 03:00'",
    );
  const situation = query.id ? job.ofWork(atMs, query.id) : job.at(atMs);
  const verdict = stored !== undefined && query.at === undefined ? judgeJob(services, stored) : undefined;
  const problem = yield* problemOf(services, name, situation);
  const withOutage = { ...situation, outage: problem?.outage };
  const timeOf = (ms: WallMs): string => formatInstant(instantOfMs(ms), job.zone.offsetMs(ms) / 1_000);
  const afterPauseMs = yield* findSharedAfterPause(services, name, stored, situation.nowMs);
  const answerJson = ({ outcome, answer, decidedBy }: Pick<Explanation, 'outcome' | 'answer' | 'decidedBy'>) => ({
    job: name,
    at: timeOf(situation.atMs),
    key: planKeyOf(situation.record ?? situation.notDone ?? {}),
    timezone: job.zone.name,
    answer: name === asked ? answer : `On ${nodeOfInstance(name)}: ${answer}`,
    detail: '',
    verdict: verdict?.state,
    outcome,
    decided_by: decidedBy,
    not_repeated: situation.notDone === null ? undefined : notDoneJson(services, caller, situation.notDone),
    actions: actionsAt(services, caller, name, { situation, outcome, decidedBy }),
    problem: problem && { id: problem.id, title: problem.title },
    after_pause_at: afterPauseMs === undefined ? undefined : timeOf(afterPauseMs),
    facts: [],
    around: [],
  });
  if (query.brief === true) return answerJson(reachVerdict(withOutage));
  const [earlier = [], later = []] = job.around(situation).map((near) => near.map(neighbourOf));
  const explained = explain(withOutage, earlier[0], later[0]);
  const jsonOf = ({ outcome, answer, detail, decidedBy, facts }: Explanation) => ({
    ...answerJson({ outcome, answer, decidedBy }),
    detail: [
      detail,
      stored === undefined ? leftOutNote(services, name) : '',
      trouble === undefined ? verdictNote(outcome, verdict) : `In all: ${trouble.text}`,
      name === asked
        ? isolationHint(services.state, name, situation, decidedBy)
        : `Each node has its own runs. For another one, ask about ${asked}@NODE`,
    ]
      .filter((part) => part !== '')
      .join('. '),
    facts: facts.map((fact) => ({
      kind: fact.kind,
      text: fact.text,
      at: fact.atMs === null ? null : timeOf(fact.atMs),
      run: runJson(services, fact.run ?? null),
      outcome: fact.outcome ?? undefined,
      definition: fact.definition && definitionJson(fact.definition, situation),
    })),
    around: [...earlier.toReversed(), neighbourOf(situation), ...later].map(({ atMs, outcome, decidedBy, run }) => ({
      at: timeOf(atMs),
      outcome,
      decided_by: decidedBy,
      run: runJson(services, run),
      duration_ms: run === null || run.state.result === 'running' ? undefined : durationMs(run),
    })),
  });
  if (services.state.get('jobUrls', name) === undefined) return jsonOf(explained);
  const askedMs = query.at === undefined ? null : atMs;
  return ({ answer }) =>
    gatherRequests(services, name, (latest) => answer(jsonOf(withRequests(explained, latest, situation, askedMs))));
}

/** People ask about `JOB@NODE` to learn why the job doesn't run on that node. Empty if its tags select the node. */
function leftOutNote({ state, cluster }: Pick<Services, 'state' | 'cluster'>, name: JobName): string {
  const job = isInstanceName(name) ? state.job(jobOfInstance(name)) : undefined;
  if (job === undefined || job.heartbeat !== null || job.placement === 'parent') return '';
  const member = cluster.regionMembers().find((one) => one.name === nodeOfInstance(name));
  const reason = member && describeUnmetTag(selectorOf(neededTags(job)), tagsWithName(member.name, member.tags));
  return reason ? `At the moment, ${reason}` : '';
}

/** The latest run can have succeeded although later work is not done, for example because a parent was paused. */
function verdictNote(outcome: Explanation['outcome'], verdict: Verdict | undefined): string {
  if (verdict === undefined || ['fine', 'open', 'new'].includes(verdict.state)) return '';
  const isMisleading = outcome === 'succeeded' || verdict.state === 'unaccounted';
  return isMisleading ? `The verdict on the job's latest work is: ${describeVerdict(verdict)}` : '';
}

/** Returns the job or instance that is explained and, if all nodes were judged for that, their trouble. */
function* chooseJob(sources: NodeSources & Pick<Services, 'rules'>, job: JobRecord, { at, brief }: Question) {
  if (job.perNode !== true) return { name: job.name };
  const atMs = at === undefined ? null : readLocalTime(at, zoneOfJob(sources.rules, job), sources.nowMs(), 'today');
  if (atMs !== null) return { name: yield* instanceAt(sources, job, atMs) };
  if (brief === true) return { name: matchedInstances(sources.state, job.name, 1)[0] ?? job.name };
  const nodes = yield* readJobNodes(sources, job);
  return { name: mostUrgentInstance(job, nodes), trouble: troubleOf(nodes) };
}

/** If some nodes of a job have held up the others, names the key that prevents this. */
function isolationHint(
  state: Services['state'],
  name: JobName,
  { notDone, outcome }: Situation,
  decidedBy: string,
): string {
  const holdingUp =
    notDone?.blockedBy?.[0]?.job ??
    (decidedBy === 'overlap' || outcome?.reason?.code === 'paused_by_failures' ? name : undefined);
  const nodes = holdingUp === undefined ? 0 : (state.get('nodeTotals', holdingUp)?.nodes ?? 0);
  const isShared = holdingUp !== undefined && state.get('perNodeJobs', holdingUp) === undefined;
  return nodes > 1 && isShared
    ? `The nodes of ${holdingUp} share each run. With per_node: true, a node only holds up itself`
    : '';
}

/** Number of instances whose next starts are calculated in one slice. */
const INSTANCES_PER_SLICE = 50;

/** Like `findNextAfterPause`. If `asked` has instances, all of them must be waiting for such a run. */
function* findSharedAfterPause(
  sources: Pick<Services, 'state' | 'rules'>,
  explained: JobName,
  asked: JobRecord | undefined,
  nowMs: WallMs,
): TimeSliced<WallMs | undefined> {
  const ownMs = findNextAfterPause(sources, explained, nowMs);
  if (ownMs === undefined || asked?.perNode !== true) return ownMs;
  const instances = yield* readMatchedInstances(sources.state, asked.name);
  for (const [at, instance] of instances.entries()) {
    if (findNextAfterPause(sources, instance, nowMs) === undefined) return undefined;
    if ((at + 1) % INSTANCES_PER_SLICE === 0) yield;
  }
  return ownMs;
}

/** A job that was taken out of a pause can be due before the run that the pause still owes. */
function findNextAfterPause(
  sources: Pick<Services, 'state' | 'rules'>,
  job: JobName,
  nowMs: WallMs,
): WallMs | undefined {
  if (sources.state.list('schedulePauses').length === 0) return undefined;
  const { starts } = new ExpectedStarts(sources, nextDay(nowMs)).of(job);
  const next = starts.find(({ cause }) => cause === 'schedule' || cause === 'end_of_pause');
  return next?.cause === 'end_of_pause' ? next.atMs : undefined;
}

/** Returns the problem of a run that has failed or was missed. Undefined if none is stored. */
function* problemOf(
  { state, cluster }: Pick<Services, 'state' | 'cluster'>,
  job: JobName,
  { outcome, atMs, times }: Situation,
) {
  const isMissed = outcome?.kind === 'missed';
  if (!isMissed && !isFailedResult(outcome?.kind ?? null)) return undefined;
  const problem = yield* findProblemOfRun(state, { job, status: isMissed ? 'missed' : 'failed', lastMs: atMs });
  if (problem === undefined) return undefined;
  const title = titleOfRemoval(cluster, problem) ?? titleOfProblem(problem, new LocalTimes(times.zone, atMs, 'minute'));
  const isOutage = outcome?.reason?.code === 'not_in_time' && kindOf(problem.cause) === 'outage';
  return { id: problem.id, title, outage: isOutage ? title.charAt(0).toLowerCase() + title.slice(1) : undefined };
}

const neighbourOf = (situation: Situation): Neighbour => ({
  ...reachVerdict(situation),
  atMs: situation.atMs,
  run: runningOf(situation.runs) ?? situation.runs.at(-1) ?? null,
});

function definitionJson({ job, by, isCreated }: DefinitionInForce, situation: Situation) {
  const who = by === null || by.who === 'local' ? '' : by.who;
  return {
    schedule: job.schedule,
    timezone: situation.jobTimes.zone.name,
    has_parents: job.parentJob !== '' || undefined,
    created: isCreated,
    by: who,
  };
}

const runJson = (sources: TriggerSources, run: AttemptRecord | null): ValueOf<typeof runSchema> | undefined =>
  run === null
    ? undefined
    : { job: run.job, execution: attemptIdOf(run.stamp, run.node), trigger: triggerOf(sources, run) };

import { mapInSlices, runInSlices } from '../../../src/common/time-slices.ts';
import type { JobName, WallMs } from '../../../src/common/units.ts';
import { jobName } from '../../../src/common/units.ts';
import type { ValueOf } from '../../../src/encoding/json-schema.ts';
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
} from '../../../src/encoding/json-schema.ts';
import { prefixesFor } from '../../../src/state/access/sessions.ts';
import { isJobOrInstanceName } from '../../../src/state/jobs/definition/job-rules.ts';
import { jobOfInstance } from '../../../src/state/jobs/instances/names.ts';
import type { JobSelector } from '../../../src/state/jobs/job-selector.ts';
import { everyJob, selectsJob } from '../../../src/state/jobs/job-selector.ts';
import type { JobRecord } from '../../../src/state/jobs/records.ts';
import type { StateReads } from '../../../src/state/machine/state-reader.ts';
import { includesPlans, notDoneInProblem } from '../../../src/state/problems/not-done-work.ts';
import { findProblem, partKey } from '../../../src/state/problems/problem-reads.ts';
import { explainSkip } from '../../../src/state/runs/explanations/reason-texts.ts';
import { planKeyOf } from '../../../src/state/runs/launch/purposes.ts';
import { runLimits } from '../../../src/state/runs/limits.ts';
import { expiryOf } from '../../../src/state/runs/not-done/expiry.ts';
import { latestForEachNode } from '../../../src/state/runs/not-done/later-work.ts';
import { findOutdatedReason, isBeforeSuccess, isEarlierRun } from '../../../src/state/runs/not-done/latest-only.ts';
import { notDoneParts, type PlanSample } from '../../../src/state/runs/not-done/long-lists.ts';
import { findManualSuccess } from '../../../src/state/runs/not-done/manual-success.ts';
import { countNotDoneRuns, findNotDone } from '../../../src/state/runs/not-done/not-done-reads.ts';
import type { NotDoneRun, UndoneTotals } from '../../../src/state/runs/not-done/records.ts';
import { notDoneStates } from '../../../src/state/runs/not-done/records.ts';
import { firstUndonePlans, lastUndonePlans } from '../../../src/state/runs/not-done/undone-plans.ts';
import { type UnreadCounts, UnreadPlans } from '../../../src/state/runs/not-done/unread-plans.ts';
import { dateOfWork, localTimeOfRun } from '../../../src/state/runs/placeholders/fill-run-dates.ts';
import { runId } from '../../../src/state/runs/runs.ts';
import { actionsOfListed, isRepeatable, runActions } from '../access/actions.ts';
import type { Caller } from '../access/authentication.ts';
import { local } from '../access/authentication.ts';
import { findUndoneDueRun } from '../jobs/health-json.ts';
import { withUndoneInstances } from '../jobs/nodes/undone-instances.ts';
import { cycleTimeJson, cycleTimeProperties } from '../runs/cycle-time.ts';
import { listedMarks, listedMarksJson } from '../runs/launch-schemas.ts';
import { timeOf } from '../server/answers.ts';
import { refuse } from '../server/refusals.ts';
import { route } from '../server/route.ts';
import type { Services } from '../server/services.ts';
import { BlockedRows } from './blocked-rows.ts';
import type { DateSources } from './repeated-params.ts';
import { repeatedParams } from './repeated-params.ts';
import { ListOffers, RerunOffers, rerunOfferSchema } from './rerun-offers.ts';
import { indexActiveReruns, WorkUnderWay } from './under-way.ts';

/** Which of the runs that weren't repeated a client wants. `prefixes`: those of the jobs that it may see. */
interface Selection {
  readonly prefixes: readonly string[];
  readonly selector: JobSelector;
  readonly problem: string | undefined;
  readonly isLatestOnly: boolean;
  /** Only the earlier runs (see `isEarlierRun`), or only the others. Undefined for both. */
  readonly earlier?: boolean | undefined;
  readonly sample?: PlanSample | undefined;
}

type Reads = Pick<StateReads, 'get' | 'scan' | 'job' | 'listedJob'>;

/** Number of jobs whose runs are counted in one slice, which takes a few milliseconds. */
const JOBS_PER_SLICE = 100;
const RUNS_PER_SLICE = 200;
/** The runs for a longer page aren't read at once, but while the whole list is read in slices. */
const MAX_SAMPLED_RUNS = 500;

/** Decoding a job takes longer than reading its runs, so only as much of it is read as the selector needs. */
function isSelected(state: Reads, selector: JobSelector, name: JobName): boolean {
  if (
    !selectsJob(
      { ...everyJob, jobs: selector.jobs, names: selector.names },
      { name, owner: '', tags: {}, metadata: {} },
    )
  )
    return false;
  if (Object.keys({ ...selector.tags, ...selector.metadata }).length === 0)
    return selector.owner === '' || state.listedJob(name)?.owner === selector.owner;
  const job = state.job(name);
  return job !== undefined && selectsJob(selector, job);
}

const progressOf = (state: Reads, [first]: readonly NotDoneRun[]) => first && state.get('progress', first.job);

/** While a node is away, the successes of the other nodes don't make its parts less urgent. */
function isSetApart(state: Reads, job: JobRecord, { purpose, nodes = [] }: NotDoneRun): boolean {
  if (job.lastDone === null || !isEarlierRun(job, purpose)) return false;
  if (nodes.length === 0) return true;
  const stillMissing = new Set(findNotDone(state, job, { forMs: job.lastDone.forMs, id: '' })?.nodes);
  return !nodes.some((node) => stillMissing.has(node));
}

/** Separates the runs of one job that a later success may have made unnecessary. */
export function splitByAge(
  state: Reads,
  runs: readonly NotDoneRun[],
  progress = progressOf(state, runs),
): Readonly<Record<'earlier' | 'current', readonly NotDoneRun[]>> {
  const [first] = runs;
  const hasSucceededSince = progress !== undefined && runs.some(({ purpose }) => isBeforeSuccess(progress, purpose));
  const job = first && hasSucceededSince ? state.job(first.job) : undefined;
  if (job === undefined) return { earlier: [], current: runs };
  const isEarlier = (run: NotDoneRun): boolean => isSetApart(state, job, run);
  return { earlier: runs.filter(isEarlier), current: runs.filter((run) => !isEarlier(run)) };
}

/** Whether the runs of one job can differ in more than their time, so that a later one may do somebody else's work. */
function mayHaveInput(state: Reads, runs: readonly NotDoneRun[]): boolean {
  const job = runs[0] && state.job(runs[0].job);
  if (job === undefined) return false;
  // The values of parents are the input of a child.
  return (job.params ?? []).length > 0 || job.trigger !== null || job.parentJob !== '';
}

/** Adds up the parts of one job's list. */
export class JobTally {
  /** The oldest run, and the number of runs, regardless of the parameter `earlier`. */
  oldest: NotDoneRun;
  listed = 0;
  oldestSelected: NotDoneRun | undefined;
  selected = 0;
  /** Number of runs that a rerun would start. */
  repeatable = 0;
  /** The parents for which the selected runs wait, and the number of runs that wait for none. */
  readonly parents = new Set<JobName>();
  unblocked = 0;
  readonly progress;
  readonly #state: Reads;
  /** For a job with `latest_only`: the runs whose place no later one has taken so far. */
  #needed: readonly NotDoneRun[] = [];

  constructor(state: Reads, first: NotDoneRun) {
    this.#state = state;
    this.oldest = first;
    this.progress = progressOf(state, [first]);
  }

  add(part: readonly NotDoneRun[], selected: readonly NotDoneRun[]): void {
    this.listed += part.length;
    this.selected += selected.length;
    this.oldest = olderOf(this.oldest, part[0]);
    if (selected[0] !== undefined) this.oldestSelected = olderOf(selected[0], this.oldestSelected);
    // A blocked run starts by itself after its parents.
    const own = selected.filter(({ blockedBy = [] }) => blockedBy.length === 0);
    if (own.length > 0) this.#countRepeatable(own);
    this.unblocked += own.length;
    for (const { job } of selected.flatMap(({ blockedBy = [] }) => blockedBy)) this.parents.add(job);
  }

  addUnread({ runs, blocked }: UnreadCounts): void {
    if (runs === 0) return;
    this.listed += runs;
    this.selected += runs;
    this.unblocked += runs - blocked;
    const job = this.#state.job(this.oldest.job);
    if (job?.latestOnly !== true && job !== undefined && isRepeatable(job, null)) this.repeatable += runs - blocked;
  }

  #countRepeatable(own: readonly NotDoneRun[]): void {
    const name = this.oldest.job;
    const mayBeRefused =
      this.listed > 1 ||
      own.some(({ purpose }) => purpose.id !== '') ||
      this.#state.get('pings', name) !== undefined ||
      this.#state.listedJob(name)?.disabled === true;
    const job = mayBeRefused ? this.#state.job(name) : undefined;
    const isAllowed = (run: NotDoneRun): boolean =>
      job === undefined || (isRepeatable(job, null) && findOutdatedReason(job, run) === null);
    if (job?.latestOnly === true) {
      this.#needed = latestForEachNode([...this.#needed, ...own], ({ nodes }) => nodes);
      this.repeatable = this.#needed.filter(isAllowed).length;
    } else this.repeatable += own.filter(isAllowed).length;
  }
}

const olderOf = (run: NotDoneRun, other: NotDoneRun | undefined): NotDoneRun =>
  other !== undefined && other.atMs <= run.atMs ? other : run;

/** Returns the oldest and the latest planned runs of a job. Undefined if the response depends on those in between. */
export function endsOfList(state: StateReads, totals: UndoneTotals, latest: number): readonly NotDoneRun[] | undefined {
  const { job, runs, blocked } = totals;
  if (latest >= runs || latest > MAX_SAMPLED_RUNS) return undefined;
  const ends = [...firstUndonePlans(state, job, 1), ...lastUndonePlans(state, job, latest)];
  const isLastSufficient = blocked === 0 && ends.at(-1)?.nodes === undefined;
  return isLastSufficient || state.job(job)?.latestOnly !== true ? ends : undefined;
}

export const earlierFlag = {
  ...flag,
  description:
    '`true`: only runs of jobs without `latest_only` that have succeeded since. `false`: only the other runs.',
};

const namesToRead = (state: Reads, names: readonly JobName[]): ReadonlySet<JobName> =>
  new Set(names.filter(isJobOrInstanceName).flatMap((name) => withUndoneInstances(state, name)));

/** Returns the selected runs, in the parts of `notDoneParts`. They are only read while the result is iterated. */
export function selectNotDone(
  state: Reads,
  { prefixes, selector, problem: id, isLatestOnly, earlier, sample: given }: Selection,
): Iterable<readonly NotDoneRun[]> {
  const problem = id === undefined ? undefined : (findProblem(state, id) ?? refuse('problem_not_found'));
  const sample = problem === undefined || includesPlans(problem) ? given : () => [];
  const select = (all: readonly NotDoneRun[]): readonly NotDoneRun[] => {
    const name = all[0]?.job;
    if (name === undefined || !prefixes.some((prefix) => name.startsWith(prefix))) return [];
    if (!isSelected(state, selector, name)) return [];
    if (problem === undefined) return all;
    const affected = state.get('affectedJobs', partKey(problem.id, jobOfInstance(name)));
    return affected === undefined ? [] : notDoneInProblem(problem, affected, all);
  };
  function* ofNamedJobs(): Generator<readonly NotDoneRun[]> {
    for (const name of namesToRead(state, selector.names)) {
      if (state.get('progress', name)?.notDone == null) yield [];
      else yield* notDoneParts(state, name, sample);
    }
  }
  function* read(): Generator<readonly NotDoneRun[]> {
    for (const all of selector.names.length > 0 ? ofNamedJobs() : notDoneParts(state, undefined, sample)) {
      const selected = select(all);
      yield earlier === undefined ? selected : splitByAge(state, selected)[earlier ? 'earlier' : 'current'];
    }
  }
  return isLatestOnly ? latestOfEachJob(read()) : read();
}

function* latestOfEachJob(parts: Iterable<readonly NotDoneRun[]>): Generator<readonly NotDoneRun[]> {
  let latest: NotDoneRun | undefined;
  for (const part of parts) {
    const last = part.at(-1) ?? latest;
    const isNextJob = last?.job !== latest?.job;
    yield isNextJob && latest !== undefined ? [latest] : [];
    if (isNextJob || (last?.atMs ?? 0) >= (latest?.atMs ?? 0)) latest = last;
  }
  if (latest !== undefined) yield [latest];
}

export const notDoneSchema = named(
  'NotRepeatedRun',
  objectOf({
    job: text,
    id: { ...text, description: 'Distinguishes runs of a job with the same scheduled time. Empty for due times.' },
    state: { ...oneOf(notDoneStates), description: '`blocked`: the job did not start because of its parents.' },
    ...listedMarks,
    scheduled_at: time,
    ...cycleTimeProperties,
    expires_at: { ...time, description: 'When the run is no longer listed. In the year 9999 if it does not expire.' },
    run: optional({ ...text, description: 'Id of the latest run that has failed. It may no longer be stored.' }),
    key: optional({ ...text, description: 'The `Idempotency-Key` of the request, or the id of the planned run.' }),
    planned: optional({ ...flag, description: 'Set if `key` is that of a planned run of this job.' }),
    params: optional(stringMap),
    nodes: optional({
      ...listOf(text),
      description: 'The nodes on which the work is missing, if the job ran on several.',
    }),
    reason: optional({ ...text, description: 'Why the run did not start.' }),
    is_heartbeat: optional({ ...flag, description: 'Set if the run can only be repeated where the job runs.' }),
    is_earlier: optional({ ...flag, description: 'Set if the job has succeeded since, and has no `latest_only`.' }),
    job_runs: optional({ ...count, description: 'Only with `by_job`: the number of listed runs of this job.' }),
    owner: optional({ ...text, description: 'Only with `fold`: the owner of the job.' }),
    blocks: optional({
      ...listOf(text),
      description: 'Only with `fold`: the first omitted jobs that wait for this job.',
    }),
    step: optional({
      ...objectOf({ at: time, for: text }),
      description:
        'Only with `blocks`: the time whose work the run does, and the date with which it can be marked as done.',
    }),
    actions: { ...listOf(oneOf(runActions)), description: 'What the caller can do with the run.' },
  }),
);

/** The rows of a list share `underWay`, so that the open runs of a job are only read once. */
export function notDoneJson(
  sources: DateSources,
  caller: Caller | null,
  run: NotDoneRun,
  underWay = new WorkUnderWay(sources.state),
): ValueOf<typeof notDoneSchema> {
  const job = sources.state.job(run.job);
  return {
    job: run.job,
    id: run.purpose.id,
    state: run.state,
    ...listedMarksJson(run.reason),
    scheduled_at: timeOf(run.atMs),
    ...cycleTimeJson(run.purpose, run.atMs),
    expires_at: timeOf(expiryOf(job, run)),
    run: run.runStamp === undefined || run.state === 'missed' ? undefined : runId(run.runStamp),
    key: run.follows === undefined ? run.purpose.key : undefined,
    planned: planKeyOf(run) === undefined ? undefined : true,
    params:
      Object.keys(run.input?.params ?? {}).length > 0
        ? repeatedParams(sources, run.job, run.purpose, run.input?.params)
        : undefined,
    nodes: run.nodes,
    reason: run.reason && explainSkip(run.reason).text,
    is_heartbeat: job?.heartbeat ? true : undefined,
    is_earlier: job && isSetApart(sources.state, job, run) ? true : undefined,
    actions: job === undefined ? [] : actionsOfListed(caller, job, run, underWay),
  };
}

export function foldedRowJson({ state, rules }: DateSources, run: NotDoneRun, blocks: readonly JobName[]) {
  const job = state.job(run.job);
  if (blocks.length === 0) return { owner: job?.owner };
  const step = { at: timeOf(run.purpose.forMs), for: localTimeOfRun(rules, dateOfWork(state, run.purpose, job)) };
  return { owner: job?.owner, blocks, step };
}

function findDueRun(state: StateReads, name: string): NotDoneRun | undefined {
  const job = isJobOrInstanceName(name) ? state.job(jobName(name)) : undefined;
  return job && findUndoneDueRun(state, job.name, job);
}

const listNotDone = route('GET /v1/not-repeated-runs', {
  id: 'getNotRepeatedRuns',
  summary: 'List the runs whose work is not done, because they failed, were missed or were blocked.',
  access: 'viewer of their jobs',
  query: {
    job: { ...text, description: 'Only runs of this job.' },
    owner: { ...text, description: 'Only runs of jobs of this owner.' },
    prefix: { ...text, description: 'Only runs of jobs whose names begin with this text.' },
    tags: { ...stringMap, description: 'Only runs of jobs with these tags.' },
    metadata: { ...stringMap, description: 'Only runs of jobs with this metadata.' },
    problem: { ...text, description: 'Only runs of the problem with this ID.' },
    earlier: earlierFlag,
    by_job: {
      ...flag,
      description: 'List only the oldest run of each job, with `job_runs`, and the oldest of them first.',
    },
    fold: { ...flag, description: 'With `by_job`: omit a job if all its runs are blocked by other listed jobs.' },
    limit: { ...integer(0, runLimits.listedLaunches), default: 100, description: 'Maximum number of runs.' },
  },
  answers: {
    200: [
      'The runs, latest first.',
      objectOf({
        runs: listOf(notDoneSchema),
        total: { ...count, description: 'Number of listed runs, regardless of `limit`.' },
        jobs: { ...count, description: 'Number of their jobs.' },
        folded_jobs: optional({ ...count, description: 'Only with `fold`: how many of these jobs are omitted.' }),
        repeatable: { ...count, description: 'Number of listed runs that a rerun starts itself.' },
        rerun: optional({
          ...rerunOfferSchema,
          description: 'How the caller can repeat them. Omitted if no run would start.',
        }),
        actions: { ...listOf(oneOf(['dismiss'])), description: 'What else the caller can do with them.' },
        earlier: { ...count, description: 'Number of runs with `is_earlier`, regardless of the parameter `earlier`.' },
        earlier_with_input: {
          ...count,
          description: 'Number of those whose jobs have parameters, a webhook or parents.',
        },
        manual_success_at: optional({
          ...time,
          description:
            'Only with `job`: its latest successful manual run, if that is later than a run that is not done.',
        }),
        older: {
          ...count,
          description:
            'Number of further runs that are only counted, because their jobs have too many. 0 with `problem`.',
        },
      }),
    ],
  },
  errors: ['query_invalid', 'problem_not_found'],
  handle(
    {
      query: { job, owner = '', prefix = '', tags = {}, metadata = {}, problem, earlier, by_job: isByJob, fold, limit },
      caller,
    },
    services: Pick<Services, 'state' | 'rules' | 'after'>,
  ) {
    const { state, after } = services;
    const selector = { jobs: prefix, owner, tags, metadata, names: job === undefined ? [] : [jobName(job)] };
    const unread = new UnreadPlans((totals) => endsOfList(state, totals, isByJob ? 1 : Math.max(1, limit)));
    const selected = selectNotDone(state, {
      prefixes: prefixesFor(caller ?? local, 'viewer'),
      selector,
      problem,
      isLatestOnly: false,
      sample: unread.sample,
    });
    // biome-ignore lint/complexity/noExcessiveCognitiveComplexity: split it before you add a case
    function* read() {
      yield* indexActiveReruns(state);
      const offers = new RerunOffers(state, caller);
      const ofList = new ListOffers(offers);
      let latest: NotDoneRun[] = [];
      const counts = { total: 0, jobs: 0, repeatable: 0, earlier: 0, earlier_with_input: 0, older: 0 };
      const runsOfJob = new Map<JobName, number>();
      const blockedRows = isByJob && fold ? new BlockedRows() : undefined;
      const cut = (): NotDoneRun[] =>
        latest.sort((a, b) => (isByJob ? a.atMs - b.atMs : b.atMs - a.atMs)).slice(0, limit);
      let read = 0;
      let manualMs: WallMs | undefined;
      const list = (runs: readonly NotDoneRun[]): void => {
        latest.push(...runs);
        if (latest.length > 2 * limit) latest = cut();
      };
      const addJob = ({
        oldest,
        oldestSelected,
        progress,
        selected,
        repeatable,
        parents,
        unblocked,
      }: JobTally): void => {
        if (job !== undefined) manualMs = findManualSuccess(state, oldest.job, oldest.atMs);
        if (oldestSelected === undefined) return;
        ofList.add({ job: oldest.job, repeatable, oldest: oldestSelected }, selected);
        counts.repeatable += repeatable;
        counts.total += selected;
        counts.jobs += 1;
        if (progress !== undefined && problem === undefined)
          counts.older += countNotDoneRuns(progress) - (progress.notDone?.listed ?? 0);
        if (!isByJob) return;
        runsOfJob.set(oldest.job, selected);
        if (blockedRows === undefined || unblocked > 0) list([oldestSelected]);
        else blockedRows.add({ oldest: oldestSelected, parents: [...parents] });
      };
      let tally: JobTally | undefined;
      for (const part of selected) {
        read += 1;
        if (read % JOBS_PER_SLICE === 0) yield;
        const [first] = part;
        if (first === undefined) continue;
        if (tally?.oldest.job !== first.job) {
          if (tally !== undefined) addJob(tally);
          tally = new JobTally(state, first);
        }
        const byAge = splitByAge(state, part, tally.progress);
        const runs = earlier === undefined ? part : byAge[earlier ? 'earlier' : 'current'];
        counts.earlier += byAge.earlier.length;
        if (mayHaveInput(state, byAge.earlier)) counts.earlier_with_input += byAge.earlier.length;
        tally.add(part, runs);
        tally.addUnread(unread.takeFor(runs));
        if (!isByJob) list(runs);
      }
      if (tally !== undefined) addJob(tally);
      const folded = blockedRows && (yield* blockedRows.fold(state, runsOfJob, (run) => list([run])));
      const rows = cut();
      const runs = yield* mapInSlices(rows, RUNS_PER_SLICE, (run) => ({
        ...notDoneJson(services, caller, run, offers.underWay),
        job_runs: runsOfJob.get(run.job),
        ...(blockedRows && foldedRowJson(services, run, blockedRows.blockedBy(run.job))),
      }));
      const isCurrentOnly = earlier === false;
      // After a manual success, the latest due time of a job counts as earlier work, but it still needs its repair.
      const dueRun = isCurrentOnly && job !== undefined ? findDueRun(state, job) : undefined;
      return {
        runs,
        ...counts,
        rerun: ofList.rerun(rows, isCurrentOnly && counts.earlier > 0) ?? offers.forOne(dueRun),
        actions: ofList.actions,
        folded_jobs: folded,
        manual_success_at: manualMs === undefined ? undefined : timeOf(manualMs),
      };
    }
    return ({ answer }) => runInSlices(read(), after, answer);
  },
});

export const notDoneRoutes = [listNotDone];

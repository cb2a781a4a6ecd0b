import { mapInSlices, type TimeSliced } from '../../../src/common/time-slices.ts';
import { type JobName, jobName, type NodeName, type WallMs } from '../../../src/common/units.ts';
import { instanceName, jobOfInstance } from '../../../src/state/jobs/instances/names.ts';
import { mayRunOn, placeTest } from '../../../src/state/nodes/job-places.ts';
import { countUpcoming } from '../../../src/state/runs/planned/plan-lists.ts';
import type { UnplacedWork } from '../../../src/state/runs/records.ts';
import { awaitsItsTime } from '../../../src/state/runs/timing/held-work.ts';
import type { JobIndex } from '../jobs/job-index/job-index.ts';
import { readPausedJobs } from '../pauses/paused-jobs.ts';
import type { ScheduledJobs } from '../schedules/agenda-jobs.ts';
import { DueMinutes } from '../schedules/due-minutes.ts';
import { type ExpectedStart, ExpectedStarts, nextDay } from '../schedules/expected-starts.ts';
import type { Services } from '../server/services.ts';

/** Number of jobs or schedules that are examined in one slice, which takes a few milliseconds. */
const STEPS_PER_SLICE = 20;

type Sources = Pick<Services, 'state' | 'rules' | 'cluster' | 'nowMs'>;

export interface NextStart extends ExpectedStart {
  readonly job: JobName;
  /** The second start within 24 hours. */
  readonly againMs: WallMs | undefined;
}

interface Search {
  readonly node: NodeName;
  /** Only jobs whose names begin with this text. */
  readonly prefix: string;
  readonly isListed: (job: JobName) => boolean;
  readonly limit: number;
  /** The waiting work of the whole cluster. */
  readonly waiting: readonly UnplacedWork[];
}

/** Jobs that don't start before a certain time. */
interface Candidates {
  readonly earliestMs: WallMs;
  readonly jobs: readonly JobName[];
}

/** Finds the next `limit` jobs that may start on a node within 24 hours, each with its first start, in this order. */
export function* readNextStarts(
  sources: Sources,
  index: Pick<JobIndex, 'agenda'>,
  search: Search,
): TimeSliced<readonly NextStart[]> {
  const { state, cluster } = sources;
  const { node, prefix, isListed, limit, waiting } = search;
  const period = nextDay(sources.nowMs());
  const hasNode = placeTest(mayRunOn(cluster.regionMembers(), node), (name) => state.listedJob(jobName(name)));
  const filter = { prefix, search: '', owner: null, hasNode, endedSince: Number.POSITIVE_INFINITY, toMs: period.toMs };
  const { scheduled, triggered } = index.agenda(filter);
  const paused = yield* readPausedJobs(state, state.list('schedulePauses'));
  const plans = yield* mapInSlices(countUpcoming(state, null), STEPS_PER_SLICE, ([first]) => first);
  const retries = waiting.filter((work) => work.reason === 'retry' || awaitsItsTime(work, period.nowMs));
  // The index only has the schedule of a job, and its instances can be due at other times.
  const perNode = new Set<JobName>();
  state.scan('perNodeJobs', prefix, (name) => perNode.add(jobName(name)).size > 0);
  const irregular = [...perNode, ...triggered, ...paused, ...[...plans, ...retries].map(({ job }) => job)];
  const regular = yield* byFirstDueTime(sources, scheduled, period);
  const candidates = [
    { earliestMs: period.nowMs, jobs: irregular.map(jobOfInstance).filter(isListed) },
    ...regular.map(({ earliestMs, jobs }) => ({ earliestMs, jobs: jobs.filter(isListed) })),
  ];

  const expected = new ExpectedStarts(sources, period);
  return yield* earliestStarts(candidates, limit, (name) => {
    const job = state.listedJob(name);
    const mayRunHere = job !== undefined && hasNode(job);
    const own = perNode.has(name) ? instanceName(name, node) : name;
    const upcoming = expected.of(own, 2).starts.filter(({ cause, atMs }) => cause !== 'running' && atMs < period.toMs);
    const [first, second] = upcoming.filter((start) => (start.node == null ? mayRunHere : start.node === node));
    return first && { ...first, job: name, againMs: second?.atMs };
  });
}

function* byFirstDueTime(
  { rules }: Sources,
  scheduled: readonly ScheduledJobs[],
  { nowMs, toMs }: ReturnType<typeof nextDay>,
): TimeSliced<readonly Candidates[]> {
  const groups: Candidates[] = [];
  for (const [at, { timing, name, jobs }] of scheduled.entries()) {
    const [earliestMs] = new DueMinutes(rules, timing, name).between(nowMs, toMs);
    if (earliestMs !== undefined) groups.push({ earliestMs, jobs });
    if (at % STEPS_PER_SLICE === STEPS_PER_SLICE - 1) yield;
  }
  return groups.sort((a, b) => a.earliestMs - b.earliestMs);
}

/** The candidates must be in chronological order. Most of a large cluster's jobs then needn't be read. */
function* earliestStarts(
  candidates: readonly Candidates[],
  limit: number,
  firstStartOf: (job: JobName) => NextStart | undefined,
): TimeSliced<readonly NextStart[]> {
  const found: NextStart[] = [];
  const seen = new Set<JobName>();
  for (const { earliestMs, jobs } of candidates)
    for (const job of jobs) {
      const lastMs = found[limit - 1]?.atMs ?? Number.POSITIVE_INFINITY;
      if (lastMs <= earliestMs) return found;
      if (seen.has(job)) continue;
      seen.add(job);
      if (seen.size % STEPS_PER_SLICE === 0) yield;
      const start = firstStartOf(job);
      if (start === undefined) continue;
      found.push(start);
      found.sort((a, b) => a.atMs - b.atMs || (a.job < b.job ? -1 : 1));
      found.splice(limit);
    }
  return found;
}

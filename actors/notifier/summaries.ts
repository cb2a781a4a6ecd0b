import type { TimeSliced } from '../../src/common/time-slices.ts';
import { type JobName, type WallMs, wallMs } from '../../src/common/units.ts';
import { titleOfProblem } from '../../src/notifications/problem-titles.ts';
import { groupByProblem } from '../../src/notifications/reported-problems.ts';
import type { RunSummaryMessage } from '../../src/notifications/run-summary.ts';
import type { JobRules } from '../../src/state/jobs/definition/job-rules.ts';
import { pausedInstances } from '../../src/state/jobs/instances/instance-reads.ts';
import { jobOfInstance } from '../../src/state/jobs/instances/names.ts';
import { isPausedByFailures } from '../../src/state/jobs/records.ts';
import type { StateReader, StateReads } from '../../src/state/machine/state-reader.ts';
import type { RunSummary } from '../../src/state/notifications/records.ts';
import {
  jobSlices,
  openProblems,
  openSince,
  seenWith,
  validAcknowledgement,
} from '../../src/state/problems/problem-reads.ts';
import { type JobOwners, reportRuns } from '../../src/state/runs/report/report.ts';
import { readRunning, readWaiting } from '../../src/state/runs/storage/active-runs.ts';
import { type ClusterSituation, readHeldRuns, unstartedRuns } from '../../src/state/runs/waiting/held-runs.ts';
import { LocalTimes, readLocalTime } from '../../src/state/schedules/local-time.ts';
import { zoneOfSummary } from './core/summary-schedule.ts';
import { type OpenProblem, writeSummary } from './summary-message.ts';

export interface SummarySources {
  readonly state: StateReads & Pick<StateReader, 'jobsAfter'>;
  readonly rules: JobRules;
  readonly cluster: ClusterSituation;
  readonly nowMs: () => WallMs;
}

const DAY_MS = 86_400_000;
/** Number of jobs to read in one slice, which takes a few milliseconds. */
const JOBS_PER_SLICE = 500;

/** Reads the runs of the period that ends at `toMs`, and returns the message about them. */
export function* readSummary(
  sources: SummarySources,
  summary: RunSummary,
  toMs: WallMs,
): TimeSliced<RunSummaryMessage> {
  const { state, rules, nowMs } = sources;
  const { owner, since } = summary;
  const zone = zoneOfSummary(rules, summary);
  const fromMs = readLocalTime(since, zone, wallMs(toMs - 1), 'latest') ?? wallMs(toMs - DAY_MS);
  const isOwned = ({ job }: { readonly job: JobName }): boolean => owner === '' || state.job(job)?.owner === owner;
  const runs = yield* reportRuns(sources, yield* readOwners(state), { fromMs, toMs, owner, prefix: '' });
  const report = { ...runs, groups: yield* groupByProblem(state, runs.jobs) };
  const running = (yield* readRunning(state)).attempts.filter(isOwned).toReversed();
  const held = unstartedRuns(yield* readHeldRuns(sources, null), yield* readWaiting(state), nowMs()).filter(isOwned);
  const times = new LocalTimes(zone, toMs, 'minute');
  const problems = yield* readProblems(state, owner, times, nowMs());
  return writeSummary({ fromMs, toMs, owner, problems, report, running, held, nowMs: nowMs(), times });
}

/** Returns the open problems of the owner's jobs, oldest first. Acknowledged ones are included. */
function* readProblems(
  state: SummarySources['state'],
  owner: string,
  times: LocalTimes,
  nowMs: WallMs,
): TimeSliced<readonly OpenProblem[]> {
  const found: OpenProblem[] = [];
  for (const problem of openProblems(state).toSorted((a, b) => openSince(a) - openSince(b))) {
    const jobs: JobName[] = [];
    let seen = problem;
    for (const slice of jobSlices(state, problem.id)) {
      const own = slice.filter(
        ({ job, end }) => end === null && (owner === '' || state.listedJob(job)?.owner === owner),
      );
      for (const { job } of own) jobs.push(job);
      if (owner !== '' && own.length > 0) seen = seenWith(problem, own);
      yield;
    }
    if (owner !== '' && jobs.length === 0) continue;
    const paused = jobs
      .slice(0, JOBS_PER_SLICE)
      .flatMap((name) => state.job(name) ?? [])
      .filter((job) =>
        job.perNode === true ? pausedInstances(state, job, 1).length > 0 : isPausedByFailures(job),
      ).length;
    const acknowledgedBy = validAcknowledgement(problem, jobs, nowMs)?.who ?? null;
    found.push({
      id: problem.id,
      title: titleOfProblem(seen, times),
      sinceMs: openSince(problem),
      jobs,
      paused,
      acknowledgedBy,
    });
  }
  return found;
}

function* readOwners(state: SummarySources['state']): TimeSliced<JobOwners> {
  const jobs = new Map<JobName, { readonly owner: string }>();
  for (let after = ''; ; yield) {
    const read = state.jobsAfter(after, JOBS_PER_SLICE);
    for (const { name, owner } of read) jobs.set(name, { owner });
    if (read.length < JOBS_PER_SLICE) break;
    after = read.at(-1)?.name ?? after;
  }
  return {
    find: (name) => jobs.get(jobOfInstance(name)),
    ownedBy: (owner) => [...jobs.keys()].filter((name) => jobs.get(name)?.owner === owner),
  };
}

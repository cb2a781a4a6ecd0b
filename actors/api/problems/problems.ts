import { runInSlices, type TimeSliced } from '../../../src/common/time-slices.ts';
import {
  executionId,
  instantOfNs,
  type JobName,
  jobName,
  type NodeName,
  type WallMs,
  wallMs,
  wallMsOf,
  wallMsOfInstant,
} from '../../../src/common/units.ts';
import { formatInstant } from '../../../src/encoding/json-time.ts';
import type { KnownLine } from '../../../src/importers/crontab/reported-lines.ts';
import { capital, causeOfLateStart } from '../../../src/notifications/problem-causes.ts';
import type { JobRules } from '../../../src/state/jobs/definition/job-rules.ts';
import type { JobRecord } from '../../../src/state/jobs/records.ts';
import { isLateExecution, latenessNs, type StateReads } from '../../../src/state/machine/reads.ts';
import { hasNode, type LiveTags, liveTags, noNodeReason } from '../../../src/state/nodes/live-tags.ts';
import { problemLimits } from '../../../src/state/problems/limits.ts';
import { describeReason, explainSkip, reasonText } from '../../../src/state/runs/explanations/reason-texts.ts';
import type { HeldRun } from '../../../src/state/runs/held-runs.ts';
import { minuteOf } from '../../../src/state/runs/history/minute-stats.ts';
import { StoredOutcomes } from '../../../src/state/runs/history/stored-outcomes.ts';
import type { ExecutionRecord, RunNote } from '../../../src/state/runs/records.ts';
import { CrontabJobs, findDeletedJobs } from '../crontabs/crontab-jobs.ts';
import type { HostCrontabs } from '../crontabs/host-crontabs.ts';
import { tagsOf } from '../jobs/job-index/columns.ts';
import type { JobIndex } from '../jobs/job-index/job-index.ts';
import type { JobListing } from '../jobs/job-index/listing.ts';
import { jobListLimits } from '../jobs/limits.ts';
import type { ClusterView } from '../nodes/cluster-view.ts';
import { usualDurations } from '../runs/execution-texts.ts';
import type { ActiveWork } from '../runs/running.ts';
import { timeOf, timeOrNull } from '../server/answers.ts';
import type { Clock } from '../server/clock.ts';
import type { PacedReads } from '../server/shared-reads.ts';
import { causesOf, type JobProblem, type ProblemCause } from './causes.ts';
import type { FailureReader, Failures } from './failures.ts';
import { problemListLimits } from './limits.ts';
import type { ProblemState } from './problem-schemas.ts';
import { findBlockedRuns, isUnresolved, RECENT_MS, recentNotes } from './unwanted-skips.ts';

/** A run counts as slow if it takes at least this many times as long as usual, and at least this much longer. */
const SLOW_FACTOR = 2;
const SLOW_MS = 60_000;

export interface Problems {
  /**
   * Number of jobs with each kind of problem. For missed and late launches, only the most recent ones are examined.
   */
  readonly counts: Readonly<Record<ProblemState, number>>;
  /** The worst problem of each job. The most recent ones of each kind come first. */
  readonly problems: readonly JobProblem[];
  /** The common causes of these problems. */
  readonly causes: readonly ProblemCause[];
}

interface Reads extends Clock {
  readonly state: StateReads;
  readonly failures: FailureReader;
  readonly problems: PacedReads<Problems>;
  readonly jobIndex: JobListing['index'];
  readonly activeWork: ActiveWork;
  readonly crontabs: Pick<HostCrontabs, 'watched'>;
  readonly cluster: ClusterView;
  readonly rules: JobRules;
}

/**
 * Finds jobs that need attention. Each job is listed with its worst problem until it succeeds again. `prefix`: only
 * jobs whose names begin with this text.
 */
export function findProblems(services: Reads, prefix: string, done: (problems: Problems) => void): void {
  services.problems.get(prefix, (found) => readProblems(services, prefix, found), done);
}

function readProblems(services: Reads, prefix: string, done: (problems: Problems) => void): void {
  const { failures, jobIndex, activeWork, after } = services;
  failures.read((failed) =>
    activeWork.running(({ executions }) =>
      activeWork.waiting(null, (waiting) =>
        activeWork.unstarted(null, (unstarted) =>
          jobIndex((index) => {
            const collect = function* (): TimeSliced<Problems> {
              const found = new ProblemList(services, prefix);
              yield* found.addUnstarted(unstarted);
              found.addFailed(failed);
              if (failed.failures.length > FAILURES_PER_SLICE) yield;
              yield* found.addCrontabLines(index);
              yield* found.addMissed();
              yield* found.addLate();
              found.addSlow(executions);
              found.addQuarantined();
              yield* found.addStuck(index, new Set([...executions, ...waiting].map(({ job }) => job)));
              const { counts, problems } = found;
              return { counts, problems, causes: causesOf(problems) };
            };
            runInSlices(collect(), after, done);
          }),
        ),
      ),
    ),
  );
}

/** Counters for each kind of problem. */
export const noProblems = (): Record<ProblemState, number> => ({
  failed: 0,
  partially_failed: 0,
  lost: 0,
  missed: 0,
  runs_twice: 0,
  late: 0,
  slow: 0,
  never_runs: 0,
});

/**
 * If there are more failures than this, grouping them by cause takes some milliseconds. Other requests are then handled
 * before and after the grouping.
 */
const FAILURES_PER_SLICE = 1_000;
/** Number of jobs whose records are read in one slice, to find missed runs, late runs, and jobs that can't run. */
const JOBS_PER_SLICE = 50;

class ProblemList implements Omit<Problems, 'causes'> {
  readonly counts = noProblems();
  readonly problems: JobProblem[] = [];
  readonly #services: Reads;
  readonly #seen = new Set<JobName>();
  readonly #sinceMs: WallMs;
  readonly #prefix: string;
  readonly #live: LiveTags;
  #outages: readonly Outage[] = [];

  constructor(services: Reads, prefix: string) {
    this.#services = services;
    this.#prefix = prefix;
    this.#live = liveTags(services.cluster.regionMembers());
    this.#sinceMs = wallMs(services.nowMs() - RECENT_MS);
  }

  /**
   * Adds jobs that are due but haven't started. Must be called first: if such a job has also failed before, an
   * acknowledgement of the failure must not hide that it no longer starts.
   */
  *addUnstarted(launches: readonly HeldRun[]): TimeSliced<void> {
    const { state, cluster, nowMs } = this.#services;
    for (const [index, { job: name, dueAtMs, reason }] of launches.entries()) {
      if (index % JOBS_PER_SLICE === JOBS_PER_SLICE - 1) yield;
      const job = state.job(name);
      if (job === undefined || this.#seen.has(name) || !name.startsWith(this.#prefix)) continue;
      const noNode = noNodeReason(job, this.#live);
      const isLeaderless = cluster.leaderlessSince() !== null;
      const lateMs = nowMs() - dueAtMs;
      const sinceMs = this.#missedSince(job, dueAtMs);
      this.#add({
        context: [],
        ...(noNode === null || isLeaderless
          ? { key: 'not started', title: isLeaderless ? 'No leader' : capital(reason) }
          : causeOfMissingNode(noNode)),
        job: name,
        owner: job.owner,
        state: 'late',
        sinceMs,
        untilMs: null,
        lateMs,
        details: { since: timeOf(sinceMs), scheduled_at: timeOf(dueAtMs), late_ms: lateMs, error: reason },
      });
    }
  }

  addFailed({ failures, left }: Failures): void {
    const isDown = (node: string): boolean =>
      !this.#services.cluster.members().some(({ name, status }) => name === node && status === 'alive');
    for (const failure of failures) {
      if (!failure.job.startsWith(this.#prefix) || this.#seen.has(failure.job)) continue;
      const isLost = failure.state === 'lost' && isDown(failure.key);
      this.#add(isLost ? { ...failure, title: `Node ${failure.key} is down` } : failure);
    }
    // The names of the failed jobs that were not read are unknown. So they are only counted if the request isn't
    // limited to job names with a certain prefix.
    if (this.#prefix === '') this.counts.failed += left;
  }

  /** Adds jobs whose crontab lines are run by cron too, or by neither cron nor Carillon. */
  *addCrontabLines(index: JobIndex): TimeSliced<void> {
    const { crontabs, state, cluster } = this.#services;
    if (crontabs.watched.size === 0) return;
    const jobs = new CrontabJobs(index, state, cluster.members());
    const withoutJob: { readonly node: NodeName; readonly line: KnownLine }[] = [];
    for (const [node, { lines, atMs }] of crontabs.watched) {
      yield;
      for (const line of lines) {
        const found = jobs.responsibleFor(node, line, line.isSwitched);
        const conflict = jobs.findConflict(node, line.isSwitched, found);
        if (conflict === null) continue;
        const job = found === undefined ? undefined : state.job(found.name);
        if (job === undefined) withoutJob.push({ node, line });
        // The line was probably moved after the crontab was read.
        else if (conflict === 'both' && job.effectiveFromMs < atMs)
          this.#addLine(
            node,
            job,
            'runs_twice',
            `cron on ${node} also runs its crontab line. To correct this: carillon fleet switch ${node}`,
          );
        // Jobs with contradictory records have their own problem.
        else if (conflict === 'neither' && job.quarantine === null)
          this.#addLine(
            node,
            job,
            'never_runs',
            `its crontab line on ${node} is a comment, but the job is disabled. To correct this: carillon jobs enable ${job.name}`,
          );
      }
    }
    if (withoutJob.length === 0) return;
    const deletedJob = findDeletedJobs(state);
    for (const { node, line } of withoutJob) {
      const deleted = deletedJob(node, line);
      // If a new job has the same name, a user has replaced the imported job.
      if (deleted !== undefined && state.job(deleted.name) !== undefined) continue;
      const { name = jobName(`${node}-${line.id}`), owner = '', atMs = null } = deleted ?? {};
      const advice =
        deleted === undefined ? `return the lines to cron with: carillon fleet undo ${node}` : 'restore the job';
      const error = `its job ${deleted === undefined ? 'does not exist' : 'was deleted'}, but its crontab line on ${node} is still a comment. If the line is needed, ${advice}. Otherwise, delete the comment that begins with #carillon ${line.id}# (${line.source})`;
      this.#addLine(node, { name, owner }, 'never_runs', error, atMs);
    }
  }

  #addLine(
    node: NodeName,
    { name, owner }: Pick<JobRecord, 'name' | 'owner'>,
    state: 'runs_twice' | 'never_runs',
    error: string,
    sinceMs: WallMs | null = null,
  ): void {
    if (!name.startsWith(this.#prefix) || this.#seen.has(name)) return;
    this.#add({
      context: [],
      key: 'crontab',
      title: state === 'runs_twice' ? 'Also run by cron' : 'Run by neither cron nor Carillon',
      job: name,
      owner,
      state,
      sinceMs,
      untilMs: null,
      details: { since: timeOrNull(sinceMs) ?? undefined, node, error },
    });
  }

  *addMissed(): TimeSliced<void> {
    const { state, nowMs } = this.#services;
    const missed = new Map<JobName, MissedRuns>();
    const blocked = findBlockedRuns(state, nowMs(), this.#prefix);
    const notes = [...recentNotes(state, 'missed', nowMs(), this.#prefix), ...blocked];
    for (const note of notes.sort((a, b) => b.toMs - a.toMs)) {
      const later = missed.get(note.job);
      if (later === undefined) missed.set(note.job, { ...note });
      // Runs that were missed before the last success belong to an earlier problem.
      else if (isUnresolved(state, note.job, note.toMs) || !isUnresolved(state, note.job, later.toMs))
        Object.assign(later, { fromMs: note.fromMs, count: later.count + note.count });
    }
    // This includes jobs that have run successfully since then, so that an outage can be recognised even if most jobs
    // have recovered.
    this.#outages = this.#outagesOf([...missed.values()].filter(({ kind }) => kind === 'missed'));
    const endsMs = new Map(this.#outages.flatMap(({ endMs, runs }) => runs.map((one) => [one, endMs] as const)));
    let read = 0;
    for (const runs of missed.values()) {
      read += 1;
      if (read % JOBS_PER_SLICE === 0) yield;
      const { job: name, kind, toMs, count, reason } = runs;
      const job = state.job(name);
      if (job === undefined || !isUnresolved(state, name, toMs) || this.#seen.has(name)) continue;
      const fromMs = kind === 'missed' ? this.#missedSince(job, runs.fromMs) : runs.fromMs;
      const outageEndMs = endsMs.get(runs);
      const why =
        noNodeReason(job, this.#live) ??
        (reason.code === 'node_cordoned' ? describeReason(reason) : 'no suitable node was running');
      this.#add({
        context: [],
        ...(outageEndMs !== undefined
          ? { key: String(outageEndMs), title: 'No leader' }
          : kind === 'skipped' && explainSkip(reason).kind !== 'nodes'
            ? { key: reasonText(reason), title: capital(explainSkip(reason).text) }
            : causeOfMissingNode(why)),
        job: name,
        owner: job.owner,
        state: 'missed',
        sinceMs: fromMs,
        untilMs: toMs,
        details: {
          at: timeOf(toMs),
          scheduled_at: timeOf(toMs),
          since: timeOf(fromMs),
          count,
          next: job.next[0] > 0 ? formatInstant(job.next) : undefined,
          error: reasonText(reason),
        },
      });
    }
  }

  /** Returns the first due time since the last success that was missed. If it isn't stored, returns `knownMs`. */
  #missedSince({ name, lastSuccess }: JobRecord, knownMs: WallMs): WallMs {
    const { state, rules } = this.#services;
    const successMs = lastSuccess === null ? wallMs(0) : wallMsOfInstant(lastSuccess);
    return new StoredOutcomes(state, name, rules).firstMissedAfter(successMs) ?? knownMs;
  }

  /**
   * Groups missed launches by outage. If something was launched between two missed launches, they belong to different
   * outages.
   */
  #outagesOf(missed: readonly MissedRuns[]): readonly Outage[] {
    const outages: { endMs: WallMs; readonly runs: MissedRuns[] }[] = [];
    for (const runs of missed.toSorted((a, b) => a.fromMs - b.fromMs)) {
      const last = outages.at(-1);
      if (last === undefined || this.#hasLaunches(last.endMs, runs.fromMs))
        outages.push({ endMs: runs.toMs, runs: [runs] });
      else {
        last.runs.push(runs);
        last.endMs = wallMs(Math.max(last.endMs, runs.toMs));
      }
    }
    return outages;
  }

  #hasLaunches(fromMs: WallMs, toMs: WallMs): boolean {
    const minutes = this.#services.state.minutesBetween(null, minuteOf(fromMs) + 1, minuteOf(toMs));
    return minutes.some(({ launches }) => launches > 0);
  }

  /** The outage because of which a run was launched late. */
  #outageAt(dueAtMs: WallMs): Outage | undefined {
    const last = this.#outages.findLast(({ runs: [first] }) => first !== undefined && first.fromMs <= dueAtMs);
    return last === undefined || this.#hasLaunches(last.endMs, dueAtMs) ? undefined : last;
  }

  /** Adds jobs whose latest scheduled launch began late. */
  *addLate(): TimeSliced<void> {
    const { state, rules } = this.#services;
    const latest = { job: null, prefix: this.#prefix, start: 0, end: problemLimits.listedProblems };
    for (const [index, record] of state.recentLates(latest).records.entries()) {
      if (index % JOBS_PER_SLICE === JOBS_PER_SLICE - 1) yield;
      const { job: name, stamp, node, startedAtNs, scheduledAtMs } = record;
      if (scheduledAtMs < this.#sinceMs || this.#seen.has(name)) continue;
      const executions = state.latestExecutions(name, jobListLimits.runsPerListedJob);
      const latest = executions.find(({ cause }) => cause === 'schedule');
      const job = state.job(name);
      if (latest?.runStamp !== record.runStamp || job?.disabled !== false) continue;
      // In a rollout, the job starts on one node after the other.
      if (executions.some((one) => one.runStamp === record.runStamp && !isLateExecution(one))) continue;
      const [startedAtMs, lateMs] = [wallMsOf(startedAtNs), Number(latenessNs(record) / 1_000_000n)];
      const waitedFor = new StoredOutcomes(state, name, rules).waitOf(scheduledAtMs);
      const outage = waitedFor === 'launch' ? this.#outageAt(scheduledAtMs) : undefined;
      this.#add({
        context: [],
        ...causeOfLateStart(waitedFor, job, node),
        ...(outage === undefined ? {} : { outage: String(outage.endMs) }),
        job: name,
        owner: job.owner,
        state: 'late',
        sinceMs: scheduledAtMs,
        untilMs: startedAtMs,
        lateMs,
        details: {
          at: timeOf(startedAtMs),
          since: timeOf(scheduledAtMs),
          late_ms: lateMs,
          execution: executionId(stamp, node),
          node,
        },
      });
    }
  }

  /** Adds jobs whose current run takes much longer than usual. Only the longest runs are examined. */
  addSlow(executions: readonly ExecutionRecord[]): void {
    const { state, nowMs } = this.#services;
    const usualMs = usualDurations(state);
    const own = executions.filter(({ job }) => job.startsWith(this.#prefix));
    for (const { job: name, stamp, node, startedAtNs, attempt } of own.slice(-problemLimits.listedProblems)) {
      const ranMs = nowMs() - wallMsOf(startedAtNs);
      if (ranMs < SLOW_MS || this.#seen.has(name)) continue;
      const usual = usualMs(name);
      const job = state.job(name);
      if (job === undefined || usual === null || ranMs < Math.max(SLOW_FACTOR * usual, usual + SLOW_MS)) continue;
      const sinceMs = wallMsOf(startedAtNs);
      this.#add({
        context: [],
        key: name,
        title: `${name} is taking longer than usual`,
        job: name,
        owner: job.owner,
        state: 'slow',
        sinceMs,
        untilMs: null,
        details: {
          since: formatInstant(instantOfNs(startedAtNs)),
          execution: executionId(stamp, node),
          node,
          attempt,
          usual_ms: usual,
        },
      });
    }
  }

  /** Adds jobs that Carillon has disabled, because their stored records contradict each other. */
  addQuarantined(): void {
    const { state } = this.#services;
    state.scan('quarantinedJobs', '', (name) => {
      const job = state.job(jobName(name));
      const isListed = job?.quarantine != null && name.startsWith(this.#prefix) && !this.#seen.has(job.name);
      if (!isListed) return true;
      const why = `it was disabled because of an internal error: ${job.quarantine}. Enabling it repairs it`;
      this.#add({
        context: [],
        key: 'quarantine',
        title: 'Disabled because of an internal error',
        job: job.name,
        owner: job.owner,
        state: 'never_runs',
        sinceMs: null,
        untilMs: null,
        details: { error: why },
      });
      return this.problems.length < problemListLimits.listedProblemJobs;
    });
  }

  /**
   * Adds jobs that can't run. Must be called last, because they are only counted if they have no other problem. `open`: jobs
   * that are running, or waiting for a retry. They need no further due time.
   */
  *addStuck(index: JobIndex, open: ReadonlySet<JobName>): TimeSliced<void> {
    const { state } = this.#services;
    const canRun = (tagPairs: string): boolean => hasNode(tagsOf(tagPairs), this.#live);
    const isWanted = (name: JobName, lacks: 'node' | 'dueTime'): boolean =>
      name.startsWith(this.#prefix) && !this.#seen.has(name) && (lacks === 'node' || !open.has(name));
    const { total, jobs } = index.stuck(canRun, isWanted, problemListLimits.listedProblemJobs);
    this.counts.never_runs += total - jobs.length;
    for (const [read, { name, lacks }] of jobs.entries()) {
      if (read % JOBS_PER_SLICE === JOBS_PER_SLICE - 1) yield;
      const job = state.job(name);
      if (job === undefined) continue;
      const isDue = job.next[0] > 0;
      const reason = lacks === 'node' ? noNodeReason(job, this.#live) : null;
      const hasExpired = job.expiresAt !== null && wallMsOfInstant(job.expiresAt) < this.#services.nowMs();
      const noTime = hasExpired ? 'it expired before its first run' : 'its schedule has no future due times';
      const why = reason ?? noTime;
      this.#add({
        context: [],
        ...(reason === null ? { key: name, title: 'No next run' } : causeOfMissingNode(reason)),
        job: name,
        owner: job.owner,
        state: 'never_runs',
        sinceMs: null,
        untilMs: null,
        ...(isDue ? { nextMs: wallMsOfInstant(job.next) } : {}),
        details: { next: isDue ? formatInstant(job.next) : undefined, error: why },
      });
    }
  }

  #add(problem: JobProblem): void {
    this.#seen.add(problem.job);
    this.counts[problem.state] += 1;
    this.problems.push(problem);
  }
}

interface MissedRuns extends Pick<RunNote, 'job' | 'kind' | 'reason'> {
  readonly fromMs: WallMs;
  readonly toMs: WallMs;
  readonly count: number;
}

/** A period without a leader, in which runs were missed. */
interface Outage {
  /** When the last of these runs was due. */
  readonly endMs: WallMs;
  readonly runs: readonly MissedRuns[];
}

/** The end of the text about a cordoned node. The Nodes page shows these details. */
const cordonDetails = /, because \S+ cordoned it on .*$/;

/** `reason` is the sentence in which `noNodeReason` explains why no node can run the job. */
const causeOfMissingNode = (reason: string): Pick<JobProblem, 'key' | 'title'> => ({
  key: reason,
  title: capital(reason.replace(/^no running node has the tags /, 'no node matches ').replace(cordonDetails, '')),
});

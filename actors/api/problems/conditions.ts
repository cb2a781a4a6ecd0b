import { runInSlices, type TimeSliced } from '../../../src/common/time-slices.ts';
import {
  attemptIdOf,
  type JobName,
  jobName,
  type NodeName,
  nodeName,
  type WallMs,
  wallMsOf,
  wallMsOfInstant,
  wallNs,
} from '../../../src/common/units.ts';
import type { KnownLine } from '../../../src/importers/crontab/reported-lines.ts';
import { isInstanceName, jobOfInstance, nodeOfInstance } from '../../../src/state/jobs/instances/names.ts';
import { tagsOf } from '../../../src/state/jobs/listed-job.ts';
import type { JobRecord } from '../../../src/state/jobs/records.ts';
import { limits as changeLimits } from '../../../src/state/machine/changes.ts';
import type { StateReads } from '../../../src/state/machine/state-reader.ts';
import { isAwayAsPlanned } from '../../../src/state/nodes/absence.ts';
import { restartingAmongAll } from '../../../src/state/nodes/handovers.ts';
import { hasNode, type LiveTags, liveTags } from '../../../src/state/nodes/live-tags.ts';
import { causeOf, causeOfObstacle } from '../../../src/state/problems/causes.ts';
import { problemLimits } from '../../../src/state/problems/limits.ts';
import type { JobCondition, ProblemCause } from '../../../src/state/problems/records.ts';
import { workingSinceMs } from '../../../src/state/runs/attempts/outside-progress.ts';
import { followsParentNodes } from '../../../src/state/runs/chains/parent-nodes.ts';
import { reasonText } from '../../../src/state/runs/explanations/reason-texts.ts';
import { rowKey } from '../../../src/state/runs/node-rows/records.ts';
import type { AttemptRecord } from '../../../src/state/runs/records.ts';
import { hasExpired } from '../../../src/state/runs/timing/period.ts';
import type { HeldRun } from '../../../src/state/runs/waiting/held-runs.ts';
import { CrontabJobs, findDeletedJobs } from '../crontabs/crontab-jobs.ts';
import type { HostCrontabs } from '../crontabs/host-crontabs.ts';
import type { JobIndex } from '../jobs/job-index/job-index.ts';
import type { JobListing } from '../jobs/job-index/listing.ts';
import type { ClusterView } from '../nodes/cluster-view.ts';
import { usualDurations } from '../runs/attempt-texts.ts';
import type { ActiveWork } from '../runs/running.ts';
import type { Clock } from '../server/clock.ts';
import { findBlockedRuns } from './blocked-runs.ts';
import type { FullDisk } from './full-disk.ts';
import { MissingNodes } from './missing-nodes.ts';
import type { ProblemWithJobs } from './open-problems.ts';

/** A run counts as slow if it takes at least this many times as long as usual, and at least this much longer. */
const SLOW_FACTOR = 2;
const SLOW_MS = 60_000;
/** If at least this many jobs are overdue and the leader has begun to launch them, it may take this long to do so. */
const BURST_JOBS = 100;
const BURST_MS = 300_000;
/** Number of jobs whose records are read in one slice. */
const JOBS_PER_SLICE = 50;

export interface ConditionSources extends Clock {
  readonly state: StateReads;
  readonly jobIndex: JobListing['index'];
  readonly activeWork: ActiveWork;
  readonly crontabs: Pick<HostCrontabs, 'watched'>;
  readonly cluster: ClusterView;
}

interface Found {
  readonly cause: ProblemCause;
  readonly condition: JobCondition;
}

export type Conditions = ReadonlyMap<JobName, Found>;

/** Finds the worst condition of each job, and passes them to `done`, immediately or later. */
export function findConditions(
  sources: ConditionSources,
  stored: readonly ProblemWithJobs[],
  disk: Pick<FullDisk, 'explainDelay'>,
  done: (found: Conditions) => void,
): void {
  const { jobIndex, activeWork, after } = sources;
  activeWork.running(({ attempts }) =>
    activeWork.waiting(null, (waiting) =>
      activeWork.unstarted(null, (unstarted) =>
        jobIndex((index) => {
          const failing = stored.flatMap(({ jobs }) =>
            jobs.flatMap(({ job, awaits }) => (awaits === 'success' ? job : [])),
          );
          const collect = function* (): TimeSliced<Conditions> {
            const search = new ConditionSearch(sources);
            yield* search.addUnstarted(unstarted, disk);
            yield* search.addCrontabLines(index);
            search.addKeptSlots(attempts);
            search.addBlocked();
            search.addSlow(attempts, new Set(failing));
            search.addQuarantined();
            yield* search.addStuck(index, new Set([...failing, ...[...attempts, ...waiting].map(({ job }) => job)]));
            return search.found;
          };
          runInSlices(collect(), after, done);
        }),
      ),
    ),
  );
}

/** Each further run would open a second problem while it waits, and end it and its acknowledgement when it is missed. */
function hasProblemOfAbsence(state: StateReads, name: JobName): boolean {
  if (!isInstanceName(name)) return false;
  const { absence } = state.get('nodeRows', rowKey(jobOfInstance(name), nodeOfInstance(name))) ?? {};
  return absence?.kind === 'away' && absence.weight === 'counting';
}

/** The first condition that is added for a job counts. */
class ConditionSearch {
  readonly found = new Map<JobName, Found>();
  readonly #services: ConditionSources;
  readonly #live: LiveTags;
  readonly #missingNodes: MissingNodes;

  constructor(services: ConditionSources) {
    this.#services = services;
    const { cluster, state, nowMs } = services;
    // A node that has announced its restart isn't missing.
    const isRestarting = restartingAmongAll(state, nowMs());
    this.#live = liveTags(
      cluster.regionMembers().map((one) => (isRestarting(one) ? { ...one, status: 'alive' } : one)),
    );
    this.#missingNodes = new MissingNodes(cluster, this.#live);
  }

  /** Adds jobs that are due but haven't started. */
  *addUnstarted(launches: readonly HeldRun[], disk: Pick<FullDisk, 'explainDelay'>): TimeSliced<void> {
    const { state, nowMs } = this.#services;
    const launchedUntilMs = launches.length >= BURST_JOBS ? wallMsOf(wallNs(state.meta().lastStamp)) : 0;
    for (const [index, { job: name, dueAtMs, reason, awaitsNode }] of launches.entries()) {
      if (index % JOBS_PER_SLICE === JOBS_PER_SLICE - 1) yield;
      const job = nowMs() - dueAtMs > changeLimits.lateNotificationThresholdMs ? state.job(name) : undefined;
      if (job === undefined) continue;
      if (isInstanceName(name) && isAwayAsPlanned(state, nodeOfInstance(name), nowMs())) continue;
      const noNode = this.#missingNodes.explain(job);
      if (noNode !== null && hasProblemOfAbsence(state, name)) continue;
      const awaitsItsTurn = awaitsNode !== true && dueAtMs <= launchedUntilMs && nowMs() - dueAtMs < BURST_MS;
      if (noNode === null && awaitsItsTurn) continue;
      const isUnexplained = noNode === null && awaitsNode !== true;
      const explanation = (isUnexplained ? disk.explainDelay(dueAtMs) : undefined) ?? reason;
      const cause = noNode?.cause ?? causeOf('not_started', { explanation }, '');
      this.#add(job, cause, { state: 'late', sinceMs: dueAtMs, explanation, ...(awaitsNode && { awaitsNode }) });
    }
  }

  /** Adds jobs whose crontab lines are run by cron too, or by neither cron nor Carillon. */
  // biome-ignore lint/complexity/noExcessiveCognitiveComplexity: split it before you add a case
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
    job: Pick<JobRecord, 'name' | 'owner'>,
    state: 'runs_twice' | 'never_runs',
    explanation: string,
    sinceMs: WallMs | null = null,
  ): void {
    const cause = causeOf(state === 'runs_twice' ? state : 'runs_nowhere');
    this.#add(job, cause, { state, explanation, node, ...(sinceMs === null ? {} : { sinceMs }) });
  }

  /** Adds jobs that can't run again before their node reports, or an operator stops their attempt. */
  addKeptSlots(attempts: readonly AttemptRecord[]): void {
    for (const { job: name, stamp, node, keepsSlot, progress, startedAtNs } of attempts) {
      const job = keepsSlot === true && progress?.waitingFor ? this.#services.state.job(name) : undefined;
      if (job === undefined || progress === undefined) continue;
      const attemptId = attemptIdOf(stamp, node);
      const explanation = `${progress.waitingFor}: carillon stop ${name}`;
      this.#add(job, causeOf('node_down', { node }), {
        state: 'slow',
        sinceMs: wallMsOf(startedAtNs),
        explanation,
        node,
        attemptId,
      });
    }
  }

  /** Adds jobs that are always skipped, because an earlier run doesn't end. */
  addBlocked(): void {
    const { state, nowMs } = this.#services;
    for (const { job: name, fromMs, reason } of findBlockedRuns(state, nowMs()).toReversed()) {
      const job = state.job(name);
      if (job?.disabled === false && fromMs > (job.lastSuccess === null ? 0 : wallMsOfInstant(job.lastSuccess)))
        this.#add(job, causeOfObstacle(reason), { state: 'missed', sinceMs: fromMs, explanation: reasonText(reason) });
    }
  }

  /** Adds jobs whose current run takes much longer than usual. Only the longest runs are examined. */
  addSlow(attempts: readonly AttemptRecord[], failing: ReadonlySet<JobName>): void {
    const { state, nowMs } = this.#services;
    const usualMs = usualDurations(state);
    for (const attempt of attempts.slice(-problemLimits.listedProblems).toReversed()) {
      const { job: name, stamp, node } = attempt;
      const sinceMs = workingSinceMs(attempt, nowMs());
      const ranMs = nowMs() - sinceMs;
      if (ranMs < SLOW_MS || failing.has(jobOfInstance(name))) continue;
      const [usual, job] = [usualMs(name), state.job(name)];
      if (job === undefined || usual === null || ranMs < Math.max(SLOW_FACTOR * usual, usual + SLOW_MS)) continue;
      this.#add(job, causeOf('slow', { job: jobOfInstance(name) }), {
        state: 'slow',
        sinceMs,
        node,
        attemptId: attemptIdOf(stamp, node),
      });
    }
  }

  /** Adds jobs that Carillon has disabled, because their stored records contradict each other. */
  addQuarantined(): void {
    const { state } = this.#services;
    state.scan('quarantinedJobs', '', (name) => {
      const job = state.job(jobName(name));
      if (job?.quarantine == null) return true;
      const explanation = `it was disabled because of an internal error: ${job.quarantine}. Enabling it repairs it`;
      this.#add(job, causeOf('quarantine'), { state: 'never_runs', explanation });
      return true;
    });
  }

  /**
   * Adds jobs that can't run. `open`: jobs that are running, waiting for a retry, or have missed their run. That they have no
   * further due time is no problem of its own.
   */
  *addStuck(index: JobIndex, open: ReadonlySet<JobName>): TimeSliced<void> {
    const { state, nowMs } = this.#services;
    const stuck = index.stuck((tagPairs) => hasNode(tagsOf(tagPairs), this.#live));
    for (const [read, { name, lacks }] of stuck.entries()) {
      if (read % JOBS_PER_SLICE === JOBS_PER_SLICE - 1) yield;
      const job = state.job(name);
      if (job === undefined) continue;
      // In a burst, the job may have started or ended since the lists were read.
      if (lacks === 'dueTime' && (open.has(name) || job.openRuns > 0 || job.status !== '')) continue;
      const reason = lacks === 'node' && !followsParentNodes(job) ? this.#missingNodes.explain(job) : null;
      const noTime = hasExpired(job, nowMs())
        ? 'it expired before its first run'
        : 'its schedule has no future due times';
      if (reason !== null) this.#add(job, reason.cause, { state: 'never_runs', explanation: reason.text });
      else if (lacks === 'dueTime') {
        // An application with a slow queue can save hundreds of one-time jobs too late.
        const cause = causeOf('no_next_run', { job: name }, /^@(at|after) /.test(job.schedule) ? '@at' : name);
        this.#add(job, cause, { state: 'never_runs', explanation: noTime });
      }
    }
  }

  #add(
    job: Pick<JobRecord, 'name' | 'owner'>,
    cause: ProblemCause,
    given: Pick<JobCondition, 'state'> & Partial<JobCondition>,
  ): void {
    const { owner } = job;
    // An instance has no problems of its own.
    const name = jobOfInstance(job.name);
    if (this.found.has(name)) return;
    const unset = { sinceMs: this.#services.nowMs(), explanation: '', node: nodeName(''), attemptId: '' };
    this.found.set(name, { cause, condition: { ...unset, owner, ...given } });
  }
}

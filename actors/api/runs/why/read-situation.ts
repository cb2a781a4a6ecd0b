import {
  instantOfMs,
  type JobName,
  jobName,
  type Stamp,
  type WallMs,
  wallMs,
  wallMsOf,
  wallMsOfInstant,
} from '../../../../src/common/units.ts';
import { dateOfDay } from '../../../../src/schedule/calendars.ts';
import { hasDueTimes } from '../../../../src/schedule/kinds.ts';
import type { Requester } from '../../../../src/state/access/records.ts';
import { oldestDeliveries } from '../../../../src/state/inbound/deliveries.ts';
import { shownPings } from '../../../../src/state/inbound/shown-pings.ts';
import { instanceName, isInstanceName, nodeOfInstance } from '../../../../src/state/jobs/instances/names.ts';
import { selectsJob } from '../../../../src/state/jobs/job-selector.ts';
import { isPausedByFailures, type JobDefinition, type JobRecord } from '../../../../src/state/jobs/records.ts';
import { findFullDisk } from '../../../../src/state/nodes/full-disks.ts';
import { noNodeReason } from '../../../../src/state/nodes/live-tags.ts';
import { selectorOf } from '../../../../src/state/nodes/node-selector.ts';
import { bindingTag, isReservedTag, neededTags, tagsWithName } from '../../../../src/state/nodes/targets.ts';
import { describeCaseMismatch, describeExcludedNodes } from '../../../../src/state/nodes/unmatched-nodes.ts';
import type { SchedulePause } from '../../../../src/state/pauses/records.ts';
import { runsAfterPause } from '../../../../src/state/pauses/run-after-pause.ts';
import { pausedJobKey } from '../../../../src/state/pauses/schedule-pauses.ts';
import { skippedDueMs } from '../../../../src/state/pauses/skipped-run.ts';
import { awaitedParents, lineOf, parentsOf } from '../../../../src/state/runs/chains/after.ts';
import {
  describeBlockage,
  findLastRun,
  findParentDelay,
} from '../../../../src/state/runs/explanations/delay-reason.ts';
import { findRepetition } from '../../../../src/state/runs/explanations/repetition.ts';
import { firstTimeSince, replacesResult } from '../../../../src/state/runs/history/outcome-ranges.ts';
import { type DueRange, StoredOutcomes } from '../../../../src/state/runs/history/stored-outcomes.ts';
import { planKeyOf } from '../../../../src/state/runs/launch/purposes.ts';
import { findNotDoneFor, latestNotDone } from '../../../../src/state/runs/not-done/long-lists.ts';
import { findNotDone } from '../../../../src/state/runs/not-done/not-done-reads.ts';
import type { NotDoneRun } from '../../../../src/state/runs/not-done/records.ts';
import { waitingAttemptsOfRun } from '../../../../src/state/runs/planned/find-plan.ts';
import { isBlocked } from '../../../../src/state/runs/reasons/reasons.ts';
import {
  type AttemptRecord,
  absentRuns,
  keyOfRun,
  noteOf,
  type RunNote,
  type UnplacedWork,
} from '../../../../src/state/runs/records.ts';
import type { StoredRun } from '../../../../src/state/runs/runs.ts';
import { isEarlier } from '../../../../src/state/runs/storage/attempt-reads.ts';
import { awaitsItsTime } from '../../../../src/state/runs/timing/held-work.ts';
import { firstAllowedMs, openingsOf } from '../../../../src/state/runs/timing/may-start.ts';
import { periodOf } from '../../../../src/state/runs/timing/period.ts';
import { LocalTimes, type Zone, zoneOfJob } from '../../../../src/state/schedules/local-time.ts';
import type { ShownChange } from '../../jobs/job-changes.ts';
import type { ClusterMember } from '../../nodes/cluster-view.ts';
import { isRemovedNode, liveTagsOf, offlineNodesOf } from '../../nodes/member-views.ts';
import { zoneOfTexts } from '../../schedules/time-zone.ts';
import type { Services } from '../../server/services.ts';
import { startOf, usualMs } from '../attempt-texts.ts';
import { holdOf } from '../wait-reasons.ts';
import { describeLateResult } from './late-result.ts';
import type { DefinitionInForce, DueInfo, NodeMatches, ParentSituation, RunSituation, Situation } from './situation.ts';

/** A definition with the period in which it was in force. The end is exclusive, and infinite for the current one. */
interface Version extends DefinitionInForce {
  readonly fromMs: number;
  readonly toMs: number;
}

/**
 * Returns the versions of a job, latest first. `oldestFromMs`: when the oldest version began, in case the creation of
 * the job is not stored.
 */
function versionsOf(changes: readonly ShownChange[], oldestFromMs: number): readonly Version[] {
  const [latest] = changes;
  if (latest?.type === 'deleted') {
    const toMs = latest.by?.atMs ?? Number.POSITIVE_INFINITY;
    return latest.before === null ? [] : [{ job: latest.before, by: null, isCreated: false, fromMs: 0, toMs }];
  }
  const versions: Version[] = [];
  let toMs = Number.POSITIVE_INFINITY;
  for (const { by, after, type } of changes) {
    // If a version was too long to be stored, the version that replaced it is used instead.
    const job: JobDefinition | undefined = after ?? versions.at(-1)?.job;
    const fromMs = by?.atMs ?? oldestFromMs;
    if (job !== undefined) versions.push({ job, by, isCreated: type === 'created', fromMs, toMs });
    toMs = fromMs;
  }
  return versions;
}

/** How many other due times and runs are shown before the requested time, and how many after it. */
const NEIGHBOURS = 2;
/** Of many planned runs that are not done, only this number is read in advance. The others are found by their time. */
const LATEST_PLANS = 100;

type Sources = Pick<Services, 'state' | 'rules' | 'cluster' | 'nowMs'>;

interface Focus {
  /** The time zone in which times are shown. Default: that of the job. */
  readonly timezone?: string | undefined;
  /** Earlier runs aren't read. The result of a run doesn't depend on them, only the facts around it do. */
  readonly firstRun?: Stamp;
}

/** Reads everything from the state that explains why one job ran or didn't run at certain times. */
export class JobTimes {
  readonly #sources: Sources;
  readonly #name: JobName;
  readonly #deleted: Requester | null;
  readonly #versions: readonly Version[];
  readonly #outcomes: StoredOutcomes;
  readonly #attempts: readonly AttemptRecord[];
  readonly #runs: readonly StoredRun[];
  readonly #notes: readonly RunNote[];
  readonly #notDone: readonly NotDoneRun[];
  readonly #nowMs: WallMs;
  readonly #jobZone: Zone;
  /** The time zone in which times are shown. */
  readonly zone: Zone;

  /** `changes` contains the changes of the job, latest first. */
  constructor(sources: Sources, name: JobName, changes: readonly ShownChange[], { timezone, firstRun }: Focus = {}) {
    const { state, rules, nowMs } = sources;
    this.#sources = sources;
    this.#name = name;
    this.#deleted = changes[0]?.type === 'deleted' ? changes[0].by : null;
    const oldestFromMs = state.jobChanges(name).at(-1)?.formerFromMs ?? state.job(name)?.effectiveFromMs ?? 0;
    const versions = versionsOf(changes, oldestFromMs);
    // An instance has the versions of its job, but `H` depends on its own name.
    this.#versions = isInstanceName(name) ? versions.map((one) => ({ ...one, job: { ...one.job, name } })) : versions;
    this.#nowMs = nowMs();
    this.#outcomes = new StoredOutcomes(state, name, rules, firstRun);
    this.#runs = firstRun === undefined ? state.runs(name) : state.runsFrom(name, keyOfRun(name, firstRun));
    this.#attempts = this.#runs.flatMap(({ allAttempts }) => allAttempts).sort((a, b) => (isEarlier(a, b) ? -1 : 1));
    this.#notes = state.notes(name);
    this.#notDone = latestNotDone(state, name, LATEST_PLANS);
    this.#jobZone = zoneOfJob(rules, this.#versions[0]?.job);
    this.zone = zoneOfTexts(rules, timezone, this.#versions[0]?.job);
  }

  /** Returns the latest time at which the job was due or ran. If there is none, returns its next due time or now. */
  latestMs(): WallMs {
    const due = this.#dueInfo(wallMs(this.#nowMs + 1));
    const ended = this.#attempts.filter(({ cause }) => cause !== 'manual' || due.previousMs === null);
    const mayBeLatest = ({ reason, cause }: UnplacedWork): boolean =>
      reason === 'child' ||
      (reason === 'retry' && ended.length === 0) ||
      (reason === 'start' && cause === 'manual' && due.previousMs === null);
    const waiting = this.#sources.state
      .waitingWork(this.#name)
      .filter(mayBeLatest)
      .map(({ scheduledAtMs }) => scheduledAtMs);
    const known = [
      due.previousMs,
      this.#outcomes.latestMs(),
      this.#notes.at(-1)?.toMs,
      ended.at(-1)?.scheduledAtMs,
      ...waiting,
    ];
    const past = known.filter((atMs) => atMs != null && atMs <= this.#nowMs).map(Number);
    const { state } = this.#sources;
    const job = state.job(this.#name);
    const parents = job === undefined ? [] : parentsOf(job).map((parent) => findLastRun(state, parent, this.#nowMs));
    if (job !== undefined && this.#wasDueWhileDisabled(job, Math.max(0, ...past))) return this.#nowMs;
    if (job?.blocked != null && job.waitsFor === null) return job.blocked.forMs;
    // A user may have started a blocked run without its parent. The failure of that parent then no longer explains anything.
    const repair = findRepetition(this.#runs, wallMs(Math.max(0, ...past)), null);
    const [firstAttempt] = repair?.cause === 'manual' ? repair.allAttempts : [];
    if (firstAttempt !== undefined && parents.every(({ atMs }) => (atMs ?? 0) <= startOf(firstAttempt)))
      return firstAttempt.scheduledAtMs;
    // If a parent has run after that time without starting this job, users want to know why the job isn't running now.
    if (parents.some(({ atMs }) => atMs !== null && atMs > Math.max(0, ...past))) return this.#nowMs;
    // The same applies if one of their own parents prevented them from running.
    if (job !== undefined && past.length > 0 && this.#parentDelay(job, this.#nowMs) !== '') return this.#nowMs;
    return past.length > 0 ? wallMs(Math.max(...past)) : (due.nextMs ?? this.#nowMs);
  }

  /** Such a time wasn't due if the job was deleted then. The success of the next run in that minute must not answer for it. */
  #isOnSchedule(job: JobRecord | undefined, atMs: WallMs): boolean {
    if (job === undefined || job.parentJob !== '' || !hasDueTimes(job.schedule)) return false;
    const [dueMs, nextMs] = this.#sources.rules.dueTimes(job, job.anchorMs, wallMs(atMs - 1));
    return dueMs === atMs && nextMs !== undefined && nextMs < atMs + 60_000;
  }

  /** If so, the latest run doesn't answer why the job no longer runs. */
  #wasDueWhileDisabled(job: JobRecord, latestMs: number): boolean {
    if (!job.disabled || job.openRuns > 0 || job.parentJob !== '' || !hasDueTimes(job.schedule)) return false;
    const next = this.#sources.rules.next(job, job.anchorMs, wallMs(latestMs || this.#nowMs));
    return next !== null && wallMsOfInstant(next) <= this.#nowMs;
  }

  /**
   * Returns other times at which the job was due or ran: a list of earlier times and a list of later ones, seen from
   * the time of the given situation. In both lists, the nearest time comes first.
   */
  around(situation: Situation): readonly [earlier: readonly Situation[], later: readonly Situation[]] {
    const walk = (next: (from: Situation) => number): readonly Situation[] => {
      const found: Situation[] = [];
      for (let atMs = next(situation); found.length < NEIGHBOURS && Number.isFinite(atMs); ) {
        const one = this.at(wallMs(atMs));
        found.push(one);
        atMs = next(one);
      }
      return found;
    };
    const runs = [
      ...this.#attempts.map(({ scheduledAtMs }) => scheduledAtMs),
      // Blocked cycles have neither attempts nor due times of their own.
      ...this.#notDone.flatMap(({ state, atMs }) => (state === 'blocked' ? atMs : [])),
      ...this.#notes.flatMap(({ reason, fromMs, toMs }) => (isBlocked(reason) ? [fromMs, toMs] : [])),
    ];
    return [
      walk(({ atMs, due }) => Math.max(due.previousMs ?? -Infinity, ...runs.filter((runMs) => runMs < atMs))),
      walk(({ atMs, due }) => Math.min(due.nextMs ?? Infinity, ...runs.filter((runMs) => runMs > atMs))),
    ];
  }

  /** Returns why the parents haven't triggered the job between its last run and the given time. */
  #parentDelay(job: JobDefinition, atMs: WallMs): string {
    const { state } = this.#sources;
    const runs = [...this.#attempts.map(({ scheduledAtMs }) => scheduledAtMs), ...this.#notes.map(({ toMs }) => toMs)];
    const createdMs = this.#versions.at(-1)?.fromMs ?? 0;
    const isOver = atMs < this.#nowMs;
    const period = {
      sinceMs: Math.max(createdMs, ...runs.filter((runMs) => runMs <= atMs)) + 1,
      nowMs: atMs,
      times: new LocalTimes(this.zone, atMs),
      isOver,
    };
    const reads = {
      runs: (name: JobName) => state.runs(name),
      notes: (name: JobName) => state.notes(name),
      // It isn't stored when an attempt began to wait.
      waitingWork: (name: JobName) => (isOver ? [] : state.waitingWork(name)),
      job: (name: JobName) => {
        const parent = state.job(name);
        const changedMs = state.jobChanges(name)[0]?.by.atMs ?? 0;
        return parent?.disabled === true && changedMs > atMs ? { ...parent, disabled: false } : parent;
      },
    };
    return findParentDelay(reads, job, period);
  }

  /** Returns everything that is known about the job at the given time. */
  // biome-ignore lint/complexity/noExcessiveCognitiveComplexity: split it before you add a case
  at(askedMs: WallMs): Situation {
    const { state, cluster } = this.#sources;
    const job = state.job(this.#name);
    const due = this.#dueInfo(askedMs);
    const isExact = due.isDue || this.#outcomes.of(askedMs) !== null || this.#isOnSchedule(job, askedMs);
    const atMs = isExact ? askedMs : this.#nearbyRun(askedMs);
    const listed = this.#findNotDone(atMs, (run) => run.atMs === atMs);
    const stored = this.#runAt(atMs, planKeyOf(listed ?? {}));
    // Of the planned runs that share a time, one that still waits is of more interest than one that has ended.
    const isOtherWaiting =
      stored?.plan !== undefined &&
      stored.result !== null &&
      state.waitingWork(this.#name).some(({ scheduledAtMs }) => scheduledAtMs === atMs);
    const record = isOtherWaiting ? null : stored;
    const runs = record?.allAttempts.toSorted((a, b) => a.attempt - b.attempt) ?? [];
    const waiting =
      record !== null && runs.length > 0
        ? waitingAttemptsOfRun(state, record)
        : state.waitingWork(this.#name).filter(({ scheduledAtMs }) => scheduledAtMs === atMs);
    const waitingRun = waiting[0] && state.get('runs', keyOfRun(this.#name, waiting[0].runStamp));
    // A run can be planned for a time before its job was created, or before its deletion was undone.
    const first = record !== null || waiting.length > 0 ? this.#versions.at(-1) : undefined;
    const definition = this.#versions.find(({ fromMs }) => fromMs <= askedMs) ?? first ?? null;
    const key = planKeyOf(record ?? waitingRun ?? listed ?? {});
    const notDone = planKeyOf(listed ?? {}) === key ? listed : null;
    // Planned runs can share a time, and then only some of them may have been dismissed.
    const isSettled = notDone === null && waiting.length === 0 && record?.result !== null;
    // The versions of an instance are those of its job, whose tags don't name the node.
    const inForce = isInstanceName(this.#name) ? job : (definition?.job ?? job);
    const placed = inForce?.heartbeat === null ? inForce : null;
    const tags = placed === null ? null : neededTags(placed);
    const live = liveTagsOf(cluster.regionMembers());
    const times = new LocalTimes(this.zone, atMs);
    const outcome = this.#outcomes.of(atMs) ?? this.#noteAt(atMs);
    const pauses = definition === null ? [] : this.#pausesAt(atMs, definition.job);
    // Users copy times from lists, which don't show milliseconds.
    const endOfSecondMs = wallMs(Math.min(this.#nowMs, atMs % 1_000 === 0 ? atMs + 999 : atMs));
    const findParent = (defined: string): ParentSituation => {
      // The versions of an instance are those of its job, but it follows the parent's instance on its own node.
      const parent = isInstanceName(this.#name) ? instanceName(jobName(defined), nodeOfInstance(this.#name)) : defined;
      return isBlocked(outcome?.reason) ? this.#parentInCycle(parent, atMs, notDone) : findLastRun(state, parent, atMs);
    };
    return {
      atMs,
      nowMs: this.#nowMs,
      times,
      jobTimes: new LocalTimes(this.#jobZone, atMs),
      definition,
      createdLater: definition === null ? (this.#versions.at(-1)?.by ?? null) : null,
      disabledBy: this.#disabledBy(askedMs),
      deleted: this.#deleted,
      quarantine: job?.quarantine ?? null,
      due,
      outcome,
      waitedFor: this.#outcomes.waitOf(atMs),
      record,
      runs,
      lateResult: describeLateResult(state, runs),
      repetition: findRepetition(this.#runs, atMs, null, key),
      notDone,
      blockage: notDone?.state === 'blocked' ? describeBlockage(state, notDone, times, this.#nowMs) : '',
      waiting,
      others: this.#activeAt(atMs).filter((run) => run.runStamp !== record?.runStamp),
      usualMs: usualMs(this.#attempts.toReversed()),
      pauses,
      runsAfterPause: job?.disabled === false && runsAfterPause(state, pauses, this.#name),
      pausedAfterFailures: job !== undefined && isPausedByFailures(job) ? job.failuresInRow : null,
      isDismissed:
        isSettled && record?.result !== 'succeeded' && this.#outcomes.settlementOf(atMs)?.code === 'dismissed',
      startsMs: job === undefined ? atMs : firstAllowedMs(openingsOf(this.#sources.rules, job), atMs),
      isSkipped:
        skippedDueMs(this.#sources.rules, job, this.#nowMs) === atMs ||
        this.#outcomes.settlementOf(atMs)?.code === 'skipped_by_user',
      parents: definition === null ? [] : parentsOf(definition.job).map(findParent),
      parentDelay: definition === null || atMs > this.#nowMs ? '' : this.#parentDelay(definition.job, endOfSecondMs),
      holdsDelivery: oldestDeliveries(state, this.#name, 'held', 1).some(({ work }) => work.forMs <= atMs),
      awaitedParents: job === undefined ? [] : (awaitedParents(job)?.jobs ?? []),
      nodeProblem: placed === null ? null : noNodeReason(placed, live),
      offline: offlineNodesOf(cluster.regionMembers()),
      isRemoved: (node) => isRemovedNode(cluster, node),
      matchNodes: () => ({
        caseMismatch: describeCaseMismatch(selectorOf(tags), live.all),
        exclusions: placed?.placement === 'parent' ? [] : this.#exclusions(tags),
        nodes: inForce?.heartbeat ? null : this.#nodesAt(atMs, tags),
      }),
      pings: job && shownPings(state, job),
      poolSize: state.get('pools', definition?.job.pool ?? '')?.size ?? null,
      hold: waiting[0] && holdOf(state, waiting[0], this.#nowMs),
      poolRate: state.get('pools', definition?.job.pool ?? '')?.rate,
      onNodeSinceMs: isInstanceName(this.#name) ? state.job(this.#name)?.effectiveFromMs : undefined,
      leaderlessSinceMs: cluster.leaderlessSince(),
      fullDisk: findFullDisk(cluster),
    };
  }

  /** Returns what a parent did in a blocked cycle. Its run for this cycle only began when the cycle was due, or later. */
  #parentInCycle(parent: string, cycleMs: WallMs, blocked: NotDoneRun | null): ParentSituation {
    const { state, rules } = this.#sources;
    const name = jobName(parent);
    const runs = state.runs(name);
    // Parents can be due at different times. When the cycle has been repaired, only the repairing run knows them.
    const repair = this.#runs.findLast(({ purpose }) => purpose?.forMs === cycleMs);
    const followed = repair?.startedBy?.parents?.find(({ job }) => job === name)?.runStamp;
    const forMs =
      blocked?.blockedBy?.find(({ job }) => job === name)?.work.forMs ??
      runs.find(({ runStamp }) => runStamp === followed)?.purpose?.forMs ??
      cycleMs;
    const stamp = blocked?.follows?.find(({ job }) => job === name)?.runStamp;
    const run = runs.find(({ runStamp }) => runStamp === stamp) ?? runs.find(({ purpose }) => purpose?.forMs === forMs);
    const outcome = new StoredOutcomes(state, name, rules).of(forMs);
    const isAbsent = outcome?.kind === 'missed' || outcome?.kind === 'skipped';
    const reads = { runs: () => (run === undefined ? [] : [run]), waitingWork: () => state.waitingWork(name) };
    const last = findLastRun(reads, parent, this.#nowMs);
    return last.run === null && isAbsent ? { ...last, absentMs: forMs } : last;
  }

  #findNotDone(atMs: WallMs, isWanted: (run: NotDoneRun) => boolean): NotDoneRun | null {
    return this.#notDone.find(isWanted) ?? findNotDoneFor(this.#sources.state, this.#name, atMs, isWanted) ?? null;
  }

  /** Like `at`, for one of several runs that share the time, such as planned runs. `id`: see `WorkRef`. */
  ofWork(atMs: WallMs, id: string): Situation {
    const { state } = this.#sources;
    const job = state.job(this.#name);
    const listed = job && findNotDone(state, job, { forMs: atMs, id });
    const notDone = listed ?? this.#findNotDone(atMs, (run) => run.atMs === atMs && run.purpose.id === id);
    const stored = this.#runs.findLast((run) => run.scheduledAtMs === atMs && run.purpose?.id === id);
    const runStamp = notDone?.runStamp ?? stored?.runStamp;
    const ofRun = runStamp === undefined ? null : this.ofRun(runStamp);
    // If this work has no stored run, a run at the same time belongs to other work.
    const situation = ofRun ?? { ...this.at(atMs), record: null, runs: [], repetition: null };
    return { ...situation, notDone };
  }

  /** Returns everything that is known about one run. Null if it isn't stored. */
  ofRun(runStamp: Stamp): RunSituation | null {
    const { state } = this.#sources;
    const ref = { job: this.#name, runStamp };
    const begun = state.run(ref);
    const record = begun ?? state.get('runs', absentRuns(this.#name) + runStamp);
    if (record === undefined) return null;
    const { scheduledAtMs: dueMs, absence } = record;
    const situation = this.at(dueMs);
    return {
      ...situation,
      // If the run hasn't started yet, `at` may have chosen the time of another run.
      atMs: dueMs,
      record,
      runs: begun?.allAttempts ?? [],
      waiting: waitingAttemptsOfRun(state, ref),
      // The outcome of the due time may be that of another run.
      outcome: absence === undefined ? null : rangeOfNote(noteOf(record)),
      // Only scheduled runs have a record of what they waited for.
      waitedFor: record.cause === 'schedule' ? situation.waitedFor : null,
      lateResult: describeLateResult(state, begun?.allAttempts ?? []),
      repetition: findRepetition(this.#runs, dueMs, runStamp, planKeyOf(record)),
      notDone: this.#findNotDone(dueMs, (run) => run.runStamp === runStamp),
      others: this.#activeAt(dueMs).filter((one) => one.runStamp !== runStamp),
    };
  }

  /** Returns who disabled the job before the given time. Null if it was enabled, or if this isn't stored. */
  #disabledBy(atMs: WallMs): Requester | null {
    const earlier = this.#versions.filter(({ fromMs }) => fromMs <= atMs);
    const enabledAt = earlier.findIndex(({ job }) => !job.disabled);
    return earlier[enabledAt < 0 ? earlier.length - 1 : enabledAt - 1]?.by ?? null;
  }

  #dueInfo(atMs: WallMs): DueInfo {
    const inForce = this.#versions.findIndex(({ fromMs }) => fromMs <= atMs);
    const earlier = inForce < 0 ? [] : this.#versions.slice(inForce);
    const later = this.#versions.slice(0, inForce < 0 ? undefined : inForce + 1).reverse();
    const [version, former] = earlier;
    const isDue = version !== undefined && this.#isDue(version, atMs);
    const wasDue = !isDue && former !== undefined && this.#isDue(former, atMs);
    const closed = version === undefined || isDue ? null : this.#leftOut(version, atMs);
    return {
      isDue,
      isKnown: version === undefined || this.#anchorOf(version) !== null,
      leftOut: closed,
      changedBy: wasDue && closed === null ? (version?.by ?? null) : null,
      previousMs: firstResult(earlier, (each) => this.#lastDueIn(each, atMs)),
      nextMs: firstResult(later, (each) => this.#firstDueIn(each, atMs)),
    };
  }

  /**
   * Returns the time from which a version of the job counts the intervals of `@every`. For the current schedule, this
   * time is stored. For a previous schedule, it is the time at which that schedule was set. Null if that isn't known.
   */
  #anchorOf({ job, fromMs }: Version): WallMs | null {
    const stored = this.#sources.state.job(this.#name);
    if (stored?.schedule === job.schedule) return stored.anchorMs;
    return !job.schedule.includes('@every') || fromMs > 0 ? wallMs(fromMs) : null;
  }

  /** Returns a function that finds the next due time of a version, or null if it has no due times. */
  #scheduleOf(version: Version): ((afterMs: number) => WallMs | null) | null {
    const { job } = version;
    const anchorMs = this.#anchorOf(version);
    if (job.parentJob !== '' || job.schedule === '' || job.disabled || anchorMs === null) return null;
    const { firstMs: startMs, lastMs: endMs } = periodOf(job);
    return (afterMs) => {
      const after = wallMs(Math.max(afterMs, startMs - 1));
      const due = this.#sources.rules.next({ ...job, startsAt: null }, anchorMs, after);
      const dueMs = due === null ? null : wallMsOfInstant(due);
      return dueMs === null || dueMs > endMs ? null : dueMs;
    };
  }

  #isDue(version: Version, atMs: WallMs): boolean {
    return this.#scheduleOf(version)?.(atMs - 1) === atMs;
  }

  #lastDueIn(version: Version, beforeMs: number): WallMs | null {
    const next = this.#scheduleOf(version);
    const last = next === null ? null : findLastDue(next, wallMs(Math.min(beforeMs, version.toMs)));
    return last !== null && last >= version.fromMs ? last : null;
  }

  #firstDueIn(version: Version, afterMs: number): WallMs | null {
    const first = this.#scheduleOf(version)?.(Math.max(afterMs, version.fromMs)) ?? null;
    return first !== null && first < version.toMs ? first : null;
  }

  /** Returns why the job isn't due at a time that matches its schedule. Null if the time doesn't match the schedule. */
  #leftOut({ job }: Version, atMs: WallMs): DueInfo['leftOut'] {
    if (job.parentJob !== '' || job.schedule === '') return null;
    const { rules, state } = this.#sources;
    const anchorMs = state.job(this.#name)?.anchorMs ?? wallMs(0);
    const range = { after: instantOfMs(wallMs(atMs - 1)), count: 1 };
    const preview = rules.preview({ ...job, startsAt: null }, anchorMs, range);
    const found = preview.ok ? preview.leftOut.find(({ instant }) => wallMsOfInstant(instant) === atMs) : undefined;
    if (found === undefined) return null;
    const { calendar, isOutsideHours } = found;
    if (isOutsideHours) return { type: 'hours', hours: job.hours ?? '' };
    if (calendar === null) return { type: 'clock_change' };
    const day = dateOfDay(Math.floor((atMs + this.#jobZone.offsetMs(atMs)) / 86_400_000));
    return { type: 'calendar', calendar, label: state.get('calendars', calendar)?.days[day] ?? '' };
  }

  /**
   * Returns the time of the first run that began in the requested minute, or in the requested second if the time has
   * seconds. If there was none, returns the requested time. This is needed because users and other jobs can start a run
   * at any moment.
   */
  #nearbyRun(askedMs: WallMs): WallMs {
    const endMs = askedMs % 60_000 === 0 ? Math.min(askedMs + 60_000, this.#nextCycleMs(askedMs)) : askedMs + 1_000;
    const times = [
      ...this.#attempts.map(({ scheduledAtMs }) => scheduledAtMs),
      // The due times of a schedule are known exactly, so they don't belong to any other time.
      ...this.#notes.map(({ toMs }) => toMs).filter((atMs) => this.#outcomes.of(atMs) === null),
      ...this.#outcomes
        .between(askedMs, wallMs(endMs))
        .flatMap((range) => (range.isRequest ? firstTimeSince(range, askedMs) : [])),
    ];
    const found = times.filter((atMs) => atMs >= askedMs && atMs < endMs);
    // A child starts later than its chain was due, but users know the cycle by that due time.
    const ofCycle = this.#runs.find(({ purpose }) => purpose?.origin !== undefined && purpose.forMs === askedMs);
    if (ofCycle !== undefined && found.every((atMs) => atMs >= askedMs + 1_000)) return ofCycle.scheduledAtMs;
    if (found.length > 0) return wallMs(Math.min(...found));
    // Pages show when a late run started, so users also ask about this time.
    const started = this.#attempts.find((one) => startOf(one) >= askedMs && startOf(one) < endMs);
    return started?.scheduledAtMs ?? this.#movedInto(askedMs, endMs) ?? askedMs;
  }

  /** Returns the due time of a run that the hours of the job let start in this period. */
  #movedInto(fromMs: WallMs, toMs: number): WallMs | undefined {
    const { state, rules } = this.#sources;
    const job = state.job(this.#name);
    if (job === undefined || job.hours === null || toMs <= this.#nowMs) return undefined;
    const isInPeriod = (startMs: WallMs): boolean => startMs >= fromMs && startMs < toMs;
    const held = state
      .waitingWork(this.#name)
      .find((work) => awaitsItsTime(work, this.#nowMs) && isInPeriod(work.dueAtMs));
    if (held !== undefined) return held.scheduledAtMs;
    const { previousMs } = this.#dueInfo(fromMs);
    return previousMs !== null && isInPeriod(firstAllowedMs(openingsOf(rules, job), previousMs))
      ? previousMs
      : undefined;
  }

  /** If the job's chain was due at this time, returns when it was due again. Later runs don't answer a question about this cycle. */
  #nextCycleMs(cycleMs: WallMs): number {
    const { state, rules } = this.#sources;
    const ancestors = lineOf(state, this.#name).slice(1);
    const firstJobs = ancestors.filter(({ parentJob, schedule }) => parentJob === '' && hasDueTimes(schedule));
    const times = firstJobs.flatMap((job) => {
      const [dueMs, nextMs] = rules.dueTimes(job, job.anchorMs, wallMs(cycleMs - 1));
      return dueMs === cycleMs ? (nextMs ?? []) : [];
    });
    return Math.min(...times);
  }

  /** Returns the scheduled run at the given time. If there was none, returns one that a user or another job started then. */
  #runAt(atMs: WallMs, undoneKey: string | undefined): StoredRun | null {
    const all = this.#runs.filter(({ scheduledAtMs, allAttempts }) => scheduledAtMs === atMs && allAttempts.length > 0);
    // Of the planned runs that share the time, one is explained, and preferably one that is not done.
    const key = all.some(({ cause }) => cause === 'schedule') ? undefined : (undoneKey ?? planKeyOf(all[0] ?? {}));
    const runs = all.filter((run) => planKeyOf(run) === key);
    const first = runs.find(({ cause }) => cause === 'schedule') ?? runs[0] ?? null;
    // As in all lists, a repetition that didn't succeed determines the result.
    const repetition = runs.findLast(replacesResult);
    return repetition === undefined || repetition.result === first?.result ? first : repetition;
  }

  /**
   * Returns the record of a skipped or missed run for which no outcome is stored, for example because it was started
   * manually.
   */
  #noteAt(atMs: WallMs): DueRange | null {
    const note = this.#notes.find(({ fromMs, toMs }) => fromMs === atMs || toMs === atMs);
    return note === undefined ? null : rangeOfNote(note);
  }

  #activeAt(atMs: WallMs): readonly AttemptRecord[] {
    return this.#attempts.filter(
      (one) => startOf(one) <= atMs && (one.state.result === 'running' || wallMsOf(one.finishedAtNs) > atMs),
    );
  }

  /**
   * Returns the number of nodes that have the tags of the job, and how many of them were live at the given time.
   * Returns null if no node has the tags, or if the status of a node at that time isn't known. Only the latest change
   * of each node's status is stored.
   */
  #nodesAt(atMs: WallMs, tags: JobDefinition['tags']): NodeMatches['nodes'] {
    const { cluster } = this.#sources;
    const wanted = selectorOf(tags);
    const nodes = expectedMembers(cluster).filter((member) => wanted.matches(tagsWithName(member.name, member.tags)));
    const isKnown = atMs > this.#nowMs || nodes.every(({ name }) => (cluster.statusSince(name) ?? Infinity) <= atMs);
    if (!isKnown || nodes.length === 0) return null;
    const offline = nodes.filter(({ status }) => status !== 'alive').map(({ name }) => name);
    const shownTags = wanted.conditions
      .filter(({ key }) => !isReservedTag(key))
      .map(({ key, text }) => `${key}=${text}`);
    return { live: nodes.length - offline.length, all: nodes.length, tags: shownTags, offline };
  }

  /** For a job with `per_node`, one instance stands for all, so its own node doesn't matter here. */
  #exclusions(tags: JobDefinition['tags']): readonly string[] {
    const { [bindingTag]: _, ...ofJob } = tags ?? {};
    const selector = selectorOf(ofJob);
    const members = selector.hasExclusions ? expectedMembers(this.#sources.cluster) : [];
    return describeExcludedNodes(
      selector,
      members.map((member) => tagsWithName(member.name, member.tags)),
    );
  }

  #pausesAt(atMs: WallMs, job: JobDefinition): Situation['pauses'] {
    return this.#sources.state
      .list('schedulePauses')
      .filter((pause) => selectsJob(pause.selector, job) && this.#beginningOf(pause) <= atMs && atMs < pause.untilMs);
  }

  /** A pause also skips a run that was due before it began, but wasn't launched yet. */
  #beginningOf(pause: SchedulePause): number {
    const { state } = this.#sources;
    const paused = state.get('pausedJobs', pausedJobKey(pause, this.#name));
    const skipped = paused && state.get('runs', absentRuns(this.#name) + paused.note);
    return Math.min(pause.fromMs, skipped?.scheduledAtMs ?? pause.fromMs);
  }
}

const rangeOfNote = ({ result, reason, fromMs, toMs, count }: RunNote): DueRange => ({
  kind: result,
  reason,
  firstMs: fromMs,
  lastMs: toMs,
  count,
  isEven: count <= 2,
});

/** The nodes that run jobs or are expected to return. */
const expectedMembers = (cluster: Sources['cluster']): readonly ClusterMember[] =>
  cluster.regionMembers().filter(({ hasLeft }) => hasLeft !== true);

/** Returns the first result that isn't null. */
function firstResult<Item, Result>(items: readonly Item[], find: (item: Item) => Result | null): Result | null {
  for (const item of items) {
    const found = find(item);
    if (found !== null) return found;
  }
  return null;
}

/** How far in the past the last due time is searched for. */
const SEARCH_MS = 5 * 365 * 86_400_000;

/** Returns the last due time before `atMs`, given a function that finds the next one. Null if there is none. */
function findLastDue(next: (afterMs: number) => WallMs | null, atMs: WallMs): WallMs | null {
  const nextBefore = (afterMs: number): WallMs | null => {
    const dueMs = next(afterMs);
    return dueMs !== null && dueMs < atMs ? dueMs : null;
  };
  let last = nextBefore(atMs - SEARCH_MS);
  // The end of the range to search. There is no due time between it and `atMs`.
  let endMs: number = atMs;
  while (last !== null) {
    const following = nextBefore(last);
    if (following === null) return last;
    const middleMs = Math.floor((following + endMs) / 2);
    const later = nextBefore(middleMs);
    if (later === null) endMs = middleMs + 1;
    last = later ?? following;
  }
  return null;
}

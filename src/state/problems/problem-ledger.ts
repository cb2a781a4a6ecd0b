import { assert } from '../../common/assert.ts';
import { type JobName, stamp, type WallMs, wallMs } from '../../common/units.ts';
import type { Overlay, OverlayTable } from '../machine/overlay.ts';
import { causeOf, groupOf, idOfCause, kindOf, shortHash } from './causes.ts';
import { DownNodes } from './down-nodes.ts';
import type { JobEvent } from './job-events.ts';
import { EVENTS_PER_COMMAND } from './job-events.ts';
import {
  isAffected,
  type JobInProblem,
  jobsOf,
  lastFailureOf,
  lastsWithoutJobs,
  type ProblemReads,
  partKey,
  problemKeys,
  problemsOfJob,
} from './problem-reads.ts';
import type {
  Acknowledgement,
  AffectedJob,
  AffectedRun,
  Problem,
  ProblemCause,
  ProblemEvent,
  ProblemRange,
  RunEvidence,
  ToldRecipient,
} from './records.ts';

export const limits = {
  /** If the cause of a problem returns within this time after its end, the same problem is opened again. */
  relapseMs: 30 * 60_000,
  /** How long resolved problems are stored, in days. */
  resolvedProblemDays: 30,
  /** Maximum number of resolved problems, and of their jobs. The oldest problems are deleted first. */
  resolvedProblems: 1_000,
  jobsOfResolvedProblems: 100_000,
  /** A problem that never ends would otherwise collect deleted jobs without a limit. */
  jobsBeforeDeletedAreDropped: 20_000,
  /** Number of stored events of a problem. */
  problemEvents: 50,
  /** Number of stored runs for each job of a problem. Earlier ones are only counted. */
  runsPerAffectedJob: 10,
  /** Maximum number of acknowledgements of a problem, and of those that wait for their problem. */
  acknowledgements: 200,
} as const;

/** Number of resolved problems that are deleted when one is resolved. More than one, so that they can't accumulate. */
const DELETED_AT_ONCE = 4;

export type JobEnd = NonNullable<AffectedJob['end']>;

export const clearedAt = (atMs: WallMs, how: JobEnd['how'] = 'cleared'): JobEnd => ({ how, atMs, runStamp: stamp(0n) });

export const unaffected = (job: JobName, sinceMs: WallMs): AffectedJob => ({
  job,
  sinceMs,
  awaits: null,
  condition: null,
  alarms: [],
  end: null,
  totals: { failed: 0, missed: 0, late: 0 },
  failures: 0,
  misses: 0,
  runs: [],
  latest: null,
  firstRevision: null,
  revision: 0,
});

export const newProblem = (id: string, cause: ProblemCause, atMs: WallMs): Problem => ({
  id,
  cause,
  openedMs: atMs,
  lastMs: atMs,
  resolvedMs: null,
  revision: 0,
  jobs: 0,
  openJobs: 0,
  downTags: null,
  isReported: false,
  nodeEnd: null,
  acknowledgements: [],
  events: [],
  mergedInto: null,
});

export function withEvent(
  problem: Problem,
  event: Pick<ProblemEvent, 'type' | 'atMs'> & Partial<ProblemEvent>,
): Problem {
  const whole = { who: '', note: '', untilMs: null, prefix: '', ...event };
  return { ...problem, events: [...problem.events, whole].slice(-limits.problemEvents) };
}

/** How a job comes to be affected. */
export interface Occurrence {
  readonly job: JobName;
  readonly sinceMs: WallMs;
  readonly atMs: WallMs;
  /** Only for trouble that may be older than this state. An acknowledgement with this state can still apply to it. */
  readonly formerState?: string | undefined;
  /** Whether this is a delayed effect of what has already happened, such as a run that has waited for a dead node. */
  readonly isAftermath?: boolean;
}

/** Keeps the last failure of a job, also when its latest trouble is of another kind. */
function keepFailure(after: AffectedJob, stored: AffectedJob | undefined): AffectedJob {
  const failure = lastFailureOf(after) ?? (stored && lastFailureOf(stored));
  const { earlierFailure: _, ...rest } = after;
  return failure === undefined || failure === after.latest ? rest : { ...rest, earlierFailure: failure };
}

/** With `notify.after_failures`, a short row of failures must not hide a long one whose messages are still waiting. */
function keepLongRow(given: AffectedJob, stored: AffectedJob | undefined): AffectedJob {
  const { longRowSinceMs: _since, longRowEndOrder: _end, ...after } = given;
  if (stored === undefined || after.firstRevision !== null || after.failures === 0) return after;
  const wasLong = stored.firstRevision !== null && stored.failures > 0 && stored.misses === 0;
  const longRowSinceMs = wasLong ? lastFailureOf(stored)?.row?.sinceMs : stored.longRowSinceMs;
  const longRowEndOrder = wasLong ? stored.end?.order : stored.longRowEndOrder;
  if (longRowSinceMs === undefined) return after;
  return { ...after, longRowSinceMs, ...(longRowEndOrder !== undefined && { longRowEndOrder }) };
}

/** Returns the part with which a job that has left a problem is affected again. */
function rejoined(stored: AffectedJob, { job, sinceMs, isAftermath }: Occurrence): AffectedJob {
  const { end, totals, runs, failingSinceMs } = stored;
  if (isAftermath === true && end?.how === 'succeeded' && sinceMs < end.atMs)
    return { ...stored, end: null, recovery: end };
  return { ...unaffected(job, sinceMs), totals, runs, ...(failingSinceMs !== undefined && { failingSinceMs }) };
}

/** Opens a resolved problem again. An aftermath shows that it wasn't over yet, so it is no relapse. */
function reopened(problem: Problem, resolvedMs: WallMs, sinceMs: WallMs, isAftermath: boolean): Problem {
  // Further runs of an outage can be recorded after the first ones have succeeded.
  if (isAftermath || kindOf(problem.cause) === 'outage') {
    const last = problem.events.findLastIndex(({ type }) => type === 'resolved');
    return { ...problem, resolvedMs: null, events: problem.events.filter((_, at) => at !== last) };
  }
  const atMs = wallMs(Math.max(sinceMs, resolvedMs));
  const relapse = { atMs, resolvedForMs: (problem.relapse?.resolvedForMs ?? 0) + atMs - resolvedMs };
  return withEvent({ ...problem, resolvedMs: null, relapse }, { type: 'relapsed', atMs });
}

const failureStates: readonly string[] = ['failed', 'partially_failed', 'lost'];

const isSameAcknowledgement = (a: Acknowledgement, b: Acknowledgement): boolean =>
  a.atMs === b.atMs && a.prefix === b.prefix && a.who === b.who;

/**
 * Opens, extends and resolves problems. No other code writes their tables. No decision about a run depends on a
 * problem, so servers that have converted their states at different times may have different ones.
 */
export class ProblemLedger {
  readonly reads: ProblemReads;
  readonly downNodes: DownNodes;
  readonly #overlay: Overlay;
  readonly #problems: OverlayTable<Problem>;
  readonly #jobs: OverlayTable<AffectedJob>;
  readonly #index: OverlayTable<string>;
  readonly #ofJobs: OverlayTable<readonly string[]>;
  readonly #changed = new Set<string>();
  readonly #events: JobEvent[] = [];
  #order = 0;
  #lastOrder = 0;

  constructor(overlay: Overlay) {
    this.#overlay = overlay;
    this.#problems = overlay.table('problems');
    this.#jobs = overlay.table('affectedJobs', () => false);
    this.#index = overlay.table('problemIndex');
    this.#ofJobs = overlay.table('jobProblems');
    this.reads = {
      get: (table, key) => overlay.table(table).get(key),
      scan: (table, prefix, visit, from) => overlay.table(table).visit(prefix, visit, from),
    };
    this.downNodes = new DownNodes(this.reads);
  }

  /** Returns the IDs of the problems that have changed since the last call. */
  takeChanged(): readonly string[] {
    const ids = [...this.#changed];
    if (ids.length > 0) this.#changed.clear();
    return ids;
  }

  beginCommand(index: number): void {
    this.#order = index * EVENTS_PER_COMMAND;
    this.#lastOrder = this.#order + EVENTS_PER_COMMAND - 1;
  }

  /** Returns the position of a new event. */
  nextOrder(): number {
    this.#order = Math.min(this.#order + 1, this.#lastOrder);
    return this.#order;
  }

  report(event: JobEvent): void {
    this.#events.push(event);
  }

  /** Returns the events that were reported since the last call. */
  takeEvents(): readonly JobEvent[] {
    return this.#events.length === 0 ? this.#events : this.#events.splice(0);
  }

  ofJob(job: JobName): readonly JobInProblem[] {
    return problemsOfJob(this.reads, job);
  }

  /** Returns the latest problem with this cause, even if it is resolved. */
  latest(cause: ProblemCause): Problem | undefined {
    const id = this.#index.get(problemKeys.cause(cause));
    return id === undefined ? undefined : this.#problems.get(id);
  }

  /** Returns the problem to which this cause belongs now. A new one is only stored with its first job or node. */
  withCause(cause: ProblemCause, atMs: WallMs): Problem {
    const latest = this.latest(cause);
    if (latest === undefined || atMs - (latest.resolvedMs ?? atMs) > limits.relapseMs) return this.create(cause, atMs);
    // A cause with more values explains more.
    return cause.values.length < latest.cause.values.length ? latest : { ...latest, cause };
  }

  create(cause: ProblemCause, atMs: WallMs): Problem {
    let id = shortHash(`${groupOf(cause)} ${atMs}`);
    while (this.#problems.get(id) !== undefined) id = shortHash(id);
    return newProblem(id, cause, atMs);
  }

  /** Adds a job to a problem, or records that its trouble has occurred again. `add` gets the new revision. */
  affect(given: Problem, occurrence: Occurrence, add: (before: AffectedJob, revision: number) => AffectedJob): void {
    const { job, sinceMs, atMs } = occurrence;
    const stored = this.#jobs.get(partKey(given.id, job));
    const isJoining = stored === undefined || stored.end !== null;
    const before = stored === undefined ? unaffected(job, sinceMs) : isJoining ? rejoined(stored, occurrence) : stored;
    const revision = given.revision + 1;
    this.#jobs.put(partKey(given.id, job), keepLongRow(keepFailure(add(before, revision), stored), stored));
    const { resolvedMs } = given;
    const problem: Problem = {
      ...(resolvedMs === null ? given : reopened(given, resolvedMs, sinceMs, occurrence.isAftermath === true)),
      revision,
      openedMs: wallMs(Math.min(given.openedMs, sinceMs)),
      lastMs: wallMs(Math.max(given.lastMs, atMs)),
      jobs: given.jobs + Number(stored === undefined),
      openJobs: given.openJobs + Number(isJoining),
    };
    if (isJoining) this.#ofJobs.put(job, [...(this.#ofJobs.get(job) ?? []), given.id]);
    this.put(isJoining ? this.#withNewJob(problem, occurrence, stored !== undefined) : problem, atMs);
  }

  /**
   * Counts a late start without affecting its job again, if the job has succeeded since the run was due. Returns whether
   * that is the case.
   */
  countIfRecovered({ id }: Problem, job: JobName, run: AffectedRun): boolean {
    const stored = this.#jobs.get(partKey(id, job));
    const end = stored?.end ?? stored?.recovery;
    if (stored === undefined || end?.how !== 'succeeded' || end.atMs <= run.dueMs) return false;
    this.#jobs.put(partKey(id, job), {
      ...stored,
      totals: { ...stored.totals, late: stored.totals.late + 1 },
      runs: [...stored.runs, run].slice(-limits.runsPerAffectedJob),
    });
    this.#changed.add(id);
    return true;
  }

  /** Ends the acknowledgements that didn't include this job. One with a time limit includes the jobs that return. */
  #withNewJob(problem: Problem, occurrence: Occurrence, isReturning: boolean): Problem {
    const { job, atMs } = occurrence;
    const former = this.#formerAcknowledgements(problem, occurrence);
    const remains = (one: Acknowledgement): boolean =>
      !job.startsWith(one.prefix) ||
      (isReturning && one.untilMs !== null) ||
      former.some((other) => isSameAcknowledgement(one, other));
    const kept = problem.acknowledgements.filter(remains);
    const ended = problem.acknowledgements.findLast((one) => !remains(one) && one.jobs > 0);
    const adopted = former.filter(
      (one) => (problem.jobs === 1 || one.prefix !== '') && !kept.some((other) => isSameAcknowledgement(one, other)),
    );
    const changed = adopted.reduce(
      (result, { atMs, who, note, untilMs, prefix, jobs }) =>
        jobs === 0 ? result : withEvent(result, { type: 'acknowledged', atMs, who, note, untilMs, prefix }),
      { ...problem, acknowledgements: [...kept, ...adopted.map((one) => ({ ...one, names: [] }))] } as Problem,
    );
    return ended === undefined ? changed : withEvent(changed, { type: 'worsened', atMs, prefix: ended.prefix });
  }

  /** Returns the acknowledgements from a backup or an earlier release that included this trouble. */
  #formerAcknowledgements({ cause }: Problem, { job, sinceMs, formerState }: Occurrence): readonly Acknowledgement[] {
    if (formerState === undefined) return [];
    const isFailure = failureStates.includes(formerState);
    return (this.#overlay.single('acknowledged') ?? []).filter(({ names = [], state = '', ...one }) => {
      if (!job.startsWith(one.prefix) || (isFailure && one.untilMs === null && sinceMs > one.atMs)) return false;
      if (names.length === 0)
        return [...failureStates, formerState].some((each) => idOfCause(cause, each) === one.cause);
      return names.includes(job) && (isFailure ? failureStates.includes(state) : state === formerState);
    });
  }

  /** Stores a job with less trouble than before. If none is left, `end` says why. */
  relieve(id: string, affected: AffectedJob, end: JobEnd): void {
    const key = partKey(id, affected.job);
    const { recovery: earlier, ...rest } = affected;
    if (isAffected(affected)) {
      this.#jobs.put(key, end.how === 'succeeded' && affected.awaits === null ? { ...rest, recovery: end } : affected);
      this.#changed.add(id);
      return;
    }
    const problem = this.#get(id);
    const isDropped = end.how === 'deleted' && problem.jobs > limits.jobsBeforeDeletedAreDropped;
    if (isDropped) this.#jobs.delete(key);
    else this.#jobs.put(key, { ...rest, end: end.how === 'cleared' ? (earlier ?? end) : end });
    this.#unlink(affected.job, id);
    this.put({ ...problem, jobs: problem.jobs - Number(isDropped), openJobs: problem.openJobs - 1 }, end.atMs);
  }

  /** Removes a job that doesn't belong to the problem after all. A problem without jobs leaves no record. */
  discard(id: string, job: JobName, atMs: WallMs): void {
    const problem = this.#without(this.#get(id), job);
    if (problem.jobs === 0 && problem.downTags === null) this.#delete(problem);
    else this.put(problem, atMs);
  }

  /** Moves a job that is still affected to the problem that has turned out to be its cause. */
  move({ problem: { id }, affected }: JobInProblem, to: Problem, atMs: WallMs): void {
    const { job, sinceMs, latest, totals } = affected;
    this.affect(to, { job, sinceMs, atMs: to.lastMs }, (before, revision) => {
      const wouldHideMiss = affected.firstRevision === null && before.latest?.run.state === 'missed';
      const keepsLatest = before.latest !== null && (latest === null || latest.run.state === 'late' || wouldHideMiss);
      const { recovery: _, ...rest } = before;
      const earlierFailure = lastFailureOf(affected);
      return {
        ...rest,
        ...(earlierFailure && { earlierFailure }),
        sinceMs: wallMs(Math.min(before.sinceMs, sinceMs)),
        awaits: (affected.awaits ?? before.awaits) && 'success',
        condition: affected.condition ?? before.condition,
        alarms: [...before.alarms, ...affected.alarms.map((alarm) => ({ ...alarm, revision }))],
        totals: {
          failed: before.totals.failed + totals.failed,
          missed: before.totals.missed + totals.missed,
          late: before.totals.late + totals.late,
        },
        failures: before.failures + affected.failures,
        misses: before.misses + affected.misses,
        runs: [...before.runs, ...affected.runs].sort((a, b) => a.atMs - b.atMs).slice(-limits.runsPerAffectedJob),
        latest: keepsLatest ? before.latest : latest,
        firstRevision: before.firstRevision ?? (affected.firstRevision && revision),
        revision: latest === null ? before.revision : revision,
      };
    });
    const rest = this.#without(this.#get(id), job);
    this.put(rest.jobs === 0 && rest.downTags === null ? { ...rest, mergedInto: to.id } : rest, atMs);
  }

  /** Removes the lines of a job's output from all its problems. Users may delete attempts because these contain a password. */
  forgetOutputs(job: JobName, { from, to }: ProblemRange): void {
    const ids: string[] = [];
    const addIfInRange = (id: string): boolean => {
      const isInRange = to === null || id < to;
      if (isInRange) ids.push(id);
      return isInRange;
    };
    this.#problems.visit('', addIfInRange, from);
    for (const id of ids) {
      const affected = this.#jobs.get(partKey(id, job));
      if (affected === undefined || (affected.latest ?? affected.earlierFailure) === undefined) continue;
      const { earlierFailure: _, latest, ...rest } = affected;
      const { cause: _cause, others: _others, ...kept } = latest ?? {};
      const forgotten = latest && {
        ...(kept as RunEvidence),
        run: { ...latest.run, attemptId: '' },
        error: '',
        line: '',
        context: [],
      };
      this.#jobs.put(partKey(id, job), { ...rest, latest: forgotten });
      this.#forgetSubjects(id);
      const problem = this.#get(id);
      const isOwnLine = problem.cause.code === 'error' && problem.jobs === 1;
      this.put(isOwnLine ? { ...problem, cause: causeOf('unknown_error') } : problem, problem.lastMs);
    }
  }

  #forgetSubjects(id: string): void {
    const [table, records] = [this.#overlay.table('toldRecipients'), [] as ToldRecipient[]];
    table.visit(partKey(id), (_, told) => records.push(told) > 0);
    for (const { subject: _, ...told } of records) table.put(partKey(id, told.recipient), told);
  }

  rename(from: JobName, to: JobName, atMs: WallMs): void {
    for (const { problem, affected } of this.ofJob(from)) {
      const { id, cause } = problem;
      const replaced = Number(this.#jobs.get(partKey(id, to)) !== undefined);
      this.#jobs.delete(partKey(id, from));
      this.#jobs.put(partKey(id, to), { ...affected, job: to });
      this.#unlink(from, id);
      // The crontab line of a deleted job with the new name can still be a problem.
      const wasOpen = this.#ofJobs.get(to)?.includes(id) === true;
      if (!wasOpen) this.#ofJobs.put(to, [...(this.#ofJobs.get(to) ?? []), id]);
      const counts = { jobs: problem.jobs - replaced, openJobs: problem.openJobs - Number(wasOpen) };
      const isNamed = cause.key === from && !['node', 'outage'].includes(kindOf(cause)) && problem.jobs === 1;
      const values = cause.values.map((value) => (value === from ? to : value));
      this.put({ ...problem, ...counts, cause: isNamed ? { ...cause, key: to, values } : cause }, atMs);
    }
  }

  /** Stores a problem. It is open while it affects a job or lasts without jobs, and resolved otherwise. */
  put(given: Problem, atMs: WallMs): void {
    const before = this.#problems.get(given.id);
    const isOpen = given.openJobs > 0 || lastsWithoutJobs(given);
    let problem = given;
    if (isOpen && given.resolvedMs !== null) problem = reopened(given, given.resolvedMs, atMs, false);
    else if (!isOpen && given.resolvedMs === null) {
      const resolvedMs = wallMs(Math.max(atMs, given.lastMs));
      problem = withEvent({ ...given, resolvedMs, acknowledgements: [] }, { type: 'resolved', atMs: resolvedMs });
    }
    this.#problems.put(problem.id, problem);
    this.#changed.add(problem.id);
    this.#reindex(before, problem);
    const ended = before?.acknowledgements.filter((one) => !problem.acknowledgements.includes(one)) ?? [];
    if (ended.length > 0) this.#forgetFormer(ended);
    if (problem.resolvedMs !== null && before?.resolvedMs === null) this.#deleteOldest(problem.id, problem.resolvedMs);
  }

  #forgetFormer(ended: readonly Acknowledgement[]): void {
    const former = this.#overlay.single('acknowledged') ?? [];
    const rest = former.filter((one) => !ended.some((other) => isSameAcknowledgement(one, other)));
    if (rest.length < former.length) this.#overlay.setSingle('acknowledged', rest);
  }

  #reindex(before: Problem | undefined, after: Problem | undefined): void {
    const keysOf = (problem: Problem | undefined): readonly string[] => {
      if (problem === undefined) return [];
      const { id, resolvedMs, downTags } = problem;
      if (resolvedMs !== null) return [problemKeys.resolved(resolvedMs, id)];
      return downTags === null ? [problemKeys.open(id)] : [problemKeys.open(id), problemKeys.down(id)];
    };
    const [former, current] = [keysOf(before), keysOf(after)];
    for (const key of former) if (!current.includes(key)) this.#index.delete(key);
    for (const key of current) if (after !== undefined && !former.includes(key)) this.#index.put(key, after.id);
    const formerTags = before?.downTags ?? null;
    const tags = after?.downTags ?? null;
    const id = (after ?? before)?.id;
    if (id !== undefined && tags !== formerTags) this.downNodes.changed(id, tags);
    const causeKeyOf = (problem: Problem | undefined): string | null =>
      problem === undefined || problem.mergedInto !== null ? null : problemKeys.cause(problem.cause);
    const [formerCause, cause] = [causeKeyOf(before), causeKeyOf(after)];
    if (formerCause !== null && formerCause !== cause && this.#index.get(formerCause) === before?.id)
      this.#index.delete(formerCause);
    if (after !== undefined && cause !== null && cause !== formerCause) {
      // A problem whose error has changed doesn't take the place of another one that has this error.
      if (before === undefined || this.latest(after.cause)?.resolvedMs !== null) this.#index.put(cause, after.id);
    }
    const [removed, added] = [before, after].map((one) => (one?.resolvedMs == null ? undefined : one));
    if (removed === undefined && added === undefined) return;
    const { problems, jobs } = this.#overlay.single('resolvedProblems') ?? { problems: 0, jobs: 0 };
    this.#overlay.setSingle('resolvedProblems', {
      problems: problems + Number(added !== undefined) - Number(removed !== undefined),
      jobs: jobs + (added?.jobs ?? 0) - (removed?.jobs ?? 0),
    });
  }

  #deleteOldest(newest: string, nowMs: WallMs): void {
    const ids: string[] = [];
    this.#index.visit(problemKeys.allResolved, (_, id) => ids.push(id) < DELETED_AT_ONCE);
    for (const id of ids) {
      const oldest = this.#get(id);
      const { problems = 0, jobs = 0 } = this.#overlay.single('resolvedProblems') ?? {};
      const isTooMany = problems > limits.resolvedProblems || jobs > limits.jobsOfResolvedProblems;
      const isTooOld = nowMs - (oldest.resolvedMs ?? nowMs) > limits.resolvedProblemDays * 86_400_000;
      if (id === newest || !(isTooMany || isTooOld)) return;
      this.#delete(oldest);
    }
  }

  #delete({ id }: Problem): void {
    for (const { job } of jobsOf(this.reads, id)) this.#jobs.delete(partKey(id, job));
    const told = this.#overlay.table('toldRecipients');
    const keys: string[] = [];
    told.visit(partKey(id), (key) => keys.push(key) > 0);
    for (const key of keys) told.delete(key);
    this.#reindex(this.#problems.get(id), undefined);
    this.#problems.delete(id);
  }

  #without(problem: Problem, job: JobName): Problem {
    this.#jobs.delete(partKey(problem.id, job));
    this.#unlink(job, problem.id);
    return { ...problem, jobs: problem.jobs - 1, openJobs: problem.openJobs - 1 };
  }

  #unlink(job: JobName, id: string): void {
    const others = (this.#ofJobs.get(job) ?? []).filter((other) => other !== id);
    if (others.length === 0) this.#ofJobs.delete(job);
    else this.#ofJobs.put(job, others);
  }

  #get(id: string): Problem {
    const problem = this.#problems.get(id);
    assert(problem !== undefined, 'each affected job must belong to a stored problem');
    return problem;
  }
}

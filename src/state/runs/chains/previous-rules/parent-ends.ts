import { type WallMs, wallMs, wallMsOf, wallNs } from '../../../../common/units.ts';
import type { AfterRule, JobRecord, Progress } from '../../../jobs/records.ts';
import type { Change } from '../../../machine/changes.ts';
import type { Ledger } from '../../../machine/ledger.ts';
import type { PlannedStep, Rerun } from '../../../reruns/records.ts';
import { stepsPrefix } from '../../../reruns/reruns.ts';
import { runLimits } from '../../limits.ts';
import { forRequest, purposeOf } from '../../purposes.ts';
import type { ParentEnd, Run, RunParent, RunPurpose, RunRef } from '../../records.ts';
import { hadNothingToDo, isRunResult, isStoppedResult, statusOfResult } from '../../run-results.ts';
import { awaitsAll, childrenOf, getParentWaitMs, parentsOf } from '../after.ts';
import type { ChildStart } from '../apply-after.ts';
import { inherited } from '../apply-after.ts';
import { purposeOfCycle } from '../cycle-matching.ts';
import { WaitingCycles } from '../waiting-cycles.ts';
import { originsOf, ParentCycles } from './parent-cycles.ts';

/*
 * How release 0.7 decides which children start. All servers follow these rules until the cluster adopts the newer ones.
 */

const limits = {
  /** Maximum number of finished parent runs that a job stores until its other parents have finished. */
  parentEndsPerJob: 200,
} as const;

/**
 * Returns the origins of a new run, which are the runs at the start of the chain that led to it. Undefined if no job
 * uses `after`, because nothing needs them then.
 */
export function originsAfter(
  ledger: Ledger,
  { after }: JobRecord,
  ends: readonly Partial<ParentEnd>[],
  run: RunRef,
): readonly RunRef[] | undefined {
  if (ledger.followers === 0) return undefined;
  const origins = new Map(ends.flatMap((end) => (end.origins ?? []).map((origin) => [origin.job, origin])));
  // This job may run once for each of its parents, even if the same run of an ancestor has triggered them all. Adding
  // the new run to its origins makes it possible to distinguish these runs.
  if (after?.when === 'any' && after.jobs.length > 1) origins.set(run.job, run);
  return [...origins.values()];
}

/** Finds the ancestors of a job's parents. A job counts as its own ancestor. */
class Ancestry {
  readonly #ledger: Ledger;
  readonly #known = new Map<string, ReadonlySet<string>>();
  readonly cycles: ParentCycles;

  constructor(ledger: Ledger, child: JobRecord) {
    this.#ledger = ledger;
    this.cycles = new ParentCycles(ledger, child, (name) => this.of(name));
  }

  of(name: string): ReadonlySet<string> {
    const known = this.#known.get(name);
    if (known !== undefined) return known;
    // The set grows while it is iterated, so this visits all ancestors.
    const found = new Set([name]);
    for (const one of found) {
      if (found.size > runLimits.ancestorsCompared) break;
      const job = this.#ledger.job(one);
      if (job !== undefined) for (const parent of parentsOf(job)) found.add(parent);
    }
    this.#known.set(name, found);
    return found;
  }

  /**
   * Whether two parent runs can trigger a job together. If the parents have a common ancestor, the same run of that
   * ancestor must have led to both. Otherwise, both must belong to the same cycle of their schedules. A parent that was
   * started manually matches any run.
   */
  belongTogether(one: ParentEnd, other: ParentEnd): boolean {
    const [shared, sharedByOther] = [this.#shared(one, other.job), this.#shared(other, one.job)];
    if (shared.length === 0 || sharedByOther.length === 0) return this.cycles.belongTogether(one, other);
    const hasCommon = shared.some(({ runStamp }) => sharedByOther.some((origin) => origin.runStamp === runStamp));
    return hasCommon && hasCompatibleOrigins({ ...one, origins: shared }, { ...other, origins: sharedByOther });
  }

  /** Whether this parent's run originates from a job that is also an ancestor of another parent. */
  isShared({ jobs }: AfterRule, end: Pick<ParentEnd, 'job' | 'origins'>): boolean {
    return jobs.some((other) => other !== end.job && this.#shared(end, other).length > 0);
  }

  #shared({ origins }: Pick<ParentEnd, 'origins'>, other: string): readonly RunRef[] {
    return origins.filter(({ job }) => this.of(other).has(job));
  }
}

/**
 * Called when a parent has finished. Returns the parent runs that trigger the child now, in the order of the child's
 * parents, or null if it isn't triggered yet.
 */
function takeParentEnds(ledger: Ledger, child: JobRecord, end: ParentEnd, out: Change[]): readonly ParentEnd[] | null {
  const { after } = child;
  if (after === null || !awaitsAll(child)) return takeCurrentEnds(ledger, child, end, out);
  const repetition = findRepetition(ledger, end.origins);
  if (repetition === null) {
    const others = child.parentEnds.filter((one) => isOfRepeatedNight(ledger, after, one, end.endedAtMs));
    return takeEndsWithout(ledger, child, others, end, out);
  }
  // If the parents have a common ancestor, its runs determine which results belong together.
  return new Ancestry(ledger, child).isShared(after, end)
    ? takeCurrentEnds(ledger, child, end, out)
    : takeRepeatedEnds(ledger, { ...child, after }, end, repetition, out);
}

/** Handles `end` as if the results in `others` were not stored, but keeps them for later runs. */
function takeEndsWithout(
  ledger: Ledger,
  child: JobRecord,
  others: readonly ParentEnd[],
  end: ParentEnd,
  out: Change[],
): readonly ParentEnd[] | null {
  if (others.length === 0) return takeCurrentEnds(ledger, child, end, out);
  const parentEnds = child.parentEnds.filter((one) => !others.includes(one));
  const follows = takeCurrentEnds(ledger, putEnds(ledger, child, parentEnds), end, out);
  const changed = ledger.job(child.name) ?? child;
  putEnds(ledger, changed, [...others, ...changed.parentEnds].slice(-limits.parentEndsPerJob));
  return follows;
}

/** The step of a rerun that has started a run, directly or through other jobs. */
interface Repetition {
  readonly rerun: Rerun;
  readonly step: PlannedStep;
  readonly startedAtMs: WallMs;
}

/** Returns null if no rerun has started the run with these origins. */
function findRepetition({ reruns }: Ledger, origins: readonly RunRef[]): Repetition | null {
  for (const { runStamp } of origins) {
    const startedAtMs = wallMsOf(wallNs(runStamp));
    for (const rerun of reruns.all('rerun')) {
      if (startedAtMs < rerun.startedAtMs || (rerun.endedAtMs !== null && startedAtMs > rerun.endedAtMs)) continue;
      const step = reruns.stepOfRun(rerun, runStamp);
      if (step !== undefined) return { rerun, step: step.planned, startedAtMs };
    }
  }
  return null;
}

/**
 * Whether an unfinished rerun has produced this result, and it is too old to be combined with results of the time
 * `atMs`. It then waits for other results of the same rerun, and regular runs of the parents don't affect it.
 */
const isOfRepeatedNight = (ledger: Ledger, after: AfterRule, end: ParentEnd, atMs: WallMs): boolean =>
  end.endedAtMs < atMs - getParentWaitMs(after) && findRepetition(ledger, end.origins)?.rerun.endedAtMs === null;

/** The time at which the run that led to this result was originally due. */
function originallyDueMs(ledger: Ledger, { origins }: ParentEnd): WallMs {
  const dueMs = origins.map((origin) => ledger.runs.get(origin)?.scheduledAtMs ?? wallMsOf(wallNs(origin.runStamp)));
  return wallMs(Math.min(...dueMs));
}

/**
 * Called when a parent has finished that was started by a rerun. A rerun can repeat several nights, and results of
 * different nights must not trigger the child together. So the result is treated as if the run had started on time, and
 * is only combined with results that are at most `within` older or newer.
 */
function takeRepeatedEnds(
  ledger: Ledger,
  child: JobRecord & { readonly after: AfterRule },
  ended: ParentEnd,
  { rerun, step, startedAtMs }: Repetition,
  out: Change[],
): readonly ParentEnd[] | null {
  const end = { ...ended, endedAtMs: wallMs(ended.endedAtMs - startedAtMs + step.scheduledAtMs) };
  const waitMs = getParentWaitMs(child.after);
  const isSameNight = (atMs: WallMs): boolean => Math.abs(atMs - end.endedAtMs) <= waitMs;
  const others = child.parentEnds.filter(({ endedAtMs }) => !isSameNight(endedAtMs));
  const ancestors = new Ancestry(ledger, child).of(child.name);
  let hasOthers = false;
  ledger.overlay.table('rerunSteps').visit(stepsPrefix(rerun), (_, { planned: { job, scheduledAtMs } }) => {
    hasOthers = job !== step.job && ancestors.has(job) && isSameNight(scheduledAtMs);
    return !hasOthers;
  });
  // Without results of the other parents, the child would seem to wait for them, although they don't run again.
  if (others.length === child.parentEnds.length && !hasOthers && !isSameNight(ended.endedAtMs)) return null;
  return takeEndsWithout(ledger, child, others, end, out);
}

/**
 * If the child waits for all its parents, the result of this one is stored until the others have finished. Each result
 * is used for one run only.
 */
function takeCurrentEnds(ledger: Ledger, child: JobRecord, end: ParentEnd, out: Change[]): readonly ParentEnd[] | null {
  const { after } = child;
  if (!followsStatus(child, end.status)) return null;
  if (after === null || !awaitsAll(child)) return [end];
  const waiting = child.parentEnds.filter(({ endedAtMs }) => endedAtMs >= end.endedAtMs - getParentWaitMs(after));
  const ancestry = new Ancestry(ledger, { ...child, parentEnds: waiting });
  // Only the latest run of each parent is stored. If parents have a common ancestor, this applies separately to each
  // run of that ancestor.
  const isReplaced = (one: ParentEnd, by: ParentEnd): boolean => {
    const areShared = ancestry.isShared(after, one) && ancestry.isShared(after, by);
    if (one.job !== by.job) return !areShared && ancestry.cycles.isOutdated(one, by);
    return areShared ? hasCompatibleOrigins(one, by) : !ancestry.cycles.isNeeded(one, by);
  };
  const set = completeSet(after, end, waiting, ancestry);
  if (set !== null) {
    // An earlier result of the same parent may have waited for a run that was lost.
    const isOver = (one: ParentEnd): boolean =>
      set.some((used) => used.job === one.job && used.runStamp > one.runStamp && isReplaced(one, used));
    const parentEnds = waiting.filter((one) => !set.includes(one) && !isOver(one));
    ancestry.cycles.triggered(set);
    putEnds(ledger, child, parentEnds);
    return set;
  }
  const parentEnds = [...waiting.filter((one) => !isReplaced(one, end)), end].slice(-limits.parentEndsPerJob);
  putEnds(ledger, child, parentEnds);
  out.push({ type: 'parentEnded', job: child.name, parent: end.job, runStamp: end.runStamp, status: end.status });
  return null;
}

/** Returns this parent run and the latest matching run of each other parent. Null if a parent has no matching run. */
function completeSet(
  { jobs }: AfterRule,
  end: ParentEnd,
  waiting: readonly ParentEnd[],
  ancestry: Ancestry,
): readonly ParentEnd[] | null {
  const [first, ...others] = jobs.filter((job) => job !== end.job);
  const latestOf = (job: string | undefined): ParentEnd[] => waiting.filter((one) => one.job === job).reverse();
  if (others.some((job) => latestOf(job).length === 0)) return null;
  // A manually started parent matches any run of an ancestor. The other parents still have to match each other.
  for (const candidate of latestOf(first)) {
    const set = [end];
    for (const options of [[candidate], ...others.map(latestOf)]) {
      const fitting = options.find((one) => set.every((chosen) => ancestry.belongTogether(chosen, one)));
      if (fitting !== undefined) set.push(fitting);
    }
    if (set.length === jobs.length) return set.sort((a, b) => jobs.indexOf(a.job) - jobs.indexOf(b.job));
  }
  return null;
}

/**
 * Called when a run begins. The results of earlier runs of the same job then no longer trigger its children. This
 * doesn't apply to results that belong to an earlier run of a common ancestor, because the other parents may still be
 * processing that run. A rerun of an earlier night doesn't affect the results of later nights, and regular runs don't
 * affect the results of a rerun.
 */
export function dropEarlierEnds(ledger: Ledger, { name, dependentJobs }: JobRecord, run: Run): void {
  if (dependentJobs === null || ledger.followers === 0) return;
  const begun = { job: name, origins: originsOf(run) };
  for (const childName of new Set(dependentJobs)) {
    const child = ledger.job(childName);
    if (child === undefined || child.after === null || !child.parentEnds.some(({ job }) => job === name)) continue;
    const { after } = child;
    const ancestry = new Ancestry(ledger, child);
    const isApart = ancestry.isShared(after, begun);
    // When a rerun starts a run, its step doesn't refer to this run yet.
    const isStep = run.rerun !== undefined && run.startedBy?.how === 'rerun';
    const repeated = isStep ? run : findRepetition(ledger, begun.origins)?.step;
    const isOfOtherNight = (end: ParentEnd): boolean =>
      repeated === undefined
        ? isOfRepeatedNight(ledger, after, end, run.scheduledAtMs)
        : originallyDueMs(ledger, end) > repeated.scheduledAtMs ||
          isOfRepeatedNight(ledger, after, end, repeated.scheduledAtMs);
    const isKept = (end: ParentEnd): boolean =>
      (isApart && ancestry.isShared(after, end)) || isOfOtherNight(end) || ancestry.cycles.isNeeded(end, begun);
    const parentEnds = child.parentEnds.filter((end) => end.job !== name || isKept(end));
    putEnds(ledger, child, parentEnds);
  }
}

/** Whether a parent's run with this result triggers the job, or counts as one of the results for which it waits. */
const followsStatus = ({ after }: JobRecord, status: RunParent['status']): boolean =>
  after?.on === 'end' || (after?.on !== 'failure') === (status === 'success');

/**
 * Whether two parent runs can trigger a job together. They can't if they originate from different runs of the same
 * ancestor.
 */
const hasCompatibleOrigins = ({ origins }: ParentEnd, other: ParentEnd): boolean =>
  origins.every(({ job, runStamp }) => other.origins.every((one) => one.job !== job || one.runStamp === runStamp));

const putEnds = (ledger: Ledger, child: JobRecord, parentEnds: readonly ParentEnd[]): JobRecord =>
  ledger.putJob({ ...child, parentEnds, waitsFor: waitsForOfEnds({ ...child, parentEnds }) });

export function waitsForOfEnds({ after, parentEnds }: JobRecord): Progress['waitsFor'] {
  const latest = parentEnds.at(-1);
  if (after === null || latest === undefined) return null;
  const ended = parentEnds.filter((end) => hasCompatibleOrigins(latest, end));
  const parents = after.jobs.flatMap((name, at) => (ended.some(({ job }) => job === name) ? [] : at));
  return { parents, sinceMs: latest.endedAtMs };
}

/** Yields the children that start after a run, each before the next one is examined. Trials start them too. */
export function* childrenAsBefore(
  ledger: Ledger,
  job: JobRecord,
  run: Run,
  nowMs: WallMs,
  out: Change[],
): Generator<ChildStart> {
  if (!isRunResult(run.result) || hadNothingToDo(run)) return;
  const { runStamp, result } = run;
  const end = { job: job.name, runStamp, status: statusOfResult(result), endedAtMs: nowMs, origins: originsOf(run) };
  for (const name of new Set(job.dependentJobs)) {
    const child = ledger.job(name);
    if (
      child === undefined ||
      !parentsOf(child).includes(job.name) ||
      (isStoppedResult(result) && child.after?.on === 'failure')
    )
      continue;
    const follows = takeParentEnds(ledger, child, end, out);
    if (follows === null) continue;
    const results = follows.map((one, parent) => ({ parent, purpose: purposeOfEnd(ledger, one) }));
    yield { job: child.name, follows, purpose: purposeOfCycle(results) };
  }
}

function purposeOfEnd(ledger: Ledger, end: ParentEnd): RunPurpose {
  const [job, run] = [ledger.job(end.job), ledger.runs.get(end)];
  const purpose = (run && purposeOf(run)) ?? forRequest(end.endedAtMs, end.runStamp);
  return job === undefined ? purpose : inherited(ledger, job, purpose, childrenOf(ledger, job).length > 1);
}

/** Called when the cluster adopts the newer rules. The results that wait for other parents become cycles. */
export function convertParentEnds(ledger: Ledger): void {
  const waiting: string[] = [];
  if (ledger.followers > 0)
    ledger.overlay
      .table('progress')
      .visit('', (name, { parentEnds }) => parentEnds.length === 0 || waiting.push(name) > 0);
  for (const child of waiting.flatMap((name) => ledger.job(name) ?? [])) {
    ledger.changeProgress(child, { parentEnds: [] });
    const cycles = new WaitingCycles(ledger, child);
    for (const end of child.parentEnds) {
      const { job, status: outcome, runStamp, endedAtMs } = end;
      cycles.add({
        parent: parentsOf(child).indexOf(job),
        purpose: purposeOfEnd(ledger, end),
        outcome,
        runStamp,
        endedAtMs,
      });
    }
    cycles.save(wallMsOf(ledger.lastStampNs));
  }
}

import { assert, assertNever } from '../../../common/assert.ts';
import type { JobName, WallMs } from '../../../common/units.ts';
import { jobName, stamp, wallNsOf } from '../../../common/units.ts';
import { impliesEachCycle } from '../../jobs/definition/counted-days.ts';
import type { JobRecord } from '../../jobs/records.ts';
import type { Change } from '../../machine/changes.ts';
import { isUpgradingFrom013 } from '../../machine/command-levels.ts';
import type { Ledger } from '../../machine/ledger.ts';
import {
  eachPurposeOf,
  forDelivery,
  isBelated,
  isPart,
  isSameWork,
  repeating,
  sourceOf,
  wholeOf,
  withoutRepair,
} from '../launch/purposes.ts';
import { findNotDone } from '../not-done/not-done-reads.ts';
import type { NotDoneRun } from '../not-done/records.ts';
import { because } from '../reasons/reasons.ts';
import type { EndedRun, RunParent, RunPurpose, WorkRef } from '../records.ts';
import { runId } from '../runs.ts';
import { findPeriodReason } from '../timing/period.ts';
import { recordDecision } from '../verdict/decisions.ts';
import { awaitsAll, blocksChild, childrenOf, isPoll, parentsOf, startsChild } from './after.ts';
import { block, isExpectedToRun, unblock } from './blocked-runs.ts';
import { endOfCycle, type Occasion } from './cycle-end.ts';
import { reopenLaterSteps } from './later-steps.ts';
import { OpenCycles } from './open-cycles.ts';
import type { Cycle, ParentResult } from './records.ts';
import { parentRunOf, resultOf } from './records.ts';
import { keepStep } from './step-inputs.ts';

/*
 * What the end of a parent's work means for its children: they start, wait for their other parents, or are blocked.
 * `open-cycles.ts` collects the results of several parents, `pairs.ts` decides which belong together, and
 * `cycle-end.ts` how their cycle ends.
 */

/** How some work of a job has ended. */
export interface WorkEnd extends Omit<ParentResult, 'parent'> {
  /** Further due times that were missed together with this one. */
  readonly laterMs?: readonly WallMs[] | undefined;
  /** Whether a run that was recorded as lost has succeeded. Children that follow any end have already started. */
  readonly isCorrection?: boolean;
  /** Set if a person has stopped the run, so that its work is not done. */
  readonly stop?: 'running' | 'waiting' | undefined;
}

/** A run of a child that has to start now. */
export interface ChildStart {
  readonly job: JobName;
  readonly purpose: RunPurpose;
  readonly follows: readonly RunParent[];
}

/** Passes the end of a job's work on to its children, and returns those that have to start. */
export function passOn(ledger: Ledger, first: JobRecord, firstEnd: WorkEnd, out: Change[]): readonly ChildStart[] {
  const starts: ChildStart[] = [];
  // The list grows while it is iterated, because a child that doesn't start affects its own children.
  const ends = [{ parent: first, end: firstEnd }];
  for (const { parent, end } of ends) {
    const children = childrenOf(ledger, parent);
    const passed = { ...end, purpose: inherited(ledger, parent, end.purpose, children.length > 1) };
    for (const child of children) {
      if (end.isCorrection === true && child.after?.on === 'end' && !awaitsAll(child)) continue;
      const seen = seenBy(child, { ...passed, purpose: countedBy(ledger, child, passed.purpose) });
      const follow = awaitsAll(child) ? joinParents : followParent;
      for (const effect of seen === null ? [] : follow(ledger, child, parent.name, seen, out))
        if ('follows' in effect) starts.push(effect);
        else ends.push({ parent: child, end: effect });
    }
  }
  return starts;
}

/** A step that works on the date of its cycle needs each cycle, whatever its parents do. */
function countedBy(ledger: Ledger, step: JobRecord, purpose: RunPurpose): RunPurpose {
  const isImplied = purpose.eachCounts !== true && impliesEachCycle(step, purpose.gapMs) && !isUpgradingFrom013(ledger);
  return isImplied ? { ...purpose, eachCounts: true } : purpose;
}

/** A stop blocks the children that need a success. The others only notice it if the run had started. */
function seenBy({ after }: JobRecord, { stop, ...end }: WorkEnd): WorkEnd | null {
  if (stop === undefined) return end;
  if ((after?.on ?? 'success') === 'success') return { ...end, outcome: 'absent' };
  return stop === 'running' ? end : null;
}

/** Returns what the children of a job get as their purpose. */
export function inherited(
  ledger: Pick<Ledger, 'idOf'>,
  { name, latestOnly }: JobRecord,
  given: RunPurpose,
  hasSeveralChildren: boolean,
): RunPurpose {
  const { forMs, id, forks = [] } = given;
  const counts = latestOnly === false;
  const purpose = { ...wholeOf(given), origin: given.origin ?? name, ...(counts && { eachCounts: true as const }) };
  return hasSeveralChildren ? { ...purpose, forks: [...forks, { jobId: ledger.idOf(name), forMs, id }] } : purpose;
}

type Effects = readonly (ChildStart | WorkEnd)[];

/** For a child that doesn't wait for other parents. */
function followParent(ledger: Ledger, child: JobRecord, parent: JobName, end: WorkEnd, out: Change[]): Effects {
  const { outcome, runStamp, laterMs } = end;
  const purpose = withoutRepair(end.purpose);
  const isOnlyParent = parentsOf(child).length === 1;
  if (startsChild(child, outcome)) {
    // With `when: any`, the child runs for each result, even if two are for the same time.
    const isDelivered = sourceOf(purpose) === 'delivery';
    const own = isOnlyParent
      ? purpose
      : { ...purpose, id: isDelivered ? forDelivery(purpose.forMs, runStamp).id : runId(runStamp) };
    const result = { purpose, outcome, runStamp, endedAtMs: end.endedAtMs, parent: parentsOf(child).indexOf(parent) };
    keepStep(ledger, child, own, [result], end.endedAtMs);
    return [{ job: child.name, purpose: own, follows: [parentRunOf(parent, end)] }];
  }
  if (!isOnlyParent) return [];
  if (outcome === 'unchanged') return [end];
  if (outcome === 'idle') {
    // If the run has repeated one that had failed, the jobs that it has blocked have nothing to do either.
    const isBlocked = findNotDone(ledger.runs.reads, child, purpose)?.state === 'blocked';
    if (isBlocked) unblock(ledger, child.name, purpose);
    // Otherwise, only a job that waits for several parents can use this news.
    return isBlocked || ledger.followers > 0 ? [end] : [];
  }
  if (!blocksChild(child, outcome)) return [];
  if (!isExpectedToRun(ledger, child, end)) {
    const held = findPeriodReason(child, end.endedAtMs) === null ? 'paused' : 'skipped';
    recordDecision(ledger, child.name, child.disabled ? 'disabled' : held, { forMs: laterMs?.at(-1) ?? purpose.forMs });
    return [];
  }
  const blockedBy = [{ job: parent, work: { forMs: purpose.forMs, id: purpose.id } }];
  const run = { job: child.name, purpose, atMs: purpose.forMs, recordedMs: end.endedAtMs, blockedBy };
  const follows = runStamp === 0n ? [] : [parentRunOf(parent, end)];
  block(ledger, { ...run, reason: because('blocked', parent), follows, ...(laterMs && { laterMs }) }, out);
  return [absent(purpose, end, laterMs)];
}

/** For a child that waits for all of its parents. */
function joinParents(ledger: Ledger, child: JobRecord, parent: JobName, end: WorkEnd, out: Change[]): Effects {
  const { laterMs = [], isCorrection = false, ...first } = end;
  const cycles = new OpenCycles(ledger, child);
  const effects = eachPurposeOf(first.purpose, laterMs).flatMap((purpose): Effects => {
    const result = { ...first, purpose, parent: parentsOf(child).indexOf(parent) };
    if (!isCorrection) cycles.replaceStandIns(result);
    const entered = cycles.add(result).filter((cycle) => cycles.join.isComplete(cycle));
    const complete = [...entered, ...cycles.addUnheardLeadFor(result)];
    const decided = complete.flatMap((cycle) => decide(cycles, cycle, { type: 'result', last: result }, out));
    if (cycles.join.isWanted(result) && !decided.some((effect) => 'follows' in effect)) {
      const { job: _, ...run } = parentRunOf(parent, result);
      out.push({ type: 'parentEnded', job: child.name, parent, ...run });
    }
    return decided;
  });
  cycles.save(end.endedAtMs);
  return effects;
}

/** Applies the rule for the end of a cycle. */
function decide(cycles: OpenCycles, cycle: Cycle, occasion: Occasion, out: Change[]): Effects {
  const { join } = cycles;
  const { ledger, job: child } = join;
  const endedAtMs = occasion.type === 'deadline' ? occasion.atMs : occasion.last.endedAtMs;
  const combined = withoutRepair(join.pairs.purposeOf(cycle));
  const known = cycle.blocked ?? cycle.repeats;
  const purpose = known === undefined ? combined : repeating({ ...combined, ...known });
  const follows = parentRunsOf(child, cycle);
  const end = endOfCycle(join, cycle, occasion);
  switch (end.type) {
    case 'starts': {
      cycles.drop(({ ordinal }) => ordinal === cycle.ordinal);
      // Another run of a parent may have taken the place of the one that blocked the cycle.
      const { forks } = combined;
      const started = { ...purpose, ...(forks && { forks }) };
      keepStep(ledger, child, started, cycle.results, endedAtMs);
      return [{ job: child.name, purpose: started, follows }];
    }
    case 'blocked': {
      const blockedBy = end.by.map((parent) => {
        const { forMs, id } = resultOf(cycle, parent)?.purpose ?? purpose;
        return { job: join.nameOf(parent), work: { forMs, id } };
      });
      const { reason } = end;
      block(
        ledger,
        { job: child.name, purpose, atMs: purpose.forMs, recordedMs: endedAtMs, reason, follows, blockedBy },
        out,
      );
      cycles.put({ ...cycle, blocked: purpose });
      return [absent(purpose, { endedAtMs })];
    }
    case 'waits':
      cycles.postpone(cycle, Math.max(endedAtMs, ledger.nowMs));
      return [];
    case 'lapses':
      cycles.lapse(cycle);
      return [];
    default:
      return assertNever(end);
  }
}

const absent = (
  purpose: RunPurpose,
  { endedAtMs }: Pick<WorkEnd, 'endedAtMs'>,
  laterMs?: readonly WallMs[],
): WorkEnd => ({
  purpose,
  outcome: 'absent',
  runStamp: stamp(0n),
  endedAtMs,
  laterMs,
});

const parentRunsOf = (child: JobRecord, { results }: Cycle): readonly RunParent[] =>
  results
    .filter(({ runStamp }) => runStamp !== 0n)
    .map((result) => parentRunOf(jobName(parentsOf(child)[result.parent] ?? ''), result));

/** Called when a run of a job begins. */
export function parentBegan(ledger: Ledger, parent: JobRecord, purpose: RunPurpose, nowMs: WallMs): void {
  if (purpose.type === 'repetition') reopenLaterSteps(ledger, parent, purpose, nowMs);
  if (isPoll(parent) || isBelated(purpose) || isPart(purpose)) return;
  const children = childrenOf(ledger, parent);
  const isAffected = (child: JobRecord): boolean =>
    child.waitsFor !== null || (awaitsAll(child) && purpose.gapMs === 0);
  for (const child of children.filter(isAffected)) {
    const cycles = new OpenCycles(ledger, child);
    cycles.parentBegan(parentsOf(child).indexOf(parent.name), inherited(ledger, parent, purpose, children.length > 1));
    cycles.save(nowMs);
  }
}

/** Called at the first deadline of a job's cycles. */
export function expireCycles(ledger: Ledger, name: JobName, atMs: WallMs, out: Change[]): void {
  const child = ledger.job(name);
  if (child === undefined) return;
  const cycles = new OpenCycles(ledger, child);
  const completed = cycles
    .addUnheardLeads(cycles.expiredAt(atMs), atMs)
    .flatMap(([cycle, last]) => decide(cycles, cycle, { type: 'result', last }, out));
  cycles.groupWithoutLeader();
  const expired = cycles.expiredAt(atMs).flatMap((cycle) => decide(cycles, cycle, { type: 'deadline', atMs }, out));
  cycles.save(atMs);
  for (const effect of [...completed, ...expired]) {
    assert(!('follows' in effect), 'a cycle that lacks a result must not start');
    passOn(ledger, child, effect, out);
  }
}

/**
 * Called when a user has started a blocked cycle without some parents. Manual runs of these parents may have come too late
 * to complete it. Their results must not start the child a second time.
 */
export function dropManualResults(
  ledger: Ledger,
  child: JobRecord,
  { blockedBy = [] }: NotDoneRun,
  run: EndedRun,
): void {
  const isReplacement = ({ parent, purpose, endedAtMs }: ParentResult): boolean =>
    blockedBy.some(({ job }) => job === parentsOf(child)[parent]) &&
    sourceOf(purpose) === 'request' &&
    purpose.key === undefined &&
    wallNsOf(endedAtMs) <= run.runStamp;
  const cycles = new OpenCycles(ledger, child);
  cycles.drop(({ blocked, results }) => blocked === undefined && results.every(isReplacement));
  cycles.save(run.endedAtMs);
}

/** Called when a child has done the work of a blocked cycle, or when that work is dismissed. */
export function dropBlockedCycle(ledger: Ledger, child: JobRecord, work: WorkRef, nowMs: WallMs): void {
  const cycles = new OpenCycles(ledger, child);
  const isOwn = ({ blocked, repeats = blocked }: Cycle): boolean => repeats !== undefined && isSameWork(repeats, work);
  // If an earlier step is repeated later, the job follows it.
  for (const { blocked, results } of cycles.filter(isOwn))
    if (blocked) keepStep(ledger, child, blocked, results, nowMs);
  cycles.drop(isOwn);
  cycles.save(nowMs);
}

/** Called when a join has got other parents. Returns the runs of the cycles that the remaining ones have completed. */
export function decideChangedCycles(
  ledger: Ledger,
  child: JobRecord,
  nowMs: WallMs,
  out: Change[],
): readonly ChildStart[] {
  const cycles = new OpenCycles(ledger, child);
  cycles.regroup();
  // Retention may have deleted the run of a new leader by the time that the spares expire.
  cycles.addUnheardLeads(
    cycles.filter((cycle) => cycles.join.canExpire(cycle)),
    nowMs,
  );
  const effects = cycles
    .filter((cycle) => cycles.join.isComplete(cycle))
    .flatMap((cycle) => {
      const [last] = cycle.results.toSorted((a, b) => b.endedAtMs - a.endedAtMs);
      const hasEnded = ['blocked', 'lapsed'].includes(cycles.join.stateOf(cycle));
      return last === undefined || hasEnded ? [] : decide(cycles, cycle, { type: 'edit', last }, out);
    });
  if (!awaitsAll(child)) cycles.drop(() => true);
  cycles.save(nowMs);
  return effects.flatMap((effect) => ('follows' in effect ? effect : passOn(ledger, child, effect, out)));
}

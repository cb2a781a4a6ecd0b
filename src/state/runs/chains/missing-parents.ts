import { wallMs, wallMsOfInstant } from '../../../common/units.ts';
import { dueDaysOf, isDueIn } from '../../../schedule/yearly-count.ts';
import type { JobRecord } from '../../jobs/records.ts';
import type { Ledger } from '../../machine/ledger.ts';
import { currentGapMs, forDueTime, isSameWork, purposeOf, wholeOf } from '../launch/purposes.ts';
import { runLimits } from '../limits.ts';
import { isPause } from '../reasons/reasons.ts';
import { keyOfRunsSince, type Run, type RunPurpose, startedRuns } from '../records.ts';
import { isRunResult } from '../results/run-results.ts';
import { awaitsAll, isPoll, parentsOf } from './after.ts';
import { readCycles } from './cycle-reads.ts';
import type { Join } from './join.ts';
import { storedCalendarDays, usualDistanceMs } from './leaders.ts';
import { type Cycle, resultOf } from './records.ts';
import { readSteps, resultsOfStep } from './step-inputs.ts';

/* Finds out why a parent has given a cycle no result. Failures and misses are results, so they don't occur here. */

/**
 * - `coming`: the parent is still at work for this cycle, or will be due for it.
 * - `excused`: nobody expects the job to run for this cycle.
 * - `distant`: the parent had no due time close enough.
 * - `lacking`: any other reason, for example that it is disabled, or became a parent after its run.
 */
export type Lack = 'coming' | 'excused' | 'distant' | 'lacking';

interface Period {
  readonly fromMs: number;
  readonly toMs: number;
}

/** Called when the time of a cycle is up. */
export function whyMissing(join: Join, cycle: Cycle, parent: number): Lack {
  // Spare results only stand for a cycle if the leader can't begin one.
  if (join.stateOf(cycle) === 'spare' && !lacksDisabledLeader(join, cycle)) return 'excused';
  if (join.isDisabled(parent)) return 'lacking';
  const line = join.lines[parent] ?? [];
  if (line.some((job) => isAtWork(join, cycle, parent, job))) return 'coming';
  if (line.some((job) => isPoll(job) || job.after?.on === 'failure')) return 'excused';
  const idealMs = join.idealDueMs(cycle, parent);
  // Whoever runs one parent manually doesn't ask for the others.
  if (idealMs === undefined) return cycle.isChanged || join.stateOf(cycle) === 'spare' ? 'lacking' : 'excused';
  const root = join.rhythms[parent]?.root;
  return root === undefined ? 'lacking' : whyNotOnSchedule(join, cycle, parent, closestDueTime(root, idealMs));
}

/** Whether the leading parent would have begun a cycle with these results if it hadn't been disabled. */
function lacksDisabledLeader(join: Join, { results, lacksLeader }: Cycle): boolean {
  if (lacksLeader) return true;
  const { leading, pairs } = join;
  const dated = results.filter(pairs.isDated);
  if (leading == null || dated.length === 0) return join.isDisabled(pairs.leader);
  return dated.some((result) => wasLeaderDisabledIn(join, pairs.servedPeriod(result)));
}

/** Whether the leading parent was disabled at one of its due times in a period. */
export function wasLeaderDisabledIn(
  join: Join,
  served: { readonly fromMs: number; readonly untilMs: number },
): boolean {
  const { ledger, leading, pairs } = join;
  if (leading == null) return false;
  const { root } = leading;
  const disabled = join.isDisabled(pairs.leader) ? served : root.lastDisabled;
  if (disabled === null) return false;
  const fromMs = Math.max(served.fromMs, disabled.fromMs);
  const untilMs = Math.min(served.untilMs, disabled.untilMs);
  const calendars = { days: storedCalendarDays(ledger.runs.reads) };
  return fromMs < untilMs && isDueIn(root, wallMsOfInstant(root.next), { fromMs, untilMs }, calendars);
}

function whyNotOnSchedule(join: Join, cycle: Cycle, parent: number, due: Period): Lack {
  const root = join.rhythms[parent]?.root;
  const isUsual = [due.fromMs, due.toMs].some((atMs) => join.isUsualPair(cycle, parent, atMs));
  const isAhead = root !== undefined && due.fromMs === wallMsOfInstant(root.next);
  // After an outage, the scheduler may not have reached this due time yet.
  if (isAhead && (due.fromMs <= join.ledger.nowMs || (isUsual && join.hasDefaultWithin))) return 'coming';
  const predatesJob =
    root?.highWaterMs === 0 ? root.effectiveFromMs <= join.job.effectiveFromMs : due.fromMs < join.job.effectiveFromMs;
  if ((predatesJob && !cycle.isChanged) || hasRunWith(join, cycle, parent)) return 'excused';
  if (isHoliday(join, cycle, parent, due.fromMs)) return 'excused';
  const wasDisabled = (root?.lastDisabled?.untilMs ?? 0) > (join.idealDueMs(cycle, parent) ?? 0) - join.withinMs;
  if (isAhead || !isUsual) return wasDisabled ? 'lacking' : 'distant';
  const choices = (join.lines[parent] ?? []).flatMap((job) => choicesDuring(join.ledger, job, due));
  if (choices.includes('pause') && !isFarMoreFrequent(join, parent)) return 'excused';
  return choices.includes('skip') && skipsCycle(join, parent) ? 'excused' : 'lacking';
}

/**
 * Returns the leader's work for a spare result if the job has never heard of its end, because it only became a parent
 * afterwards. `cycles`: all of the job.
 */
export function findUnheardLead(join: Join, spare: Cycle, cycles: readonly Cycle[]): RunPurpose | undefined {
  const { ledger, job, leading, pairs } = join;
  const [leader] = join.lines[pairs.leader ?? -1] ?? [];
  const result = spare.results.find(pairs.isDated);
  if (leading?.isExact !== true || leader === undefined || result === undefined || join.stateOf(spare) !== 'spare')
    return undefined;
  const isKnown = (work: RunPurpose): boolean =>
    cycles.some(({ results }) => results.some((one) => pairs.leads(one) && isSameWork(one.purpose, work))) ||
    readSteps(ledger.runs.reads, job.name).some(
      ({ purpose, inputs }) =>
        pairs.serves(result, purpose.forMs) || inputs.some((one) => isSameWork(one.result.purpose, work)),
    );
  const work = endedDueWork(ledger, leader, pairs.servedPeriod(result));
  if (work === undefined || work.forMs < job.effectiveFromMs || isKnown(work)) return undefined;
  return { ...wholeOf(work), origin: leading.root.name, gapMs: work.gapMs || currentGapMs(leading.root) };
}

/** Returns the first due time in a period for which a run of the job has ended. */
function endedDueWork(
  ledger: Ledger,
  job: JobRecord,
  { fromMs, untilMs }: { readonly fromMs: number; readonly untilMs: number },
): RunPurpose | undefined {
  const { runs } = ledger;
  const isWanted = ({ type, id, forMs }: RunPurpose): boolean =>
    type === 'first' && id === '' && fromMs < forMs && forMs <= untilMs;
  let found: Run | undefined;
  const check = (_: string, run: Run): boolean => {
    const work = purposeOf(run);
    if (work !== null && isWanted(work)) found = run;
    return found === undefined;
  };
  const sinceMs = wallMs(Math.max(0, Math.floor(fromMs)));
  runs.reads.scan('runs', startedRuns(job.name), check, keyOfRunsSince(job.name, sinceMs));
  if (found !== undefined) return isRunResult(found.result) ? (purposeOf(found) ?? undefined) : undefined;
  // Retention may have deleted the run. A job still knows its steps, or its last due time.
  const known =
    parentsOf(job).length > 0
      ? readSteps(runs.reads, job.name, sinceMs).map(({ purpose }) => purpose)
      : [forDueTime(job.highWaterMs)];
  return known.find((work) => isWanted(work) && !mayBeLeftOut(ledger, job, work.forMs));
}

/** Whether any run of the job for this time or a later one was skipped or missed. */
function mayBeLeftOut({ runs }: Ledger, { name }: JobRecord, forMs: number): boolean {
  let isFound = false;
  runs.visitAbsences(name, ({ absence }) => {
    isFound = (absence?.toMs ?? 0) >= forMs;
    return !isFound;
  });
  return isFound;
}

/** Later work doesn't count, because a busy job always has some. Nor does the due time of another cycle. */
function isAtWork(join: Join, cycle: Cycle, parent: number, job: JobRecord): boolean {
  const { runs } = join.ledger;
  const timesMs = [
    ...cycle.results.map(({ endedAtMs }) => endedAtMs),
    ...join.rhythms.flatMap((rhythm, at) =>
      rhythm && join.hasDefaultWithin ? (join.idealDueMs(cycle, at) ?? 0) + usualDistanceMs(rhythm.root) : [],
    ),
  ];
  const latestMs = Math.max(...timesMs) + join.withinMs;
  const waiting = awaitsAll(job)
    ? readCycles(runs.reads, job.name).filter(({ deadlineMs }) => deadlineMs !== undefined)
    : [];
  const work = [...runs.openRunsOf(job).map(purposeOf), ...waiting.map(({ results }) => results[0]?.purpose)];
  function isForOtherCycle(purpose: RunPurpose): boolean {
    if (job.name !== join.rhythms[parent]?.root.name) return false;
    const result = { parent, purpose: { ...purpose, gapMs: purpose.gapMs || currentGapMs(job) } };
    return join.pairs.isDated(result) && join.pairs.relationToCycle(result, cycle) === 'apart';
  }
  return work.some((purpose) => purpose != null && purpose.forMs <= latestMs && !isForOtherCycle(purpose));
}

/** The state machine has no time zones. It knows the last and the next due time of a job, and only roughly the earlier ones. */
function closestDueTime(root: JobRecord, idealMs: number): Period {
  const { highWaterMs } = root;
  const halfGapMs = Math.min(currentGapMs(root) / 2, usualDistanceMs(root));
  if (highWaterMs > idealMs + halfGapMs) return { fromMs: idealMs - halfGapMs, toMs: idealMs + halfGapMs };
  const nextMs = wallMsOfInstant(root.next);
  const dueMs = Math.abs(nextMs - idealMs) < Math.abs(idealMs - highWaterMs) ? nextMs : highWaterMs;
  return { fromMs: dueMs, toMs: dueMs };
}

/** Whether the job has already run with this parent's result for the cycle, before it got its other parents. */
function hasRunWith({ ledger, job, pairs }: Join, cycle: Cycle, parent: number): boolean {
  return readSteps(ledger.runs.reads, job.name).some((step) => {
    const results = resultsOfStep(ledger.runs.reads, job, step);
    const used = results.length < parentsOf(job).length ? resultOf({ results }, parent) : undefined;
    return used !== undefined && pairs.relationToCycle(used, cycle) === 'together';
  });
}

/** Returns how work of a job for this period was left out on purpose. */
function choicesDuring(ledger: Ledger, job: JobRecord, { fromMs, toMs }: Period): readonly ('pause' | 'skip')[] {
  const choices: ('pause' | 'skip')[] = [];
  // A later step is only skipped when its parents have ended. A job that is often skipped has lost its older records.
  const isEndKnown = job.parentJob === '' && job.notesKept < runLimits.notesPerJob;
  ledger.runs.visitAbsences(job.name, ({ result, reason, scheduledAtMs, absence }) => {
    const isDuring = (absence?.toMs ?? 0) >= fromMs && (scheduledAtMs <= toMs || !isEndKnown);
    if (isDuring && result === 'skipped' && reason?.code !== 'disabled')
      choices.push(isPause(reason) ? 'pause' : 'skip');
    return true;
  });
  const hasLapsed = ({ isLapsed, results }: Cycle): boolean =>
    isLapsed === true && results.some(({ purpose }) => fromMs <= purpose.forMs && purpose.forMs <= toMs);
  if (awaitsAll(job) && readCycles(ledger.runs.reads, job.name).some(hasLapsed)) choices.push('skip');
  return choices;
}

/** Whoever pauses a daily job for a day doesn't mean to leave out a monthly report. */
const isFarMoreFrequent = ({ rhythms, leading }: Join, parent: number): boolean =>
  (rhythms[parent]?.frequency ?? 0) >= 2 * (leading?.frequency ?? 0);

const hasLeadersDays = ({ rhythms, leading }: Join, parent: number): boolean =>
  dueDaysOf(rhythms[parent]?.root.schedule ?? '').pattern === dueDaysOf(leading?.root.schedule ?? '').pattern;

/** Whether skipping a run of this parent means to skip its whole cycle. */
export const skipsCycle = (join: Join, parent: number): boolean =>
  hasLeadersDays(join, parent) && !isFarMoreFrequent(join, parent);

/** Whether the closest due time of a parent shows that its calendar leaves out the day of a cycle, or its hours the time. */
export function isHoliday(join: Join, cycle: Cycle, parent: number, dueMs: number): boolean {
  const root = join.rhythms[parent]?.root;
  const idealMs = join.idealDueMs(cycle, parent);
  if (root === undefined || (root.calendars ?? root.hours) === null || idealMs === undefined) return false;
  // A parent that was enabled or moved since then may lack its due time for that reason.
  const isUnchanged = root.effectiveFromMs <= Math.max(idealMs - usualDistanceMs(root), join.job.effectiveFromMs);
  return isUnchanged && hasLeadersDays(join, parent) && !join.isUsualPair(cycle, parent, dueMs);
}

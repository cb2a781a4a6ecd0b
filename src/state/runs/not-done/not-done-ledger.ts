import { assert } from '../../../common/assert.ts';
import type { JobName, WallMs } from '../../../common/units.ts';
import { wallMs } from '../../../common/units.ts';
import { limits as deliveryLimits, reviewDelivery } from '../../inbound/deliveries.ts';
import type { JobRecord } from '../../jobs/records.ts';
import type { Ledger } from '../../machine/ledger.ts';
import { childrenOf } from '../chains/after.ts';
import { followsParentNodes } from '../chains/parent-nodes.ts';
import { withPassedResults } from '../chains/passed-results.ts';
import { forDueTime, isSameWork, sourceOf } from '../launch/purposes.ts';
import { planListChanged } from '../planned/plan-events.ts';
import type { WorkRef } from '../records.ts';
import { type Expiring, expiryOf, mayExpire, NEVER_MS } from './expiry.ts';
import {
  countLimitedRequests,
  eachRunOf,
  findRecord,
  type Lists,
  listOfWork,
  listsBySource,
  notDoneKey,
  storedRecords,
} from './not-done-reads.ts';
import type { NotDoneRun, NotDoneSummary, UndoneTotals } from './records.ts';
import { isPlannedWork, renameUndonePlans, undoneTotalsOf, writeUndonePlan } from './undone-plans.ts';

export const limits = {
  /** Number of due times of a job that are listed as not repeated. It covers a week of an hourly job. */
  notDoneDueTimes: 200,
  /** Fewer due times are listed if their reruns would need more attempts of parents than this, but at least a week of nights. */
  attemptsForReruns: 10_000,
  minNotDoneDueTimes: 7,
  /** Number of requested runs that are listed. Planned runs have no limit. */
  notDoneRequests: 1_000,
} as const;

/** A job's own deliveries never exceed their limit here, because further ones are refused. */
const lists = {
  d: { counter: 'dueRecords', most: limits.notDoneDueTimes },
  r: { counter: 'requestRecords', most: limits.notDoneRequests },
  w: { counter: 'deliveryRecords', most: deliveryLimits.deliveriesPerJob },
} as const;

const listOf = (work: WorkRef) => lists[listsBySource[sourceOf(work)]];

const DAY_MS = 86_400_000;
const nothing: NotDoneSummary = {
  dueRecords: 0,
  requestRecords: 0,
  listed: 0,
  latestMs: wallMs(0),
  expiresMs: wallMs(Number.MAX_SAFE_INTEGER),
  counted: [],
  countedUntilMs: wallMs(0),
  deliveryRecords: 0,
  expiringRecords: 0,
};

/*
 * Which work wasn't done? A run that failed, was lost, was missed or was blocked stays in this list until a run for the
 * same work succeeds, or until it is settled or dismissed. Only this file changes the list, and the summary in the job's record.
 */

const expiryIn = (ledger: Ledger, run: Expiring & Pick<NotDoneRun, 'job'>): WallMs =>
  expiryOf(ledger.job(run.job), run);

function changeSummary(ledger: Ledger, name: JobName, change: (before: NotDoneSummary) => NotDoneSummary): void {
  const job = ledger.job(name);
  if (job === undefined) return;
  const after = change(job.notDone ?? nothing);
  ledger.changeProgress(job, { notDone: after.listed + after.counted.length === 0 ? null : after });
}

/** Stores a record if `by` is 1, and deletes it if `by` is -1. */
function write(ledger: Ledger, run: NotDoneRun, by: 1 | -1): void {
  const { job, purpose } = run;
  if (isPlannedWork(purpose)) writeUndonePlan(ledger.overlay, ledger.idOf(job), run, by);
  else if (by > 0) ledger.overlay.table('notDone').put(notDoneKey(job, purpose), run);
  else ledger.overlay.table('notDone').delete(notDoneKey(job, purpose), run);
  changeSummary(ledger, job, (before) => withRecord(ledger, before, run, by));
  reviewDelivery(ledger, job, run.input);
  planListChanged(ledger.runs, job, purpose);
}

function withRecord(ledger: Ledger, before: NotDoneSummary, run: NotDoneRun, by: 1 | -1): NotDoneSummary {
  const { purpose, laterMs = [], succeededAgainMs } = run;
  const records = listOf(purpose).counter;
  return {
    ...before,
    ...(isPlannedWork(purpose) && { planRecords: Math.max(0, (before.planRecords ?? 0) + by) }),
    [records]: before[records] + by,
    listed: before.listed + by * (1 + laterMs.length),
    expiringRecords: before.expiringRecords + (succeededAgainMs === undefined ? 0 : by),
    latestMs: wallMs(Math.max(before.latestMs, laterMs.at(-1) ?? purpose.forMs)),
    expiresMs: wallMs(Math.min(before.expiresMs, expiryIn(ledger, run))),
  };
}

/** Counts the records of a job again, when it leaves the quarantine. */
export function recountNotDone(ledger: Ledger, { name, notDone }: JobRecord): NotDoneSummary | null {
  const { counted, countedUntilMs, expiresMs } = notDone ?? nothing;
  let summary = { ...nothing, counted, countedUntilMs, expiresMs };
  for (const run of storedRecords(ledger.runs.reads, name, 'limited')) summary = withRecord(ledger, summary, run, 1);
  summary = withPlans(summary, undoneTotalsOf(ledger.runs.reads, name));
  return summary.listed + counted.length === 0 ? null : summary;
}

function withPlans(before: NotDoneSummary, { runs, latestMs }: UndoneTotals): NotDoneSummary {
  const added = runs - (before.planRecords ?? 0);
  if (added === 0) return before;
  return {
    ...before,
    planRecords: runs,
    requestRecords: before.requestRecords + added,
    listed: before.listed + added,
    latestMs: wallMs(Math.max(before.latestMs, latestMs)),
  };
}

/** Called when a deleted job returns. Its planned runs that are not done have stayed where they were. */
export function adoptUndonePlans(ledger: Ledger, name: JobName): void {
  const totals = undoneTotalsOf(ledger.runs.reads, name);
  if (totals.runs === 0) return;
  renameUndonePlans(ledger.overlay, ledger.idOf(name), name);
  changeSummary(ledger, name, (before) => withPlans(before, totals));
}

/** Called after a success for `forMs`. `isCovered`: whether it has included all nodes that lack some earlier work. */
export function startExpiry(
  ledger: Ledger,
  job: JobRecord,
  forMs: WallMs,
  isCovered: (run: NotDoneRun) => boolean,
  nowMs: WallMs,
): void {
  const { dueRecords, expiringRecords, counted, countedUntilMs } = job.notDone ?? nothing;
  for (const run of dueRecords > expiringRecords ? storedRecords(ledger.runs.reads, job.name, 'due_time') : []) {
    const isEarlier = (run.laterMs?.at(-1) ?? run.purpose.forMs) < forMs;
    if (run.succeededAgainMs !== undefined || !isEarlier || !mayExpire(job, run.purpose) || !isCovered(run)) continue;
    write(ledger, run, -1);
    write(ledger, { ...run, succeededAgainMs: nowMs }, 1);
  }
  const undated = counted.find((one) => one.mayExpire);
  if (undated === undefined || countedUntilMs >= forMs) return;
  changeSummary(ledger, job.name, (before) => ({ ...before, counted: before.counted.filter((one) => !one.mayExpire) }));
  const dated = { job: job.name, purpose: forDueTime(countedUntilMs), recordedMs: nowMs, succeededAgainMs: nowMs };
  countUnlisted(ledger, dated, undated.runs, countedUntilMs);
}

/** Restores the numbers of the runs that are only counted. */
export function restoreCounted(
  ledger: Ledger,
  name: JobName,
  { counted, countedUntilMs, expiresMs }: NotDoneSummary,
): void {
  changeSummary(ledger, name, (before) => ({
    ...before,
    counted,
    countedUntilMs,
    expiresMs: wallMs(Math.min(before.expiresMs, expiresMs)),
  }));
}

/** Lists work as not repeated. An earlier record of the same work is replaced. */
export function addNotDone(ledger: Ledger, given: NotDoneRun): void {
  const run = withPassedResults(ledger, given);
  assert(run.purpose.type !== 'part', 'the list has whole pieces of work, with the nodes on which they are missing');
  if (run.laterMs === undefined) takeNotDone(ledger, run.job, run.purpose);
  else for (const { purpose } of eachRunOf(run)) takeNotDone(ledger, run.job, purpose);
  write(ledger, run, 1);
  const { counter, most } = listOf(run.purpose);
  const summary = ledger.job(run.job)?.notDone ?? nothing;
  const limited = counter === 'requestRecords' ? countLimitedRequests(summary) : summary[counter];
  if (limited <= (counter === 'dueRecords' ? dueTimeLimit(ledger, run) : most)) return;
  const displaced = findDisplaced(ledger, run);
  const { purpose, laterMs = [] } = displaced;
  countUnlisted(ledger, displaced, 1 + laterMs.length, laterMs.at(-1) ?? purpose.forMs);
  write(ledger, displaced, -1);
}

const absenceCodes: ReadonlySet<string | undefined> = new Set([
  'nodes_away',
  'nodes_long_away',
  'no_targets',
  'parts_missing',
]);

/** Whether nothing has failed, and the work is only missing because nodes were away. */
export const isOfAbsentNodes = ({ state, reason, lacks }: NotDoneRun): boolean =>
  (state === 'missed' || lacks !== undefined) && absenceCodes.has(reason?.code);

/** Returns the oldest record of a full list. A dead host adds one with each run, and these never displace failures. */
function findDisplaced(ledger: Ledger, added: NotDoneRun): NotDoneRun {
  const mayHaveAbsences = isOfAbsentNodes(added) || ledger.nodeRows.totals(added.job) !== undefined;
  let displaced: NotDoneRun | undefined;
  ledger.overlay.table('notDone').visit(listOfWork(added.job, added.purpose), (_, one) => {
    const isPreferred = isOfAbsentNodes(one) && !isSameWork(one.purpose, added.purpose);
    if (displaced === undefined || isPreferred) displaced = one;
    return mayHaveAbsences && !isPreferred;
  });
  return displaced ?? added;
}

/** Retention keeps the run of a parent for each listed run of its child, also if that has attempts on a thousand nodes. */
function dueTimeLimit(ledger: Ledger, listed: NotDoneRun): number {
  const job = ledger.job(listed.job);
  if (job === undefined) return limits.notDoneDueTimes;
  const parentRuns = listed.state !== 'blocked' || followsParentNodes(job) ? (listed.follows ?? []) : [];
  const { runStamp } = listed;
  const isNeeded = runStamp !== undefined && childrenOf(ledger, job).some(followsParentNodes);
  const ownRuns = isNeeded ? [{ job: job.name, runStamp }] : [];
  const attempts = [...parentRuns, ...ownRuns].map((ref) => ledger.runs.get(ref)?.more?.count ?? 0);
  const fitting = Math.floor(limits.attemptsForReruns / Math.max(1, ...attempts));
  return Math.min(limits.notDoneDueTimes, Math.max(limits.minNotDoneDueTimes, fitting));
}

/** Counts runs for times until `untilMs` without listing them. A negative number removes runs that were repeated. */
export function countUnlisted(
  ledger: Ledger,
  of: Expiring & Pick<NotDoneRun, 'job'>,
  runs: number,
  untilMs: WallMs,
): void {
  const job = ledger.job(of.job);
  const exactMs = expiryIn(ledger, of);
  const expiresMs = wallMs(Math.floor(exactMs / DAY_MS) * DAY_MS);
  const awaitsSuccess = exactMs === NEVER_MS && job !== undefined && mayExpire(job, of.purpose);
  const added = { expiresMs, ...(awaitsSuccess && { mayExpire: true as const }) };
  changeSummary(ledger, of.job, (before) => {
    // It isn't known on which day a repeated run was counted.
    const day =
      runs < 0
        ? before.counted[0]
        : before.counted.find((one) => one.expiresMs === expiresMs && one.mayExpire === added.mayExpire);
    const changed = { ...(day ?? added), runs: (day?.runs ?? 0) + runs };
    const counted = [...before.counted.filter((one) => one !== day), ...(changed.runs > 0 ? [changed] : [])];
    return {
      ...before,
      counted: counted.sort((a, b) => a.expiresMs - b.expiresMs),
      countedUntilMs: wallMs(Math.max(before.countedUntilMs, untilMs)),
      expiresMs: wallMs(Math.min(before.expiresMs, expiresMs)),
    };
  });
}

/** Forgets the runs that are only counted, if they are all for times before this one. */
export function dropCounted(ledger: Ledger, name: JobName, beforeMs: number): void {
  changeSummary(ledger, name, (before) => (before.countedUntilMs < beforeMs ? { ...before, counted: [] } : before));
}

/** Removes work from the list, and returns its run. Undefined if it isn't listed. */
export function takeNotDone(ledger: Ledger, name: JobName, work: WorkRef): NotDoneRun | undefined {
  const job = ledger.job(name);
  const stored = job && findRecord(ledger.runs.reads, job, work);
  if (stored === undefined) return undefined;
  const runs = eachRunOf(stored);
  const [first, ...others] = runs.filter(({ purpose }) => !isSameWork(purpose, work));
  write(ledger, stored, -1);
  if (first !== undefined)
    write(ledger, others.length === 0 ? first : { ...first, laterMs: others.map(({ atMs }) => atMs) }, 1);
  return runs.find(({ purpose }) => isSameWork(purpose, work));
}

/** Removes the runs of a job that `isKept` rejects, and the numbers that have expired. */
export function dropNotDone(
  ledger: Ledger,
  name: JobName,
  lists: Lists,
  isKept: (run: NotDoneRun) => boolean,
  nowMs: number,
): void {
  if (ledger.job(name)?.notDone == null) return;
  const stored = storedRecords(ledger.runs.reads, name, lists);
  for (const { purpose } of stored.flatMap(eachRunOf).filter((run) => !isKept(run))) takeNotDone(ledger, name, purpose);
  changeSummary(ledger, name, (before) => {
    const counted = before.counted.filter(({ expiresMs }) => expiresMs > nowMs);
    const times = [
      ...counted.map(({ expiresMs }) => expiresMs),
      ...stored.filter(isKept).map((run) => expiryIn(ledger, run)),
    ];
    const expiresMs = times.reduce((first, atMs) => wallMs(Math.min(first, atMs)), nothing.expiresMs);
    return { ...before, counted, expiresMs };
  });
}

export const expireNotDone = (ledger: Ledger, job: JobName, nowMs: WallMs): void =>
  dropNotDone(ledger, job, 'limited', (run) => expiryIn(ledger, run) > nowMs, nowMs);

export const forgetNotDone = (ledger: Ledger, job: JobName, lists: Lists = 'all'): void =>
  dropNotDone(ledger, job, lists, () => false, Number.POSITIVE_INFINITY);

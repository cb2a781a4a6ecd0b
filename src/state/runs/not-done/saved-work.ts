import type { JobName, NodeName, WallMs } from '../../../common/units.ts';
import { heldDeliveriesOf } from '../../inbound/deliveries.ts';
import type { Delivery } from '../../inbound/records.ts';
import type { JobRecord } from '../../jobs/records.ts';
import type { Change } from '../../machine/changes.ts';
import { isUpgradingFrom013 } from '../../machine/command-levels.ts';
import type { Ledger } from '../../machine/ledger.ts';
import type { TableReader } from '../../machine/overlay.ts';
import { awaitsAll } from '../chains/after.ts';
import { markBlocked } from '../chains/blocked-runs.ts';
import { readCycles } from '../chains/cycle-reads.ts';
import { OpenCycles } from '../chains/open-cycles.ts';
import { putStep, readSteps } from '../chains/step-inputs.ts';
import { forDueTime, isPart, planKeyOf, purposeOf, sourceOf } from '../launch/purposes.ts';
import { rowsOf } from '../node-rows/row-reads.ts';
import { findPlan } from '../planned/find-plan.ts';
import { isCancelled, isOpenRun } from '../planned/planned-record.ts';
import { type AttemptRecord, keyOfRun, type Run, type RunPurpose, startedRuns, type UnplacedWork } from '../records.ts';
import { hasSucceeded, isRunResult, lastAttempts } from '../results/run-results.ts';
import { attemptsOf } from '../storage/attempt-reads.ts';
import { hasAnyAttempt } from '../timing/held-work.ts';
import { addNotDone, forgetNotDone, restoreCounted } from './not-done-ledger.ts';
import { type Lists, notDoneKey, storedRecords } from './not-done-reads.ts';
import { notDoneOf } from './record-of-run.ts';
import type { NotDoneRun } from './records.ts';
import type { BackedUpWork, SavedHeldRun } from './saved-records.ts';
import { undonePlanSlices } from './undone-plans.ts';

/* The list of a job is data: backups and deletions save it, and bring it back as it was. */

/** Number of listed runs in one piece. Each can have some kilobytes of parameters. */
const RUNS_PER_PIECE = 20;
const ROWS_PER_PIECE = 100;

type Reads = Pick<TableReader, 'get' | 'scan'>;

/** Returns how unfinished work is listed. */
type Interruption = (hasStarted: boolean) => Pick<NotDoneRun, 'state' | 'reason'>;

/** Yields all that a job owes: its list, its unfinished runs, and what waits without a run. */
export function* saveWork(
  reads: Reads,
  job: JobRecord,
  nowMs: WallMs,
  interrupted: Interruption,
  lists: Lists = 'all',
): Generator<BackedUpWork> {
  const { name, notDone: summary } = job;
  const listed = summary === null ? [] : storedRecords(reads, name, 'limited');
  const held = heldDeliveriesOf(reads, job).map((one) => ({ ...workOfHeld(name, one, nowMs), ...interrupted(false) }));
  const open = openWork(reads, job, nowMs, interrupted);
  const runs = [...listed, ...open, ...held];
  const cycles = awaitsAll(job) ? readCycles(reads, name) : [];
  // An empty list is data too, if the history of the job suggests something else.
  const mayImplyWork = job.errorCount > 0 || job.notesKept > 0 || summary !== null;
  if (runs.length + cycles.length === 0 && !mayImplyWork) return;
  const counted = summary !== null && summary.counted.length > 0 ? { summary } : {};
  yield { job: name, isFirst: true, runs: runs.slice(0, RUNS_PER_PIECE), cycles, ...counted };
  for (let at = RUNS_PER_PIECE; at < runs.length; at += RUNS_PER_PIECE)
    yield { job: name, isFirst: false, runs: runs.slice(at, at + RUNS_PER_PIECE), cycles: [] };
  if (lists !== 'all' || summary === null) return;
  // Work that a rerun is repeating was already saved as interrupted.
  const saved = new Set(open.map(({ purpose }) => notDoneKey(name, purpose)));
  for (const slice of undonePlanSlices(reads, name, RUNS_PER_PIECE))
    yield {
      job: name,
      isFirst: false,
      runs: slice.filter(({ purpose }) => !saved.has(notDoneKey(name, purpose))),
      cycles: [],
    };
}

/** Yields the runs that wait for their hours, see `resumeHeldRuns`. */
export function* saveHeldRuns(reads: Reads, job: JobRecord): Generator<BackedUpWork> {
  if (job.hours === null || job.openRuns === 0) return;
  const held: SavedHeldRun[] = [];
  reads.scan('work', `${job.name}\0`, (_, work) => {
    held.push(...savedRunOf(reads, work));
    return true;
  });
  for (let at = 0; at < held.length; at += RUNS_PER_PIECE)
    yield { job: job.name, isFirst: false, runs: [], cycles: [], held: held.slice(at, at + RUNS_PER_PIECE) };
}

/** Planned runs and deliveries return with their own records. */
function savedRunOf(reads: Reads, work: UnplacedWork): readonly SavedHeldRun[] {
  const run = work.awaits === 'hours' ? reads.get('runs', keyOfRun(work.job, work.runStamp)) : undefined;
  const purpose = run && purposeOf(run);
  if (run?.turn === undefined || purpose == null || run.pending > 1 || hasAnyAttempt(run) || isPart(purpose)) return [];
  if (run.input?.delivery !== undefined || sourceOf(purpose) === 'plan') return [];
  return [{ ...run, purpose, heldUntilMs: work.dueAtMs }];
}

/** Yields the rows of a job's nodes. */
export function* saveRows(reads: Reads, job: JobName): Generator<BackedUpWork> {
  const rows = reads.get('nodeTotals', job) === undefined ? [] : rowsOf(reads, job);
  for (let at = 0; at < rows.length; at += ROWS_PER_PIECE)
    yield { job, isFirst: false, runs: [], cycles: [], nodes: rows.slice(at, at + ROWS_PER_PIECE) };
  const idle = rowsOf(reads, job, 'idleRows');
  for (let at = 0; at < idle.length; at += ROWS_PER_PIECE)
    yield { job, isFirst: false, runs: [], cycles: [], idleNodes: idle.slice(at, at + ROWS_PER_PIECE) };
}

export function awaitedPings(reads: Reads, { name, heartbeat }: JobRecord): readonly RunPurpose[] {
  const waiting = heartbeat === null ? [] : (reads.get('pings', name)?.waiting ?? []);
  return waiting.map(({ dueMs, gapMs }) => forDueTime(dueMs, dueMs + gapMs));
}

/** A step can have 8 KiB from each of its parents. */
const STEPS_PER_PIECE = 10;

export function* saveSteps(reads: Reads, { name: job, parentJob, after }: JobRecord): Generator<BackedUpWork> {
  const learned = after?.offsets == null ? undefined : reads.get('parentCycles', job);
  if (learned !== undefined) yield { job, isFirst: false, runs: [], cycles: [], learned };
  const steps = parentJob === '' ? [] : readSteps(reads, job);
  for (let at = 0; at < steps.length; at += STEPS_PER_PIECE)
    yield { job, isFirst: false, runs: [], cycles: [], steps: steps.slice(at, at + STEPS_PER_PIECE) };
}

function openWork(reads: Reads, job: JobRecord, nowMs: WallMs, interrupted: Interruption): readonly NotDoneRun[] {
  if (job.openRuns === 0) return [];
  const open: Run[] = [];
  const waiting: UnplacedWork[] = [];
  reads.scan('runs', startedRuns(job.name), (_, run) => {
    if (isOpenRun(run)) open.push(run);
    return true;
  });
  reads.scan('work', `${job.name}\0`, (_, work) => waiting.push(work) > 0);
  return open.flatMap((run) => {
    const purpose = purposeOf(run);
    if (purpose === null || isPart(purpose)) return [];
    const attempts = lastAttempts(attemptsOf(reads, run));
    const nodes = unfinishedNodes(run, attempts, waiting);
    const hasStarted = attempts.some((attempt) => !hasSucceeded(attempt));
    return [{ ...notDoneOf(run, purpose, nowMs), ...interrupted(hasStarted), ...(nodes && { nodes }) }];
  });
}

/** Undefined unless the run has begun on one of several nodes. */
function unfinishedNodes(
  run: Run,
  attempts: readonly AttemptRecord[],
  waiting: readonly UnplacedWork[],
): readonly NodeName[] | undefined {
  const { absentNodes = [], missedNodes = [], failedNodes = [] } = run;
  const awaited = waiting.flatMap(({ runStamp, node }) => (runStamp === run.runStamp && node !== null ? node : []));
  const nodes = new Set([
    ...attempts.map(({ node }) => node),
    ...awaited,
    ...absentNodes,
    ...missedNodes,
    ...failedNodes,
  ]);
  if (attempts.length === 0 || nodes.size === 1) return undefined;
  for (const { node } of attempts.filter(hasSucceeded)) nodes.delete(node);
  return nodes.size === 0 ? undefined : [...nodes].sort();
}

function workOfHeld(job: JobName, { id, work, held, cycle }: Delivery, recordedMs: WallMs): Omit<NotDoneRun, 'state'> {
  const common = { job, atMs: work.forMs, recordedMs };
  if (cycle !== undefined) return { ...common, ...cycle };
  return {
    ...common,
    purpose: { type: 'first', ...work, gapMs: 0 },
    input: { params: held?.params ?? {}, delivery: id },
  };
}

/** Lists saved work again. None of it starts by itself. */
export function restoreWork(
  ledger: Ledger,
  { job: name, isFirst, runs, cycles, summary, nodes = [], idleNodes = [], steps = [], learned }: BackedUpWork,
  nowMs: WallMs,
  out: Change[],
): void {
  const job = ledger.job(name);
  if (job === undefined) return;
  // Alarms are raised again if they still apply.
  for (const row of nodes) {
    ledger.nodeRows.takeIdle(name, row.node);
    ledger.nodeRows.put(name, { ...row, alarms: [] });
  }
  for (const row of idleNodes)
    if (ledger.nodeRows.row(name, row.node) === undefined) ledger.nodeRows.keepIdle(name, row);
  for (const step of steps) putStep(ledger, name, step);
  if (learned !== undefined && isUpgradingFrom013(ledger)) ledger.overlay.table('parentCycles').put(name, learned);
  // A restore has already listed the planned runs that have become due since the backup.
  if (isFirst) forgetNotDone(ledger, name, 'limited');
  for (const run of runs) {
    reportInterruptedPlan(ledger, name, run, out);
    addNotDone(ledger, { ...run, job: name });
  }
  for (const { purpose, blockedBy } of runs.filter(({ state }) => state === 'blocked'))
    markBlocked(ledger, ledger.job(name) ?? job, purpose.forMs, blockedBy);
  if (summary !== undefined) restoreCounted(ledger, name, summary);
  if (cycles.length === 0 || !awaitsAll(job)) return;
  const waiting = new OpenCycles(ledger, job);
  for (const cycle of cycles) waiting.put(cycle);
  waiting.save(nowMs);
}

/** Nobody has been told yet of a planned run that had started, and that only the backup or the deletion has interrupted. */
function reportInterruptedPlan(ledger: Ledger, job: JobName, listed: NotDoneRun, out: Change[]): void {
  const { reason, atMs } = listed;
  const planKey = planKeyOf(listed);
  const isInterrupted = reason?.code === 'open_in_backup' || reason?.code === 'job_deleted_during_run';
  if (planKey === undefined || !isInterrupted) return;
  const run = findPlan(ledger.runs.reads, job, planKey);
  if (run === undefined || !isRunResult(run.result) || isCancelled(run)) return;
  const note = { job, kind: 'missed', result: 'missed', fromMs: atMs, toMs: atMs, count: 1 } as const;
  out.push({
    type: 'launchNoted',
    note: { ...note, reason: { ...reason, request: 'plan', requestedMs: atMs } },
    planKey,
  });
}

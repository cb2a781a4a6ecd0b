import { oncePerObject } from '../../../common/caches.ts';
import {
  type JobName,
  jobName,
  type NodeName,
  type WallMs,
  wallMs,
  wallMsOf,
  wallMsOfInstant,
} from '../../../common/units.ts';
import { endHold, heldDeliveriesOf, reviewDeliveries } from '../../inbound/deliveries.ts';
import type { JobRecord } from '../../jobs/records.ts';
import type { Change } from '../../machine/changes.ts';
import { isUpgradingFrom013 } from '../../machine/command-levels.ts';
import { timeKey } from '../../machine/keys.ts';
import type { Ledger } from '../../machine/ledger.ts';
import type { Overlay } from '../../machine/overlay.ts';
import { parentsOf } from '../chains/after.ts';
import { isRepair, isSameWork, purposeOf } from '../launch/purposes.ts';
import { planDoneAfterDeletion } from '../planned/plan-events.ts';
import { because } from '../reasons/reasons.ts';
import type { Run, RunPurpose } from '../records.ts';
import { decisionAfterEdit } from '../verdict/decisions.ts';
import { findNotDoneFor } from './long-lists.ts';
import { addNotDone, takeNotDone } from './not-done-ledger.ts';
import { eachRunOf, runsNeedingResults } from './not-done-reads.ts';
import type { NotDoneRun } from './records.ts';
import { type BackedUpWork, deletedWorkOf } from './saved-records.ts';
import { awaitedPings, restoreWork, saveHeldRuns, saveRows, saveWork } from './saved-work.ts';
import { isPlannedWork, takeUndoneOfDeleted } from './undone-plans.ts';

/* What a deleted job owes stays with its deliveries for as long as the deletion can be undone. */

export const jobIdIn = (key: string): string => key.split('\0')[1] ?? '';

const interrupted = (hasStarted: boolean) =>
  hasStarted
    ? ({ state: 'lost', reason: because('job_deleted_during_run') } as const)
    : ({ state: 'missed', reason: because('job_deleted') } as const);

/** Called before a job is deleted. */
export function keepWorkOfDeleted(ledger: Ledger, job: JobRecord): void {
  const { overlay, runs } = ledger;
  const jobId = ledger.idOf(job.name);
  const pieces = [...saveWork(runs.reads, job, wallMsOf(ledger.lastStampNs), interrupted, 'limited')];
  // The undo finds the job blocked again if the saved work says so.
  const blocked =
    job.blocked && findNotDoneFor(runs.reads, job.name, job.blocked.forMs, ({ state }) => state === 'blocked');
  if (blocked != null && isPlannedWork(blocked.purpose))
    pieces.push({ job: job.name, isFirst: false, runs: [blocked], cycles: [] });
  // The pieces also show that the deliveries with this ID belong to no job.
  if (pieces.length === 0 && overlay.table('deliveryTotals').get(jobId) !== undefined)
    pieces.push({ job: job.name, isFirst: true, runs: [], cycles: [] });
  pieces.push(...saveRows(runs.reads, job.name));
  if (!job.ephemeral) pieces.push(pieceForUndo(ledger, job), ...saveHeldRuns(runs.reads, job));
  for (const [at, piece] of pieces.entries())
    overlay.table('deletedWork').put(deletedWorkOf(job.name, jobId) + timeKey(at), piece);
  const owed = [...pieces.flatMap((piece) => piece.runs), ...runsNeedingResults(runs.reads, job)];
  const results = owed.flatMap(({ follows = [] }) => follows);
  for (const parent of results.length === 0 ? [] : parentsOf(job)) {
    const key = `${ledger.idOf(jobName(parent))}\0${jobId}`;
    overlay.table('keptResults').put(key, results);
    addResultKey(resultKeysIn(overlay), key);
  }
  for (const held of heldDeliveriesOf(runs.reads, job)) endHold(ledger, job.name, held);
  ledger.changes.mayBeFinal(job.name, jobId);
}

/** Called when the instances on these nodes have been deleted ahead of their job. */
export function keepRowsOfDeleted(ledger: Ledger, job: JobName, nodes: readonly NodeName[]): void {
  const piece = { job, isFirst: false, runs: [], cycles: [], ...ledger.nodeRows.takeForDeletion(job, nodes) };
  // This key follows the numbered ones.
  ledger.overlay.table('deletedWork').put(`${deletedWorkOf(job, ledger.idOf(job))}rows ${nodes[0]}`, piece);
}

function pieceForUndo({ runs, nowMs }: Ledger, job: JobRecord): BackedUpWork {
  const { name, anchorMs, status, failure, lastDone, formerZones } = job;
  const recordedMs = wallMs(Math.max(job.highWaterMs, job.effectiveFromMs, job.movedUntilMs));
  const lastDecision = decisionAfterEdit(job, nowMs);
  const brakes = { failuresInRow: job.failuresInRow, ...(job.skipsNext && { skippedMs: wallMsOfInstant(job.next) }) };
  const deleted = {
    atMs: nowMs,
    recordedMs,
    anchorMs,
    status,
    failure,
    lastDone,
    lastDecision,
    formerZones,
    ...brakes,
  };
  return { job: name, isFirst: false, runs: [], cycles: [], pings: awaitedPings(runs.reads, job), deleted };
}

/** Called when an attempt has succeeded after the deletion of its job, so that an undo doesn't list it again. */
export function noteSuccessOfDeleted(ledger: Ledger, run: Run, node: NodeName): void {
  const purpose = purposeOf(run);
  if (purpose === null) return;
  const table = ledger.overlay.table('deletedWork');
  const without = (listed: NotDoneRun): readonly NotDoneRun[] => {
    if (!isSameWork(listed.purpose, purpose)) return [listed];
    const nodes = listed.nodes?.filter((other) => other !== node) ?? [];
    return nodes.length === 0 ? [] : [{ ...listed, nodes }];
  };
  // A lost attempt can return when the deletion was already undone.
  const restored = takeNotDone(ledger, run.job, purpose);
  for (const rest of restored === undefined ? [] : without(restored)) addNotDone(ledger, rest);
  const isThisWork = (listed: NotDoneRun): boolean => isSameWork(listed.purpose, purpose);
  const done = { by: run.runStamp, atMs: ledger.nowMs };
  table.visit(`${run.job}\0`, (key, piece) => {
    const saved = piece.runs.flatMap(eachRunOf);
    const undone = piece.isFirst ? takeUndoneOfDeleted(ledger.overlay, jobIdIn(key), purpose) : undefined;
    if (undone === undefined && !saved.some(isThisWork)) return true;
    const runs = (undone === undefined ? saved : [undone, ...saved]).flatMap(without);
    table.put(key, { ...piece, runs });
    if (!runs.some(isThisWork)) planDoneAfterDeletion(ledger.runs, jobIdIn(key), purpose, done);
    return true;
  });
}

/** Called when a deletion is undone. Returns false if no list was kept. */
export function restoreWorkOfDeleted(ledger: Ledger, name: JobName, nowMs: WallMs, out: Change[]): boolean {
  const pieces = takePieces(ledger, name, ledger.idOf(name));
  const active = findActiveWork(ledger, name);
  const goesOn = ({ reason, purpose }: NotDoneRun): boolean =>
    reason?.code === 'job_deleted_during_run' && active.some((work) => isSameWork(work, purpose));
  for (const piece of pieces)
    restoreWork(ledger, { ...piece, runs: piece.runs.filter((run) => !goesOn(run)) }, nowMs, out);
  reviewDeliveries(ledger, name);
  ledger.returnedJobs.push(...pieces.filter(({ deleted, held }) => (deleted ?? held) !== undefined));
  return pieces.some(({ isFirst }) => isFirst);
}

/** Returns the work of the runs that have outlived the deletion. They aren't lost, and their end lists what is not done. */
function findActiveWork(ledger: Ledger, name: JobName): readonly RunPurpose[] {
  const open = ledger.runs.openRuns(name);
  if (open.length === 0 || isUpgradingFrom013(ledger)) return [];
  const isLeftRunning = (run: Run): boolean =>
    (run.purpose === undefined || !isRepair(run.purpose)) &&
    ledger.runs.attemptsOfRun(run).every(({ stop }) => stop === null);
  return open.filter(isLeftRunning).flatMap((run) => purposeOf(run) ?? []);
}

export function takePieces({ overlay }: Ledger, name: JobName, jobId: string): readonly BackedUpWork[] {
  const found = new Map<string, BackedUpWork>();
  overlay.table('deletedWork').visit(deletedWorkOf(name, jobId), (key, piece) => found.set(key, piece).size > 0);
  for (const key of found.keys()) overlay.table('deletedWork').delete(key);
  const pieces = [...found.values()];
  if (pieces.length === 0) return pieces;
  const resultKeys = resultKeysIn(overlay);
  for (const key of resultKeys.get(jobId) ?? []) overlay.table('keptResults').delete(key);
  resultKeys.delete(jobId);
  return pieces;
}

/** The keys in `keptResults` by the ID of the deleted job. They begin with its parent, so each search would read them all. */
const resultKeysIn = oncePerObject((overlay: Overlay) => {
  const keys = new Map<string, Set<string>>();
  overlay.table('keptResults').visit('', (key) => {
    addResultKey(keys, key);
    return true;
  });
  return keys;
});

function addResultKey(keys: Map<string, Set<string>>, key: string): void {
  const jobId = key.slice(key.lastIndexOf('\0') + 1);
  keys.set(jobId, (keys.get(jobId) ?? new Set<string>()).add(key));
}

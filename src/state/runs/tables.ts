import type { WallMs } from '../../common/units.ts';
import { amount, count, flag, listOf, nullable, record, text } from '../../encoding/shapes.ts';
import {
  clusterInternals,
  derivedData,
  field,
  fields,
  inBackups,
  keyOnly,
  notInBackups,
  pastActivity,
  single,
  table,
  textList,
  unfinishedWork,
  unhashed,
  withChecksum,
} from '../machine/table-row.ts';
import { hostHold } from './calls/refusing-hosts.ts';
import { waitingCycle } from './chains/records.ts';
import { chainStep } from './chains/step-records.ts';
import { dayLines } from './days/records.ts';
import { attemptDay } from './history/attempt-counts.ts';
import { historyCleanup, historyRecord } from './history/history-records.ts';
import { nodeRow, nodeTotals } from './node-rows/records.ts';
import { notDoneRun, undoneTotals } from './not-done/records.ts';
import { backedUpWork, finalDeletion } from './not-done/saved-records.ts';
import { planTables } from './planned/tables.ts';
import { parentCycle, runKeyEntry, runKeyRange, runKeyRecord, runRef, unplacedWork } from './records.ts';
import { attemptCodec, decodeRun, encodeRun } from './storage/run-codec.ts';

const ofDeletedJobs = notInBackups("a backup doesn't contain deleted jobs");

export const runTables = {
  /** Keys: see `keyOfRun`, `absentRuns`, `planKey` and `lostRunKey`. */
  runs: table(102, { encode: encodeRun, decode: decodeRun }, inBackups),
  /** The attempts that aren't in the record of their run: those that began later, and those on further nodes. */
  attempts: table(3, attemptCodec, inBackups),
  /** The queue of attempts that can't start yet. */
  work: table(107, withChecksum(fields(unplacedWork)), unfinishedWork),
  /** See long-rewinds.ts. Keys: the permanent ID of the job. */
  rewoundJobs: table(
    195,
    fields(record({ effectiveFromMs: amount<WallMs>(), recordedUntilMs: amount<WallMs>() })),
    clusterInternals,
  ),
  /** Keys: the host. */
  hostHolds: table(194, fields(hostHold), unfinishedWork),
  ...planTables,
  /** See `HistoryLedger`. Not hashed, because servers remove expired records at different times. */
  history: unhashed(103, fields(historyRecord), pastActivity),
  historyCleanup: unhashed(61, fields(historyCleanup), derivedData),
  /** See `DayLedger`. Not hashed, because the days depend on the server's data about time zones. */
  jobDays: unhashed(192, field(dayLines), inBackups),
  /** The deleted jobs that may still have lines in `jobDays`. Keys: the time of the deletion, and the job. */
  daysOfDeleted: unhashed(193, keyOnly, ofDeletedJobs),
  /** See timeline.ts. */
  timeline: unhashed(105, textList, derivedData),
  attemptDays: table(228, field(attemptDay), pastActivity),
  /** The minutes in which the deleted attempts of a job had ended, oldest first. Keys: the job. */
  deletedMinutes: table(229, field(listOf(amount())), pastActivity),
  /** Runs that were requested with an `Idempotency-Key`. Keys: job and key. */
  runKeys: table(
    44,
    fields(runKeyRecord),
    notInBackups('a key only protects a client that repeats a request to the same cluster'),
  ),
  /** The keys of the runs in `runKeys`, in the order in which they were stored. */
  runKeyOrder: table(
    45,
    fields(runKeyEntry),
    notInBackups('a key only protects a client that repeats a request to the same cluster'),
  ),
  /** Keys: see `notDoneKey`. */
  notDone: table(115, fields(notDoneRun), inBackups),
  /** The same for planned runs, and their totals. See undone-plans.ts. */
  undonePlans: table(207, fields(notDoneRun), inBackups),
  undoneTotals: table(208, fields(undoneTotals), derivedData),
  undoneTimes: table(209, field(count()), derivedData),
  /** Keys: the job and the node. */
  nodeRows: table(200, fields(nodeRow), inBackups),
  /** Keys: the job. */
  nodeTotals: table(201, fields(nodeTotals), derivedData),
  /** The rows of nodes that no longer match, with the same keys. They count for nothing until the node matches again. */
  idleRows: table(211, fields(nodeRow), inBackups),
  /** Keys: the job, a group, and the node. */
  unprovedInstances: table(212, field(flag), derivedData),
  /** Keys: a job with `per_node`. The number of runs of its instances that are not done. */
  undoneOfInstances: table(213, field(count()), derivedData),
  /** Keys: the job that runs after several parents, and the number of the cycle. */
  cycles: table(116, fields(waitingCycle), inBackups),
  /** Keys: see `stepKey`. */
  chainSteps: table(203, fields(chainStep), inBackups),
  /** The number of a job's records in `chainSteps`. Keys: its permanent ID. */
  chainStepCounts: table(204, field(count()), derivedData),
  /** Upgrading from 0.13: see `learned-offsets.ts`. Keys: the job that runs after several parents. */
  parentCycles: table(57, field(parentCycle), inBackups),
  /** What deleted jobs owe, while their deletion can be undone. Keys: the job, its permanent ID, and a number. */
  deletedWork: table(190, fields(backedUpWork), ofDeletedJobs),
  /** The runs of deleted jobs; see runs-for-undo.ts. Keys: the job, and otherwise those of the original tables. */
  jobsForUndo: table(150, fields(record({ jobId: text(), ageMs: nullable(count()) })), ofDeletedJobs),
  runsForUndo: table(151, { encode: encodeRun, decode: decodeRun }, ofDeletedJobs),
  attemptsForUndo: table(152, attemptCodec, ofDeletedJobs),
  historyForUndo: unhashed(153, fields(historyRecord), ofDeletedJobs),
  daysForUndo: unhashed(154, field(dayLines), ofDeletedJobs),
  /** Keys: the time at which an attempt expires, and its key. The value is that key. */
  expiriesForUndo: table(155, field(text()), ofDeletedJobs),
  /** The deleted jobs whose pieces are still being deleted. Keys: the permanent ID. */
  finalDeletions: table(222, fields(finalDeletion), unfinishedWork),
  /** The runs of parents that this work needs. Keys: the permanent IDs of the parent and of the deleted job. */
  keptResults: table(191, field(listOf(runRef)), ofDeletedJobs),
} as const;

export const runSingles = {
  runKeys: single(fields(runKeyRange), pastActivity),
} as const;

import type { JobName, WallMs } from '../../../common/units.ts';
import { amount, count, flag, later, listOf, oneOf, record, type Static, text } from '../../../encoding/shapes.ts';
import { progressFields } from '../../jobs/records.ts';
import { waitingCycle } from '../chains/records.ts';
import { chainStep } from '../chains/step-records.ts';
import { nodeRow } from '../node-rows/records.ts';
import { causes, parentCycle, rareRunFields, runPurpose } from '../records.ts';
import { notDoneRun, notDoneSummary } from './records.ts';

const { input, startedBy, ignoresPauses, runnable, permission, origin, turn, windowMs } = rareRunFields;

const savedHeldRun = record({
  scheduledAtMs: amount<WallMs>(),
  cause: oneOf(...causes),
  purpose: runPurpose,
  heldUntilMs: amount<WallMs>(),
  input,
  startedBy,
  ignoresPauses,
  runnable,
  permission,
  origin,
  turn,
  windowMs,
});
export type SavedHeldRun = Static<typeof savedHeldRun>;

/** The work of a job that is not done. `isFirst`: these records replace the list that its restored runs have implied. */
export const backedUpWork = record({
  job: text<JobName>(),
  isFirst: flag,
  runs: listOf(notDoneRun),
  cycles: listOf(waitingCycle),
  /** Only in the first piece, and if some runs are only counted. */
  summary: later(notDoneSummary),
  /** Only in the first piece of a backup, for the previous release. Later ones read the health in the job's frame. */
  health: later(record({ status: text(), failuresInRow: count(), failure: progressFields.failure })),
  /** Rows of the job's nodes. They have pieces of their own. */
  nodes: later(listOf(nodeRow)),
  /** The same for the inputs of its past cycles. */
  steps: later(listOf(chainStep)),
  /** Upgrading from 0.13: the job's entry in `parentCycles`. */
  learned: later(parentCycle),
  /** Like `nodes`, for those that no longer match. */
  idleNodes: later(listOf(nodeRow)),
  /** The due times of a heartbeat that wait for their pings. */
  pings: later(listOf(runPurpose)),
  /** Only for a deleted job. `recordedMs`: all its due times until then have their records. */
  deleted: later(
    record({
      atMs: amount<WallMs>(),
      recordedMs: amount<WallMs>(),
      anchorMs: amount<WallMs>(),
      status: text(),
      failure: progressFields.failure,
      lastDone: progressFields.lastDone,
      lastDecision: progressFields.lastDecision,
      formerZones: progressFields.formerZones,
      failuresInRow: later(count(), 0),
      /** The due time that somebody had decided to skip. */
      skippedMs: later(amount<WallMs>()),
    }),
  ),
  /** Runs that wait for their hours. They are among the `runs` of earlier pieces too. */
  held: later(listOf(savedHeldRun)),
});
export type BackedUpWork = Static<typeof backedUpWork>;

/** `next`: the key in `deletedWork` at which the next command continues. */
export const finalDeletion = record({ jobId: text(), name: text<JobName>(), next: text() });

/** The keys of a job's pieces in the table `deletedWork` begin with this text. */
export const deletedWorkOf = (name: JobName, jobId: string): string => `${name}\0${jobId}\0`;

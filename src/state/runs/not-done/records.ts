import type { JobName, NodeName, Stamp, WallMs } from '../../../common/units.ts';
import type { Static } from '../../../encoding/shapes.ts';
import {
  amount,
  constant,
  count,
  flag,
  later,
  listOf,
  long,
  oneOf,
  record,
  retired,
  sortedStringMap,
  text,
} from '../../../encoding/shapes.ts';
import { parentRun } from '../chains/records.ts';
import { reasonShape } from '../reasons/reasons.ts';
import { lackingParts, runInput, runParent, runPurpose, workRef } from '../records.ts';

/** `blocked`: a child didn't start because of its parents. */
export const notDoneStates = ['failed', 'partially_failed', 'lost', 'missed', 'blocked'] as const;

/** What a run of a parent has passed on. A child can fail for a million planned runs, and its parent doesn't keep them all. */
const resultCopy = record({
  runStamp: long<Stamp>(),
  run: parentRun,
  /** Only for a child with `placement: parent`: the nodes of the run, and what it has passed on there. */
  parts: later(listOf(record({ node: text<NodeName>(), hasFailed: flag, run: parentRun }))),
});
export type ResultCopy = Static<typeof resultCopy>;
export type CopiedPart = NonNullable<ResultCopy['parts']>[number];

/** Work that wasn't done. The record has all that is needed to repeat it, because retention may delete the run. */
export const notDoneRun = record({
  job: text<JobName>(),
  purpose: runPurpose,
  state: oneOf(...notDoneStates),
  /** The scheduled time of the run. It only differs from the time of the purpose for children. */
  atMs: amount<WallMs>(),
  /** When the run ended. */
  recordedMs: amount<WallMs>(),
  /** The latest run that has failed. */
  runStamp: later(long<Stamp>()),
  input: later(runInput),
  /** The nodes on which the work is missing. Undefined if it is missing as a whole. */
  nodes: later(listOf(text<NodeName>())),
  /** Why the run didn't start. */
  reason: later(reasonShape),
  /** The results of its parents, which a repetition gets too. */
  follows: later(listOf(runParent)),
  /** The work of its parents that has to be repeated first. */
  blockedBy: later(listOf(record({ job: text<JobName>(), work: workRef }))),
  /** Further due times that were missed together with this one. */
  laterMs: later(listOf(amount<WallMs>())),
  /** Set if all nodes had done the work before it failed on one of them, so that the children have already run. */
  wasDone: later(constant(true)),
  /** When the job succeeded again for a later time. Only set if the work expires because of that. */
  succeededAgainMs: later(amount<WallMs>()),
  /**
   * Set if a job for all matching nodes has failed on the only one that was there. The work is missing as a whole, but a
   * later success on other nodes doesn't settle it, unless the job was given other tags.
   */
  onlyNode: later(record({ node: text<NodeName>(), tags: sortedStringMap })),
  /** Only for work that stems from a planned run: what each of `follows` has passed on. */
  passed: later(listOf(resultCopy)),
  /** Set if the run has succeeded, but is only partly done. */
  lacks: later(lackingParts),
});
export type NotDoneRun = Static<typeof notDoneRun>;

/** What the record of a job says about its runs that are not done. */
export const notDoneSummary = record({
  /** Number of records for due times, and for requests. */
  dueRecords: amount(),
  requestRecords: amount(),
  /** Number of runs in these records. */
  listed: amount(),
  /** No listed run is for a later time. */
  latestMs: amount<WallMs>(),
  /** Nothing expires before this time. */
  expiresMs: amount<WallMs>(),
  /** Runs beyond the limits, by the day on which they expire. `mayExpire`: the next success sets that day. They were all for times until `countedUntilMs`. */
  counted: listOf(record({ expiresMs: amount<WallMs>(), runs: count(), mayExpire: later(constant(true)) })),
  countedUntilMs: amount<WallMs>(),
  /** Number of records for deliveries, and for the cycles that they have begun. */
  deliveryRecords: later(amount(), 0),
  /** Number of records with `succeededAgainMs`. */
  expiringRecords: later(amount(), 0),
  /** Number of records for planned runs, which is a part of `requestRecords`. */
  planRecords: later(count()),
});
export type NotDoneSummary = Static<typeof notDoneSummary>;

/** The running totals of a job's planned runs that are not done. */
export const undoneTotals = record({
  /** The job's latest name. The totals outlive its deletion. */
  job: text<JobName>(),
  runs: count(),
  /** Number of those that were blocked by parents, that need the results of parents, and that name nodes. */
  blocked: count(),
  withResults: count(),
  withNodes: count(),
  /** No run is for a later time. */
  latestMs: amount<WallMs>(),
  withoutCopies: retired(),
});
export type UndoneTotals = Static<typeof undoneTotals>;

import type { Epoch, NodeName, Stamp } from '../../common/units.ts';
import {
  bytes,
  constant,
  count,
  flag,
  later,
  listOf,
  long,
  nullable,
  oneOf,
  record,
  type Static,
  text,
} from '../../encoding/shapes.ts';
import { job, next, wallMs, wallNs } from '../machine/command-fields.ts';
import { resultDetails } from './attempts/attempt-result.ts';
import { outsideProgress } from './attempts/outside-progress.ts';
import { closing, holdCause, plannedRun, runInput, runSeries, startPermission, target, workRef } from './records.ts';

/** If there are no targets: a suitable node that is online, but cordoned. */
const cordonedNode = later(text<NodeName>());

/** The matching nodes that have been down for so long that runs no longer wait for them. */
const deadNodes = later(record({ count: count(), first: text<NodeName>(), names: later(listOf(text<NodeName>())) }));

/** Only if the job has `hours`, and the attempt starts within them. */
const closes = later(closing);

export const launchItem = record({
  name: job,
  scheduleRevision: count(),
  scheduledAtMs: wallMs,
  targets: listOf(target),
  next,
  /** Whether the run waits for a node, because all matching nodes are offline. `targets` is then empty. */
  awaitsNode: later(constant(true), undefined, false),
  /** Other matching nodes, which are offline. They run the job when they return. */
  absentNodes: later(listOf(text<NodeName>())),
  /** Whether the leader knew of the due time punctually, but first had to launch other jobs. */
  isBehindOthers: later(constant(true)),
  /** Whether the run is missed instead of waiting, because too many runs already wait for one of its targets. */
  isOverloaded: later(constant(true)),
  deadNodes,
  /** Only for the first launch of a schedule that isn't even: when it would have been due before. */
  previousMs: later(wallMs),
  /** Whether catch-up has released this due time together with others, with which it takes turns. */
  isReleasedLate: later(constant(true)),
  /** Set if the job's `hours` don't allow a start now. `targets` is then empty, and the run is held. */
  isOutsideHours: later(constant(true)),
  closing: closes,
});
export type LaunchItem = Static<typeof launchItem>;
export const launchFields = record({ nowNs: wallNs, items: listOf(launchItem) });
export type Launch = Static<typeof launchFields>;

export const runFields = record({
  nowNs: wallNs,
  name: job,
  /** The nodes that run the job. If there are none, the run is refused. */
  targets: listOf(target),
  /** Whether a refused run is recorded as skipped. */
  notesRefusal: later(constant(true), undefined, false),
  /** The input as submitted. Default parameters are added when the command is applied. */
  input: later(runInput),
  /** The client's `Idempotency-Key`. */
  key: later(text()),
  /** Upgrading from 0.13: the series that the run continues, if it is a rerun on failed nodes. */
  series: later(runSeries),
  cordonedNode,
  /** The matching nodes that are away. The run doesn't wait for them. */
  absentNodes: later(listOf(text<NodeName>())),
  deadNodes,
  permission: later(startPermission),
  /** Set if the job's `hours` don't allow a start now: when they open, in words. */
  opensAt: later(text()),
  closing: closes,
});
export type RunRequest = Static<typeof runFields>;

/** The `reason` of due times that may have run before a rollback. It is never shown, and must never change. */
export const rolledBackMark = 'may have run: the cluster came back from an older copy of its data';

export const missedItem = record({
  name: job,
  scheduleRevision: count(),
  fromMs: wallMs,
  toMs: wallMs,
  count: count(),
  reason: text(),
  next,
  /** The intervals between the due times. Undefined if there are too many. */
  gapsMs: later(listOf(count())),
  /** See `LaunchItem`. */
  previousMs: later(wallMs),
});
export type MissedItem = Static<typeof missedItem>;
/** `nowMs` shows when an outage has ended. */
export const missedFields = record({ items: listOf(missedItem), nowMs: later(wallMs) });
export type Missed = Static<typeof missedFields>;

export const assignItem = record({
  job,
  stamp: long<Stamp>(),
  targets: listOf(target),
  /** Whether the work waits until its node returns. `targets` is then empty. */
  awaitsNode: later(constant(true), undefined, false),
  cordonedNode,
  /** Whether the state chooses the nodes, because of `placement: parent`. `targets` is then empty. */
  followsParent: later(constant(true)),
  /** See `launchItem`. */
  absentNodes: later(listOf(text<NodeName>())),
  /** Set if the work is bound to a node that no longer matches the job. `targets` is then empty. */
  isUnmatched: later(constant(true)),
  /** Set if the run can't wait for this part any longer, although its `catchup` window is still open. */
  catchesUp: later(constant(true)),
  deadNodes,
  /** Set if the run has waited for this host for longer than `catchup` allows. `targets` is then empty. */
  refusingHost: later(text()),
  /** Set if the work is held until this time. `targets` is then empty. */
  hold: later(record({ awaits: holdCause, untilMs: wallMs })),
  /** Set if the work may no longer start: its hours have ended, or it was queued too long ago. `targets` is then empty. */
  isOver: later(oneOf('hours', 'queue')),
  closing: closes,
});
export type AssignItem = Static<typeof assignItem>;
export const assignFields = record({
  nowNs: wallNs,
  /** If `targets` is empty and the work doesn't wait for its node, it is recorded as skipped. */
  items: listOf(assignItem),
});
export type Assign = Static<typeof assignFields>;

export const reassignItem = record({ job, stamp: long<Stamp>(), node: text<NodeName>(), epoch: count<Epoch>() });
export type ReassignItem = Static<typeof reassignItem>;
export const reassignFields = record({ nowNs: wallNs, items: listOf(reassignItem) });
export type Reassign = Static<typeof reassignFields>;

const progressItem = record({ job, stamp: long<Stamp>(), node: text<NodeName>(), progress: outsideProgress });
export type ProgressItem = Static<typeof progressItem>;
export const progressFields = record({ items: listOf(progressItem) });

export const noteRunningFields = record({
  nowMs: wallMs,
  items: listOf(record({ job, stamp: long<Stamp>(), node: text<NodeName>() })),
});
export type NoteRunning = Static<typeof noteRunningFields>;

export const finishItem = record({
  job,
  stamp: long<Stamp>(),
  node: text<NodeName>(),
  startedAtNs: wallNs,
  finishedAtNs: wallNs,
  outcome: oneOf('success', 'failed', 'lost'),
  /** Error message and output, after the job's processors have changed them. */
  output: bytes,
  droppedBytes: count(),
  /** When the next attempt is due, if there is one. `noRetry` prevents a retry. */
  retryAtMs: wallMs,
  ...resultDetails,
});
export type FinishItem = Static<typeof finishItem>;

/** The end of an attempt, as a command of the leader or the report of an application describes it. */
export type AttemptReport = FinishItem & { readonly isByApplication?: true };
export const finishFields = record({
  /**
   * The time by the clock of the leader. Retries and child jobs are scheduled relative to it, because the clocks of
   * nodes differ.
   */
  nowNs: wallNs,
  items: listOf(finishItem),
});

export const pruneItem = record({
  job,
  /**
   * Attempts that ended before this time, by the clock of the leader, are deleted. If it is null, only attempts
   * that exceed the retention count are deleted.
   */
  endedBeforeMs: nullable(wallMs),
});
export type PruneItem = Static<typeof pruneItem>;
export const pruneFields = record({ items: listOf(pruneItem) });
export type Prune = Static<typeof pruneFields>;

export const stopFields = record({ nowNs: wallNs, job, stamp: long<Stamp>(), node: text<NodeName>() });
export type Stop = Static<typeof stopFields>;

export const stopRunFields = record({ nowNs: wallNs, job, runStamp: long<Stamp>() });
export type StopRun = Static<typeof stopRunFields>;

/** `includesCounted`: whether the runs of the job that are only counted are dismissed too. */
const dismissItem = record({ job, works: listOf(workRef), includesCounted: flag });
export type DismissItem = Static<typeof dismissItem>;
export const dismissFields = record({ nowMs: wallMs, items: listOf(dismissItem) });
export type Dismiss = Static<typeof dismissFields>;

/** A planned run that is due. Without `targets`, it gets its nodes later. */
export const planLaunch = record({
  atMs: wallMs,
  job,
  id: text(),
  targets: later(listOf(target)),
  absentNodes: later(listOf(text<NodeName>())),
  deadNodes,
  closing: closes,
});
export type PlanLaunch = Static<typeof planLaunch>;

export const planSetting = record({ run: plannedRun, timeText: text(), nowMs: later(wallMs) });
export type PlanSetting = Static<typeof planSetting>;

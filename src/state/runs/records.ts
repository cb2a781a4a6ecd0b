import { assert } from '../../common/assert.ts';
import { starterKinds } from '../../common/starters.ts';
import {
  type AttemptId,
  attemptIdOf,
  type Epoch,
  type JobName,
  type NodeName,
  type Stamp,
  type WallMs,
  type WallNs,
  wallMs,
  wallNsOf,
} from '../../common/units.ts';
import {
  absentAsNull,
  amount,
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
  retired,
  type Shape,
  type Static,
  type StaticFields,
  sortedStringMap,
  text,
  withFiller,
} from '../../encoding/shapes.ts';
import { runnableJobs } from '../access/records.ts';
import { pastSchedule } from '../schedules/past-schedules.ts';
import { resultDetails } from './attempts/attempt-result.ts';
import type { AttemptState } from './attempts/attempt-state.ts';
import { outsideProgress } from './attempts/outside-progress.ts';
import { runPlan } from './planned/records.ts';
import { type Reason, reasonShape } from './reasons/reasons.ts';

export const runRef = record({ job: text<JobName>(), runStamp: long<Stamp>() });
export type RunRef = Static<typeof runRef>;

export const endedStatuses = ['success', 'failed', 'partially_failed'] as const;

/** A finished run that triggered another one. */
export const runParent = record({ job: text<JobName>(), runStamp: long<Stamp>(), status: oneOf(...endedStatuses) });
export type RunParent = Static<typeof runParent>;

/** A step of a rerun: the number of the rerun, and the position of the step in it. */
export const rerunRef = record({ rerun: count(), step: count() });
export type RerunRef = Static<typeof rerunRef>;

/** Identifies a piece of work of a job. Runs that repeat each other are for the same piece. */
const workFields = {
  /** The due time, the planned time, or the time of the request. For a child, it is that of its cycle. */
  forMs: amount<WallMs>(),
  /** Distinguishes requests, because several can have the same time. Empty for due times. */
  id: text(),
};
export const workRef = record(workFields);
export type WorkRef = Static<typeof workRef>;

/** The parts of its parents' work without which a step has begun, by the permanent ID of the parent. */
export const lackingParts = listOf(record({ jobId: text(), work: workRef, nodes: listOf(text<NodeName>()) }));

/** The parameters that the first run of a cycle was given. `isData`: see `RunInput`. */
const givenParams = record({ params: sortedStringMap, isData: later(constant(true)) });
export type GivenParams = Static<typeof givenParams>;

const purposeRecord = record({
  ...workFields,
  /** The time until the job that began the chain is due again. 0 if it has no regular schedule, and for requests. */
  gapMs: count(),
  /** For a child: the job that began the chain. */
  origin: later(text<JobName>()),
  /** For a child: the work of each earlier job of the chain that has several children, by the job's permanent ID. */
  forks: later(listOf(record({ jobId: text(), ...workFields }))),
  isBelated: later(constant(true)),
  isRepair: later(constant(true)),
  nodes: later(listOf(text<NodeName>())),
  /** The client's `Idempotency-Key`, or the ID of the planned run. */
  key: later(text()),
  /** The previous due time, if it can't be computed from the schedule. */
  previousMs: later(amount<WallMs>()),
  /** For a child: set if an earlier job of the chain has `latest_only: false`. */
  eachCounts: later(constant(true)),
  /** Set if a backfill has begun the chain. */
  isBackfill: later(constant(true)),
  /** Only in chains: the time since the previous due time. If it is unknown, it counts as equal to `gapMs`. */
  gapBeforeMs: later(count()),
  given: later(givenParams),
});
type PurposeRecord = Static<typeof purposeRecord>;

/** A piece of work, with what its children need to find their cycle. */
export type Work = Omit<PurposeRecord, 'isBelated' | 'isRepair' | 'nodes'>;

/** The purpose of a run that does all of its work. */
export type WholePurpose =
  /** The work is done when it is due or requested. */
  | (Work & { readonly type: 'first' })
  /** The run, or one before it in its chain, does work whose time has passed. */
  | (Work & { readonly type: 'repetition' })
  /** A repetition of work that was listed as not done when the run was requested. */
  | (Work & { readonly type: 'repair' });

/** The run only does the part of these nodes. */
export type PartPurpose = Work & {
  readonly type: 'part';
  readonly of: WholePurpose['type'];
  readonly nodes: readonly NodeName[];
};

/** What a run is for. It is decided when the run is created, and never changes. */
export type RunPurpose = WholePurpose | PartPurpose;

export const runPurpose: Shape<RunPurpose> = {
  write(purpose, here) {
    const type = purpose.type === 'part' ? purpose.of : purpose.type;
    const flags = {
      ...(type !== 'first' && { isBelated: true as const }),
      ...(type === 'repair' && { isRepair: true as const }),
    };
    return purposeRecord.write({ ...purpose, ...flags }, here);
  },
  read(plain, here) {
    const { isBelated, isRepair, nodes, ...work } = purposeRecord.read(plain, here);
    const belated = isRepair ? 'repair' : 'repetition';
    const type = isBelated ? belated : 'first';
    return nodes === undefined ? { ...work, type } : { ...work, type: 'part', of: type, nodes };
  },
};

/** The end of a parent's run, as the run of a child gets it. */
export const parentEnd = record({
  job: text<JobName>(),
  runStamp: long<Stamp>(),
  status: oneOf(...endedStatuses),
  /** When the run ended, by the clock of the server that proposed the command. */
  endedAtMs: amount<WallMs>(),
  origins: retired([]),
});
export type ParentEnd = Static<typeof parentEnd>;

/** Upgrading from 0.13: when each parent of a job was due in the cycle from which its offsets were learned. */
export const parentCycle = listOf(record({ job: text<JobName>(), dueMs: amount<WallMs>() }));
export type ParentCycle = Static<typeof parentCycle>;

/**
 * Recorded when the cluster was restored from an older copy of its data. It is unknown what ran after the copy was
 * made: runs that were due until `untilMs`, and waiting attempts with a stamp up to `stamp`, may already have taken
 * place.
 */
export const rollback = record({ untilMs: amount<WallMs>(), stamp: long<Stamp>() });
export type Rollback = Static<typeof rollback>;

/**
 * The node on which an attempt will run. `epoch` counts the starts of the node's process. A restarted node rejects
 * work for an earlier epoch.
 */
export const target = record({
  node: text<NodeName>(),
  epoch: count<Epoch>(),
  /** Whether the attempt has to wait, because the node can't start it now. */
  waits: later(constant(true), undefined, false),
  /** Set if it waits because the node has no free connection to this host. */
  host: later(text()),
  /** Upgrading from 0.13: its leader sets this if an earlier late run of the job hasn't ended on this node. */
  isBehind: later(constant(true)),
});
export type Target = Static<typeof target>;

/** Input of a single run, in addition to the job's settings. It applies to all attempts of the run. */
export const runInput = record({
  /** Values of the job's parameters, by name. */
  params: sortedStringMap,
  /** `command` and `env` override these keys of the job's `executor_config`. */
  command: absentAsNull(text()),
  env: absentAsNull(text()),
  /** Runs on this node, regardless of the job's `tags`. */
  node: absentAsNull(text<NodeName>()),
  /** The webhook delivery that has started the run: the key of its body in `deliveryBodies`. */
  delivery: later(text()),
  /** Set if the parameters may contain other people's text, so that only those with their default value are expanded. */
  isData: later(constant(true)),
  /** Set if an operator has chosen the command, the environment, or a node that the job doesn't select. */
  isByOperator: later(constant(true)),
});
export type RunInput = Static<typeof runInput>;

/**
 * What has started a run other than the schedule of its job. `request`: a user. `plan`: a user who has requested the run
 * for a later time. `pause`: the job runs once after a pause. `parents`: other jobs have ended. `failed_nodes`: the job
 * runs again on the nodes on which it has not succeeded. `one_node`: the same for a node that a user has selected.
 * `ping`: a heartbeat has run although it wasn't due. `late_ping`: it has made up for its last due time. `done`: a person
 * has done the work, and no command has run.
 */
export const startedBy = record({
  how: oneOf(...starterKinds),
  /** The name of the user or token. Empty if it is unknown. */
  who: text(),
  /** The runs of other jobs that have triggered the run. */
  parents: later(listOf(runParent)),
  /** The manual or planned run that this one repeats. Its time doesn't identify it, because others can have the same. */
  repeats: later(long<Stamp>()),
});
export type StartedBy = Static<typeof startedBy>;

/**
 * What a person has said about a run that can't start now. `queue`: it waits, also for the job's hours and for its node.
 * `anyway`: it ignores the hours, and other runs of the job. `queue_anyway`: it only ignores the hours.
 */
export const startPermission = oneOf('queue', 'anyway', 'queue_anyway');
export type StartPermission = Static<typeof startPermission>;

/** The end of an opening of a job's hours. `localTime` is for messages, such as `05:00`. */
export const closing = record({ atMs: amount<WallMs>(), localTime: text() });
export type Closing = Static<typeof closing>;

/** See `timing/held-work.ts`. */
export const holdCause = oneOf('hours', 'spread', 'node', 'turn', 'pause');

/**
 * Set on a run that Carillon has brought together with others, see `turns/line.ts`. `cycles`: how many of them may be under way
 * in its chain. `requestedMs`: when its work was accepted. Only a later pause holds a run that a person has requested.
 */
const turn = record({ cycles: count(), requestedMs: amount<WallMs>() });
export type Turn = Static<typeof turn>;

/** The origins whose rules can apply to the attempts of an open run, apart from a schedule and a plan. */
const storedOrigin = oneOf('parents', 'end_of_pause', 'delivery', 'manual', 'rerun');
export type StoredOrigin = Static<typeof storedOrigin>;

export const causes = ['schedule', 'manual', 'parent'] as const;
export type Cause = (typeof causes)[number];
/** Why an attempt is stopped: a client requested it, or a newer run replaces it. */
export const stopReason = oneOf('request', 'replaced');
export type StopReason = Static<typeof stopReason>;
export const attemptStateNames = ['running', 'success', 'failed', 'lost'] as const;
export type AttemptStateName = (typeof attemptStateNames)[number];

const {
  values,
  outputTimes,
  droppedLines,
  measured,
  pod,
  hadNothingToDo,
  ending,
  resultWithinMs: _,
  failedProcessor,
  ...laterDetails
} = resultDetails;

/** The fields of an attempt whose node or application may be out of reach for a while. */
export const absenceFields = {
  /** Whether an application has reported the result, so that it wasn't only inferred from a status code. */
  isReported: later(flag),
  /** Whether an earlier attempt has reported a success, so that the result of this one doesn't count. */
  isSurplus: later(flag),
  /** Whether the attempt continues if its node loses contact. It then never counts as lost by itself. */
  keepsSlot: later(flag),
  /** When the node last reported that the attempt was still running, although it is recorded as lost. */
  runningAtMs: later(amount<WallMs>()),
};

/** An attempt that is stored apart from its run. Backups have this format. Only `run-codec.ts` uses it. */
export const attemptFields = {
  job: text<JobName>(),
  stamp: long<Stamp>(),
  node: text<NodeName>(),
  epoch: amount<Epoch>(),
  /** Stamp of the run that this attempt belongs to. Dkron calls this `group`. */
  runStamp: long<Stamp>(),
  attempt: amount(),
  scheduledAtMs: amount<WallMs>(),
  cause: oneOf(...causes),
  /**
   * When the attempt started, by the clock of its node. Until the attempt has finished, this is the time at which
   * the attempt was assigned to the node, by the clock of the leader.
   */
  startedAtNs: long<WallNs>(),
  /** When the attempt finished. 0 while it is running. */
  finishedAtNs: long<WallNs>(),
  outcome: oneOf(...attemptStateNames),
  /** Number of output bytes that are stored, and number of earlier bytes that were dropped. */
  outputBytes: amount(),
  droppedBytes: amount(),
  /** The actual result, if it was reported after another one had been recorded. */
  late: nullable(oneOf('success', 'failed')),
  /** Why the attempt was stopped, or null if it wasn't. Stopped attempts aren't retried. */
  stop: later(stopReason, null),
  /**
   * Whether the job's history was deleted during the attempt. The attempt is then hidden until it finishes, as in
   * Dkron.
   */
  wiped: later(flag, false, false),
  /** Parameters and other input of the run. Undefined if there were none. */
  input: later(runInput),
  // Stored records contain these empty values instead of null.
  values: withFiller(values, []),
  outputTimes: withFiller(outputTimes, new Uint8Array(0)),
  droppedLines,
  measured,
  /** Undefined for scheduled runs, and if it isn't known. */
  startedBy: later(startedBy),
  /** The name of the user or token that has requested to stop the attempt. Undefined if it isn't known. */
  stoppedBy: later(text()),
  nodeCounts: retired(),
  /**
   * The name that the job had when the attempt began. Undefined if the job wasn't renamed since. The output is stored
   * under this name, so that a renamed job keeps gigabytes of output without copying them.
   */
  startedAs: later(text<JobName>()),
  pod,
  /** Only while an attempt runs outside of the nodes: what its node has reported about it. */
  progress: later(outsideProgress),
  /** The attempt that this one repeats, on whatever node. Undefined for first attempts. */
  repeats: later(text<AttemptId>()),
  /** The output, unless it is so long that it is in the table `outputs`. */
  shortOutput: later(bytes),
  hadNothingToDo,
  ending,
  /** Only while an attempt runs elsewhere, and no node watches it: when it is lost, unless its result has arrived. */
  awaitsUntilMs: later(amount<WallMs>()),
  ...absenceFields,
  ...laterDetails,
  /** See `Run`. */
  heldUntilMs: later(amount<WallMs>()),
  failedProcessor,
};
export const storedAttempt = record(attemptFields);

/** The stored fields that `AttemptState` stands for. */
export type StoredState = Pick<
  Static<typeof storedAttempt>,
  'outcome' | 'late' | 'awaitsUntilMs' | 'isReported' | 'runningAtMs'
>;

/** One attempt of a run on one node, together with the fields of its run that views need. Its ID is `<stamp>-<node>`. */
export type AttemptRecord = Omit<Static<typeof storedAttempt>, keyof StoredState> & {
  readonly state: AttemptState;
};

/** How runs can end. The order must never change, because stored records contain positions in this list. */
export const dueOutcomes = [
  'succeeded',
  'failed',
  'partially_failed',
  'lost',
  'stopped',
  'replaced',
  'skipped',
  'missed',
] as const;
export type DueOutcome = (typeof dueOutcomes)[number];

/** How a run ended that has started on a node. */
export type RunResult = Exclude<DueOutcome, 'skipped' | 'missed'>;

/**
 * Why a run started late. `launch`: the servers launched it late, for example because there was no leader. `nodes`: at
 * first, there was no node that could run the job. `burst`: the leader first had to launch many other jobs. For the
 * others, see `WaitCause`. Stored records contain positions in this list.
 */
export const lateStartCauses = [
  'queue',
  'replace',
  'job',
  'pool',
  'node',
  'launch',
  'nodes',
  'connection',
  'burst',
] as const;
export type LateStartCause = (typeof lateStartCauses)[number];

/** Several due times of a job. */
export const dueRange = record({
  firstMs: amount<WallMs>(),
  lastMs: amount<WallMs>(),
  count: amount(),
  /** Whether the due times are evenly spaced. If not, only the first and the last one are known. */
  isEven: flag,
  /** The schedule that was in force, from which `exactRanges` computes due times that are not evenly spaced. */
  schedule: later(pastSchedule),
});

/**
 * Upgrading from 0.13: that release repeats failed nodes without a rerun's plan. A series consists of a run and these
 * repetitions, which must not repeat the job where it has succeeded.
 */
export const runSeries = record({
  /** Stamp of the run with which the series began. */
  first: long<Stamp>(),
  /** The nodes on which the job has succeeded since then. */
  succeeded: listOf(text<NodeName>()),
});
export type RunSeries = Static<typeof runSeries>;

/** The fields that most runs don't have. They are identified by their positions, so new ones must be added at the end. */
export const rareRunFields = {
  input: later(runInput),
  /** Undefined for scheduled runs. */
  startedBy: later(startedBy),
  /** The attempts that are in the table `attempts`: their number, and the stamp of the last one. */
  more: later(record({ count: count(), lastStamp: long<Stamp>() })),
  /** Why the run didn't start, or didn't start on all its nodes. */
  reason: later(reasonShape),
  /** Only for runs that didn't start. One record can stand for many due times, beginning with its own. */
  absence: later(
    record({
      /** `missed`: no leader has launched the run in time. `skipped`: it was launched, but could not start. */
      kind: oneOf('missed', 'skipped'),
      toMs: amount<WallMs>(),
      count: amount(),
      /** The due times. Empty if a user has requested the run, if only one node was left out, or if `history` has them. */
      times: listOf(dueRange),
    }),
  ),
  origins: retired(),
  chain: retired(),
  /**
   * Whether jobs that follow this run start even if their schedules are paused. If undefined, they do so only after a
   * manual run.
   */
  ignoresPauses: later(flag),
  /** The step of a rerun that started the run. */
  rerun: later(rerunRef),
  plan: later(runPlan),
  /** Only for rollouts and reruns on failed nodes. For other runs, the attempts show where the job has succeeded. */
  series: later(runSeries),
  /** What a scheduled run had to wait for, if it started late. */
  waitedFor: later(oneOf(...lateStartCauses)),
  stop: later(stopReason),
  /** Number of nodes that had nothing to do. It is a part of `succeeded`. */
  idle: later(count()),
  /** Undefined for trials, and for scheduled runs of jobs without children. See `purposeOf`. */
  purpose: later(runPurpose),
  /** Number of nodes on which an attempt has failed by itself, and not because it was stopped. It is a part of `failed`. */
  ownFailures: later(count()),
  /** Only for runs on several nodes: those on which the run has failed or didn't start. Retention may delete their attempts. */
  failedNodes: later(listOf(text<NodeName>())),
  /** Only while the run is open: the nodes that were away for too long. They count as failed if it starts on another one. */
  missedNodes: later(listOf(text<NodeName>())),
  /** The matching nodes that were away for too long. Their part is not done, but that is no failure of the job. */
  absentNodes: later(listOf(text<NodeName>())),
  /** Whether the run has only done a part of its work, but that was all that was missing. */
  completesWork: later(flag),
  /** The absent nodes that may still catch up, although the run couldn't wait for them any longer. */
  catchUpNodes: later(listOf(text<NodeName>())),
  /** Set if the run was opened again, to retry a failure that was reported after its end: how and when it had ended. */
  reopened: later(record({ result: oneOf(...dueOutcomes), endedAtMs: amount<WallMs>(), succeeded: count() })),
  /** Set if the job was moved or deleted during the run: the job for which the run began. */
  beganFor: later(record({ jobId: text(), schedule: text(), timezone: text() })),
  /** The catch-up window that the cluster's setting gave the run when it became due, if that is longer than a minute. */
  windowMs: later(count()),
  /** Set if the user who has begun the chain may only run some jobs. Only these ignore their pauses. */
  runnable: runnableJobs,
  /** Those of `absentNodes` that have been away for so long that the run didn't wait for them. */
  deadNodes: later(listOf(text<NodeName>())),
  lacks: later(lackingParts),
  permission: later(startPermission),
  /** Set if the run has waited for its hours, or for its turn in a spread: until when. That wait is no delay. */
  heldUntilMs: later(amount<WallMs>()),
  /** Only with `hours`: the end of the opening in which its latest attempt has started. */
  closing: later(closing),
  /** See `findImpliedNode`. */
  impliedNode: later(text<NodeName>()),
  /** Undefined for scheduled and planned runs. */
  origin: later(storedOrigin),
  turn: later(turn),
  /** The value of `${run.last_success}`, from the first attempt on. 0 if there is none. */
  lastSuccessMs: later(amount<WallMs>()),
};

/** The record of a run, from the moment it is planned or launched until retention deletes it. */
export interface Run extends StaticFields<typeof rareRunFields> {
  readonly job: JobName;
  /** The ID of the run. 0 while it is planned. */
  readonly runStamp: Stamp;
  /** When the run is due, or when a user or another job started it. */
  readonly scheduledAtMs: WallMs;
  readonly cause: Cause;
  /** Null until the run has ended. Only `withResult` sets it. */
  readonly result: DueOutcome | null;
  /** When the result was set, by the clock of the leader. 0 until then. */
  readonly endedAtMs: WallMs;
  /** Number of attempts that are running or waiting. */
  readonly pending: number;
  /** Number of nodes whose last attempt has succeeded, and has not. `lost` is a part of `failed`. */
  readonly succeeded: number;
  readonly failed: number;
  readonly lost: number;
  /** The attempts that began with the run, sorted by node. If there are many, the others are in the table `attempts`. */
  readonly attempts: readonly AttemptRecord[];
}

export type EndedRun = Run & { readonly result: DueOutcome };

/** Returns a run that has no attempts yet. */
export const newRun = (job: JobName, runStamp: Stamp, scheduledAtMs: WallMs, cause: Cause, pending: number): Run => ({
  job,
  runStamp,
  scheduledAtMs,
  cause,
  result: null,
  endedAtMs: wallMs(0),
  pending,
  succeeded: 0,
  failed: 0,
  lost: 0,
  attempts: [],
});

const workWait = record({
  /**
   * `queue`, `replace`: other runs of the job. `job`: the job's `maxExecutions`. `pool`: capacity of its pool. `node`:
   * capacity of its node. `connection`: a connection from its node to the host that it calls.
   */
  for: oneOf('queue', 'replace', 'job', 'pool', 'node', 'connection'),
  /** When the wait began, by the clock of the server that proposed the command. */
  sinceMs: amount<WallMs>(),
  /** Only for `connection`: the host, with its port if the URL has one. */
  name: later(text()),
  /** Upgrading from 0.13: only for `job`, and set if the target `isBehind`. */
  isTurn: later(constant(true)),
});
export type WorkWait = Static<typeof workWait>;
export type WaitCause = WorkWait['for'];

/** An attempt that has no node yet. When it is due, an `assign` command assigns it to its nodes. */
export const unplacedWork = record({
  stamp: long<Stamp>(),
  job: text<JobName>(),
  runStamp: long<Stamp>(),
  attempt: count(),
  scheduledAtMs: amount<WallMs>(),
  cause: oneOf(...causes),
  /**
   * `retry`: the previous attempt failed. `rerun`: the previous attempt was lost. `child`: the first attempt of a run
   * that was triggered by other jobs. `start`: the first attempt of any other run that had to wait.
   */
  reason: oneOf('retry', 'child', 'rerun', 'start'),
  dueAtMs: amount<WallMs>(),
  /** A retry prefers the node of the previous attempt, as in Dkron. Null if nodes are chosen by tags. */
  node: nullable(text<NodeName>()),
  /** What the attempt waits for, in addition to its due time. Null if it only waits for its due time. */
  waits: nullable(workWait),
  /** The attempt that this one repeats. Undefined for first attempts. */
  repeats: later(text<AttemptId>()),
  /** Whether this is the part of a run on each matching node that only `node` can do, and that waits for it. */
  isPart: later(flag),
  /** Whether the part belongs to a run that has ended without it. It waits for the rest of the job's `catchup` window. */
  isCatchUp: later(flag),
  /** Set while a pause holds back this attempt of a planned run. */
  isHeld: later(constant(true)),
  /** Set while the work is held. For `hours` and `spread`, `dueAtMs` says until when. */
  awaits: later(holdCause),
  /** See `Run`. */
  heldUntilMs: later(amount<WallMs>()),
});
export type UnplacedWork = Static<typeof unplacedWork>;

/** A view of a run that was missed or skipped. */
export interface RunNote {
  readonly job: JobName;
  /** See `Run.absence`. */
  readonly kind: 'missed' | 'skipped';
  readonly result: 'missed' | 'skipped';
  readonly fromMs: WallMs;
  readonly toMs: WallMs;
  readonly count: number;
  readonly reason: Reason;
  /** What would have started the run. Undefined for due times. */
  readonly startedBy?: StartedBy;
}

export function noteOf({ job, scheduledAtMs: fromMs, result, absence, reason, startedBy }: Run): RunNote {
  assert(absence !== undefined && reason !== undefined, 'a run that did not start must have a reason');
  const { kind, toMs, count } = absence;
  const note = { job, kind, result: result === 'missed' ? result : 'skipped', fromMs, toMs, count, reason } as const;
  return startedBy === undefined ? note : { ...note, startedBy };
}

/** Keys of records that belong to a job: its name, NUL, and a unique suffix. */
export const keyOfAttempt = (job: JobName, at: Stamp, node: NodeName): string => `${job}\0${attemptIdOf(at, node)}`;
export const workKey = (job: JobName, at: Stamp): string => `${job}\0${at}`;

/**
 * The table `runs` keeps the runs of a job that didn't start apart from the others, so that reading the latest ones of
 * each kind doesn't depend on how many there are of the other.
 */
export const startedRuns = (job: JobName): string => `${job}\0r\0`;

/** If a clock was behind, the time in the stamp of a run can be earlier than its due time. */
const EARLY_MS = 1_000;

/** Returns the key of the first run of a job that may be due at this time or later. */
export const keyOfRunsSince = (job: JobName, dueMs: number): string =>
  startedRuns(job) + String(wallNsOf(wallMs(Math.max(0, dueMs - EARLY_MS)))).padStart(19, '0');

export const absentRuns = (job: JobName): string => `${job}\0n\0`;
export const keyOfRun = (job: JobName, runStamp: Stamp): string => `${job}\0r\0${runStamp}`;
/** Key of an attempt's output. */
export const outputKey = ({ job, startedAs = job, stamp, node }: AttemptRecord): string =>
  keyOfAttempt(startedAs, stamp, node);

/** Identifies a planned run. */
export const plannedRunRef = record({
  atMs: amount<WallMs>(),
  job: text<JobName>(),
  /** Distinguishes runs of a job that are planned for the same time. */
  id: text(),
});
export type PlannedRunRef = Static<typeof plannedRunRef>;

/** A request to run a job at a later time, as the log and backups contain it. */
export const plannedRun = record({
  atMs: amount<WallMs>(),
  job: text<JobName>(),
  id: text(),
  /** Null if the request contains no parameters. */
  input: nullable(runInput),
  /** The name of the client's token. */
  by: text(),
  /** Why the run didn't start at its time. Empty if it is still planned. */
  failure: text(),
  /** The permanent ID of the job. Undefined if it wasn't known when the run was planned. */
  jobId: later(text()),
});
export type PlannedRun = Static<typeof plannedRun>;

/**
 * The run that a client has requested with an `Idempotency-Key`. If the client didn't get the response, it repeats the
 * request with the same key, and gets this run instead of starting another one.
 */
export const runKeyRecord = record({
  runStamp: long<Stamp>(),
  atMs: amount<WallMs>(),
  /** Position in `runKeyOrder`. */
  ordinal: count(),
  /** Checksum of the run's input, to reject a key that is used again for something else. */
  input: count(),
});

/**
 * An entry of the table `runKeyOrder`, which lists the keys in the order in which they were stored. The oldest ones
 * expire first.
 */
export const runKeyEntry = record({ key: text(), atMs: amount<WallMs>() });

/** The ordinal of the oldest entry in `runKeyOrder`, and the ordinal that the next new entry will get. */
export const runKeyRange = record({ first: count(), next: count() });

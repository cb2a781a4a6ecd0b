import type { JobName, NodeName, Stamp, WallMs, WallNs } from '../../common/units.ts';
import {
  amount,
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
  sortedStringMap,
  text,
} from '../../encoding/shapes.ts';
import { wayOfEnding } from '../runs/attempts/endings.ts';
import { reasonShape } from '../runs/reasons/reasons.ts';
import { causeCodes } from './cause-rows.ts';

/** A user has acknowledged a problem, or wants to be reminded of it later. */
export const acknowledgement = record({
  /** The problem's id, as returned by `GET /v1/problems`. */
  cause: text(),
  who: text(),
  note: text(),
  atMs: amount<WallMs>(),
  /** When the acknowledgement expires. Null if it lasts until the problem is solved or gets worse. */
  untilMs: nullable(amount<WallMs>()),
  /**
   * Number of affected jobs at the time of the acknowledgement. 0 if a user has reopened the problem for the jobs with
   * this prefix. An acknowledgement with a shorter prefix may then still apply to other jobs.
   */
  jobs: count(),
  /** The acknowledgement only applies to jobs whose names start with this prefix. Empty for all jobs. */
  prefix: later(text(), ''),
  /** The state of the problem, such as `failed`. Undefined in records of earlier releases. */
  state: later(text()),
  /** The affected jobs. Undefined in records of earlier releases, and if there are too many. */
  names: later(listOf(text<JobName>())),
});
export type Acknowledgement = Static<typeof acknowledgement>;

/** Causes only become sentences where they are shown. */
export const problemCause = record({
  code: oneOf(...causeCodes),
  values: listOf(text()),
  /** The same for all jobs that share this cause, even if their errors differ in details. */
  key: text(),
});
export type ProblemCause = Static<typeof problemCause>;

/** Something that has happened to a problem as a whole. */
export const problemEvent = record({
  atMs: amount<WallMs>(),
  /** `reopened`: a user has removed the acknowledgement. `worsened`: it has ended, because another job or many more nodes are affected, or the error has changed. */
  type: oneOf('acknowledged', 'reopened', 'worsened', 'resolved', 'relapsed'),
  who: text(),
  note: text(),
  untilMs: nullable(amount<WallMs>()),
  /** The event only concerns jobs whose names start with this prefix. */
  prefix: text(),
});
export type ProblemEvent = Static<typeof problemEvent>;

/** Why a node no longer counts as down, although it hasn't returned. */
const nodeEnd = oneOf('removed', 'forgotten');

/** The record of a problem, from its beginning until some time after its end. Its jobs are in `affectedJobs`. */
export const problem = record({
  id: text(),
  cause: problemCause,
  openedMs: amount<WallMs>(),
  /** When the problem last occurred. For an outage of the servers, this is its end. */
  lastMs: amount<WallMs>(),
  resolvedMs: nullable(amount<WallMs>()),
  /** Increases with each piece of news for recipients. */
  revision: count(),
  /** Number of jobs that were affected, and of those that still are. */
  jobs: count(),
  openJobs: count(),
  /** The tags of the node, while it is down. The problem is then open even if no job is affected. */
  downTags: nullable(sortedStringMap),
  /** Whether a node still reports the cause. The problem is then open too. */
  isReported: flag,
  /** Newest last. They end with the problem. */
  acknowledgements: listOf(acknowledgement),
  /** The latest events, newest last. */
  events: listOf(problemEvent),
  /** The problem that has taken over the jobs of this one, because it turned out to be their cause. */
  mergedInto: nullable(text()),
  /** When the problem last came back, and for how long it was resolved in total before that. */
  relapse: later(record({ atMs: amount<WallMs>(), resolvedForMs: amount() })),
  nodeEnd: later(nodeEnd, null),
});
export type Problem = Static<typeof problem>;

export const runTroubles = ['failed', 'partially_failed', 'lost', 'missed', 'late'] as const;

/** A run that belongs to a problem. A range of missed due times is one run with a count. */
export const affectedRun = record({
  state: oneOf(...runTroubles),
  /** 0 for missed runs. */
  runStamp: long<Stamp>(),
  /** The first due time. */
  dueMs: amount<WallMs>(),
  /** When the run ended or started late, or the last due time that was missed. */
  atMs: amount<WallMs>(),
  count: amount(),
  /** The ID of the attempt that explains the trouble. Empty if there is none. */
  attemptId: text(),
});
export type AffectedRun = Static<typeof affectedRun>;

/**
 * The position of an event in the log, which is the same on all servers. It is absent for events from a backup or an
 * earlier release, which recipients already know.
 */
const eventOrder = count();

/** `named`: the first of these nodes. */
const failedNodes = record({ count: count(), named: listOf(record({ node: text<NodeName>(), cause: problemCause })) });

/** How far the failures of a job have spread over its nodes. See `NodeTotals`. */
const spread = record({
  nodes: count(),
  failing: count(),
  counting: count(),
  worseMs: amount<WallMs>(),
  /** The error under which the problem is filed. */
  cause: problemCause,
  /** Set if the run is still open, for example because it hangs on one node. Only people hear of it then. */
  isInterim: later(flag),
});

/** Nodes that are `down` have a problem of their own. Those that are `away` were shut down, drained or cordoned. */
export const absenceKind = oneOf('down', 'away');
export type AbsenceKind = Static<typeof absenceKind>;

/** The nodes on which a job for several nodes has missed its run. */
const absentNodes = record({
  /** Number of those whose absence is worth an alert. */
  counting: count(),
  /** The first nodes of a shared run. With `per_node`, the rows have the names. */
  named: listOf(text<NodeName>()),
  /** Only with `per_node`. `worseOrder`: when the first node began to count, or their number last doubled. */
  group: nullable(record({ kind: absenceKind, worseOrder: eventOrder })),
});

/** What went wrong in a run. The problem has its own copy, because retention may delete the run at any time. */
export const runEvidence = record({
  run: affectedRun,
  node: text<NodeName>(),
  attempt: count(),
  startedMs: amount<WallMs>(),
  /** The exact end and duration of a failed attempt. 0 for other trouble. */
  finishedAtNs: long<WallNs>(),
  durationMs: amount(),
  error: text(),
  line: text(),
  context: listOf(text()),
  /** Why the run was missed. */
  reason: nullable(reasonShape),
  /** How the attempt has ended, and what its own output shows. The cause of the problem may be from another job. */
  way: later(wayOfEnding),
  cause: later(problemCause),
  /** Further nodes on which the run has failed. */
  others: later(failedNodes),
  /** For a failure: which one it was in a row, since when the job was failing, and whether it has paused the schedule. */
  row: later(record({ count: count(), sinceMs: amount<WallMs>(), hasPaused: flag })),
  /** For a missed run: when the job had last run. */
  lastEndMs: later(amount()),
  order: later(eventOrder),
  /** Set if the job had failed often enough to be reported before a user began a new row, for example by resuming it. */
  followsLongRow: later(flag),
  spread: later(spread),
  absent: later(absentNodes),
  /** For a failure: why the run has ended before its retries or some of its nodes had their turn. */
  remark: later(reasonShape),
});
export type RunEvidence = Static<typeof runEvidence>;

/** Something that is wrong with a job at the moment, and that only the leader can see. A job has at most one. */
export const jobCondition = record({
  /** `late`: a run is due, but hasn't started. `missed`: an earlier run blocks the job. */
  state: oneOf('late', 'missed', 'slow', 'runs_twice', 'never_runs'),
  sinceMs: amount<WallMs>(),
  explanation: text(),
  node: text<NodeName>(),
  attemptId: text(),
  /** The owner of the job, which may have been deleted. */
  owner: text(),
  /** Set if a late run waits for a node that is offline. */
  awaitsNode: later(constant(true)),
});
export type JobCondition = Static<typeof jobCondition>;

/** An alarm from the `notify` setting of a job. */
export const jobAlarm = record({
  event: oneOf('slow', 'overdue', 'deadline'),
  /** The start of the slow run, the start of the period without a success, or the deadline. */
  sinceMs: amount<WallMs>(),
  /** When the alarm was last raised. */
  raisedMs: amount<WallMs>(),
  /** The value of the setting, such as `26h`. */
  limit: text(),
  /** Why the job hasn't succeeded. Empty if that isn't known. */
  explanation: text(),
  /** The ID of the slow attempt. */
  attemptId: text(),
  /** Set if the job has no `slow_after`, but its run seems to hang. */
  isUnasked: later(constant(true)),
  /** The latest due time whose work has missed the deadline. */
  forMs: later(amount<WallMs>()),
});
export type JobAlarm = Static<typeof jobAlarm>;

/** `cleared`: the trouble is over, although the job hasn't succeeded. */
const jobEnd = record({
  how: oneOf('succeeded', 'cleared', 'disabled', 'deleted'),
  atMs: amount<WallMs>(),
  runStamp: long<Stamp>(),
  order: later(eventOrder),
});

/** `failing`: all attempts fail, although retries may remain. */
export const planFlow = oneOf('moving', 'overdue', 'failing');
export type PlanFlow = Static<typeof planFlow>;

/** What only the leader sees of a job's planned runs. `waiting`: the number of those that are due or wait for a retry. */
export const planFinding = record({
  job: text<JobName>(),
  flow: planFlow,
  waiting: count(),
  sinceMs: amount<WallMs>(),
});
export type PlanFinding = Static<typeof planFinding>;

/** The trouble of a job's planned runs. `worseRevision`: that of the problem when people last had to hear of it, or 0. */
const planTrouble = record({
  notDone: count(),
  flow: planFlow,
  waiting: count(),
  sinceMs: amount<WallMs>(),
  worseRevision: count(),
});
export type PlanTrouble = Static<typeof planTrouble>;

/** The recent failures of a job's planned runs, by its permanent ID. They outlast its problem. */
export const planFailures = record({
  /** The runs that ended without their work, for each hour of the last day. */
  hours: listOf(record({ hour: count(), runs: count() })),
  /** Their lowest sum since the problem last got worse. */
  baseline: count(),
  /** The attempts that have failed without a success in between. */
  streak: nullable(
    record({
      sinceMs: amount<WallMs>(),
      lastMs: amount<WallMs>(),
      key: text(),
      hasOtherKeys: flag,
      isOutage: later(flag),
    }),
  ),
});
export type PlanFailures = Static<typeof planFailures>;

/** The part that one job has in a problem. */
export const affectedJob = record({
  job: text<JobName>(),
  /** When the job was affected, or affected again after it had recovered. */
  sinceMs: amount<WallMs>(),
  /** What ends the trouble with its runs. Null if there is none, or if it is over. */
  awaits: nullable(oneOf('success', 'punctual_run')),
  condition: nullable(jobCondition),
  alarms: listOf(record({ alarm: jobAlarm, revision: count(), isOver: flag, order: later(eventOrder) })),
  /** Null while the job is affected. */
  end: nullable(jobEnd),
  /** Number of runs in the whole problem. `failed` includes runs that were lost, or failed on some nodes. */
  totals: record({ failed: amount(), missed: amount(), late: amount() }),
  /** Number of failed and missed runs since `sinceMs`. */
  failures: amount(),
  misses: amount(),
  /** The latest runs, newest last. */
  runs: listOf(affectedRun),
  /** The latest run. A late start doesn't replace a run that failed or was missed. */
  latest: nullable(runEvidence),
  /**
   * The revisions of the problem at which recipients first had a reason to hear of these runs, and at which `latest`
   * changed. `firstRevision` is null until the job has failed as often as `notify.after_failures` requires. Both are 0
   * for runs that were taken from a backup or an earlier release, because they have already been reported.
   */
  firstRevision: nullable(count()),
  revision: count(),
  /** The last run that failed or was lost, if `latest` has other trouble. */
  earlierFailure: later(runEvidence),
  /** The success that becomes the `end` as soon as the leader has noticed that the condition is over. */
  recovery: later(jobEnd),
  /** Set if the job was already failing when it was affected: since when. */
  failingSinceMs: later(amount<WallMs>()),
  /** Set while the job hasn't failed often enough after a relapse: when the last row of failures began that was long enough. */
  longRowSinceMs: later(amount<WallMs>()),
  /** The `eventOrder` of the success that has ended this long row. */
  longRowEndOrder: later(count()),
  /** Only in the problem of a job's planned runs. */
  plans: later(planTrouble),
});
export type AffectedJob = Static<typeof affectedJob>;

/** The messages that a recipient has got about a problem. `toldJob` says what they contained. */
export const toldRecipient = record({
  problem: text(),
  /** A hash, because the address of a chat is a secret. */
  recipient: text(),
  /** The revision of the problem at the time of the last message. */
  revision: count(),
  /** Number of messages since the problem began or relapsed, and the time of the last one. */
  messages: count(),
  sentMs: amount<WallMs>(),
  /** Whether the last message said that all jobs of the recipient have recovered, and how many messages said so. */
  isOver: flag,
  allClears: count(),
  /** The `Message-ID` of the first email, to which the others reply. */
  thread: text(),
  /** The subject of the first email. Gmail and Outlook only put emails into a thread if they have the same one. */
  subject: later(text()),
  /** The recipient without the secret part of its URL, and one of the jobs in the last message. Absent in records of 0.8. */
  label: later(text()),
  job: later(text<JobName>()),
  /** Only for a program that has got an incident: the job that its first event has named. */
  incident: later(text<JobName>()),
});
export type ToldRecipient = Static<typeof toldRecipient>;

/** What one recipient has been told about a job. It is only stored after the delivery. */
export const toldJob = record({
  jobId: text(),
  job: text<JobName>(),
  /** A hash, because the address may be a secret. */
  recipient: text(),
  sentMs: amount<WallMs>(),
  /** The latest event of each kind. */
  orders: record({
    failure: eventOrder,
    missed: eventOrder,
    late: eventOrder,
    slow: eventOrder,
    overdue: eventOrder,
    deadline: eventOrder,
    recovery: eventOrder,
  }),
  /** When the latest failure occurred, and since when the job was failing then. */
  failedMs: amount(),
  failingSinceMs: amount(),
  /** A run must have ended after this time before `not_run` is reported again. */
  notRunMs: amount(),
  /** The name that the job had when it began to fail. On-call services find their incidents by it. */
  knownAs: nullable(text<JobName>()),
  /** A hash of the cause of the latest failure. */
  error: later(text()),
  /** Since when the job hasn't run, as far as the recipient knows. */
  notRunSinceMs: later(amount()),
  /** From the `spread` of the latest failure. `counting` is only stored for people. */
  worseMs: later(amount()),
  counting: later(count()),
});
export type ToldJob = Static<typeof toldJob>;

/** What the leader has found out about a job. Null if its condition is over. */
export const jobFinding = record({
  job: text<JobName>(),
  found: nullable(record({ cause: problemCause, condition: jobCondition })),
});
export type JobFinding = Static<typeof jobFinding>;

/** A cause that nodes report about themselves. */
export const reportFinding = record({ cause: problemCause, isReported: flag });
export type ReportFinding = Static<typeof reportFinding>;

/** `tags`: null if the node is back, or isn't expected to return. */
export const nodeFinding = record({
  node: text<NodeName>(),
  tags: nullable(sortedStringMap),
  end: later(nodeEnd),
  /** Only if the node has been down for long, but had no problem: a time at which it was already down. */
  sinceMs: later(amount<WallMs>()),
});
export type NodeFinding = Static<typeof nodeFinding>;

/** The problems with IDs from `from` to just before `to`, which is null if the range has no end. */
export const problemRange = record({ from: text(), to: nullable(text()) });
export type ProblemRange = Static<typeof problemRange>;

export const allProblems: ProblemRange = { from: '', to: null };

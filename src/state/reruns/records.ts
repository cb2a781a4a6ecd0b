import type { JobName, Stamp, WallMs } from '../../common/units.ts';
import {
  absentAsNull,
  amount,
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
import { runnableJobs } from '../access/records.ts';
import { jobSelector } from '../jobs/job-selector.ts';
import { reasonShape } from '../runs/reasons/reasons.ts';
import { parentEnd, runInput, runPurpose, startPermission } from '../runs/records.ts';

/** Outcomes of runs that a rerun can repeat. */
export const rerunCauses = ['failed', 'lost', 'missed', 'skipped'] as const;
export type RerunCause = (typeof rerunCauses)[number];

/** Selects the runs that a user wants to repeat, by job, scheduled time (`fromMs` to `toMs`) and outcome (`causes`). */
export const rerunRequest = record({
  fromMs: amount<WallMs>(),
  toMs: amount<WallMs>(),
  causes: listOf(oneOf(...rerunCauses)),
  selector: jobSelector,
  /** Whether to leave out runs if their job has succeeded since, even if it was for another scheduled time. */
  skipsRecovered: flag,
});
export type RerunRequest = Static<typeof rerunRequest>;

/** A run that a rerun repeats. */
export const plannedStep = record({
  job: text<JobName>(),
  scheduledAtMs: amount<WallMs>(),
  /** Null in a backfill, which repeats due times regardless of their outcomes. */
  cause: nullable(oneOf(...rerunCauses)),
  /** The parameters and other input of the original run. In a backfill, only those that differ from the other steps. */
  input: absentAsNull(runInput),
  /** Positions of the steps that must end before this one starts. They all come before this step. */
  after: listOf(count()),
  /** The results of its parents, if the job runs after others. */
  follows: later(listOf(parentEnd)),
  /** See `startedBy`. */
  repeats: later(long<Stamp>()),
  /** By default, the step repeats the work of `repeats`, or that of its scheduled time. */
  purpose: later(runPurpose),
});
export type PlannedStep = Static<typeof plannedStep>;

/** `cancelled`: the step was not run, or its job was deleted during the run. */
export const stepStates = ['waiting', 'running', 'succeeded', 'failed', 'partially_failed', 'cancelled'] as const;

export const rerunStepRecord = record({
  planned: plannedStep,
  state: oneOf(...stepStates),
  /** The run that the step has started. Null if there is none. */
  runStamp: nullable(long<Stamp>()),
  endedAtMs: nullable(amount<WallMs>()),
  /** Why the step was cancelled. */
  reason: later(reasonShape),
  /** Whether the step is counted in `retrying` of its rerun. */
  isRetrying: later(flag),
});
export type RerunStep = Static<typeof rerunStepRecord>;

/**
 * `rerun`: repeats runs of several jobs that had a certain outcome. `backfill`: runs a single job again for selected due
 * times. It ends if one of them can't run. `plan`: a single run that was planned for a later time. `pause`: runs of jobs that
 * were due during a pause, which has ended. `failed_nodes`: the latest work of the nodes on which a job has not succeeded.
 * `nodes`: a run of each instance of a job with `per_node`, which a user has requested.
 */
export const rerunKinds = ['rerun', 'backfill', 'plan', 'pause', 'failed_nodes', 'nodes'] as const;

/** The planned runs of a job that a rerun repeats after its steps. They only become steps when it is their turn. */
export const furtherRuns = record({
  /** Position of a step of this job. It has the job's current name. */
  step: count(),
  jobId: text(),
  /** The runs are those in the job's list that follow this work, and are for no later time than `untilMs`. */
  after: record({ forMs: amount<WallMs>(), id: text() }),
  untilMs: amount<WallMs>(),
  /** Their number, if the list doesn't change. */
  runs: count(),
  /** The IDs of the work that an earlier rerun was still repeating. */
  running: listOf(text()),
});
export type FurtherRuns = Static<typeof furtherRuns>;

export const furtherLists = record({ lists: listOf(furtherRuns), atOnce: count() });

/** A rerun of any kind. Its steps are stored separately. */
export const rerunRecord = record({
  id: count(),
  /** Checksum of the plan that was started. For the kinds `plan` and `pause`, the ID of the planned run or the pause. */
  plan: text(),
  /** Name of the token with which the rerun was started. */
  who: text(),
  request: rerunRequest,
  /** Maximum number of concurrent steps. */
  atOnce: count(),
  /** The longest prefix that the names of all jobs in the rerun have in common. */
  jobsPrefix: text(),
  startedAtMs: amount<WallMs>(),
  /** When a user stopped the rerun, and when its last step ended. */
  stoppedAtMs: nullable(amount<WallMs>()),
  endedAtMs: nullable(amount<WallMs>()),
  total: count(),
  /** Position of the first step that is waiting. */
  next: count(),
  running: count(),
  succeeded: count(),
  failed: count(),
  cancelled: count(),
  kind: later(oneOf(...rerunKinds), 'rerun'),
  /** The parameters and other input that all steps have in common. */
  input: later(runInput),
  /** Number of running steps that have given up their place, because they are held, or their planned runs need retries. */
  retrying: later(count()),
  runnable: runnableJobs,
  /** `first`, `next`: the positions of the first further run and of the next one. `total` includes all of them. */
  further: later(record({ lists: listOf(furtherRuns), atOnce: count(), first: count(), next: count() })),
  /** Applies to the run of each step. */
  permission: later(startPermission),
  /** Set while a run on all instances still gets further steps. */
  isListing: later(flag),
  /** How many cycles of one chain may be under way. Undefined for one. */
  cyclesAtOnce: later(count()),
  /** The steps that have given up their place while they were held, and now wait for one. */
  awaitingPlace: later(listOf(count())),
});
export type Rerun = Static<typeof rerunRecord>;

/** What is needed to store and to delete reruns that are too large for one command. */
export const largeReruns = record({
  /** The highest number that a draft has had. It is never used again, because its steps may still be stored. */
  lastId: count(),
  /** The rerun whose steps are being stored. Users only see it when it is complete. */
  draft: nullable(record({ id: count(), plan: text(), steps: count() })),
  /** Reruns and drafts that no longer exist, with the number of their steps that are still to be deleted. */
  leftovers: listOf(record({ id: count(), steps: count() })),
});
export type LargeReruns = Static<typeof largeReruns>;

import type { JobName, NodeName, Stamp, WallMs, WallNs } from '../../../common/units.ts';
import type { Rerun } from '../../reruns/records.ts';
import type { LaunchItem, PlanLaunch, RunRequest } from '../command-fields.ts';
import type { DueTimes } from '../history/outcome-ranges.ts';
import type { PlannedRecord } from '../planned/planned-record.ts';
import type { RunPlan } from '../planned/records.ts';
import type { Reason } from '../reasons/reasons.ts';
import type {
  Cause,
  Closing,
  GivenParams,
  LateStartCause,
  RerunRef,
  RunInput,
  RunParent,
  RunPurpose,
  RunSeries,
  StartedBy,
  StartPermission,
  StoredOrigin,
  Turn,
  UnplacedWork,
} from '../records.ts';

/** What the record of a run will say about it. */
export interface NewRun {
  readonly job: JobName;
  readonly cause: Cause;
  readonly scheduledAtMs: WallMs;
  readonly nowNs: WallNs;
  /** Without it, the run gets the default parameters. */
  readonly input?: RunInput | undefined;
  /** Upgrading from 0.13: the series that the run continues, if it is a rerun on failed nodes. */
  readonly series?: RunSeries | undefined;
  /** The parent runs that triggered this run. */
  readonly follows?: readonly RunParent[] | undefined;
  /** By default, a scheduled run is for its due time, and any other run for itself. */
  readonly purpose?: RunPurpose | undefined;
  readonly key?: string | undefined;
  /** See `Run`. */
  readonly ignoresPauses?: boolean | undefined;
  readonly runnable?: readonly string[] | undefined;
  /** The step of a rerun that starts this run. */
  readonly rerun?: RerunRef;
  readonly plan?: RunPlan;
  /** Undefined for scheduled runs. */
  readonly startedBy?: StartedBy | undefined;
  readonly waitedFor?: LateStartCause | undefined;
  /** See `Run`. */
  readonly absentNodes?: readonly NodeName[] | undefined;
  readonly windowMs?: number | undefined;
  readonly permission?: StartPermission | undefined;
  readonly closing?: Closing | undefined;
  /** See `Run`. */
  readonly impliedNode?: NodeName | undefined;
  /** Set if the run is held from the beginning. The dispatcher decides until when. */
  readonly awaits?: UnplacedWork['awaits'] | undefined;
  /** See `LaunchItem`. */
  readonly isReleasedLate?: true | undefined;
  /** See `Run`. A rerun or a parent can set it, and the entrance does for held work. */
  readonly turn?: Turn | undefined;
  readonly origin?: StoredOrigin | undefined;
  /** Only for the first run of a cycle. The entrance adds it to the purpose. */
  readonly given?: GivenParams | undefined;
}

/** Where a request for a run comes from. `isSkipped`: a user has skipped the next due time of the job. */
export type RunOrigin =
  | { readonly type: 'schedule'; readonly launch: LaunchItem; readonly isSkipped: boolean }
  /** Due times that no leader has launched in time. `nextMs`: the due time after them. */
  | {
      readonly type: 'past_due_times';
      readonly due: DueTimes;
      readonly nextMs: number;
      /** See `RunPurpose`. It is that of the first due time. */
      readonly gapBeforeMs?: number | undefined;
      readonly reason: Reason;
      readonly isSkipped: boolean;
    }
  | { readonly type: 'parents' }
  /** The one run that makes up for the due times or cycles of a pause. */
  | { readonly type: 'end_of_pause' }
  | { readonly type: 'delivery' }
  /**
   * A delivery, or a cycle that it has begun, that has waited for the end of a pause. `movesUp`: it starts in the place of one
   * that has just arrived.
   */
  | { readonly type: 'held_delivery'; readonly movesUp?: boolean }
  | { readonly type: 'manual'; readonly command: RunRequest }
  | { readonly type: 'bulk_change' }
  | { readonly type: 'plan'; readonly planned: PlannedRecord; readonly launch?: PlanLaunch | undefined }
  /** `stepsBefore`: see `Candidate`. */
  | {
      readonly type: 'rerun';
      readonly kind: Rerun['kind'];
      readonly stepsBefore?: ReadonlyMap<JobName, RunPurpose> | undefined;
    }
  /** The parts of absent nodes go on waiting after the end of their run. */
  | { readonly type: 'absent_parts' }
  /** A person has done the work. */
  | { readonly type: 'done' }
  | { readonly type: 'ping' }
  /** The grace time of a heartbeat has passed without a ping. */
  | { readonly type: 'silence' };
export type OriginType = RunOrigin['type'];

export interface StartRequest {
  readonly origin: RunOrigin;
  readonly run: NewRun;
}

/** What has become of a request. */
export type Fate =
  | { readonly type: 'starts'; readonly runStamp: Stamp }
  /** The run exists, and starts when other runs of its job have ended. */
  | { readonly type: 'queued'; readonly runStamp: Stamp }
  /** There is no run yet. The request will come to the entrance again. */
  | { readonly type: 'waits'; readonly for: Hold | 'turn' | 'ping' }
  /** Nothing is owed, because somebody has chosen this. */
  | { readonly type: 'skipped'; readonly reason: Reason }
  /** The work is listed, and a rerun can do it. */
  | { readonly type: 'not_done'; readonly reason: Reason }
  /** Nothing was accepted, and the caller tells the user why. */
  | { readonly type: 'refused'; readonly reason: Reason };

/** What holds back accepted work for an unknown time. */
export type Hold = 'pause' | 'failures' | 'disabled' | 'earlier_deliveries';

export const startedByParents = (parents: readonly RunParent[]): StartedBy => ({
  how: 'parents',
  who: '',
  parents: parents.map(({ job, runStamp, status }) => ({ job, runStamp, status })),
});

export const startedByWebhook: StartedBy = { how: 'webhook', who: '' };

import type { CrontabReport } from '../../src/importers/crontab/crontab-report.ts';
import type {
  KnownLine,
  LineRef,
  MovedLines,
  RequestedJobs,
  Scheduler,
} from '../../src/importers/crontab/reported-lines.ts';
import type { Replies } from '../../src/runtime/types.ts';

/** Messages that `crontabs` accepts. The actor only exists on nodes with `--manage-crontabs`. */
export type CrontabsCommand =
  /** Requests a report of all crontab lines. With `replaced`, the reply contains only the jobs. */
  | ({ readonly type: 'reportCrontabs'; readonly jobs: RequestedJobs } & Replies<CrontabsReply>)
  /** Requests the state of all lines. `known`: the version that the server already has. */
  | ({ readonly type: 'listLines'; readonly known: string } & Replies<ListedLines>)
  /**
   * Turns these lines into comments, because jobs will run instead. With `cron`, turns all these comments back into
   * lines. Repeated requests have no effect.
   */
  | ({ readonly type: 'moveLines'; readonly to: Scheduler; readonly lines: readonly LineRef[] } & Replies<MovedLines>);

export interface CrontabsReply extends Omit<CrontabReport, 'jobs'> {
  /** The jobs as a JSON list. Empty if they were not requested. */
  readonly jobs: string;
  /** Active timers of systemd, which continue to run beside Carillon. */
  readonly timers: readonly string[];
  /** CronJobs of the Kubernetes cluster in which the node runs jobs, as `NAMESPACE/NAME`. */
  readonly cronJobs: readonly string[];
  /** Why the crontabs can't be read. Empty if they were read. */
  readonly problem: string;
}

export interface ListedLines {
  readonly version: string;
  /** Null if the server already has this version. */
  readonly lines: readonly KnownLine[] | null;
}

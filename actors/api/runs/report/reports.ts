import { keepRecent } from '../../../../src/common/caches.ts';
import type { TimeSliced } from '../../../../src/common/time-slices.ts';
import type { WallMs } from '../../../../src/common/units.ts';
import { groupByProblem, type JobGroup } from '../../../../src/notifications/reported-problems.ts';
import type { JobRules } from '../../../../src/state/jobs/definition/job-rules.ts';
import type { StateReads } from '../../../../src/state/machine/state-reader.ts';
import type { OutcomeCache } from '../../../../src/state/runs/history/outcome-cache.ts';
import {
  listLatestRuns,
  type ReportQuery,
  type RunReport,
  reportRuns,
} from '../../../../src/state/runs/report/report.ts';
import type { RunLists } from '../../../../src/state/runs/report/run-lists.ts';
import type { JobIndex } from '../../jobs/job-index/job-index.ts';
import type { JobListing } from '../../jobs/job-index/listing.ts';
import type { Clock } from '../../server/clock.ts';
import { CoalescedRead } from '../../server/shared-reads.ts';

const limits = {
  /** Number of reports that are cached at the same time. Each takes up to a few megabytes. */
  cachedRunReports: 4,
} as const;

interface Sources extends Clock {
  readonly state: StateReads;
  readonly rules: Pick<JobRules, 'dueTimes'>;
  readonly jobs: Pick<JobListing, 'index'>;
  readonly outcomes?: OutcomeCache;
}

/** A report with the causes of the problems. */
export interface GroupedReport extends RunReport {
  readonly groups: readonly JobGroup[];
  /** When the creation of the report began. The report contains all runs that had ended by then. */
  readonly begunMs: WallMs;
}

function* makeReport(sources: Sources, index: JobIndex, query: ReportQuery): TimeSliced<GroupedReport> {
  const begunMs = sources.nowMs();
  const report = yield* reportRuns(sources, index, query);
  return { ...report, groups: yield* groupByProblem(sources.state, report.jobs), begunMs };
}

const keyOf = ({ fromMs, toMs, owner, prefix, isWholeName, node }: ReportQuery): string =>
  JSON.stringify([fromMs, toMs, owner, prefix, isWholeName, node]);

/** Creates reports about runs. A report is cached for a short time, so that several requests can share it. */
export class RunReports {
  readonly #sources: Sources;
  /** The most recently used report comes last. */
  readonly #reports = new Map<string, CoalescedRead<GroupedReport>>();
  readonly #lists = new Map<string, CoalescedRead<RunLists>>();
  #index: JobIndex | null = null;

  constructor(sources: Sources) {
    this.#sources = sources;
  }

  /** Passes the report to `done`, immediately or later. */
  read(query: ReportQuery, done: (report: GroupedReport) => void): void {
    this.#share(this.#reports, keyOf(query), (index) => makeReport(this.#sources, index, query), done);
  }

  /** Like `read`, for at least the latest `length` runs of each status. Beside a summary, they are from its report. */
  readLatest(query: ReportQuery, length: number, done: (lists: RunLists) => void): void {
    const key = keyOf(query);
    if (this.#reports.has(key)) this.read(query, done);
    else this.#share(this.#lists, key + length, (index) => listLatestRuns(this.#sources, index, query, length), done);
  }

  #share<Result>(
    reads: Map<string, CoalescedRead<Result>>,
    key: string,
    make: (index: JobIndex) => TimeSliced<Result>,
    done: (result: Result) => void,
  ): void {
    this.#sources.jobs.index((index) => {
      this.#index = index;
      const read = reads.get(key) ?? new CoalescedRead(() => make(this.#index ?? index), this.#sources);
      keepRecent(reads, key, read, limits.cachedRunReports);
      read.get(done);
    });
  }
}

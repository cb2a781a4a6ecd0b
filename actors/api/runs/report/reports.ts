import { keepRecent } from '../../../../src/common/caches.ts';
import type { TimeSliced } from '../../../../src/common/time-slices.ts';
import type { WallMs } from '../../../../src/common/units.ts';
import { groupByProblem, type JobGroup } from '../../../../src/notifications/reported-problems.ts';
import type { JobRules } from '../../../../src/state/jobs/definition/job-rules.ts';
import type { StateReads } from '../../../../src/state/machine/state-reader.ts';
import type { OutcomeCache } from '../../../../src/state/runs/history/outcome-cache.ts';
import { type ReportQuery, type RunReport, reportRuns } from '../../../../src/state/runs/report/report.ts';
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

/** Creates reports about runs. A report is cached for a short time, so that several requests can share it. */
export class RunReports {
  readonly #sources: Sources;
  /** The most recently used report comes last. */
  readonly #reports = new Map<string, CoalescedRead<GroupedReport>>();
  #index: JobIndex | null = null;

  constructor(sources: Sources) {
    this.#sources = sources;
  }

  /** Passes the report to `done`, immediately or later. */
  read(query: ReportQuery, done: (report: GroupedReport) => void): void {
    const { jobs } = this.#sources;
    jobs.index((index) => {
      this.#index = index;
      const { fromMs, toMs, owner, prefix, isWholeName, node } = query;
      const key = JSON.stringify([fromMs, toMs, owner, prefix, isWholeName, node]);
      const report =
        this.#reports.get(key) ??
        new CoalescedRead(() => makeReport(this.#sources, this.#index ?? index, query), this.#sources);
      keepRecent(this.#reports, key, report, limits.cachedRunReports);
      report.get(done);
    });
  }
}

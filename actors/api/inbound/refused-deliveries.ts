import { keepRecent } from '../../../src/common/caches.ts';
import { type JobName, type WallMs, wallMs } from '../../../src/common/units.ts';
import { currentName } from '../../../src/state/jobs/former-names.ts';
import type { StateReads } from '../../../src/state/machine/state-reader.ts';
import { causeOf, groupOf, jobOfCause, namedValuesOf } from '../../../src/state/problems/causes.ts';
import { openSince, problemKeys } from '../../../src/state/problems/problem-reads.ts';
import type { Problem, ProblemCause, ReportFinding } from '../../../src/state/problems/records.ts';
import type { Writes } from '../server/writes.ts';

export const limits = {
  /** How long the problem about a refused webhook stays open, unless it is sent again. Wrong signatures open at most one in this time. */
  refusalProblemMs: 24 * 3_600_000,
  /** Minimum time between two log lines, and between two changes of the problem, about the webhooks of a job. */
  refusalReportMs: 60_000,
  /** Number of refusals whose time is remembered, and of those that wait for a leader. */
  rememberedRefusals: 500,
} as const;

/** Stands for deliveries that can't be recognised: those whose request wasn't read, and those beyond `MAX_MARKS`. */
const UNKNOWN_MARK = '?';
/** This many fit into the cause of a problem. */
const MAX_MARKS = 30;

const marksOf = (cause: ProblemCause | undefined): readonly string[] =>
  cause === undefined ? [] : (namedValuesOf(cause).marks ?? UNKNOWN_MARK).split(' ');

interface Sources {
  readonly state: StateReads;
  readonly writes: Pick<Writes, 'propose'>;
  readonly nowMs: () => WallMs;
  readonly warn: (message: string, fields: Readonly<Record<string, string>>) => void;
}

/**
 * Turns the webhooks that this server has refused into log lines and problems, because most senders never repeat one.
 * The reason for a refusal may be that nothing can be stored, so the findings wait here until that is possible again.
 */
export class RefusedDeliveries {
  readonly #sources: Sources;
  /** Both by the group of their cause. */
  readonly #reportedMs = new Map<string, WallMs>();
  readonly #unstored = new Map<string, ReportFinding>();
  #isStoring = false;

  constructor(sources: Sources) {
    this.#sources = sources;
  }

  /** For a delivery that is authentic, or that was refused before its sender could be checked. */
  refused(job: JobName, reason: string, mark = UNKNOWN_MARK): void {
    const known = marksOf(this.#openRefusal(job));
    const marks = new Set([...known, known.length < MAX_MARKS || known.includes(mark) ? mark : UNKNOWN_MARK]);
    const cause = causeOf('delivery_refused', { job, explanation: reason, marks: [...marks].join(' ') });
    if (this.#tryLog(cause) || marks.size > known.length) this.#add({ cause, isReported: true });
  }

  /** The problem ends when each refused delivery has been sent again. */
  accepted(job: JobName, markOf: () => string): void {
    const open = this.#openRefusal(job);
    if (open === undefined) return;
    const mark = markOf();
    const left = marksOf(open).filter((other) => other !== mark);
    if (left.length === marksOf(open).length) return;
    const cause = causeOf('delivery_refused', { ...namedValuesOf(open), marks: left.join(' ') });
    this.#add({ cause, isReported: left.length > 0 });
  }

  #openRefusal(job: JobName): ProblemCause | undefined {
    const cause = causeOf('delivery_refused', { job });
    const latest = this.#unstored.get(groupOf(cause)) ?? this.#latestProblem(cause);
    return latest?.isReported === true ? latest.cause : undefined;
  }

  /** Anybody who knows the URL can cause this, so it opens at most one problem a day. */
  unverified(job: JobName, reason: string): void {
    const cause = causeOf('delivery_unverified', { job, explanation: reason });
    if (!this.#tryLog(cause)) return;
    const latest = this.#latestProblem(cause);
    const isRecent = latest !== undefined && this.#sources.nowMs() - openSince(latest) < limits.refusalProblemMs;
    if (!isRecent) this.#add({ cause, isReported: true });
  }

  /** An authentic delivery shows that the sender has the right secret again. */
  verified(job: JobName): void {
    const cause = causeOf('delivery_unverified', { job });
    if (this.#latestProblem(cause)?.isReported === true) this.#add({ cause, isReported: false });
  }

  /** Must be called every second. */
  store(): void {
    const { writes, nowMs } = this.#sources;
    if (this.#isStoring || this.#unstored.size === 0) return;
    const reports = [...this.#unstored.values()];
    const findings = { nodes: [], reports, jobs: [], expired: [] };
    this.#isStoring = true;
    writes.propose({ type: 'recordFindings', nowMs: wallMs(Math.trunc(nowMs())), ...findings }, ({ ok }) => {
      this.#isStoring = false;
      if (!ok) return;
      for (const [group, finding] of this.#unstored) if (reports.includes(finding)) this.#unstored.delete(group);
    });
  }

  /** Returns false if the same cause was logged a moment ago. */
  #tryLog(cause: ProblemCause): boolean {
    const nowMs = this.#sources.nowMs();
    const lastMs = this.#reportedMs.get(groupOf(cause));
    if (lastMs !== undefined && Math.abs(nowMs - lastMs) < limits.refusalReportMs) return false;
    keepRecent(this.#reportedMs, groupOf(cause), nowMs, limits.rememberedRefusals);
    const { job = '', explanation: reason = '' } = namedValuesOf(cause);
    this.#sources.warn('refused a webhook', { job, reason });
    return true;
  }

  #add(finding: ReportFinding): void {
    keepRecent(this.#unstored, groupOf(finding.cause), finding, limits.rememberedRefusals);
  }

  #latestProblem(cause: ProblemCause): Problem | undefined {
    const { state } = this.#sources;
    const id = state.get('problemIndex', problemKeys.cause(cause));
    return id === undefined ? undefined : state.get('problems', id);
  }
}

/** Returns the findings that end problems about webhooks, because the last refusal is long ago or the job is deleted. */
export function endedRefusals(state: StateReads, open: readonly Problem[], nowMs: WallMs): readonly ReportFinding[] {
  return open.flatMap(({ cause, lastMs }) => {
    const job = jobOfCause(cause);
    if (job === undefined) return [];
    const isOver = nowMs - lastMs >= limits.refusalProblemMs || state.job(currentName(state, job)) === undefined;
    return isOver ? { cause, isReported: false } : [];
  });
}

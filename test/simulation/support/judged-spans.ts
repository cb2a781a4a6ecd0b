import type { JobRecord } from '../../../src/state/jobs/records.ts';

interface Span {
  readonly revision: number;
  readonly effectiveFromMs: number;
  readonly afterMs: number;
}

/**
 * Determines from which time on the due times of a job can be checked against its schedule. If a schedule was set after
 * the clock had been set back, or if its command was delayed on the way to the log, due times of the previous schedule
 * may already be recorded for later times. The new schedule then continues after them. The latest recorded due time is
 * only known when the job is first checked, so some due times of the new schedule may not be checked.
 */
export class JudgedSpans {
  readonly #spans = new Map<string, Span>();

  /** Must be called after every change of the job. */
  readonly judgedAfterMs = (job: JobRecord): number => {
    const { name, scheduleRevision: revision, effectiveFromMs } = job;
    const known = this.#spans.get(name);
    if (known?.revision === revision && known.effectiveFromMs === effectiveFromMs) return known.afterMs;
    const afterMs = Math.max(effectiveFromMs, job.highWaterMs);
    this.#spans.set(name, { revision, effectiveFromMs, afterMs });
    return afterMs;
  };
}

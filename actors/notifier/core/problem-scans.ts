import type { WallMs } from '../../../src/common/units.ts';
import { jobSlices, RECORDS_PER_SLICE } from '../../../src/state/problems/problem-reads.ts';
import type { AffectedJob } from '../../../src/state/problems/records.ts';
import type { Subscription } from './problem-news.ts';
import { type NewsSources, untoldEvents } from './untold-events.ts';

/** Problems with more jobs are read in slices, this many each second, so that they don't delay other messages. */
export const SCANNED_JOBS = 1_000;

/** The jobs of each person, by the hash of its address. */
export type Subscriptions = ReadonlyMap<string, readonly Subscription[]>;

export function subscriptionsOf(
  sources: NewsSources,
  problem: string,
  parts: readonly AffectedJob[],
  nowMs: WallMs,
): Subscriptions {
  const all = new Map<string, Subscription[]>();
  for (const affected of parts) {
    for (const audience of sources.audiencesOf(affected.job)) {
      const { listener } = audience;
      if (!listener.isPerson) continue;
      const told = sources.told.expected(audience);
      const untold = untoldEvents(sources, { problem, affected }, listener, told, nowMs);
      const one = { ...audience, affected, told, untold };
      if (all.get(listener.hash)?.push(one) === undefined) all.set(listener.hash, [one]);
    }
  }
  return all;
}

/** The examination of a large problem. */
interface Scan {
  readonly slices: Iterator<readonly AffectedJob[], void>;
  /** By the hash of each person and the ID of each job, because a job that is renamed meanwhile can be read twice. */
  readonly found: Map<string, Map<string, Subscription>>;
  /** Whether a message was on its way when the scan began. Its recipient knows more by now. */
  readonly wasSending: (problem: string, hash: string) => boolean;
}

/** Reads the jobs of large problems, one problem after the other. */
export class ProblemScans {
  readonly #sources: NewsSources;
  readonly #scans = new Map<string, Scan>();

  constructor(sources: NewsSources) {
    this.#sources = sources;
  }

  has(problem: string): boolean {
    return this.#scans.has(problem);
  }

  begin(problem: string, wasSending: Scan['wasSending']): void {
    this.#scans.set(problem, { slices: jobSlices(this.#sources.state, problem), found: new Map(), wasSending });
  }

  /** Continues the oldest scan. Returns its result if it is complete. */
  advance(nowMs: WallMs): { readonly problem: string; readonly subscriptions: Subscriptions } | null {
    const [oldest] = this.#scans;
    if (oldest === undefined) return null;
    const [problem, { slices, found, wasSending }] = oldest;
    for (let read = 0; read < SCANNED_JOBS; read += RECORDS_PER_SLICE) {
      const slice = slices.next();
      if (slice.done === true) {
        this.#scans.delete(problem);
        const known = [...found].filter(([hash]) => !wasSending(problem, hash));
        return { problem, subscriptions: new Map(known.map(([hash, jobs]) => [hash, [...jobs.values()]])) };
      }
      for (const [hash, subscriptions] of subscriptionsOf(this.#sources, problem, slice.value, nowMs)) {
        const jobs = found.get(hash) ?? new Map();
        found.set(hash, jobs);
        for (const one of subscriptions) jobs.set(one.jobId, one);
      }
    }
    return null;
  }

  /** Ends all scans, and returns their problems. */
  cancel(): readonly string[] {
    const problems = [...this.#scans.keys()];
    this.#scans.clear();
    return problems;
  }
}

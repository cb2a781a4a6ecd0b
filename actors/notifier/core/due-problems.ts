import { type WallMs, wallMs } from '../../../src/common/units.ts';
import type { DeliveryEnd } from '../../../src/notifications/outbox.ts';
import { scanInSlices } from '../../../src/state/machine/table-slices.ts';
import { kindOf } from '../../../src/state/problems/causes.ts';
import { type ProblemReads, problemKeys, resolvedProblems } from '../../../src/state/problems/problem-reads.ts';
import type { Problem } from '../../../src/state/problems/records.ts';
import { GATHER_MS, LONGEST_PAUSE_MS } from './job-lists.ts';

/** A new leader first waits until the former one, if it still works, has recorded the messages that it was sending. */
const HANDOVER_MS = 10_000;
/** Trouble is still reported for this long after its end. A receiver may have been busy for an hour. */
export const ENDED_MS = 70 * 60_000;
/** Number of jobs that are examined per second, which takes some tens of milliseconds. */
const JOBS_PER_SECOND = 2_000;

/** The pause before a problem is examined again, after a message about it has ended in this way. */
export const pauseAfterEndMs: Readonly<Record<DeliveryEnd, number>> = {
  delivered: 0,
  outdated: 0,
  failed: 10_000,
  refused: LONGEST_PAUSE_MS,
};

/** Knows when each problem has to be compared with what its recipients were told. */
export class DueProblems {
  readonly #state: ProblemReads;
  readonly #due = new Map<string, number>();
  /** Problems with many jobs are examined less often: not before these times. */
  readonly #resting = new Map<string, number>();
  /** When to look for problems that the former leader has left. Null if that is done. */
  #handoverMs: number | null = null;
  /** The IDs of the open problems that this search has yet to read. Each host that is down has one. */
  #openSlices: Generator<readonly string[], void> | null = null;

  readonly #maxAgeMs: number;
  /** How long ago the problems of the next search may have ended. */
  #searchedMs = ENDED_MS;

  /** `maxAgeMs`: for how long after its end a problem can be news. */
  constructor(state: ProblemReads, maxAgeMs = ENDED_MS) {
    this.#maxAgeMs = maxAgeMs;
    this.#state = state;
  }

  /** Must be called when this node becomes the leader, and when it may have missed changes. */
  begin(nowMs: WallMs): void {
    this.#handoverMs = nowMs + HANDOVER_MS;
  }

  /** Makes all open and recently resolved problems due, because their recipients have changed, or work again. */
  examineAll(nowMs: WallMs): void {
    this.#handoverMs ??= nowMs;
    this.#searchedMs = this.#maxAgeMs;
  }

  examineAt(id: string, atMs: number): void {
    if (atMs < (this.#due.get(id) ?? Number.POSITIVE_INFINITY)) this.#due.set(id, atMs);
  }

  /** Must be called when the clock was changed, because the times at which problems are due have lost their meaning. */
  clockChanged(nowMs: WallMs): void {
    for (const [id, atMs] of this.#due) this.#due.set(id, Math.min(atMs, nowMs + GATHER_MS));
    if (this.#handoverMs !== null) this.#handoverMs = Math.min(this.#handoverMs, nowMs + HANDOVER_MS);
    this.#resting.clear();
  }

  /** Returns the problems that are due. Must be called every second while this node leads. */
  take(nowMs: WallMs, isClockSettled: boolean): readonly Problem[] {
    let resolved: readonly Problem[] = [];
    if (this.#handoverMs !== null && this.#handoverMs <= nowMs) {
      this.#handoverMs = null;
      this.#openSlices = scanInSlices(this.#state, 'problemIndex', problemKeys.open(), JOBS_PER_SECOND);
      resolved = resolvedProblems(this.#state, wallMs(Math.max(0, nowMs - this.#searchedMs)));
      this.#searchedMs = ENDED_MS;
    }
    const open = this.#openSlices?.next().value ?? [];
    for (const id of [...open, ...resolved.map((problem) => problem.id)]) this.examineAt(id, nowMs);
    for (const [id, untilMs] of this.#resting) if (untilMs <= nowMs) this.#resting.delete(id);
    const due: Problem[] = [];
    let jobs = 0;
    for (const [id, atMs] of this.#due) {
      if (jobs >= JOBS_PER_SECOND) break;
      if (atMs > nowMs || this.#resting.has(id)) continue;
      const problem = this.#state.get('problems', id);
      // The scheduler records runs as missed while the clock is ahead, and starts them after it was corrected.
      if (problem !== undefined && kindOf(problem.cause) === 'outage' && !isClockSettled) continue;
      this.#due.delete(id);
      if (problem === undefined || nowMs - (problem.resolvedMs ?? nowMs) > this.#maxAgeMs) continue;
      due.push(problem);
      // A large problem rests afterwards instead, so that it doesn't delay the messages about the others.
      if (problem.jobs > JOBS_PER_SECOND) this.#resting.set(id, nowMs + (2_000 * problem.jobs) / JOBS_PER_SECOND);
      else jobs += problem.jobs + 1;
    }
    return due;
  }

  /** Returns all waiting problems, and leaves later ones to the next leader. */
  takeAll(): readonly Problem[] {
    const problems = [...this.#due.keys()].flatMap((id) => this.#state.get('problems', id) ?? []);
    this.#due.clear();
    this.#handoverMs = null;
    this.#openSlices = null;
    return problems;
  }
}

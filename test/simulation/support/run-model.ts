import type { JobName, Stamp, WallMs } from '../../../src/common/units.ts';
import type { Change } from '../../../src/state/machine/changes.ts';
import type { Cause, RunResult, StopReason } from '../../../src/state/runs/records.ts';

interface Attempt {
  outcome: 'running' | 'success' | 'failed' | 'lost';
  /** What its node has reported after it was recorded as lost. */
  late: 'success' | 'failed' | null;
  /** The stamp of the work that repeats it. Null if none was planned. */
  next: Stamp | null;
  /** Whether it was told to stop, and doesn't repeat a failed attempt. */
  isExcused: boolean;
}

export const isLost = ({ outcome, late }: Attempt): boolean => outcome === 'lost' && late === null;

/** What has happened in a run, as far as commands and changes show it. This doesn't use the records of the product. */
export class RunModel {
  job: JobName;
  readonly scheduledAtMs: WallMs;
  readonly cause: Cause;
  readonly attempts = new Map<string, Attempt>();
  /** The stamps of the attempts that were waiting, and haven't started. True for first attempts. */
  readonly unstarted = new Map<Stamp, boolean>();
  readonly stops = new Set<StopReason>();
  /** Whether the run has another command than its job, or repeats a due time. */
  isTrial = false;
  isRepetition = false;
  /** Whether its job was deleted. */
  hasLostJob = false;
  /** Whether its ended attempts were deleted, so that a retry counts instead of them. */
  hasLostHistory = false;
  /** The result that was announced last. Undefined until the run has ended. */
  result: RunResult | null | undefined;
  /** Whether a late success may have changed the result, after children were told the first one. */
  wasCorrected = false;
  /** The attempt that has just ended, and whose repetition is the next change. */
  #retried: Attempt | null = null;
  readonly #retries = new Set<string>();
  readonly #stopped = new Set<string>();
  readonly #stoppedRetries = new Set<string>();
  readonly #surplus = new Set<string>();

  constructor({ job, scheduledAtMs, cause }: Extract<Change, { type: 'launchBegan' }>) {
    [this.job, this.scheduledAtMs, this.cause] = [job, scheduledAtMs, cause];
  }

  take(change: Change): void {
    if (change.type === 'attemptOpened') {
      this.attempts.set(change.start.id, { outcome: 'running', late: null, next: null, isExcused: false });
      if (change.start.attempt > 1) this.#retries.add(change.start.id);
      this.unstarted.delete(change.start.stamp);
    } else if (change.type === 'workOpened') {
      // A failure that is reported after the loss gets its retry without another end.
      const reported = this.attempts.get(change.work.repeats ?? '');
      const retried = this.#retried ?? (reported?.late === 'failed' ? reported : null);
      if (retried !== null) retried.next = change.work.stamp;
      this.#retried = null;
      this.unstarted.set(change.work.stamp, change.work.attempt === 1);
    } else if (change.type === 'attemptStopping') {
      this.stops.add(change.reason);
      if (this.#retries.has(change.id)) this.#stoppedRetries.add(change.id);
      else this.#stopped.add(change.id);
    } else if (change.type === 'attemptEnded') {
      const attempt: Attempt = {
        outcome: change.outcome,
        late: null,
        next: null,
        isExcused: this.#stopped.has(change.id),
      };
      this.attempts.set(change.id, attempt);
      if (!this.hasLostHistory && this.#counting(change.id, attempt) !== attempt) this.#surplus.add(change.id);
      this.#retried = change.isRetried ? attempt : null;
    }
  }

  /** The attempts that no other one has repeated. */
  get last(): readonly Attempt[] {
    return [...this.attempts].flatMap(([id, attempt]) =>
      attempt.next === null || this.unstarted.has(attempt.next) ? this.#counting(id, attempt) : [],
    );
  }

  /** A success of any attempt settles its part of the run. */
  #counting(id: string, last: Attempt): Attempt {
    const before = [...this.attempts].find(([, { next }]) => next !== null && id.startsWith(`${next}-`));
    const earlier = before && this.#counting(...before);
    return earlier?.late === 'success' && last.outcome !== 'running' ? earlier : last;
  }

  /** Whether the stop has only reached retries that ended after the success of their lost attempt was known. */
  get #isStopSurplus(): boolean {
    const hasReachedOthers = this.#stopped.size > 0 || this.unstarted.size > 0;
    const retries = [...this.#stoppedRetries];
    return !hasReachedOthers && retries.length > 0 && retries.every((id) => this.#surplus.has(id));
  }

  /** The result according to docs/reference/guarantees.md. `leavesOutNodes`: whether a rollout has ended early. */
  expectedResult(leavesOutNodes: boolean): RunResult | null {
    const { last } = this;
    if (last.length === 0) return null;
    const bad = last.filter(({ outcome, late }) => outcome !== 'success' && late !== 'success');
    if (this.stops.size > 0 && !this.#isStopSurplus && bad.every(({ isExcused }) => isExcused))
      return this.stops.has('replaced') ? 'replaced' : 'stopped';
    if (bad.length === 0 && !leavesOutNodes) return 'succeeded';
    if (bad.length < last.length) return 'partially_failed';
    return bad.every(isLost) && !leavesOutNodes ? 'lost' : 'failed';
  }
}

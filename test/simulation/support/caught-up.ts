import { expect } from 'vitest';
import { jobName } from '../../../src/common/units.ts';
import type { DueTimes } from './due-times.ts';
import { capOfCapped, windowMsOfHurried } from './jobs.ts';
import type { OneNode } from './one-node.ts';
import { promised } from './promised.ts';
import type { Tally } from './tally.ts';

/** Time after its start within which a node decides which late runs it launches. */
const decidedWithinMs = 1_500;

/**
 * Returns whether a due time must be launched, or null if both results are allowed. `newer`: number of later due times
 * in the same outage.
 */
type Expectation = (dueMs: number, newer: number) => boolean | null;

/**
 * P1: checks whether the runs that were missed in an outage were launched as the `catchup` setting of their job
 * requires.
 */
export class CaughtUp {
  readonly #under: OneNode;
  readonly #dueTimes: DueTimes;
  readonly #tally: Tally;

  constructor(under: OneNode, dueTimes: DueTimes, tally: Tally) {
    this.#under = under;
    this.#dueTimes = dueTimes;
    this.#tally = tally;
  }

  /** Must be called after the node was down between these times and has had enough time to catch up. */
  checkAfterOutage(fromMs: number, untilMs: number): void {
    this.checkSkipped(fromMs, untilMs);
    // Runs that became due before the node made its decision count as newer, too.
    const isNewest = (dueMs: number, everyMs: number): boolean => dueMs + everyMs > untilMs + decidedWithinMs;
    this.#check('once', fromMs, untilMs, (dueMs, newer) => (newer > 0 ? false : isNewest(dueMs, 3_000) || null));
    this.#check('capped', fromMs, untilMs, (dueMs, newer) => {
      if (newer >= capOfCapped) return false;
      return isNewest(dueMs, 3_000 * capOfCapped) || null;
    });
    this.#tally.count('P1: no more missed runs launched than the cap allows');
    this.#check('hurried', fromMs, untilMs, (dueMs) => {
      const lateMs = untilMs - dueMs;
      if (lateMs > windowMsOfHurried) return false;
      return lateMs + decidedWithinMs < windowMsOfHurried || null;
    });
    this.#tally.count('P1: no missed run launched from before the window');
    this.checkAll(fromMs, untilMs);
  }

  /** Runs that became due just before the node started again may still be on time. */
  checkSkipped(fromMs: number, untilMs: number): void {
    const isPunctual = (dueMs: number): boolean => dueMs >= untilMs - promised.punctualMs;
    this.#check('lazy', fromMs, untilMs, (dueMs) => (isPunctual(dueMs) ? null : false));
  }

  /** Checks a job for which all missed runs are launched. */
  checkAll(fromMs: number, untilMs: number): void {
    this.#check('steady', fromMs, untilMs, () => true);
  }

  #check(name: string, fromMs: number, untilMs: number, expected: Expectation): void {
    const reader = this.#under.read();
    const job = reader?.job(jobName(name));
    // The clock was set back since then, so runs that are due now may already have been launched.
    if (reader === null || job === undefined || job.effectiveFromMs > fromMs) return;
    const launched = new Set<number>(
      reader
        .attemptsOfJob(job.name)
        .flatMap(({ cause, scheduledAtMs }) => (cause === 'schedule' ? [scheduledAtMs] : [])),
    );
    const dueMs = this.#dueTimes.of(job, untilMs).filter((atMs) => fromMs < atMs && atMs <= untilMs);
    for (const [index, atMs] of dueMs.entries()) {
      const wanted = expected(atMs, dueMs.length - 1 - index);
      const isLaunched = launched.has(atMs);
      // If the node has an attempt limit, a launch may have to wait for capacity.
      if (wanted === null || wanted === isLaunched || (wanted && this.#under.maxExecutions > 0)) continue;
      expect.fail(
        `P1: ${name} was due at ${atMs}, while the node was down, and was ${isLaunched ? '' : 'not '}launched`,
      );
    }
    this.#tally.count('P1: missed runs handled as configured');
  }
}

import { startOfMinute, type WallMs, wallMs } from '../../../src/common/units.ts';
import type { JobRules } from '../../../src/state/jobs/definition/job-rules.ts';
import { readTimingText } from '../../../src/state/jobs/listed-job.ts';
import { firstAllowedMs, openingsOf, type ZoneRules } from '../../../src/state/runs/timing/may-start.ts';
import { agendaLimits } from './limits.ts';

const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;
const DAY_MS = 24 * HOUR_MS;

type Rules = Pick<JobRules, 'dueTimes'> & ZoneRules;

/** Computes the minutes in which jobs are due that have the same schedule. */
export class DueMinutes {
  readonly #timing: ReturnType<typeof readTimingText> & { readonly name: string };
  readonly #rules: Rules;

  /**
   * `timing` must be a result of `timingText`. `name` is the name of the job. It is only needed if the schedule
   * contains `H` or `~`, which stand for values that are derived from the name.
   */
  constructor(rules: Rules, timing: string, name: string) {
    this.#rules = rules;
    this.#timing = { ...readTimingText(timing), name };
  }

  /** Returns the first due time at or after `fromMs`. Null if there is none before the jobs expire. */
  #firstFrom(fromMs: WallMs): WallMs | null {
    const { startsAtMs, expiresAtMs, anchorMs } = this.#timing;
    const afterMs = wallMs(Math.max(fromMs, startsAtMs ?? 0) - 1);
    const [dueMs = null] = this.#rules.dueTimes(this.#timing, anchorMs, afterMs);
    return dueMs === null || dueMs > (expiresAtMs ?? Number.POSITIVE_INFINITY) ? null : dueMs;
  }

  /** Yields the first due time in each minute of a period. `toMs` is exclusive. */
  *between(fromMs: WallMs, toMs: WallMs): Generator<WallMs, void> {
    for (let atMs = this.#firstFrom(fromMs); atMs !== null && atMs < toMs; ) {
      yield atMs;
      atMs = this.#firstFrom(wallMs(startOfMinute(atMs) + MINUTE_MS));
    }
  }

  /** Like `between`, for the times at which these runs start. Those that are due from `dueFromMs` on may wait for their hours. */
  *startsBetween(dueFromMs: WallMs, fromMs: WallMs, toMs: WallMs): Generator<WallMs, void> {
    const openings = openingsOf(this.#rules, this.#timing);
    for (const dueMs of this.between(openings === null ? fromMs : dueFromMs, toMs)) {
      const startMs = firstAllowedMs(openings, dueMs);
      if (startMs >= toMs) return;
      if (startMs >= fromMs) yield startMs;
    }
  }

  /**
   * Whether there is an hour in which the jobs are due more than `agendaLimits.agendaRunsPerHour` times. Checks the next due
   * times within 24 hours, so that a schedule that is only due during the day is also recognised at night.
   */
  isFrequentAt(nowMs: WallMs): boolean {
    const most = agendaLimits.agendaRunsPerHour;
    const due: WallMs[] = [];
    for (const atMs of this.between(nowMs, wallMs(nowMs + DAY_MS))) {
      due.push(atMs);
      if (atMs - (due.at(-1 - most) ?? 0) < HOUR_MS) return true;
      if (due.length > 2 * most) return false;
    }
    return false;
  }
}

import { type JobName, jobName, type Stamp, type WallMs, type WallNs } from '../../../common/units.ts';
import type { Overlay, OverlayTable } from '../../machine/overlay.ts';
import { localDay, type Zone } from '../../schedules/local-time.ts';
import type { OutcomeRange } from '../history/history-records.ts';
import type { AttemptRecord, Run } from '../records.ts';
import {
  addLines,
  countIn,
  emptyLine,
  lineDaysOf,
  lineOfAttempt,
  lineOfRuns,
  linesOfRange,
  linesOfRun,
} from './day-lines.ts';
import type { DayLine } from './records.ts';

const limits = {
  /** Number of days in one record. A record for each day would mostly consist of its key. */
  daysPerRecord: 32,
  /** Maximum number of deleted jobs whose lines are removed at a time. */
  jobsPerCleanup: 5_000,
} as const;

/** The first and the last record are partly filled, and two more may stem from a wrong clock. */
const recordsOf = (job: JobName): number => Math.ceil(lineDaysOf(job) / limits.daysPerRecord) + 3;

const keyOf = (job: JobName, day: number): string =>
  `${job}\0${String(Math.floor(day / limits.daysPerRecord)).padStart(5, '0')}`;

/**
 * Counts the runs that retention has deleted in one line for each day. `readDays` adds the stored runs, so a run writes
 * nothing here until it is deleted. Servers may have different data about time zones, so no decision may depend on the lines.
 */
export class DayLedger {
  readonly #records: OverlayTable<readonly DayLine[]>;
  readonly #deletions: OverlayTable<true>;
  readonly #zoneOf: (job: JobName) => Zone;
  #ignoredRun: Stamp | null = null;

  constructor(overlay: Overlay, zoneOf: (job: JobName) => Zone) {
    this.#records = overlay.table('jobDays', () => false);
    this.#deletions = overlay.table('daysOfDeleted');
    this.#zoneOf = zoneOf;
  }

  addRun(run: Run): void {
    if (run.runStamp !== this.#ignoredRun) this.add(run.job, linesOfRun(this.#zoneOf(run.job), run));
  }

  /** Reverses `addRun`, because the run gets another result. */
  takeBack(run: Run): void {
    const lines = linesOfRun(this.#zoneOf(run.job), run);
    this.add(
      run.job,
      lines.map((line) => ({ ...line, counts: line.counts.map((count) => -count) })),
    );
  }

  addAttempt(attempt: AttemptRecord): void {
    const line = lineOfAttempt(this.#zoneOf(attempt.job), attempt);
    if (line !== null && attempt.runStamp !== this.#ignoredRun) this.add(attempt.job, [line]);
  }

  addRanges(job: JobName, ranges: readonly OutcomeRange[], untilMs?: WallMs): void {
    const zone = this.#zoneOf(job);
    for (const range of ranges) this.add(job, linesOfRange(zone, range, untilMs));
  }

  add(job: JobName, lines: readonly DayLine[]): void {
    for (const added of lines) {
      const key = keyOf(job, added.day);
      const stored = this.#records.get(key) ?? [];
      const at = stored.findLastIndex(({ day }) => day < added.day) + 1;
      const known = stored[at]?.day === added.day ? stored[at] : undefined;
      const line = addLines(known ?? emptyLine(added.day), added);
      this.#records.put(key, stored.toSpliced(at, known === undefined ? 0 : 1, line));
      // A clock that is a year ahead misses a year of runs, which must not displace the real ones.
      if (stored.length === 0 && countIn(added, 'missed') === 0) this.#dropOldest(job, key);
    }
  }

  /** Replaces all lines of a job. */
  set(job: JobName, lines: readonly DayLine[]): void {
    this.forget(job);
    const records = new Map<string, DayLine[]>();
    for (const line of lines) {
      const key = keyOf(job, line.day);
      const record = records.get(key) ?? [];
      records.set(key, record);
      record.push(line);
    }
    for (const [key, record] of records) this.#records.put(key, record);
  }

  /** Doesn't count this run if `work` deletes it. */
  ignoring<Result>(runStamp: Stamp | null, work: () => Result): Result {
    this.#ignoredRun = runStamp;
    const result = work();
    this.#ignoredRun = null;
    return result;
  }

  /** Records that the job has had earlier runs of which nothing is known. */
  markGap(job: JobName, nowMs: WallMs): void {
    this.add(job, [{ ...emptyLine(localDay(this.#zoneOf(job), nowMs)), endsGap: true }]);
  }

  has(job: JobName): boolean {
    return this.#keysOf(job).length > 0;
  }

  /** Removes the missed runs of the days after today, because a clock was set back. */
  dueAgain(job: JobName, nowMs: WallMs): void {
    const today = localDay(this.#zoneOf(job), nowMs);
    const withoutMissed = (line: DayLine): DayLine =>
      line.day > today ? addLines(line, lineOfRuns(line.day, 'missed', -countIn(line, 'missed'))) : line;
    for (const key of this.#keysOf(job).filter((one) => one >= keyOf(job, today))) {
      const lines = (this.#records.get(key) ?? []).map(withoutMissed);
      const left = lines.filter(({ day, counts }) => day <= today || counts.length > 0);
      if (left.length === 0) this.#records.delete(key);
      else this.#records.put(key, left);
    }
  }

  forget(job: JobName): void {
    for (const key of this.#keysOf(job)) this.#records.delete(key);
  }

  /** The lines of a deleted job stay for a while, because the deletion may be undone. */
  jobDeleted(job: JobName, atNs: WallNs): void {
    this.#deletions.put(`${atNs}\0${job}`, true);
  }

  /** Removes the lines of the jobs that were deleted before this time, unless they exist again. */
  removeDeleted(beforeMs: number, exists: (job: JobName) => boolean): void {
    let left: number = limits.jobsPerCleanup;
    this.#deletions.visit('', (key) => {
      const [atNs = '', job = ''] = key.split('\0');
      if (Number(atNs) / 1_000_000 >= beforeMs) return false;
      if (!exists(jobName(job))) this.forget(jobName(job));
      this.#deletions.delete(key);
      left -= 1;
      return left > 0;
    });
  }

  /** Records are limited by their number and not by their age, so that a wrong clock erases nothing. */
  #dropOldest(job: JobName, newKey: string): void {
    const earlier = this.#keysOf(job).filter((key) => key <= newKey);
    for (const key of earlier.slice(0, -recordsOf(job))) this.#records.delete(key);
  }

  #keysOf(job: JobName): readonly string[] {
    const keys: string[] = [];
    this.#records.visit(`${job}\0`, (key) => keys.push(key) > 0);
    return keys;
  }
}

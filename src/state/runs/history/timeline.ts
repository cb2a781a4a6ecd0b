import { attemptIdOf, jobName, nodeName, stamp, wallNsOf } from '../../../common/units.ts';
import type { StoreReads } from '../../../store/port.ts';
import { keyText, tableKey } from '../../machine/keys.ts';
import type { Overlay } from '../../machine/overlay.ts';
import { type EntryQuery, isLateAttempt, type RunEntry, type RunList } from '../../machine/reads.ts';
import { textList } from '../../machine/table-row.ts';
import { isOpenRun } from '../planned/planned-record.ts';
import { type AttemptRecord, noteOf, type Run, type RunRef } from '../records.ts';
import { endStateOf } from '../results/run-results.ts';

/*
 * The timeline lists all stored runs by time. It answers which runs are unfinished, which attempts ended last, and what
 * happened in a period. It consists of several lists, so that the few runs with a problem are found quickly among
 * millions of successful ones. It is derived from the records of runs, and no decision depends on it.
 *
 * Runs that were launched together have consecutive stamps, and share a record in each list. So a batch of launches
 * causes few writes.
 */

/** A record contains runs whose stamps only differ in this number of bits. */
const STAMP_BITS = 6n;

/**
 * The letter of each list, which must never be used for something else, and the number of bits in which the times in one
 * of its records may differ. The lists are sorted by:
 *
 * - `all`, `open`: the stamp of the run
 * - `succeeded`, `failed`, `lost`: the end of the attempt. A record covers 67 ms
 * - `late`: the stamp of the attempt
 * - `missed`, `skipped`: the last due time
 */
const lists: Readonly<Record<RunList, readonly [letter: string, timeBits: bigint]>> = {
  all: ['a', STAMP_BITS],
  open: ['u', STAMP_BITS],
  succeeded: ['o', 26n],
  failed: ['f', 26n],
  lost: ['x', 26n],
  late: ['t', STAMP_BITS],
  missed: ['m', 0n],
  skipped: ['s', 0n],
};

/** All times have the same number of digits, so that they are sorted correctly as text. */
const timeText = (at: bigint): string => String(at).padStart(19, '0');

const truncated = (value: bigint, bits: bigint): bigint => (value >> bits) << bits;

/** Collects how a batch of commands changes the timeline. */
class TimelineChanges {
  /** For each record, whether its changed entries exist afterwards. */
  readonly records = new Map<string, Map<string, number>>();

  /** `by` is 1 if the entry is added, and -1 if it is removed. */
  count(by: number, list: RunList, at: bigint, { job, runStamp }: RunRef, record?: AttemptRecord): void {
    const [letter, timeBits] = lists[list];
    const [firstAt, firstStamp] = [truncated(at, timeBits), truncated(runStamp, STAMP_BITS)];
    const key = `${letter}${timeText(firstAt)}\0${firstStamp}`;
    const attempt = record === undefined ? '' : ` ${record.stamp - runStamp} ${record.node}`;
    const entry = `${at - firstAt} ${runStamp - firstStamp} ${job}${attempt}`;
    const entries = this.records.get(key) ?? new Map<string, number>();
    this.records.set(key, entries.set(entry, (entries.get(entry) ?? 0) + by));
  }

  attempt(by: number, attempt: AttemptRecord): void {
    const result = endStateOf(attempt);
    if (result !== null) this.count(by, result, attempt.finishedAtNs, attempt, attempt);
    if (isLateAttempt(attempt)) this.count(by, 'late', attempt.stamp, attempt, attempt);
  }

  /** `other`: the record before or after the change. What both have in common isn't counted. */
  run(by: number, run: Run, other: Run | null | undefined): void {
    const { runStamp, absence, attempts } = run;
    if (other == null) this.count(by, 'all', runStamp, run);
    if (isOpenRun(run) && (other == null || !isOpenRun(other))) this.count(by, 'open', runStamp, run);
    if (absence !== undefined) this.count(by, noteOf(run).result, wallNsOf(absence.toMs), run);
    for (const attempt of attempts) if (other?.attempts.includes(attempt) !== true) this.attempt(by, attempt);
  }
}

/** Updates the timeline after a batch of commands has changed runs. */
export function updateTimeline(overlay: Overlay): void {
  const changes = new TimelineChanges();
  for (const { key, read, after } of overlay.table('runs').changes()) {
    // Planned runs and those of deleted jobs are not among the runs of a job.
    if (key.startsWith('\0')) continue;
    if (read !== undefined) changes.run(-1, read, after);
    if (after !== null) changes.run(1, after, read);
  }
  for (const { key, read, after } of overlay.table('attempts').changes()) {
    if (key.startsWith('\0')) continue;
    if (read !== undefined) changes.attempt(-1, read);
    if (after !== null) changes.attempt(1, after);
  }
  const timeline = overlay.table('timeline');
  for (const [key, counts] of changes.records) {
    const entries = (timeline.get(key) ?? []).filter((entry) => (counts.get(entry) ?? 0) === 0);
    for (const [entry, count] of counts) if (count > 0) entries.push(entry);
    if (entries.length > 0) timeline.put(key, entries);
    else timeline.delete(key);
  }
}

function readEntry(firstAt: bigint, firstStamp: bigint, text: string): RunEntry {
  const [time = '', offset = '', job = '', attempt, ...node] = text.split(' ');
  const [at, runStamp] = [firstAt + BigInt(time), stamp(firstStamp + BigInt(offset))];
  const attemptId =
    attempt === undefined ? null : attemptIdOf(stamp(runStamp + BigInt(attempt)), nodeName(node.join(' ')));
  return { job: jobName(job), runStamp, attemptId, at, position: `${timeText(at)}${runStamp}${attemptId ?? ''}` };
}

/** Returns the latest entries of a list, newest first. */
export function latestEntries(store: Pick<StoreReads, 'range'>, list: RunList, query: EntryQuery): readonly RunEntry[] {
  const { from = null, to = null, before, limit } = query;
  const [letter, timeBits] = lists[list];
  const keyAt = (at: bigint, suffix: string): Uint8Array =>
    tableKey('timeline', `${letter}${timeText(truncated(at, timeBits))}${suffix}`).slice();
  // Many runs can have the same time. If a record only has a single time, the order of the keys is that of the entries.
  const isExact = timeBits === 0n;
  const last = before?.at ?? to ?? 10n ** 19n - 1n;
  const end = isExact && before !== undefined ? `\0${before.runStamp}\0` : '\x01';
  const entries: RunEntry[] = [];
  let latestAt = -1n;
  store.range({ from: keyAt(from ?? 0n, ''), to: keyAt(last, end), reverse: true }, (key, bytes) => {
    const [firstAt = 0n, firstStamp = 0n] = keyText(key).slice(letter.length).split('\0').map(BigInt);
    if (entries.length >= limit && (isExact || firstAt !== latestAt)) return false;
    latestAt = firstAt;
    for (const text of textList.decode(bytes)) {
      const entry = readEntry(firstAt, firstStamp, text);
      const isBefore = before === undefined ? to === null || entry.at < to : entry.position < before.position;
      if (isBefore && entry.at >= (from ?? 0n)) entries.push(entry);
    }
    return true;
  });
  return entries.sort((a, b) => (a.position > b.position ? -1 : 1)).slice(0, limit);
}

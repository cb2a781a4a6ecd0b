import { joinTail } from '../../common/tail-buffer.ts';
import type { JobName, WallMs } from '../../common/units.ts';
import { attemptIdOf, wallMs } from '../../common/units.ts';
import { timeKey } from '../machine/keys.ts';
import type { Ledger } from '../machine/ledger.ts';
import { outputLimits } from '../outputs/limits.ts';
import type { FinishItem } from '../runs/command-fields.ts';
import type { AttemptRecord } from '../runs/records.ts';
import type { WaitingDueTime } from './records.ts';

/* The table `awaited` is sorted by deadline. Its keys contain no name, so a rename only changes the values. */

const attemptKey = ({ stamp, node }: AttemptRecord, untilMs: WallMs): string =>
  timeKey(untilMs) + attemptIdOf(stamp, node);

const dueTimeKey = (jobId: string, { dueMs, untilMs }: WaitingDueTime): string =>
  `${timeKey(untilMs)}${jobId} ${dueMs}`;

/** Returns the time that a key of the table begins with. */
export const deadlineOfKey = (key: string): WallMs => wallMs(Number(key.slice(0, timeKey(wallMs(0)).length)));

/** Stores an attempt that runs elsewhere. If a user has stopped it, it only waits for the scheduler to end it. */
export function awaitResult(ledger: Ledger, record: AttemptRecord, untilMs: WallMs): void {
  dropDeadline(ledger, record);
  const state = { type: 'awaited', result: 'running', untilMs: record.stop === null ? untilMs : wallMs(0) } as const;
  const { job, scheduledAtMs: dueMs, stamp, node } = record;
  ledger.runs.putAttempt({ ...record, state });
  ledger.overlay
    .table('awaited')
    .put(attemptKey(record, state.untilMs), { job, dueMs, attemptId: attemptIdOf(stamp, node) });
}

export function dropDeadline({ overlay }: Ledger, record: AttemptRecord): void {
  if (record.state.type === 'awaited') overlay.table('awaited').delete(attemptKey(record, record.state.untilMs));
}

export function awaitPing(ledger: Ledger, job: JobName, due: WaitingDueTime): void {
  ledger.overlay.table('awaited').put(dueTimeKey(ledger.idOf(job), due), { job, dueMs: due.dueMs });
}

export function dropPingDeadline(ledger: Ledger, job: JobName, due: WaitingDueTime): void {
  ledger.overlay.table('awaited').delete(dueTimeKey(ledger.idOf(job), due));
}

const joinKey = (jobId: string, atMs: WallMs): string => `${timeKey(atMs)}${jobId} parents`;

/** Stores when a result expires with which a job waits for its other parents. */
export function awaitParents(ledger: Ledger, job: JobName, atMs: WallMs): void {
  ledger.overlay.table('awaited').put(joinKey(ledger.idOf(job), atMs), { job, dueMs: atMs, isJoin: true });
}

export function dropJoinDeadline(ledger: Ledger, job: JobName, atMs: WallMs): void {
  ledger.overlay.table('awaited').delete(joinKey(ledger.idOf(job), atMs));
}

/** Returns an attempt that runs elsewhere with more output. Only the end of a long output is kept. */
export function withMoreOutput(ledger: Ledger, record: AttemptRecord, more: Uint8Array): AttemptRecord {
  const { output, droppedBytes } = outputWith(ledger, record, more);
  const { shortOutput: _, compressedBytes: __, ...rest } = record;
  return ledger.runs.withOutput({ ...rest, outputBytes: output.length, droppedBytes }, output);
}

const NEWLINE = 10;

/** Each piece of output begins on a new line. If the attempt ends with an error line, that becomes the first one. */
export function outputWith(
  { runs }: Ledger,
  record: AttemptRecord,
  added: Uint8Array,
  hasErrorLine = false,
): Pick<FinishItem, 'output' | 'droppedBytes'> {
  const errorBytes = hasErrorLine ? added.indexOf(NEWLINE) + 1 : 0;
  const [error, before, more] = [added.subarray(0, errorBytes), runs.output(record), added.subarray(errorBytes)];
  const needsBreak = more.length > 0 && (before.at(-1) ?? NEWLINE) !== NEWLINE;
  const pieces = [error, before, Uint8Array.from(needsBreak ? [NEWLINE] : []), more];
  const output = joinTail(pieces, outputLimits.outputBytes);
  return {
    output,
    droppedBytes: record.droppedBytes + Math.max(0, before.length + Number(needsBreak) + more.length - output.length),
  };
}

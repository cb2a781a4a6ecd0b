import type { WallMs } from '../../common/units.ts';
import { epoch, type JobName, jobName, nodeName, stamp, wallMs, wallNs } from '../../common/units.ts';
import { decodePlain, type FieldReader, type Plain, PlainCursor } from '../../encoding/msgpack.ts';
import { amount, bytes, count, flag, later, oneOf, record, text, wrong } from '../../encoding/shapes.ts';
import { encodeFields, fields, openFields, type RecordCodec } from '../machine/table-row.ts';
import { resultDetails } from './execution-result.ts';
import { outsideProgress } from './outside-progress.ts';
import {
  absenceFields,
  causes,
  type DueOutcome,
  dueOutcomes,
  type ExecutionRecord,
  execution,
  executionStates,
  type Run,
  rareRunFields,
  stopReason,
} from './records.ts';

const {
  values,
  outputTimes,
  droppedLines,
  measured,
  pod,
  hadNothingToDo,
  ending,
  resultWithinMs: _,
  ...laterDetails
} = resultDetails;

export const executionCodec: RecordCodec<ExecutionRecord> = fields(execution);

/** The fields of an attempt that differ from those of its run, and that not all attempts have. The usual ones come first. */
const attemptTail = record({
  shortOutput: later(bytes),
  measured,
  values,
  outputTimes,
  droppedBytes: later(count(), 0),
  droppedLines,
  late: later(oneOf('success', 'failed'), null),
  stop: later(stopReason, null),
  stoppedBy: later(text()),
  wiped: later(flag, false, false),
  startedAs: later(text<JobName>()),
  pod,
  progress: later(outsideProgress),
  hadNothingToDo,
  ending,
  awaitsUntilMs: later(amount<WallMs>()),
  ...absenceFields,
  ...laterDetails,
});

const runTail = record(rareRunFields);

const plainAttempt = (attempt: ExecutionRecord): Plain => [
  attempt.node,
  attempt.epoch,
  attempt.startedAtNs,
  attempt.finishedAtNs,
  executionStates.indexOf(attempt.outcome),
  attempt.outputBytes,
  attemptTail.write(attempt, ''),
];

export const encodeRun = (run: Run): Uint8Array =>
  encodeFields([
    run.job,
    run.runStamp,
    run.scheduledAtMs,
    causes.indexOf(run.cause),
    run.result === null ? null : dueOutcomes.indexOf(run.result),
    run.endedAtMs,
    run.pending,
    run.succeeded,
    run.failed,
    run.lost,
    runTail.write(run, ''),
    run.attempts.map(plainAttempt),
  ]);

const choice = <Choice>(reader: FieldReader, choices: readonly Choice[]): Choice =>
  choices[reader.number()] ?? wrong('a known position in a list', null);

export function decodeRun(bytes: Uint8Array): Run {
  const reader = openFields(bytes, 'run');
  const attempts: ExecutionRecord[] = [];
  const run: Run = {
    job: jobName(reader.string()),
    runStamp: stamp(reader.bigint()),
    scheduledAtMs: wallMs(reader.number()),
    cause: choice(reader, causes),
    result: reader.nullable((field) => choice(field, dueOutcomes)),
    endedAtMs: wallMs(reader.number()),
    pending: reader.number(),
    succeeded: reader.number(),
    failed: reader.number(),
    lost: reader.number(),
    attempts,
    ...runTail.read(reader.plain(), ''),
  };
  reader.list((field) => attempts.push(readAttempt(field.tuple('attempt'), run)));
  return run;
}

/** The result of a scheduled run that has started and ended, and what it had to wait for. */
export type ScheduledResult = Pick<Run, 'scheduledAtMs' | 'waitedFor'> & { readonly result: DueOutcome };

/** The fields in the tail of a run that say nothing about its outcome, apart from what it has waited for. */
const plainTailFields: ReadonlySet<string> = new Set<keyof Run>(['waitedFor', 'ownFailures', 'more', 'purpose']);

/**
 * Reads only the result of an ordinary scheduled run, which takes a fraction of the time of `decodeRun`. Null for all
 * other runs.
 */
export function peekScheduledResult(bytes: Uint8Array): ScheduledResult | null {
  const cursor = new PlainCursor(bytes);
  cursor.tuple();
  // The version, the job and the stamp.
  cursor.skip(3);
  const scheduledAtMs = wallMs(cursor.number());
  if (causes[cursor.number()] !== 'schedule' || cursor.isNull()) return null;
  const result = dueOutcomes[cursor.number()];
  if (result === undefined) return null;
  // The end and the four counters.
  cursor.skip(5);
  const encodedTail = cursor.encoded();
  if (encodedTail.length === 1) return { scheduledAtMs, result };
  const tail = runTail.read(decodePlain(encodedTail), '');
  if (!Object.keys(tail).every((name) => plainTailFields.has(name))) return null;
  return tail.waitedFor === undefined
    ? { scheduledAtMs, result }
    : { scheduledAtMs, result, waitedFor: tail.waitedFor };
}

const readAttempt = (
  reader: FieldReader,
  { job, runStamp, scheduledAtMs, cause, input, startedBy }: Run,
): ExecutionRecord => ({
  job,
  stamp: runStamp,
  runStamp,
  attempt: 1,
  scheduledAtMs,
  cause,
  node: nodeName(reader.string()),
  epoch: epoch(reader.number()),
  startedAtNs: wallNs(reader.bigint()),
  finishedAtNs: wallNs(reader.bigint()),
  outcome: choice(reader, executionStates),
  outputBytes: reader.number(),
  ...attemptTail.read(reader.plain(), ''),
  ...(input === undefined ? undefined : { input }),
  ...(startedBy === undefined ? undefined : { startedBy }),
});

import {
  type Epoch,
  type ExecutionId,
  epoch,
  type JobName,
  jobName,
  type NodeName,
  nodeName,
  type Stamp,
  stamp,
  type WallMs,
  type WallNs,
  wallMs,
  wallNs,
} from '../../common/units.ts';
import type { FieldReader, Plain } from '../../encoding/msgpack.ts';
import {
  amount,
  bytes,
  count,
  flag,
  later,
  long,
  nullable,
  oneOf,
  record,
  text,
  withFiller,
  wrong,
} from '../../encoding/shapes.ts';
import { encodeFields, fields, openFields, type RecordCodec } from '../machine/table-row.ts';
import { resultDetails } from './execution-result.ts';
import { outsideProgress } from './outside-progress.ts';
import { causes, dueOutcomes, type ExecutionRecord, type Run, rareRunFields, runInput, startedBy } from './records.ts';

const { values, outputTimes, droppedLines, measured, pod, ...laterDetails } = resultDetails;

const executionStates = ['running', 'success', 'failed', 'lost'] as const;

/** An attempt that is stored apart from its run. Backups have this format. */
const execution = record({
  job: text<JobName>(),
  stamp: long<Stamp>(),
  node: text<NodeName>(),
  epoch: amount<Epoch>(),
  runStamp: long<Stamp>(),
  attempt: amount(),
  scheduledAtMs: amount<WallMs>(),
  cause: oneOf(...causes),
  startedAtNs: long<WallNs>(),
  finishedAtNs: long<WallNs>(),
  outcome: oneOf(...executionStates),
  outputBytes: amount(),
  droppedBytes: amount(),
  late: nullable(oneOf('success', 'failed')),
  stop: later(oneOf('request', 'replaced'), null),
  wiped: later(flag, false, false),
  input: later(runInput),
  // Stored records contain these empty values instead of null.
  values: withFiller(values, []),
  outputTimes: withFiller(outputTimes, new Uint8Array(0)),
  droppedLines,
  measured,
  startedBy: later(startedBy),
  stoppedBy: later(text()),
  /** Only in the data of release 0.6: on how many nodes the run has succeeded and failed. */
  nodeCounts: later(record({ succeeded: count(), failed: amount() })),
  startedAs: later(text<JobName>()),
  pod,
  progress: later(outsideProgress),
  repeats: later(text<ExecutionId>()),
  shortOutput: later(bytes),
  ...laterDetails,
});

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
  stop: later(oneOf('request', 'replaced'), null),
  stoppedBy: later(text()),
  wiped: later(flag, false, false),
  startedAs: later(text<JobName>()),
  pod,
  progress: later(outsideProgress),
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

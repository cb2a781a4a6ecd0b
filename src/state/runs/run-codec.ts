import { epoch, type JobName, jobName, nodeName, stamp, wallMs, wallNs } from '../../common/units.ts';
import type { FieldReader, Plain } from '../../encoding/msgpack.ts';
import { flag, later, oneOf, record, text, withFiller } from '../../encoding/shapes.ts';
import { encodeFields, openFields } from '../machine/table-row.ts';
import { resultDetails } from './execution-result.ts';
import { outsideProgress } from './outside-progress.ts';
import {
  causes,
  type ExecutionRecord,
  nodeCounts,
  runInput,
  startedBy,
  type UnplacedWork,
  type WorkWait,
} from './records.ts';

const { values, outputTimes, droppedLines, measured, pod, ...laterDetails } = resultDetails;

/**
 * The last fields of an execution. They are omitted while they have their default values, so that the hash of the state
 * doesn't change.
 */
const executionTail = record({
  stop: later(oneOf('request', 'replaced'), null),
  wiped: later(flag, false, false),
  input: later(runInput),
  // If a later field is set, releases 0.2 and 0.3 can't read null in place of these two.
  values: withFiller(values, []),
  outputTimes: withFiller(outputTimes, new Uint8Array(0)),
  droppedLines,
  measured,
  startedBy: later(startedBy),
  stoppedBy: later(text()),
  nodeCounts: later(nodeCounts),
  startedAs: later(text<JobName>()),
  pod,
  progress: later(outsideProgress),
  ...laterDetails,
});

export const encodeExecution = (execution: ExecutionRecord): Uint8Array =>
  encodeFields([
    execution.job,
    execution.stamp,
    execution.node,
    execution.epoch,
    execution.runStamp,
    execution.attempt,
    execution.scheduledAtMs,
    execution.cause,
    execution.startedAtNs,
    execution.finishedAtNs,
    execution.outcome,
    execution.outputBytes,
    execution.droppedBytes,
    execution.late,
    ...(executionTail.write(execution, '') as readonly Plain[]),
  ]);

export function decodeExecution(bytes: Uint8Array): ExecutionRecord {
  const reader = openFields(bytes, 'execution');
  return {
    job: jobName(reader.string()),
    stamp: stamp(reader.bigint()),
    node: nodeName(reader.string()),
    epoch: epoch(reader.number()),
    runStamp: stamp(reader.bigint()),
    attempt: reader.number(),
    scheduledAtMs: wallMs(reader.number()),
    cause: reader.oneOf(causes),
    startedAtNs: wallNs(reader.bigint()),
    finishedAtNs: wallNs(reader.bigint()),
    outcome: reader.oneOf(['running', 'success', 'failed', 'lost']),
    outputBytes: reader.number(),
    droppedBytes: reader.number(),
    late: reader.nullable((field) => field.oneOf(['success', 'failed'])),
    ...executionTail.read(reader.rest(), ''),
  };
}

export const encodeWork = (work: UnplacedWork): Uint8Array =>
  encodeFields([
    work.stamp,
    work.job,
    work.runStamp,
    work.attempt,
    work.scheduledAtMs,
    work.cause,
    work.reason,
    work.dueAtMs,
    work.node,
    ...(work.waits === null ? [] : [work.waits.for, work.waits.sinceMs]),
  ]);

export function decodeWork(bytes: Uint8Array): UnplacedWork {
  const reader = openFields(bytes, 'work');
  return {
    stamp: stamp(reader.bigint()),
    job: jobName(reader.string()),
    runStamp: stamp(reader.bigint()),
    attempt: reader.number(),
    scheduledAtMs: wallMs(reader.number()),
    cause: reader.oneOf(causes),
    reason: reader.oneOf(['retry', 'child', 'rerun', 'start']),
    dueAtMs: wallMs(reader.number()),
    node: reader.nullable((field) => nodeName(field.string())),
    waits: reader.remaining === 0 ? null : readWait(reader),
  };
}

const readWait = (reader: FieldReader): WorkWait => ({
  for: reader.oneOf(['queue', 'replace', 'job', 'node', 'pool']),
  sinceMs: wallMs(reader.number()),
});

import { assertNever } from '../../../common/assert.ts';
import type { WallMs } from '../../../common/units.ts';
import { epoch, type JobName, jobName, nodeName, stamp, wallMs, wallNs } from '../../../common/units.ts';
import { decodePlain, type FieldReader, type Plain, PlainCursor } from '../../../encoding/msgpack.ts';
import {
  amount,
  bytes,
  count,
  flag,
  later,
  oneOf,
  record,
  type Static,
  text,
  wrong,
} from '../../../encoding/shapes.ts';
import { encodeFields, fields, openFields, type RecordCodec } from '../../machine/table-row.ts';
import { resultDetails } from '../attempts/attempt-result.ts';
import { type AttemptState, firstResultOf, plainStates } from '../attempts/attempt-state.ts';
import { outsideProgress } from '../attempts/outside-progress.ts';
import {
  type AttemptRecord,
  absenceFields,
  attemptStateNames,
  causes,
  type DueOutcome,
  dueOutcomes,
  type Run,
  rareRunFields,
  type StoredState,
  stopReason,
  storedAttempt,
} from '../records.ts';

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

function storedStateOf(state: AttemptState): StoredState {
  switch (state.type) {
    case 'running':
    case 'ended':
      return { outcome: state.result, late: null };
    case 'awaited':
      return { outcome: 'running', late: null, awaitsUntilMs: state.untilMs };
    case 'lost':
      return { outcome: 'lost', late: null, ...runningAtOf(state) };
    case 'reported':
      return { outcome: state.result, late: null, isReported: true };
    case 'corrected':
      return {
        outcome: state.was,
        late: state.result,
        ...runningAtOf(state),
        ...(state.isByApplication && { isReported: true }),
      };
    default:
      return assertNever(state);
  }
}

const runningAtOf = ({ runningAtMs }: Pick<StateTail, 'runningAtMs'>) =>
  runningAtMs === undefined ? {} : { runningAtMs };

/** In the record of a run, `late` is absent instead of null. */
type StateTail = { readonly [Key in Exclude<keyof StoredState, 'outcome'>]?: StoredState[Key] | undefined };

function stateOfStored(outcome: StoredState['outcome'], stored: StateTail): AttemptState {
  const { late, awaitsUntilMs: untilMs, isReported = false, runningAtMs } = stored;
  if (outcome === 'running')
    return untilMs === undefined ? plainStates.running : { type: 'awaited', result: outcome, untilMs };
  if (late != null)
    return { type: 'corrected', result: late, was: outcome, isByApplication: isReported, ...runningAtOf(stored) };
  if (outcome === 'lost') return runningAtMs === undefined ? plainStates.lost : { ...plainStates.lost, runningAtMs };
  return isReported ? { type: 'reported', result: outcome } : plainStates[outcome];
}

function withoutStoredState<Stored extends StateTail>(stored: Stored): Omit<Stored, keyof StateTail> {
  const { late: _late, awaitsUntilMs: _untilMs, isReported: _isReported, runningAtMs: _runningAtMs, ...rest } = stored;
  return rest;
}

/** `stored` may have further fields, which the attempt then has too. */
export const attemptCodecOf = (stored: typeof storedAttempt): RecordCodec<AttemptRecord> =>
  fields({
    write: (attempt, here) => stored.write({ ...attempt, ...storedStateOf(attempt.state) }, here),
    read(plain, here) {
      // Each copy of the fields takes about as long as decoding them.
      const { outcome, late, awaitsUntilMs, isReported, runningAtMs, ...attempt } = stored.read(plain, here);
      return Object.assign(attempt, {
        state: stateOfStored(outcome, { late, awaitsUntilMs, isReported, runningAtMs }),
      });
    },
  });

export const attemptCodec = attemptCodecOf(storedAttempt);

/** The fields of an attempt that differ from those of its run, and that not all attempts have. The usual ones come first. */
const attemptTail = record({
  shortOutput: later(bytes),
  measured,
  values,
  outputTimes,
  droppedBytes: later(count(), 0),
  droppedLines,
  late: later(oneOf('success', 'failed')),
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

/** Most attempts have no field of their state in the tail, and are written and read without a copy. */
const isPlain = (state: AttemptState): boolean => state === plainStates[state.result];

function tailOf(attempt: AttemptRecord): Static<typeof attemptTail> {
  if (isPlain(attempt.state)) return attempt;
  const { late, ...stored } = storedStateOf(attempt.state);
  return { ...attempt, ...stored, ...(late && { late }) };
}

const plainAttempt = (attempt: AttemptRecord): Plain => [
  attempt.node,
  attempt.epoch,
  attempt.startedAtNs,
  attempt.finishedAtNs,
  attemptStateNames.indexOf(firstResultOf(attempt)),
  attempt.outputBytes,
  attemptTail.write(tailOf(attempt), ''),
];

/** `tail` may have further fields, which the run then has too. */
export const runCodecOf = (tail: typeof runTail): RecordCodec<Run> => ({
  encode: (run) => encodeWithTail(tail, run),
  decode: (bytes) => decodeWithTail(tail, bytes),
});

export const { encode: encodeRun, decode: decodeRun } = runCodecOf(runTail);

const encodeWithTail = (tail: typeof runTail, run: Run): Uint8Array =>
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
    tail.write(run, ''),
    run.attempts.map(plainAttempt),
  ]);

const choice = <Choice>(reader: FieldReader, choices: readonly Choice[]): Choice =>
  choices[reader.number()] ?? wrong('a known position in a list', null);

function decodeWithTail(tail: typeof runTail, bytes: Uint8Array): Run {
  const reader = openFields(bytes, 'run');
  const attempts: AttemptRecord[] = [];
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
    ...tail.read(reader.plain(), ''),
  };
  reader.list((field) => attempts.push(readAttempt(field.tuple('attempt'), run)));
  return run;
}

/** Whether an encoded run belongs to this job, and has no attempts in its record. */
export function isBareRunOf(job: JobName, bytes: Uint8Array): boolean {
  const cursor = new PlainCursor(bytes);
  const fieldCount = cursor.tuple();
  // The job follows the version, and the attempts come last.
  cursor.skip(1);
  if (cursor.string() !== job) return false;
  cursor.skip(fieldCount - 3);
  return cursor.isAtEmptyTuple;
}

/** The result of a scheduled run that has started and ended, and what it had to wait for. */
export type ScheduledResult = Pick<Run, 'scheduledAtMs' | 'waitedFor'> & { readonly result: DueOutcome };

/** The fields in the tail of a run that say nothing about its outcome, apart from what it has waited for. */
const plainTailFields: ReadonlySet<string> = new Set<keyof Run>([
  'waitedFor',
  'windowMs',
  'ownFailures',
  'more',
  'purpose',
]);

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
  if (cursor.isAtEmptyTuple) return { scheduledAtMs, result };
  const tail = runTail.read(decodePlain(cursor.encoded()), '');
  if (!Object.keys(tail).every((name) => plainTailFields.has(name))) return null;
  return tail.waitedFor === undefined
    ? { scheduledAtMs, result }
    : { scheduledAtMs, result, waitedFor: tail.waitedFor };
}

function readAttempt(
  reader: FieldReader,
  { job, runStamp, scheduledAtMs, cause, input, startedBy, heldUntilMs }: Run,
): AttemptRecord {
  const node = nodeName(reader.string());
  const nodeEpoch = epoch(reader.number());
  const startedAtNs = wallNs(reader.bigint());
  const finishedAtNs = wallNs(reader.bigint());
  const outcome = choice(reader, attemptStateNames);
  const outputBytes = reader.number();
  const tail = attemptTail.read(reader.plain(), '');
  const state = stateOfStored(outcome, tail);
  return {
    job,
    stamp: runStamp,
    runStamp,
    attempt: 1,
    scheduledAtMs,
    cause,
    node,
    epoch: nodeEpoch,
    startedAtNs,
    finishedAtNs,
    state,
    outputBytes,
    ...(isPlain(state) ? tail : withoutStoredState(tail)),
    ...(input === undefined ? undefined : { input }),
    ...(startedBy === undefined ? undefined : { startedBy }),
    ...(heldUntilMs === undefined ? undefined : { heldUntilMs }),
  };
}

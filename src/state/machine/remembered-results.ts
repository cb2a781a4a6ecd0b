import { assertNever } from '../../common/assert.ts';
import { jobName, stamp } from '../../common/units.ts';
import type { FieldReader, Plain } from '../../encoding/msgpack.ts';
import { plainJobRecord, readJobRecord } from '../jobs/job-codec.ts';
import type { CommandResult, ImportRefusal } from './command-results.ts';
import type { RefusalCode } from './refusals.ts';
import { encodeFields, openFields } from './table-row.ts';

/** The result of a command, stored so that a command that is sent twice is applied only once (guarantee P5). */
export interface RememberedResult {
  readonly epoch: number;
  readonly sequence: number;
  readonly result: CommandResult;
}

export const encodeRemembered = (kept: RememberedResult): Uint8Array =>
  encodeFields([kept.epoch, kept.sequence, plainResult(kept.result)]);

export function decodeRemembered(bytes: Uint8Array): RememberedResult {
  const reader = openFields(bytes, 'remembered');
  return { epoch: reader.number(), sequence: reader.number(), result: readResult(reader.tuple('result')) };
}

function plainResult(result: CommandResult): Plain {
  switch (result.type) {
    case 'done':
      return ['done'];
    case 'job':
      return ['job', plainJobRecord(result.job)];
    case 'launched':
      return ['launched', result.runStamp];
    case 'imported':
      return ['imported', result.refusals.map(({ job, code, message }) => [job, code, message])];
    case 'refused':
      return ['refused', result.code, result.message];
    default:
      return assertNever(result);
  }
}

/** A newer release may have stored an error code that this release doesn't know. */
const readCode = (reader: FieldReader): RefusalCode => reader.string() as RefusalCode;

function readRefusal(field: FieldReader): ImportRefusal {
  const reader = field.tuple('refusal');
  return { job: jobName(reader.string()), code: readCode(reader), message: reader.string() };
}

function readResult(reader: FieldReader): CommandResult {
  const type = reader.oneOf(['done', 'job', 'launched', 'refused', 'imported']);
  switch (type) {
    case 'done':
      return { type };
    case 'job':
      return { type, job: readJobRecord(reader.tuple('job')) };
    case 'launched':
      // Earlier releases stored the job's record in front of the stamp. It isn't needed, so it is skipped.
      if (reader.remaining > 1) reader.tuple('job');
      return { type, runStamp: stamp(reader.bigint()) };
    case 'imported':
      return { type, refusals: reader.list(readRefusal) };
    case 'refused':
      return { type, code: readCode(reader), message: reader.string() };
    default:
      return assertNever(type);
  }
}

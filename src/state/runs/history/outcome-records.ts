import { wallMs } from '../../../common/units.ts';
import { DecodeError, decodePlain, encodeStored, FieldReader, type Plain } from '../../../encoding/msgpack.ts';
import { count, record, text } from '../../../encoding/shapes.ts';
import { pastSchedule } from '../../schedules/past-schedules.ts';
import { type OutcomeRange, outcomeKinds } from './outcome-ranges.ts';

/** A part of the stored outcomes of a job's due times. */
export interface OutcomeRecord {
  /** Sequence number of the record. Each job has a separate sequence. */
  readonly ordinal: number;
  readonly ranges: readonly OutcomeRange[];
}

/** How far the removal of expired records has progressed. */
export const outcomeCleanup = record({
  /** When the last step took place, in minutes since 1970. */
  minute: count(),
  /** Key of the next record to check. */
  nextKey: text(),
});

/** Version of these records. It is the first field of each record. */
const VERSION = 1;

/**
 * Encodes all ranges in one flat list. The last due time is stored relative to the first, which takes less space. The
 * last field of a range is its schedule, or whether its due times are evenly spaced.
 */
export function encodeOutcomes({ ordinal, ranges }: OutcomeRecord): Uint8Array {
  const fields: Plain[] = [VERSION, ordinal];
  for (const { kind, reason, firstMs, lastMs, count, isEven, schedule } of ranges) {
    const spacing = schedule === undefined ? isEven : pastSchedule.write(schedule, '');
    fields.push(outcomeKinds.indexOf(kind), reason, firstMs, lastMs - firstMs, count, spacing);
  }
  return encodeStored(fields);
}

export function decodeOutcomes(bytes: Uint8Array): OutcomeRecord {
  const reader = new FieldReader(decodePlain(bytes), 'outcomes');
  const version = reader.number();
  if (version !== VERSION) throw new DecodeError(`outcomes: record version ${version} isn't supported by this release`);
  const ordinal = reader.number();
  const ranges: OutcomeRange[] = [];
  while (reader.remaining > 0) ranges.push(readRange(reader));
  return { ordinal, ranges };
}

function readRange(reader: FieldReader): OutcomeRange {
  const kind = outcomeKinds[reader.number()];
  if (kind === undefined) throw new DecodeError('outcomes: unknown kind of outcome');
  const reason = reader.string();
  const firstMs = wallMs(reader.number());
  const lastMs = wallMs(firstMs + reader.number());
  const count = reader.number();
  const spacing = reader.plain();
  // Lists all fields, because reading objects that were created with object spread takes twenty times as long.
  if (typeof spacing === 'boolean') return { kind, reason, firstMs, lastMs, count, isEven: spacing };
  return { kind, reason, firstMs, lastMs, count, isEven: false, schedule: pastSchedule.read(spacing, '') };
}

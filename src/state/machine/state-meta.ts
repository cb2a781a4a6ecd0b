import { logIndex, type Stamp, stamp, wallMs } from '../../common/units.ts';
import { type FieldReader, type Plain, plainNullable, plainPairs } from '../../encoding/msgpack.ts';
import type { Rollback } from '../runs/records.ts';
import { type DefaultTimezone, type UntaggedRule, untaggedRules } from '../settings/records.ts';
import { encodeFields, openFields } from './table-row.ts';

/** Counters and settings of the whole state. They are updated in the same transaction as the records. */
export interface StateMeta {
  /** The last stamp that was used. Stamps are unique across all jobs and only increase. */
  readonly lastStamp: Stamp;
  readonly jobCount: number;
  /**
   * Number of jobs per status. The key '' counts jobs that never finished, and `other` those with a non-standard status
   * that a client has set.
   */
  readonly statusCounts: Readonly<Record<string, number>>;
  /**
   * Where jobs without `tags` run. Null if nobody has changed this since the cluster was created, so that the initial
   * value still applies.
   */
  readonly untagged: UntaggedRule | null;
  /** The latest rollback, or null if there was none. */
  readonly rollback: Rollback | null;
  /** Number of jobs that use `after`. */
  readonly followers: number;
  /** The default time zone. Null until the first leader has set it. */
  readonly timezone: DefaultTimezone | null;
  /**
   * 0 for a state that results from the log alone. A conversion chooses a random number, because states that were
   * converted at different entries differ. Null while the state has the format of an earlier release.
   */
  readonly origin: number | null;
}

/**
 * The initial `lastStamp`. All stamps are greater, so they have 19 digits and their keys sort correctly, even if the
 * clock is decades behind.
 */
const BEFORE_STAMPS = stamp(10n ** 18n - 1n);

export const EMPTY_META: StateMeta = {
  lastStamp: BEFORE_STAMPS,
  jobCount: 0,
  statusCounts: {},
  untagged: null,
  rollback: null,
  followers: 0,
  timezone: null,
  origin: 0,
};

export const encodeMeta = (meta: StateMeta): Uint8Array =>
  encodeFields([
    meta.lastStamp,
    meta.jobCount,
    plainPairs(meta.statusCounts, (count) => count),
    ...withoutUnset([
      meta.untagged,
      plainRollback(meta.rollback),
      meta.followers === 0 ? null : meta.followers,
      plainNullable(meta.timezone, ({ name, isChosen, sinceMs, index }) => [name, isChosen, sinceMs, index]),
      meta.origin,
    ]),
  ]);

/** Removes null values from the end of the list. */
function withoutUnset(fields: Plain[]): Plain[] {
  while (fields.length > 0 && fields.at(-1) === null) fields.pop();
  return fields;
}

const plainRollback = (rollback: Rollback | null): Plain =>
  rollback === null ? null : [rollback.untilMs, rollback.stamp];

const readRollback = (reader: FieldReader): Rollback => ({
  untilMs: wallMs(reader.number()),
  stamp: stamp(reader.bigint()),
});

const readTimezone = (reader: FieldReader): DefaultTimezone => ({
  name: reader.string(),
  isChosen: reader.boolean(),
  sinceMs: wallMs(reader.number()),
  index: logIndex(reader.number()),
});

export function decodeMeta(bytes: Uint8Array): StateMeta {
  const reader = openFields(bytes, 'meta');
  return {
    lastStamp: stamp(reader.bigint()),
    jobCount: reader.number(),
    statusCounts: reader.numberMap(),
    untagged: reader.remaining === 0 ? null : reader.nullable((rule) => rule.oneOf(untaggedRules)),
    rollback: reader.remaining === 0 ? null : reader.nullable((field) => readRollback(field.tuple('rollback'))),
    followers: reader.remaining === 0 ? 0 : (reader.nullable((count) => count.number()) ?? 0),
    timezone: reader.remaining === 0 ? null : reader.nullable((field) => readTimezone(field.tuple('timezone'))),
    origin: reader.remaining === 0 ? null : reader.number(),
  };
}

import type { JobName, NodeName, Stamp, WallMs, WallNs } from '../../common/units.ts';
import type { Static } from '../../encoding/shapes.ts';
import {
  amount,
  bytes,
  flag,
  later,
  listOf,
  long,
  oneOf,
  record,
  sortedStringMap,
  text,
} from '../../encoding/shapes.ts';
import { report } from './records.ts';

const nowNs = long<WallNs>();

export const setJobUrlFields = record({ job: text<JobName>(), secret: text(), replaces: flag });
export type SetJobUrl = Static<typeof setJobUrlFields>;

/** `rid` pairs a start with its end. The outcome of the report only counts if the signal is `end`. */
export const pingFields = record({ nowNs, secret: text(), signal: oneOf('start', 'log', 'end'), rid: text(), report });
export type Ping = Static<typeof pingFields>;

export const resultFields = record({
  nowNs,
  job: text<JobName>(),
  stamp: long<Stamp>(),
  node: text<NodeName>(),
  report,
});
export type LateResult = Static<typeof resultFields>;

/** `keys`: see `Delivery`. */
export const deliverFields = record({
  nowNs,
  secret: text(),
  params: sortedStringMap,
  keys: listOf(text()),
  body: bytes,
});
export type Deliver = Static<typeof deliverFields>;

export const expireFields = record({
  nowNs,
  /** The deadlines up to this time have passed. It is earlier than `nowNs` while the clock may be wrong. */
  reachedMs: amount<WallMs>(),
  /** Set if the cluster had no leader for a while before this time. */
  outageEndMs: later(amount<WallMs>()),
});
export type Expire = Static<typeof expireFields>;

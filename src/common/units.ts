declare const brand: unique symbol;
type Brand<Base, Name extends string> = Base & { readonly [brand]: Name };

/** Milliseconds of a monotonic clock, for durations and deadlines. Values of different processes can't be compared. */
export type MonoMs = Brand<number, 'MonoMs'>;
/** Unix time in milliseconds. Determines which jobs are due. */
export type WallMs = Brand<number, 'WallMs'>;
/** Unix time in nanoseconds, as in Dkron's JSON. A JavaScript number can't represent it exactly. */
export type WallNs = Brand<bigint, 'WallNs'>;
/** Position in the replicated log. The first entry has index 1; 0 means "none". */
export type LogIndex = Brand<number, 'LogIndex'>;
/** Raft term; 0 means "none yet". */
export type Term = Brand<number, 'Term'>;
/** The epoch of a node: the number of times that it has started. */
export type Epoch = Brand<number, 'Epoch'>;
/** Name of a node (`--node-name`). */
export type NodeName = Brand<string, 'NodeName'>;
/** Name of a job, which identifies it. */
export type JobName = Brand<string, 'JobName'>;
/** Unique id of an attempt in Dkron's format: `<stamp>-<node>`. */
export type AttemptId = Brand<string, 'AttemptId'>;
/** Unique id of a run: a 19-digit integer, which Dkron calls `group`. */
export type Stamp = Brand<bigint, 'Stamp'>;

export const monoMs = (value: number): MonoMs => value as MonoMs;
export const wallMs = (value: number): WallMs => value as WallMs;
export const wallNs = (value: bigint): WallNs => value as WallNs;
export const logIndex = (value: number): LogIndex => value as LogIndex;
export const term = (value: number): Term => value as Term;
export const epoch = (value: number): Epoch => value as Epoch;
export const nodeName = (value: string): NodeName => value as NodeName;
export const jobName = (value: string): JobName => value as JobName;
export const stamp = (value: bigint): Stamp => value as Stamp;

/**
 * Converts a stamp to a short text. Clients that read numbers as 64-bit floats would round the stamp itself, which has 19
 * digits.
 */
export const idOfStamp = (of: Stamp): string => of.toString(ID_RADIX);

const ID_RADIX = 36;

/** Reverses `idOfStamp`. Null if the text can't be such an ID. */
export function stampOfText(id: string): Stamp | null {
  if (!/^[0-9a-z]{1,12}$/.test(id)) return null;
  const digits = [...id].map((digit) => BigInt(Number.parseInt(digit, ID_RADIX)));
  return stamp(digits.reduce((sum, digit) => sum * BigInt(ID_RADIX) + digit, 0n));
}

/** Builds an attempt id in Dkron's format: `<stamp>-<node>`. */
export const attemptIdOf = (at: Stamp, node: NodeName): AttemptId => `${at}-${node}` as AttemptId;
/** Returns the stamp in an attempt id, which is the unique number before the node's name. */
export const stampOf = (id: AttemptId): Stamp => stamp(BigInt(id.slice(0, id.indexOf('-'))));
export const nodeOf = (id: AttemptId): NodeName => nodeName(id.slice(id.indexOf('-') + 1));

/** Converts nanoseconds to milliseconds, rounded down. */
export const wallMsOf = (at: WallNs): WallMs => wallMs(Number(at / 1_000_000n));
export const wallNsOf = (at: WallMs): WallNs => wallNs(BigInt(Math.trunc(at)) * 1_000_000n);

export const startOfMinute = (atMs: number): WallMs => wallMs(Math.floor(atMs / 60_000) * 60_000);

/**
 * A point in time with nanoseconds in the years 1 to 9999, for times in job definitions (`starts_at`, `next`).
 * `seconds` is the Unix time and may be negative; `nanos` is between 0 and 999,999,999.
 */
export type Instant = readonly [seconds: number, nanos: number];

/** 0001-01-01T00:00:00Z, Go's zero time. Dkron uses it for "never" in fields that can't be null. */
export const ZERO_INSTANT: Instant = [-62_135_596_800, 0];
/** 1970-01-01T00:00:00Z. Dkron shows this as `next` for child jobs without a schedule. */
export const EPOCH_INSTANT: Instant = [0, 0];

export function compareInstants(a: Instant, b: Instant): number {
  return a[0] === b[0] ? a[1] - b[1] : a[0] - b[0];
}

export function instantOfNs(at: WallNs): Instant {
  const nanos = ((at % 1_000_000_000n) + 1_000_000_000n) % 1_000_000_000n;
  return [Number((at - nanos) / 1_000_000_000n), Number(nanos)];
}

export function instantOfMs(at: WallMs): Instant {
  const seconds = Math.floor(at / 1000);
  return [seconds, (at - seconds * 1000) * 1_000_000];
}

/** Converts to milliseconds, rounded up, so that nothing starts before the given time. */
export function wallMsOfInstant(at: Instant): WallMs {
  return wallMs(at[0] * 1000 + Math.ceil(at[1] / 1_000_000));
}

/** The current time of the wall clock and of the monotonic clock, read together. */
export interface Now {
  readonly wallNs: WallNs;
  readonly monoMs: MonoMs;
}

/** Returns the earliest deadline, or null if there is none. */
export function earliestOf(deadlines: readonly (MonoMs | null)[]): MonoMs | null {
  let next = Number.POSITIVE_INFINITY;
  for (const deadline of deadlines) if (deadline !== null) next = Math.min(next, deadline);
  return next === Number.POSITIVE_INFINITY ? null : monoMs(next);
}

export const msUntil = (atMs: WallMs, nowNs: WallNs): number => Number(wallNsOf(atMs) - nowNs) / 1e6;

export const laterStamp = (a: Stamp, b: Stamp): Stamp => stamp(a + (b > a ? b - a : 0n));

/** Returns the later of two times, either of which may be missing. */
export function laterInstant(a: Instant | null, b: Instant | null): Instant | null {
  if (a === null || b === null) return a ?? b;
  return compareInstants(a, b) >= 0 ? a : b;
}

/** Periodic checks that are due at these times wake up their thread together. */
export const nextMultiple = (nowMs: MonoMs, intervalMs: number): MonoMs =>
  monoMs((Math.floor(nowMs / intervalMs) + 1) * intervalMs);

import { type JobName, type Stamp, type WallMs, wallMs } from '../../../common/units.ts';
import { crc32c } from '../../../encoding/crc32c.ts';
import type { Overlay } from '../../machine/overlay.ts';
import { runLimits } from '../limits.ts';
import type { RunInput } from '../records.ts';

export const limits = {
  /** Maximum number of stored `Idempotency-Key` headers. The oldest are removed first. */
  runKeys: 100_000,
} as const;

/**
 * Number of expired keys that are removed when a new one is stored. It is more than one, so that expired keys can't
 * accumulate.
 */
const EXPIRED_PER_KEY = 4;

/** Whether a client may use this text as an `Idempotency-Key`. */
export const isRunKey = (key: string): boolean => /^[\x20-\x7e]{1,255}$/.test(key);

export const reusedKeyMessage = 'this Idempotency-Key belongs to a run with other parameters';

const keyOf = (job: JobName, key: string): string => `${job}\0${key}`;
const orderKey = (ordinal: number): string => String(ordinal).padStart(16, '0');

const inputChecksum = (input: RunInput | undefined): number => {
  const { params = {}, command, env, node } = input ?? {};
  const sorted = Object.entries(params).sort(([a], [b]) => (a < b ? -1 : 1));
  return crc32c(new TextEncoder().encode(JSON.stringify([sorted, command, env, node])));
};

/**
 * Returns the run that was started with this key, or null if there is none. Returns `reused` if that run had different
 * input.
 */
export function findRunOfKey(
  overlay: Overlay,
  job: JobName,
  key: string,
  input: RunInput | undefined,
  nowMs: WallMs,
): Stamp | 'reused' | null {
  const known = overlay.table('runKeys').get(keyOf(job, key));
  if (known === undefined || isExpired(known.atMs, nowMs)) return null;
  return known.input === inputChecksum(input) ? known.runStamp : 'reused';
}

const isExpired = (atMs: WallMs, nowMs: WallMs): boolean => nowMs - atMs >= runLimits.runKeyMs;

/** Stores the key of a new run, and removes some that have expired. */
export function storeRunKey(
  overlay: Overlay,
  job: JobName,
  key: string,
  run: { readonly runStamp: Stamp; readonly input: RunInput | undefined; readonly nowMs: WallMs },
): void {
  const keys = overlay.table('runKeys');
  const order = overlay.table('runKeyOrder');
  const atMs = wallMs(Math.trunc(run.nowMs));
  let { first, next } = overlay.single('runKeys') ?? { first: 0, next: 0 };
  keys.put(keyOf(job, key), { runStamp: run.runStamp, atMs, ordinal: next, input: inputChecksum(run.input) });
  order.put(orderKey(next), { key: keyOf(job, key), atMs });
  next += 1;
  for (let removed = 0; removed < EXPIRED_PER_KEY; removed += 1) {
    const oldest = order.get(orderKey(first));
    if (oldest === undefined || (!isExpired(oldest.atMs, atMs) && next - first <= limits.runKeys)) break;
    // If a client has used the same key again since then, the key belongs to a newer entry and must not be deleted yet.
    if (keys.get(oldest.key)?.ordinal === first) keys.delete(oldest.key);
    order.delete(orderKey(first));
    first += 1;
  }
  overlay.setSingle('runKeys', { first, next });
}

/** Called when a job is renamed. */
export function moveRunKeys(overlay: Overlay, from: JobName, to: JobName): void {
  const keys = overlay.table('runKeys');
  const order = overlay.table('runKeyOrder');
  keys.visit(`${from}\0`, (key, run) => {
    const moved = keyOf(to, key.slice(from.length + 1));
    keys.delete(key);
    keys.put(moved, run);
    order.put(orderKey(run.ordinal), { key: moved, atMs: run.atMs });
    return true;
  });
}

/**
 * Removes the idempotency keys of a deleted job. Otherwise, a request to run a new job with the same name could return
 * a run of the deleted job.
 */
export function forgetRunKeys(overlay: Overlay, job: JobName): void {
  const keys = overlay.table('runKeys');
  const found: string[] = [];
  keys.visit(`${job}\0`, (key) => found.push(key) > 0);
  for (const key of found) keys.delete(key);
}

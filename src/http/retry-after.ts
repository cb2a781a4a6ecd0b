/**
 * Converts the value of a `Retry-After` header, which is a number of seconds or a date, to a delay in milliseconds.
 * Null if it is invalid or requests no delay, so that the normal pauses between retries apply.
 */
export function retryAfterMs(value: string, nowMs: number): number | null {
  const atMs = /^[A-Z][a-z]+,? /.test(value) ? Date.parse(value) : Number.NaN;
  const delayMs = /^[0-9]+(?:\.[0-9]+)?$/.test(value) ? Math.ceil(Number(value) * 1_000) : atMs - nowMs;
  return delayMs > 0 ? Math.min(delayMs, Number.MAX_SAFE_INTEGER) : null;
}

const LONGEST_RETRY_DELAY_MS = 3_600_000;

/** Returns for how long an application has asked a job not to repeat its call. Null if it hasn't. */
export function requestedRetryDelayMs(
  { status, retryAfter }: { readonly status: number; readonly retryAfter: string },
  nowMs: number,
): number | null {
  const delayMs = status === 429 || status === 503 ? retryAfterMs(retryAfter, nowMs) : null;
  return delayMs === null ? null : Math.min(delayMs, LONGEST_RETRY_DELAY_MS);
}

const limits = {
  /** Longest delay that an application can request for a retry, in ms. */
  longestRetryDelayMs: 3_600_000,
  /** Delay after the status 429 if the response names none, in ms. An immediate retry would be refused again. */
  unnamedRetryDelayMs: 5_000,
} as const;

/** The obsolete format of C's `asctime` names no time zone, but RFC 9110 defines it as UTC. */
const asctime = /^[A-Z][a-z]{2} [A-Z][a-z]{2} +\d{1,2} \d\d:\d\d:\d\d \d{4}$/;

function dateMsOf(text: string): number {
  if (asctime.test(text)) return Date.parse(`${text} GMT`);
  return /^[A-Z][a-z]+,? /.test(text) ? Date.parse(text) : Number.NaN;
}

/**
 * Converts the value of a `Retry-After` header, which is a number of seconds or a date, to a delay in milliseconds.
 * Null if it is invalid or requests no delay, so that the normal pauses between retries apply.
 */
export function retryAfterMs(value: string, nowMs: number): number | null {
  const text = value.trim();
  const delayMs = /^[0-9]+(?:\.[0-9]+)?$/.test(text) ? Math.ceil(Number(text) * 1_000) : dateMsOf(text) - nowMs;
  return delayMs > 0 ? Math.min(delayMs, Number.MAX_SAFE_INTEGER) : null;
}

/** Returns for how long an application has asked a job not to repeat its failed call. Null if it hasn't. */
export function requestedRetryDelayMs(
  { status, retryAfter }: { readonly status: number; readonly retryAfter: string },
  nowMs: number,
): number | null {
  const delayMs = retryAfterMs(retryAfter, nowMs);
  if (delayMs !== null) return Math.min(delayMs, limits.longestRetryDelayMs);
  return status === 429 ? limits.unnamedRetryDelayMs : null;
}

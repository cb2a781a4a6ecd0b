const DAY_MS = 86_400_000;
const NOTICE_MS = 30 * DAY_MS;
/** What was made for at most a week is meant to expire. The client's clock may differ a little. */
const SHORT_LIFE_MS = 7 * DAY_MS + 2 * 3_600_000;

export interface Lifetime {
  readonly validFromMs: number;
  readonly expiresAtMs: number;
}

/** Whether people must hear of an end: 30 days ahead, or in the last tenth of a shorter life. */
export const isNearEnd = ({ validFromMs, expiresAtMs }: Lifetime, nowMs: number): boolean =>
  nowMs >= expiresAtMs - Math.min(NOTICE_MS, (expiresAtMs - validFromMs) / 10);

export const isShortLived = ({ validFromMs, expiresAtMs }: Lifetime): boolean =>
  expiresAtMs - validFromMs <= SHORT_LIFE_MS;

export const endDateOf = ({ expiresAtMs }: Lifetime): string =>
  new Date(expiresAtMs).toISOString().slice(0, 'yyyy-mm-dd'.length);

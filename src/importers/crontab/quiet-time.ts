/**
 * Returns how long to wait until a line can move from cron to Carillon or back. Cron reads the crontabs and starts its
 * jobs at the start of a minute, so nothing should change shortly before or after that.
 */
export function quietPauseMs(nowMs: number): number {
  const second = Math.floor(nowMs / 1000) % 60;
  return 1000 * (second < 3 ? 3 - second : second > 50 ? 63 - second : 0);
}

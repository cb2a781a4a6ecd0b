import { formatDuration } from '../schedules/local-time.ts';

/** Says how far pings are from their due times. This is usually the difference between two time zones. */
export function describeOffset(offsetMs: number): string {
  const [distanceMs, hourMs] = [Math.abs(offsetMs), 3_600_000];
  const hours = Math.round(distanceMs / hourMs);
  const isWhole = hours > 0 && Math.abs(distanceMs - hours * hourMs) <= hourMs / 6;
  const distance = isWhole ? `${hours} ${hours === 1 ? 'hour' : 'hours'}` : formatDuration(distanceMs);
  const advice = isWhole ? ': check the time zones' : '';
  return `pings arrive ${distance} ${offsetMs < 0 ? 'before' : 'after'} the due time${advice}`;
}

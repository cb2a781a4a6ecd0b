import { parseGoDuration } from '../../../src/encoding/go-text.ts';

/**
 * Returns the minimum time between two messages about the same problem. Infinite if `notify.repeat` contains no
 * duration.
 */
export const repeatMsOf = (repeat: string | null | undefined): number =>
  millisecondsOf(repeat) ?? Number.POSITIVE_INFINITY;

export function millisecondsOf(text: string | null | undefined): number | null {
  const parsed = parseGoDuration(text ?? '');
  return parsed.ok ? Number(parsed.nanoseconds / 1_000_000n) : null;
}

import { goDurationMs } from '../../../src/encoding/go-text.ts';

/**
 * Returns the minimum time between two messages about the same problem. Infinite if `notify.repeat` contains no
 * duration.
 */
export const repeatMsOf = (repeat: string | null | undefined): number =>
  millisecondsOf(repeat) ?? Number.POSITIVE_INFINITY;

export const millisecondsOf = (text: string | null | undefined): number | null => goDurationMs(text ?? '');

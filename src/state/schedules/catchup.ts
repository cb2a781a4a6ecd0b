import { limits } from '../../common/limits.ts';
import { goDurationMs } from '../../encoding/go-text.ts';
import type { CatchupPolicy } from '../jobs/records.ts';

/** Which missed due times of a job may still be launched: the latest `cap` of those in the last `windowMs`. */
export interface LateLaunches {
  readonly windowMs: number;
  readonly cap: number;
}

export function lateLaunches(catchup: CatchupPolicy | null): LateLaunches {
  if (catchup === null) return { windowMs: limits.catchupWindowMs, cap: limits.catchupCap };
  const cap = Math.min(Math.max(1, catchup.cap), limits.maxCatchupCap);
  if (catchup.policy === 'skip') return { windowMs: limits.punctualMs, cap };
  const windowMs = Math.max(goDurationMs(catchup.window) ?? limits.catchupWindowMs, limits.punctualMs);
  return catchup.policy === 'once' ? { windowMs, cap: 1 } : { windowMs, cap };
}

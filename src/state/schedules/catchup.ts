import { goDurationMs } from '../../encoding/go-text.ts';
import type { CatchupPolicy } from '../jobs/records.ts';
import { because, type Reason } from '../runs/reasons.ts';
import { scheduleLimits } from './limits.ts';

/** Which missed due times of a job may still be launched: the latest `cap` of those in the last `windowMs`. */
export interface LateLaunches {
  readonly windowMs: number;
  readonly cap: number;
}

export function lateLaunches(catchup: CatchupPolicy | null): LateLaunches {
  if (catchup === null) return { windowMs: scheduleLimits.catchupWindowMs, cap: scheduleLimits.catchupCap };
  const cap = Math.min(Math.max(1, catchup.cap), scheduleLimits.maxCatchupCap);
  if (catchup.policy === 'skip') return { windowMs: scheduleLimits.punctualMs, cap };
  const windowMs = Math.max(goDurationMs(catchup.window) ?? scheduleLimits.catchupWindowMs, scheduleLimits.punctualMs);
  return catchup.policy === 'once' ? { windowMs, cap: 1 } : { windowMs, cap };
}

/** Returns why due times were missed that this policy doesn't launch any more. */
export function missedReason(catchup: CatchupPolicy | null): Reason {
  const { policy, window, cap } = catchup ?? { policy: 'all', window: '60s', cap: scheduleLimits.catchupCap };
  return because('not_in_time', ...[policy, window, cap].slice(0, { skip: 1, once: 2, all: 3 }[policy]));
}

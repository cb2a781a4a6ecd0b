import type { OriginType } from '../entrance/requests.ts';
import { planKeyOf } from '../launch/purposes.ts';
import type { Run } from '../records.ts';

/** What the time and the state of its job mean for a run. */
interface TimeRules {
  /** Whether a disabled job, or one that failures have paused, keeps the run from starting. Requests have their own check. */
  readonly needsActiveJob: boolean;
  /** The time that must be between `starts_at` and `expires_at`. */
  readonly period: 'due_time' | 'arrival' | 'ignored';
  /** `if_held`: only a pause with `hold_planned`. */
  readonly pause: 'applies' | 'if_held' | 'ignored';
  /** `first_opening`: the run is missed if that opening ends before it begins. `any_opening`: it then waits for the next. */
  readonly hours: 'first_opening' | 'any_opening' | 'ignored';
}

/** A new origin doesn't compile until each rule is decided for it. */
export const timeRules: Readonly<Record<OriginType, TimeRules>> = {
  schedule: { needsActiveJob: true, period: 'due_time', pause: 'applies', hours: 'first_opening' },
  past_due_times: { needsActiveJob: false, period: 'ignored', pause: 'applies', hours: 'ignored' },
  parents: { needsActiveJob: true, period: 'arrival', pause: 'applies', hours: 'any_opening' },
  end_of_pause: { needsActiveJob: true, period: 'arrival', pause: 'ignored', hours: 'any_opening' },
  delivery: { needsActiveJob: true, period: 'arrival', pause: 'applies', hours: 'any_opening' },
  // A delivery that has waited was accepted when it arrived.
  held_delivery: { needsActiveJob: true, period: 'due_time', pause: 'applies', hours: 'any_opening' },
  manual: { needsActiveJob: false, period: 'ignored', pause: 'ignored', hours: 'first_opening' },
  bulk_change: { needsActiveJob: false, period: 'ignored', pause: 'ignored', hours: 'first_opening' },
  plan: { needsActiveJob: false, period: 'ignored', pause: 'if_held', hours: 'any_opening' },
  rerun: { needsActiveJob: false, period: 'ignored', pause: 'ignored', hours: 'any_opening' },
  absent_parts: { needsActiveJob: false, period: 'ignored', pause: 'ignored', hours: 'first_opening' },
  done: { needsActiveJob: false, period: 'ignored', pause: 'ignored', hours: 'ignored' },
  ping: { needsActiveJob: false, period: 'ignored', pause: 'ignored', hours: 'ignored' },
  silence: { needsActiveJob: false, period: 'ignored', pause: 'applies', hours: 'ignored' },
};

const originTypes = Object.keys(timeRules) as readonly OriginType[];

export const originsWith = (isMeant: (rules: TimeRules) => boolean): readonly OriginType[] =>
  originTypes.filter((origin) => isMeant(timeRules[origin]));

/** Returns the origin whose rules apply to the attempts of an open run. */
export function originOfRun(run: Run): OriginType {
  if (planKeyOf(run) !== undefined) return 'plan';
  if (run.cause !== 'manual') return run.cause === 'schedule' ? 'schedule' : 'parents';
  switch (run.startedBy?.how) {
    case 'webhook':
      return 'delivery';
    case 'pause':
      return 'end_of_pause';
    case 'rerun':
    case 'backfill':
    case 'failed_nodes':
      return 'rerun';
    default:
      return 'manual';
  }
}

import type { OriginType, StartRequest } from '../entrance/requests.ts';
import { planKeyOf } from '../launch/purposes.ts';
import type { Run, StoredOrigin } from '../records.ts';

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

/** Returns what the record of a new run says about its origin. */
export function storedOriginOf({ origin, run }: StartRequest): StoredOrigin | undefined {
  switch (origin.type) {
    case 'parents':
    case 'end_of_pause':
    case 'delivery':
      return origin.type;
    case 'held_delivery':
      return 'delivery';
    case 'manual':
    case 'bulk_change':
      return run.series === undefined ? 'manual' : 'rerun';
    case 'rerun':
      // The manual run of an instance is a step of a rerun.
      return origin.kind === 'nodes' ? 'manual' : 'rerun';
    case 'absent_parts':
      return 'rerun';
    default:
      return undefined;
  }
}

/** Returns the origin whose rules apply to the attempts of an open run. */
export const originOfRun = (run: Run): OriginType =>
  planKeyOf(run) === undefined ? (run.origin ?? 'schedule') : 'plan';

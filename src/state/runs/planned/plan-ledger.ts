import type { JobName } from '../../../common/units.ts';
import type { Overlay, OverlayTable } from '../../machine/overlay.ts';
import type { Run, WorkRef } from '../records.ts';
import {
  countKey,
  entriesOfPlan,
  expiryKeyOf,
  minuteKey,
  parseListKey,
  parseMinute,
  planKey,
  sleepersKey,
} from './plan-keys.ts';
import { isEndedState, type KeyState, type PlanEvent, planTransitions } from './plan-state.ts';
import { hasBegun, type Plan, type PlannedRecord, usualStateOf } from './planned-record.ts';

/** These events give a run another end, or take it back. The others leave the time at which its expiry is checked. */
const redatingEvents: ReadonlySet<PlanEvent> = new Set(['plan', 'succeed', 'fail', 'cancel']);

export const refusedEventError = 'the state of a planned run has refused a change: report this as a bug';

export type RefusedPlanEvent = Readonly<{ job: JobName; key: string; state: KeyState; event: PlanEvent }>;

/** Writes planned runs and their indexes. The time that a change takes doesn't depend on their number. */
export class PlanLedger {
  /** The keys whose runs or entries in the list of work that is not done have changed in the current command. */
  readonly unreviewed = new Map<string, { readonly job: JobName; readonly id: string; readonly work: WorkRef }>();

  /** The events that states have refused although their callers relied on them. They are bugs, and the shell logs them. */
  readonly #refusals: RefusedPlanEvent[] = [];

  /** Whether the current command does a step of the sweeps. */
  isSweeping = false;
  /** No key expires before this time, so that most commands needn't search for one. It isn't stored. */
  firstExpiryMs = 0;
  readonly #runs: OverlayTable<Run>;
  readonly #index: OverlayTable<string>;

  constructor(overlay: Overlay) {
    this.#runs = overlay.table('runs');
    this.#index = overlay.table('planIndex', () => false);
  }

  /**
   * The one writer of planned runs. Gives a key the state that follows from the event, and `run` as its record. If that is
   * among the runs of its job, the caller stores it. A caller that expects a refusal must ask `acceptsEvent` first.
   */
  change(before: Plan | undefined, event: PlanEvent, run: PlannedRecord, home: Plan['home'] = 'own'): void {
    const known = before?.state ?? 'unknown';
    const state = planTransitions[known][event];
    if (state === undefined) {
      this.#refusals.push({ job: run.job, key: run.plan.id, state: known, event });
      return;
    }
    const after = state === 'unknown' ? undefined : { state, home, run };
    if (after?.home === 'own') this.#runs.put(planKey(run.plan), withState(after));
    else if (before?.home === 'own') this.#runs.delete(planKey(run.plan));
    this.#replaceEntries(before, after);
    this.#count(countKey(run.plan.jobId), upcomingIn(after) - upcomingIn(before));
    this.#countMinutes(before, after);
    this.#count(sleepersKey(run.plan.jobId), sleepersIn(after) - sleepersIn(before));
    if (before !== undefined && !redatingEvents.has(event)) return;
    if (before !== undefined && isEndedState(before.state)) this.#index.delete(expiryKeyOf(before.run));
    if (after !== undefined && isEndedState(after.state)) this.awaitExpiry(expiryKeyOf(run));
  }

  takeRefusals(): readonly RefusedPlanEvent[] {
    return this.#refusals.splice(0);
  }

  /** Adds an entry to one of the lists for expiry. Such an entry only causes a check, so it may outlive its run. */
  awaitExpiry(key: string): void {
    this.#index.put(key, '');
    this.firstExpiryMs = Math.min(this.firstExpiryMs, parseListKey(key).atMs);
  }

  #replaceEntries(before: Plan | undefined, after: Plan | undefined): void {
    const former = new Map(before && entriesOfPlan(before));
    const entries = new Map(after && entriesOfPlan(after));
    for (const key of former.keys()) if (!entries.has(key)) this.#index.delete(key);
    for (const [key, value] of entries) if (former.get(key) !== value) this.#index.put(key, value);
  }

  /** The numbers of a job's upcoming and sleeping runs are stored, so that a page of them needn't count all. */
  #count(key: string, by: number): void {
    if (by === 0) return;
    const count = Number(this.#index.get(key) ?? 0) + by;
    if (count > 0) this.#index.put(key, String(count));
    else this.#index.delete(key);
  }

  #countMinutes(before: Plan | undefined, after: Plan | undefined): void {
    if (upcomingIn(before) === upcomingIn(after) && before?.run.scheduledAtMs === after?.run.scheduledAtMs) return;
    if (before !== undefined && upcomingIn(before) > 0) this.countInMinute(before.run, -1);
    if (after !== undefined && upcomingIn(after) > 0) this.countInMinute(after.run, 1);
  }

  /** Only the conversion calls this from outside, for runs that an earlier release has stored. */
  countInMinute({ plan, scheduledAtMs }: PlannedRecord, by: 1 | -1): void {
    const key = minuteKey(plan.jobId, scheduledAtMs);
    const { runs, latestMs } = parseMinute(this.#index.get(key) ?? '0 0');
    if (runs + by > 0) this.#index.put(key, `${runs + by} ${Math.max(latestMs, scheduledAtMs)}`);
    else this.#index.delete(key);
  }
}

const upcomingIn = (plan: Plan | undefined): number =>
  Number(plan !== undefined && !isEndedState(plan.state) && !hasBegun(plan.run));

const sleepersIn = (plan: Plan | undefined): number =>
  Number(plan?.home === 'own' && !isEndedState(plan.state) && plan.run.plan.retry !== undefined);

function withState({ state, run }: Plan): PlannedRecord {
  if (state !== usualStateOf(run)) return { ...run, plan: { ...run.plan, state } };
  if (run.plan.state === undefined) return run;
  const { state: _, ...plan } = run.plan;
  return { ...run, plan };
}

export const takeRefusedEvents = ({ runs }: { readonly runs: { readonly plans: PlanLedger } }) =>
  runs.plans.takeRefusals();

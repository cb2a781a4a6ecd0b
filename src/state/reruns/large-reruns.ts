import type { JobName } from '../../common/units.ts';
import type { Overlay, OverlayTable } from '../machine/overlay.ts';
import { rerunLimits } from './limits.ts';
import type { LargeReruns, PlannedStep, RerunStep } from './records.ts';
import { stepKey, stepsPrefix } from './step-keys.ts';

/** This many steps of a former rerun are deleted after each command, which takes about a millisecond. */
const DELETED_PER_COMMAND = 100;

type Draft = NonNullable<LargeReruns['draft']>;

/** Stores and deletes the steps of large reruns in parts, so that no command delays launches. */
export class LargeRerunLedger {
  readonly #overlay: Overlay;
  readonly #steps: OverlayTable<RerunStep>;
  /** Cached, because it is needed after each command. */
  #stored: LargeReruns | null = null;
  /** The job of each step of the draft. Null if this process hasn't stored all of them itself. */
  #draftedJobs: JobName[] | null = null;

  constructor(overlay: Overlay, steps: OverlayTable<RerunStep>) {
    this.#overlay = overlay;
    this.#steps = steps;
  }

  get #record(): LargeReruns {
    this.#stored ??= this.#overlay.single('largeReruns') ?? { lastId: 0, draft: null, leftovers: [] };
    return this.#stored;
  }

  #change(changes: Partial<LargeReruns>): void {
    this.#stored = { ...this.#record, ...changes };
    this.#overlay.setSingle('largeReruns', this.#stored);
  }

  get lastId(): number {
    return this.#record.lastId;
  }

  /** Undefined if there is none for this plan. */
  draftOf(plan: string): Draft | undefined {
    const { draft } = this.#record;
    return draft?.plan === plan ? draft : undefined;
  }

  /** There is only one draft. An earlier one usually belongs to a request that was interrupted. */
  beginDraft(id: number, plan: string): Draft {
    const { draft: former } = this.#record;
    if (former !== null) this.deleteSteps(former.id, former.steps);
    const draft = { id, plan, steps: 0 };
    this.#change({ draft, lastId: id });
    this.#draftedJobs = [];
    return draft;
  }

  addSteps(draft: Draft, steps: readonly PlannedStep[]): void {
    for (const [at, planned] of steps.entries())
      this.#steps.add(stepKey(draft, draft.steps + at), { planned, state: 'waiting', runStamp: null, endedAtMs: null });
    this.#change({ draft: { ...draft, steps: draft.steps + steps.length } });
    for (const { job } of steps) this.#draftedJobs?.push(job);
  }

  /** Returns the job of each step that the draft has so far. */
  jobsOf(draft: Draft): readonly JobName[] {
    if (this.#draftedJobs !== null) return this.#draftedJobs;
    const jobs: JobName[] = [];
    this.#steps.visit(stepsPrefix(draft), (_, { planned }) => {
      jobs.push(planned.job);
      return true;
    });
    return jobs;
  }

  /** Called when the draft has become a rerun. */
  endDraft(): void {
    this.#change({ draft: null });
    this.#draftedJobs = null;
  }

  deleteSteps(id: number, steps: number): void {
    if (steps > rerunLimits.stepsPerCommand) this.#change({ leftovers: [...this.#record.leftovers, { id, steps }] });
    else for (let at = 0; at < steps; at += 1) this.#steps.delete(stepKey({ id }, at));
  }

  deleteLeftovers(): void {
    const { leftovers } = this.#record;
    const [first] = leftovers;
    if (first === undefined) return;
    const steps = Math.max(0, first.steps - DELETED_PER_COMMAND);
    for (let at = steps; at < first.steps; at += 1) this.#steps.delete(stepKey(first, at));
    this.#change({ leftovers: steps === 0 ? leftovers.slice(1) : leftovers.with(0, { ...first, steps }) });
  }
}

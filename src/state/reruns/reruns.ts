import { type JobName, type Stamp, type WallNs, wallMs, wallMsOf } from '../../common/units.ts';
import { everyJob } from '../jobs/job-selector.ts';
import type { Overlay, OverlayTable } from '../machine/overlay.ts';
import { because, type Reason } from '../runs/reasons/reasons.ts';
import type { RerunRef, Run, RunInput } from '../runs/records.ts';
import { LargeRerunLedger } from './large-reruns.ts';
import { rerunLimits } from './limits.ts';
import type { PlannedStep, Rerun, RerunRequest, RerunStep } from './records.ts';
import { rerunKey, stepKey, stepsPrefix } from './step-keys.ts';

export const limits = {
  /** Number of finished reruns that are stored. */
  finishedReruns: 20,
  /** Maximum of `retrying`. If more steps fail, the application is probably still down, so the others wait. */
  retryingSteps: 1_000,
} as const;

export const isRerunActive = ({ stoppedAtMs, endedAtMs }: Rerun): boolean => stoppedAtMs === null && endedAtMs === null;

/** Returns the number of steps that were stored when the rerun began. */
export const plannedStepsOf = ({ total, further }: Rerun): number => further?.first ?? total;

const notStarted = { succeeded: 0, failed: 0, cancelled: 0, stoppedAtMs: null, endedAtMs: null };

/** By default, `request` selects the jobs and due times of the steps, and no step has started. */
export type NewRerun = Pick<Rerun, 'kind' | 'who' | 'atOnce'> & Partial<Rerun>;

function requestFor(steps: readonly PlannedStep[]): RerunRequest {
  const times = steps.map(({ scheduledAtMs }) => scheduledAtMs);
  const selector = { ...everyJob, names: [...new Set(steps.map(({ job }) => job))] };
  const period = { fromMs: wallMs(Math.min(...times)), toMs: wallMs(Math.max(...times)) };
  return { ...period, causes: [], selector, skipsRecovered: false };
}

function commonPrefix([first = '', ...others]: readonly string[]): string {
  let length = first.length;
  for (const other of others) while (!other.startsWith(first.slice(0, length))) length -= 1;
  return first.slice(0, length);
}

/** Returns the input of a step: the input that all steps have in common, combined with its own. */
export function inputOfStep({ input: common }: Rerun, { input: own }: PlannedStep): RunInput | undefined {
  return common === undefined || own === undefined
    ? (own ?? common)
    : { ...common, ...own, params: { ...common.params, ...own.params } };
}

/** The run of a step. */
type StepRun = Pick<Run, 'job' | 'runStamp'> & { readonly rerun?: RerunRef };

/** Stores reruns, and keeps track of which ones can continue after a run has ended. */
export class RerunLedger {
  readonly #reruns: OverlayTable<Rerun>;
  readonly #steps: OverlayTable<RerunStep>;
  readonly #toContinue = new Map<number, WallNs>();
  /** All reruns by number. Cached, because they are needed often. Null until they are read. */
  #all: Map<number, Rerun> | null = null;
  /**
   * The numbers of the active reruns of each job. They are derived from the records and held in memory, because they are
   * needed whenever a run ends. Null until they are needed for the first time.
   */
  #byJob: Map<JobName, readonly number[]> | null = null;
  /**
   * For each unfinished rerun, marks the steps that are known to have begun. While an early step has to wait, each search
   * for the next one would otherwise read all of them again.
   */
  readonly #begun = new Map<number, Uint8Array>();
  readonly large: LargeRerunLedger;

  constructor(overlay: Overlay) {
    this.#reruns = overlay.table('reruns');
    this.#steps = overlay.table('rerunSteps', () => false);
    this.large = new LargeRerunLedger(overlay, this.#steps);
  }

  get #known(): Map<number, Rerun> {
    if (this.#all !== null) return this.#all;
    const all = new Map<number, Rerun>();
    this.#reruns.visit('', (_, rerun) => all.set(rerun.id, rerun).size > 0);
    this.#all = all;
    return all;
  }

  get(id: number): Rerun | undefined {
    return this.#known.get(id);
  }

  all(kind: Rerun['kind']): readonly Rerun[] {
    // A draft gets its number before smaller reruns that begin earlier.
    return [...this.#known.values()].filter((rerun) => rerun.kind === kind).sort((a, b) => a.id - b.id);
  }

  /** Returns the job's backfill that has not ended. A job has at most one. */
  backfillOf(job: JobName): Rerun | undefined {
    return this.all('backfill').find(({ endedAtMs, jobsPrefix }) => endedAtMs === null && jobsPrefix === job);
  }

  /** Returns the active rerun of the kind `rerun` that includes this job. Undefined if there is none. */
  activeOf(job: JobName): readonly Rerun[] {
    const reruns = (this.#active.get(job) ?? []).flatMap((id) => this.get(id) ?? []);
    return reruns.filter(({ kind }) => kind === 'rerun');
  }

  /** Returns the active reruns with steps of these jobs. `isShared`: other jobs have steps in it too. */
  activeAmong(jobs: ReadonlySet<JobName>): readonly { readonly rerun: Rerun; readonly isShared: boolean }[] {
    const own = new Set([...jobs].flatMap((job) => this.#active.get(job) ?? []));
    const shared = new Set([...this.#active].flatMap(([job, ids]) => (jobs.has(job) ? [] : ids)));
    return [...own].flatMap((id) => this.get(id) ?? []).map((rerun) => ({ rerun, isShared: shared.has(rerun.id) }));
  }

  step(rerun: Rerun, step: number): RerunStep | undefined {
    return this.#steps.get(stepKey(rerun, step));
  }

  putStep(rerun: Rerun, at: number, step: RerunStep): void {
    const isNotable = step.state !== 'succeeded' && rerun.failed + rerun.cancelled < rerunLimits.notableSteps;
    // A million further runs must not stay behind as a million steps.
    if (at < plannedStepsOf(rerun) || step.state === 'running' || isNotable) this.#steps.put(stepKey(rerun, at), step);
    else this.#steps.delete(stepKey(rerun, at));
  }

  runningSteps(rerun: Rerun): readonly RerunStep[] {
    const running: RerunStep[] = [];
    this.#steps.visit(stepsPrefix(rerun), (_, step) => {
      if (step.state === 'running') running.push(step);
      return running.length < rerun.running;
    });
    return running;
  }

  /** Yields the steps that haven't begun, with their positions. */
  *waitingSteps(rerun: Rerun): Generator<readonly [at: number, step: RerunStep]> {
    const begun = this.#begun.get(rerun.id) ?? new Uint8Array(plannedStepsOf(rerun));
    this.#begun.set(rerun.id, begun);
    for (let at = begun.indexOf(0, rerun.next); at >= 0; at = begun.indexOf(0, at + 1)) {
      const step = this.step(rerun, at);
      if (step?.state === 'waiting') yield [at, step];
      else begun[at] = 1;
    }
  }

  /** Returns the jobs of an active rerun, beginning with that of its first step. */
  jobsOfActive(rerun: Rerun): ReadonlySet<JobName> {
    const jobs = new Set<JobName>();
    const addFirst = (_: string, { planned }: RerunStep): boolean => {
      jobs.add(planned.job);
      return false;
    };
    this.#steps.visit(stepsPrefix(rerun), addFirst);
    for (const [job, ids] of this.#active) if (ids.includes(rerun.id)) jobs.add(job);
    return jobs;
  }

  get nextId(): number {
    return Math.max(this.large.lastId, ...this.#known.keys()) + 1;
  }

  /**
   * Stores a new rerun, and deletes the oldest finished ones of its kind if there are too many. `steps`: its last steps,
   * if the first ones have already ended. `begun`: the runs of the first of these steps, if they have already begun.
   */
  begin(given: NewRerun, steps: readonly PlannedStep[], nowNs: WallNs, begun: readonly Stamp[] = []): Rerun {
    const total = given.total ?? steps.length;
    const first = total - steps.length;
    const rerun: Rerun = {
      id: this.nextId,
      plan: '',
      request: requestFor(steps),
      ...notStarted,
      startedAtMs: wallMsOf(nowNs),
      total,
      next: first + begun.length,
      running: begun.length,
      ...given,
      jobsPrefix: commonPrefix(steps.map(({ job }) => job)),
    };
    for (const [at, planned] of steps.entries()) {
      const runStamp = begun[at] ?? null;
      const state = runStamp === null ? 'waiting' : 'running';
      this.putStep(rerun, first + at, { planned, state, runStamp, endedAtMs: null });
    }
    return this.#add(
      rerun,
      steps.map(({ job }) => job),
      nowNs,
    );
  }

  /** Like `begin`, if all steps are already stored under the number `given.id`. `jobs`: the job of each. */
  beginDraft(given: NewRerun & Pick<Rerun, 'id' | 'plan' | 'request'>, jobs: readonly JobName[], nowNs: WallNs): Rerun {
    const progress = { ...notStarted, startedAtMs: wallMsOf(nowNs), total: jobs.length, next: 0, running: 0 };
    this.large.endDraft();
    return this.#add({ ...progress, ...given, jobsPrefix: commonPrefix(jobs) }, jobs, nowNs);
  }

  /** Adds steps to an active rerun. None of them has a job that the rerun already has. */
  append(before: Rerun, steps: readonly PlannedStep[]): Rerun {
    const jobs = steps.map(({ job }) => job);
    const { request, total } = before;
    const rerun: Rerun = {
      ...before,
      request: { ...request, selector: { ...request.selector, names: [...request.selector.names, ...jobs] } },
      total: total + steps.length,
      jobsPrefix: commonPrefix([before.jobsPrefix, ...jobs]),
    };
    for (const [at, planned] of steps.entries())
      this.putStep(rerun, total + at, { planned, state: 'waiting', runStamp: null, endedAtMs: null });
    for (const job of jobs) addId(this.#active, job, rerun.id);
    this.#begun.delete(rerun.id);
    this.put(rerun);
    return rerun;
  }

  #add(rerun: Rerun, jobs: readonly JobName[], nowNs: WallNs): Rerun {
    const ended = this.all(rerun.kind).filter(({ endedAtMs }) => endedAtMs !== null);
    for (const old of ended.slice(0, Math.max(0, ended.length - limits.finishedReruns + 1))) this.#delete(old);
    for (const job of jobs) addId(this.#active, job, rerun.id);
    this.put(rerun);
    this.#toContinue.set(rerun.id, nowNs);
    return rerun;
  }

  put(rerun: Rerun): void {
    this.#known.set(rerun.id, rerun);
    this.#reruns.put(rerunKey(rerun.id), rerun);
    if (isRerunActive(rerun)) return;
    this.#begun.delete(rerun.id);
    for (const [job, ids] of this.#active) {
      const others = ids.filter((other) => other !== rerun.id);
      if (others.length === 0) this.#active.delete(job);
      else if (others.length < ids.length) this.#active.set(job, others);
    }
  }

  #delete(rerun: Rerun): void {
    this.#known.delete(rerun.id);
    this.#reruns.delete(rerunKey(rerun.id));
    this.large.deleteSteps(rerun.id, plannedStepsOf(rerun));
    const erase = (key: string): boolean => {
      this.#steps.delete(key);
      return true;
    };
    if (rerun.further !== undefined) this.#steps.visit(stepsPrefix(rerun), erase, stepKey(rerun, rerun.further.first));
  }

  /** Called when a run has ended. `isIdle`: whether the job has no other unfinished run. */
  runEnded(run: Run, isIdle: boolean, nowNs: WallNs): void {
    if (run.rerun !== undefined) this.#endStep(run, nowNs);
    // A step may have waited for this run, because runs of the job must not overlap.
    if (isIdle) this.jobChanged(run.job, nowNs);
  }

  /**
   * Lets the next step begin while the run of this one waits. `shared`: only if the rerun has other jobs, because the next steps
   * of the same job would have to wait too.
   */
  releasePlace(run: StepRun, nowNs: WallNs, when: 'always' | 'shared' = 'always'): void {
    const found = this.#runningStep(run);
    if (found === null || found.step.isRetrying === true) return;
    const { rerun, at, step } = found;
    if (when === 'shared' && (rerun.kind !== 'rerun' || rerun.jobsPrefix === run.job)) return;
    const retrying = (rerun.retrying ?? 0) + 1;
    if (retrying > limits.retryingSteps) return;
    this.putStep(rerun, at, { ...step, isRetrying: true });
    this.put({ ...rerun, retrying });
    this.#toContinue.set(rerun.id, nowNs);
  }

  /** Gives a held run its place back. Returns false if there is none: its step then gets the next free one. */
  takePlace(run: StepRun): boolean {
    const found = this.#runningStep(run);
    if (found === null || found.step.isRetrying !== true) return true;
    const { rerun, at, step } = found;
    const { retrying = 1, awaitingPlace = [] } = rerun;
    if (rerun.running - retrying >= rerun.atOnce) {
      if (!awaitingPlace.includes(at))
        this.put({ ...rerun, awaitingPlace: [...awaitingPlace, at].sort((a, b) => a - b) });
      return false;
    }
    this.putStep(rerun, at, { ...step, isRetrying: false });
    this.put({ ...rerun, retrying: retrying - 1 });
    return true;
  }

  /** Gives the free places of a rerun to the steps that wait for one, and returns their jobs. */
  fillPlaces(before: Rerun): readonly JobName[] {
    const { awaitingPlace, ...rerun } = before;
    if (awaitingPlace === undefined) return [];
    this.put(rerun);
    const served: JobName[] = [];
    for (const [index, at] of awaitingPlace.entries()) {
      const step = this.step(rerun, at);
      if (step?.state !== 'running' || step.runStamp === null) continue;
      const { job } = step.planned;
      if (this.takePlace({ job, runStamp: step.runStamp, rerun: { rerun: rerun.id, step: at } })) {
        served.push(job);
        continue;
      }
      this.put({ ...(this.get(rerun.id) ?? rerun), awaitingPlace: awaitingPlace.slice(index) });
      break;
    }
    return served;
  }

  /** Called when a run is deleted with its job. */
  runDeleted(run: Run, nowNs: WallNs): void {
    this.setReason(run, because('job_deleted_during_run'));
    this.#endStep(run, nowNs);
  }

  /**
   * Records why the run of a step can't start. Users see this reason if the run ends without an attempt. Returns false
   * if the run doesn't belong to a step.
   */
  setReason(run: StepRun | undefined, reason: Reason): boolean {
    const found = run === undefined ? null : this.#runningStep(run);
    if (found !== null) this.putStep(found.rerun, found.at, { ...found.step, reason });
    return found !== null;
  }

  /** Whether the rerun to which the run belongs was stopped before the run had started on all its nodes. */
  wasStopped(run: StepRun): boolean {
    return run.rerun !== undefined && this.#runningStep(run)?.step.reason?.code === 'rerun_stopped';
  }

  /**
   * Called when a job has no unfinished run any more, when it is deleted, or when it is changed so that its runs may
   * overlap. Its waiting steps can then be started or cancelled.
   */
  jobChanged(job: JobName, nowNs: WallNs): void {
    for (const id of this.#active.get(job) ?? []) this.#toContinue.set(id, nowNs);
  }

  /** Called when a job is deleted. This ends its backfill, so that a new job with the same name can have another one. */
  jobDeleted(job: JobName, nowNs: WallNs): void {
    const backfill = this.backfillOf(job);
    const atMs = wallMsOf(nowNs);
    if (backfill !== undefined) this.put({ ...backfill, stoppedAtMs: backfill.stoppedAtMs ?? atMs, endedAtMs: atMs });
    this.jobChanged(job, nowNs);
  }

  /** Called when a job is renamed. Finished reruns keep the former name. */
  jobRenamed(from: JobName, to: JobName): void {
    const active = this.#active.get(from) ?? [];
    for (const rerun of this.#known.values()) {
      // The runs of a stopped rerun may still continue.
      if (rerun.endedAtMs !== null || (isRerunActive(rerun) && !active.includes(rerun.id))) continue;
      const jobs: JobName[] = [];
      this.#steps.visit(stepsPrefix(rerun), (key, { planned, ...state }) => {
        const job = planned.job === from ? to : planned.job;
        if (job === to) this.#steps.put(key, { ...state, planned: { ...planned, job } });
        return jobs.push(job) > 0;
      });
      const names = rerun.request.selector.names.map((name) => (name === from ? to : name)).sort();
      const request = { ...rerun.request, selector: { ...rerun.request.selector, names } };
      this.put({ ...rerun, request, jobsPrefix: commonPrefix(jobs) });
    }
    this.#byJob = null;
  }

  /** Records the result of a running step. */
  #endStep(run: Run, nowNs: WallNs): void {
    const found = this.#runningStep(run);
    if (found === null) return;
    const { rerun, at, step } = found;
    const isIncomplete = run.pending > 0 || step.reason?.code === 'rerun_stopped';
    const state = stateOf(run, isIncomplete);
    const { reason: _, ...complete } = step;
    this.putStep(rerun, at, {
      ...(state === 'cancelled' || isIncomplete ? step : complete),
      state,
      endedAtMs: wallMsOf(nowNs),
    });
    const retrying = step.isRetrying === true ? { retrying: (rerun.retrying ?? 1) - 1 } : {};
    this.put({ ...rerun, running: rerun.running - 1, ...retrying, ...countStep(rerun, state) });
    this.#toContinue.set(rerun.id, nowNs);
  }

  #runningStep({ runStamp, rerun: ref }: StepRun): Readonly<{ rerun: Rerun; at: number; step: RerunStep }> | null {
    const rerun = ref === undefined ? undefined : this.get(ref.rerun);
    const step = ref === undefined || rerun === undefined ? undefined : this.step(rerun, ref.step);
    const isRunning = step?.state === 'running' && step.runStamp === runStamp;
    return ref === undefined || rerun === undefined || !isRunning ? null : { rerun, at: ref.step, step };
  }

  /** Returns the numbers of the reruns whose next steps may be able to start because of changes since the last call. */
  takeContinuable(): readonly (readonly [id: number, nowNs: WallNs])[] {
    if (this.#toContinue.size === 0) return [];
    const reruns = [...this.#toContinue];
    this.#toContinue.clear();
    return reruns;
  }

  get #active(): Map<JobName, readonly number[]> {
    if (this.#byJob !== null) return this.#byJob;
    const active = new Map<JobName, readonly number[]>();
    this.#byJob = active;
    for (const rerun of this.#known.values())
      if (isRerunActive(rerun))
        this.#steps.visit(stepsPrefix(rerun), (_, { planned }) => addId(active, planned.job, rerun.id));
    return active;
  }
}

/** Keeps the numbers sorted, so that all servers continue the reruns of a job in the same order. */
function addId(active: Map<JobName, readonly number[]>, job: JobName, id: number): true {
  const ids = active.get(job) ?? [];
  if (!ids.includes(id))
    active.set(
      job,
      [...ids, id].sort((a, b) => a - b),
    );
  return true;
}

/** Returns the new counters of a rerun after one of its steps has ended with this result. */
export function countStep(rerun: Rerun, state: RerunStep['state']): Pick<Rerun, 'succeeded' | 'failed' | 'cancelled'> {
  const { succeeded, failed, cancelled } = rerun;
  if (state === 'succeeded') return { succeeded: succeeded + 1, failed, cancelled };
  if (state === 'cancelled') return { succeeded, failed, cancelled: cancelled + 1 };
  return { succeeded, failed: failed + 1, cancelled };
}

function stateOf(run: Run, isIncomplete: boolean): RerunStep['state'] {
  if (run.succeeded + run.failed === 0) return 'cancelled';
  if (isIncomplete) return run.succeeded === 0 ? 'failed' : 'partially_failed';
  return run.result === 'succeeded' || run.result === 'partially_failed' ? run.result : 'failed';
}

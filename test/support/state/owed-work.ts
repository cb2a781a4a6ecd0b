import type { TimeSliced } from '../../../src/common/time-slices.ts';
import { epoch, jobName, nodeName, type WallNs, wallMs, wallNsOf } from '../../../src/common/units.ts';
import { cronExtensions } from '../../../src/schedule/cron-extensions.ts';
import { IntlZones } from '../../../src/schedule/time-zones.ts';
import { ScheduleRules } from '../../../src/state/jobs/definition/schedule-rules.ts';
import { everyJob } from '../../../src/state/jobs/job-selector.ts';
import { planChosenRuns, planNotDone, type RerunPlan } from '../../../src/state/reruns/plan.ts';
import type { AttemptResult } from '../../../src/state/runs/attempts/attempt-state.ts';
import type { AssignItem } from '../../../src/state/runs/command-fields.ts';
import { notDoneParts } from '../../../src/state/runs/not-done/long-lists.ts';
import { notDoneRuns } from '../../../src/state/runs/not-done/not-done-reads.ts';
import { StateHarness } from './state-harness.ts';

const rules = new ScheduleRules(new IntlZones('UTC'), cronExtensions);
const planner = { prefixes: [''], passesPauseOf: () => true, mayUseInput: () => true };
const secretOf = (job: string): string => `5bf66975-d4c7-4bf5-bcc8-${Buffer.from(job.padEnd(6)).toString('hex', 0, 6)}`;

export const DAY_MS = 86_400_000;
export const hook = { schedule: '', trigger: { from: 'url', secret: null, when: null, params: null } } as const;

function planOf(slices: TimeSliced<RerunPlan | string>): RerunPlan {
  let step = slices.next();
  while (!step.done) step = slices.next();
  if (typeof step.value === 'string') throw new Error(step.value);
  return step.value;
}

/** The state machine, with the parts of the dispatcher and of a user that owed work needs. */
export class OwedWork extends StateHarness {
  /** `JOB N@NODE` for each attempt that has ended. N counts the due times, requests and deliveries. */
  readonly done: string[] = [];
  readonly #inputs: number[] = [];

  get nowNs(): WallNs {
    return wallNsOf(this.nowMs);
  }

  /** Lets time pass, and lets the leader look for expired work. */
  pass(ms: number): void {
    this.nowMs = wallMs(this.nowMs + ms);
    const expiredRuns = this.reader.jobNamesAfter('', 100);
    this.apply({
      type: 'recordFindings',
      nowMs: this.nowMs,
      nodes: [],
      reports: [],
      jobs: [],
      expired: [],
      expiredRuns,
    });
  }

  #nextInput(): number {
    this.nowMs = wallMs(this.nowMs + 5_000);
    return this.#inputs.push(this.nowMs);
  }

  due(job: string, nodes = ['a'], absent: readonly string[] = []): void {
    this.#nextInput();
    const { name, scheduleRevision } = this.job(job);
    const item = { name, scheduleRevision, scheduledAtMs: this.nowMs, next: null, ...nodesOf(nodes, absent) };
    this.apply({ type: 'launch', nowNs: this.nowNs, items: [item] });
  }

  request(job: string, nodes = ['a'], absent: readonly string[] = []): void {
    this.#nextInput();
    this.apply({ type: 'run', nowNs: this.nowNs, name: jobName(job), ...nodesOf(nodes, absent) });
  }

  deliver(job: string, input = this.#nextInput()): string {
    const secret = secretOf(job);
    this.apply({ type: 'setJobUrl', job: jobName(job), secret, replaces: false });
    const result = this.apply({
      type: 'deliver',
      nowNs: this.nowNs,
      secret,
      params: {},
      keys: [`k${input}`],
      body: Uint8Array.of(input),
    });
    return result.type === 'delivered' ? result.outcome : result.type;
  }

  /** Assigns the waiting work that these nodes can do. */
  assign(nodes = ['a'], absent: readonly string[] = []): void {
    const items = this.reader.list('work').flatMap(({ job, stamp, node }) => {
      if (node === null) return { job, stamp, ...nodesOf(nodes, absent) };
      return nodes.includes(node) ? { job, stamp, ...nodesOf([node], []) } : [];
    });
    this.apply({ type: 'assign', nowNs: this.nowNs, items });
  }

  /** Stops waiting for the nodes of all waiting work. */
  giveUp(how: Partial<AssignItem> = {}): void {
    const items = this.reader.list('work').map(({ job, stamp }) => ({ job, stamp, targets: [], ...how }));
    this.apply({ type: 'assign', nowNs: this.nowNs, items });
  }

  end(job: string, outcome: AttemptResult = 'success', node?: string): void {
    for (const attempt of this.running(job).filter((one) => (node ?? one.node) === one.node)) {
      const forMs = this.reader.run(attempt)?.purpose?.forMs ?? attempt.scheduledAtMs;
      this.done.push(`${job} ${this.#inputs.indexOf(forMs) + 1}@${attempt.node}`);
      this.finish(attempt, outcome);
    }
  }

  /** Lets everything succeed that these nodes can do, and returns what that was. */
  workOff(nodes = ['a']): readonly string[] {
    const first = this.done.length;
    // The first assignment of a child with `placement: parent` only binds it to its nodes.
    for (let idleRounds = 0; idleRounds < 2; ) {
      const before = this.done.length;
      this.assign(nodes);
      for (const job of this.reader.jobNamesAfter('', 100)) this.end(job);
      idleRounds = this.done.length > before ? 0 : idleRounds + 1;
    }
    return this.done.slice(first);
  }

  get listed(): readonly string[] {
    return [...notDoneParts(this.reader)]
      .flat()
      .map(
        ({ job, purpose, state, nodes }) =>
          `${job} ${this.#inputs.indexOf(purpose.forMs) + 1}${nodes ? `@${nodes}` : ''} ${state}`,
      );
  }

  /** Plans a rerun of all listed work, or of the listed runs of one job as if the user had selected each. */
  plan(chosenJob?: string): RerunPlan {
    const sources = { state: this.reader, rules, nowMs: this.nowMs };
    if (chosenJob === undefined) return planOf(planNotDone(sources, notDoneParts(this.reader), planner));
    return planOf(planChosenRuns(sources, notDoneRuns(this.reader, jobName(chosenJob)), planner));
  }

  rerun({ id, steps } = this.plan()): void {
    const request = { fromMs: this.nowMs, toMs: this.nowMs, causes: [], selector: everyJob, skipsRecovered: false };
    this.apply({ type: 'startRerun', nowNs: this.nowNs, plan: id, who: '', request, atOnce: 4, steps });
  }

  dismiss(name: string, count = Number.POSITIVE_INFINITY): void {
    const job = jobName(name);
    const works = notDoneRuns(this.reader, job)
      .slice(0, count)
      .map(({ purpose: { forMs, id } }) => ({ forMs, id }));
    this.apply({ type: 'dismiss', nowMs: this.nowMs, items: [{ job, works, includesCounted: false }] });
  }

  pause(job: string, onResume: 'run-once' | 'skip' = 'run-once'): void {
    const period = { fromMs: this.nowMs, untilMs: wallMs(this.nowMs + 30 * DAY_MS), isEnded: false };
    const selector = { ...everyJob, names: [jobName(job)] };
    this.apply({ type: 'pauseSchedules', pause: { id: job, selector, reason: '', onResume, by: '', ...period } });
  }

  resume(job: string): void {
    this.pass(5_000);
    this.apply({ type: 'resumeSchedules', id: job, nowNs: this.nowNs, jobs: 10 });
  }

  /** Returns the function that undoes the deletion. */
  delete(name: string): () => void {
    const job = { ...this.job(name), id: '' };
    const jobId = this.reader.get('jobIds', name) ?? '';
    const by = { who: 'ann', from: '', atMs: this.nowMs };
    this.apply({ type: 'deleteJob', name: job.name, running: 'kept', by, keepsFormer: true });
    return () => void this.apply({ type: 'setJob', nowMs: this.nowMs, job, next: null, jobId });
  }
}

const nodesOf = (nodes: readonly string[], absent: readonly string[]) => ({
  targets: nodes.map((node) => ({ node: nodeName(node), epoch: epoch(1) })),
  ...(absent.length > 0 && { absentNodes: absent.map(nodeName) }),
});

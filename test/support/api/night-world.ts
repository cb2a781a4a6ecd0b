import { unevenPrevious } from '../../../actors/scheduler/core/due-times.ts';
import {
  attemptIdOf,
  epoch,
  instantOfMs,
  jobName,
  nodeName,
  type WallMs,
  wallMs,
  wallNsOf,
} from '../../../src/common/units.ts';
import { nextDueMs } from '../../../src/schedule/schedule.ts';
import { RELEASE_011_LEVEL } from '../../../src/state/conversion/adopt-rules.ts';
import { storeLearnedOffsets } from '../../../src/state/conversion/previous-offsets.ts';
import { storedCalendarDays } from '../../../src/state/runs/chains/leaders.ts';
import { ParentRuns } from '../../../src/state/runs/chains/parent-runs.ts';
import { notDoneRuns } from '../../../src/state/runs/not-done/not-done-reads.ts';
import { dateOfRun, fillRunDates } from '../../../src/state/runs/placeholders/fill-run-dates.ts';
import type { AttemptRecord } from '../../../src/state/runs/records.ts';
import { compiled } from '../state/schedules.ts';
import { finishItem, type StateHarness } from '../state/state-harness.ts';
import { ApiHarness, textOf } from './api-harness.ts';

export const MINUTE_MS = 60_000;

/** How an attempt ends, and after how many minutes. By default, it succeeds after one. */
export type Behaviour = (
  job: string,
  date: string,
) => { readonly fails?: boolean; readonly hasNothingToDo?: boolean; readonly minutes?: number } | undefined;

/**
 * Chains with real calendars in skipped time. Each attempt passes on the value `JOB=DATE`, and `log` has a line for each one
 * that starts: its job and date, and the values that it has got.
 */
export class NightWorld {
  readonly api: ApiHarness;
  readonly state: StateHarness;
  log: string[] = [];
  behaviour: Behaviour = () => undefined;
  /** Is appended to each value, to tell a repetition from the first run. */
  mark = '';
  readonly #ends = new Map<bigint, { readonly atMs: number; readonly end: () => void }>();
  readonly #jobs = new Map<string, object>();

  /** `level`: the cluster begins with the rules of an earlier release. */
  constructor(start: string, level?: number) {
    this.api = new ApiHarness();
    this.state = this.api.state;
    if (level !== undefined) this.state.useRules(level);
    this.state.nowMs = wallMs(Date.parse(start));
  }

  // biome-ignore lint/suspicious/noExplicitAny: tests compare the bodies of responses
  ask(method: string, target: string, body?: object): [status: number, body: any] {
    const answer = this.api.send(method, target, { body: body === undefined ? '' : JSON.stringify(body) });
    this.#start();
    return [answer.status, JSON.parse(textOf(answer) || 'null')];
  }

  /** Creates a job, or changes some of its keys. */
  save(name: string, settings: object): this {
    const job = { name, executor: 'shell', executor_config: { command: 'work' }, ...this.#jobs.get(name), ...settings };
    this.#jobs.set(name, job);
    const [status, body] = this.ask('POST', '/v1/jobs', job);
    if (status !== 201) throw new Error(JSON.stringify(body));
    return this;
  }

  /** Lets everything happen until this time, and returns the lines of the attempts that have started since the last call. */
  until(time: string | number): readonly string[] {
    const { state } = this;
    const endMs = typeof time === 'number' ? time : Date.parse(time);
    this.#start();
    for (;;) {
      const events = [...this.#ends.values(), ...this.#dueTimes(), ...this.#deadlines()];
      const [next] = events.sort((a, b) => a.atMs - b.atMs);
      if (next === undefined || next.atMs > endMs) break;
      state.nowMs = wallMs(Math.max(state.nowMs, next.atMs));
      next.end();
      this.#start();
    }
    state.nowMs = wallMs(Math.max(state.nowMs, endMs));
    return this.log.splice(0);
  }

  pass = (minutes: number): readonly string[] => this.until(this.state.nowMs + minutes * MINUTE_MS);

  /** Upgrades from release 0.10, which has learned these due times of the parents from the first cycle of a join. */
  upgradeWithPairs(join: string, times: Readonly<Record<string, string>>): void {
    const learned = Object.entries(times).map(([job, time]) => ({
      job: jobName(job),
      dueMs: wallMs(Date.parse(`2027-03-02T${time}Z`)),
    }));
    this.state.useRules(RELEASE_011_LEVEL - 1, (ledger) => {
      ledger.overlay.table('parentCycles').put(join, learned);
      storeLearnedOffsets(ledger);
    });
    this.state.adoptRules();
  }

  /** Plans and starts a rerun. Returns the plan, or the error. */
  rerun(wish: object) {
    const [status, plan] = this.ask('POST', '/v1/reruns/plan', wish);
    if (status === 200 && plan.steps.length > 0) this.ask('POST', '/v1/reruns', { ...wish, plan: plan.id });
    return plan;
  }

  notDone(): readonly string[] {
    const runs = this.state.reader.jobNamesAfter('', 100).flatMap((job) => notDoneRuns(this.state.reader, job));
    return runs.map(
      ({ job, state, purpose }) => `${job} ${new Date(purpose.forMs).toISOString().slice(5, 10)} ${state}`,
    );
  }

  #dueTimes() {
    const { state } = this;
    return state.reader.jobsAfter('', 100).flatMap((job) => {
      if (job.parentJob !== '' || job.disabled) return [];
      const calendars = job.calendars && { calendars: { ...job.calendars, days: storedCalendarDays(state.reader) } };
      const of = { schedule: compiled(job.schedule, { timezone: job.timezone, ...calendars }), anchorMs: job.anchorMs };
      const after = (atMs: number): WallMs | null => nextDueMs(of.schedule, wallMs(atMs), of.anchorMs);
      const atMs = after(Math.max(job.highWaterMs, job.effectiveFromMs));
      if (atMs === null) return [];
      const end = (): void => {
        const [{ name, scheduleRevision }, nextMs] = [job, after(atMs)];
        const targets = [{ node: nodeName('n0'), epoch: epoch(1) }];
        const item = { name, scheduleRevision, scheduledAtMs: atMs, targets, next: nextMs && instantOfMs(nextMs) };
        state.apply({
          type: 'launch',
          nowNs: wallNsOf(state.nowMs),
          items: [{ ...item, next: item.next || null, ...unevenPrevious(of, atMs) }],
        });
      };
      return { atMs, end };
    });
  }

  #deadlines() {
    const { state } = this;
    const end = (): void =>
      void state.apply({ type: 'expireAwaited', nowNs: wallNsOf(state.nowMs), reachedMs: state.nowMs });
    return state.reader.list('awaited').map(({ dueMs }) => ({ atMs: dueMs + 1, end }));
  }

  #start(): void {
    const { state } = this;
    state.assignAll();
    for (const name of state.reader.jobNamesAfter('', 100))
      for (const attempt of state.job(name).attemptsRunning > 0 ? state.running(name) : [])
        if (!this.#ends.has(attempt.stamp)) this.#begin(attempt);
  }

  #begin(attempt: AttemptRecord): void {
    const { state } = this;
    const { job, stamp, node } = attempt;
    const dates = dateOfRun(state.reader, attempt, state.job(job));
    const { date = '' } = fillRunDates({ date: '${run.date:%m-%d %H:%M}' }, this.api.services.rules, dates);
    const values = new ParentRuns(state.reader).of(attempt).flatMap((parent) => Object.entries(parent.values));
    this.log.push([job, date, ...values.map(([name, value]) => `${name}=${value}`)].join(' '));
    const { fails = false, hasNothingToDo = false, minutes = 1 } = this.behaviour(job, date) ?? {};
    const own = { [job]: date + this.mark };
    const end = (): void => {
      this.#ends.delete(stamp);
      const current = state.reader.attempt(jobName(job), attemptIdOf(stamp, node)) ?? attempt;
      const item = { ...finishItem(current, 'success', '', state.nowMs), hadNothingToDo: true };
      if (hasNothingToDo) state.apply({ type: 'finish', nowNs: wallNsOf(state.nowMs), items: [item] });
      else state.finish(current, fails || current.stop !== null ? 'failed' : 'success', '', own);
    };
    this.#ends.set(stamp, { atMs: state.nowMs + minutes * MINUTE_MS, end });
  }

  resume(id: string): void {
    this.state.apply({ type: 'resumeSchedules', id, nowNs: wallNsOf(this.state.nowMs), jobs: 100 });
    this.#start();
  }

  /** Stops the running attempts of a job. */
  stop(job: string): void {
    for (const { runStamp, stamp } of this.state.running(job)) {
      this.state.apply({ type: 'stopRun', job: jobName(job), runStamp, nowNs: wallNsOf(this.state.nowMs) });
      this.#ends.get(stamp)?.end();
    }
    this.#start();
  }
}

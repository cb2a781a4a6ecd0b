import { epoch, monoMs, nodeName, wallMs, wallNsOf } from '../../../src/common/units.ts';
import type { SubmittedJob } from '../../../src/state/jobs/records.ts';
import { SweepSteps } from '../../../src/state/runs/planned/sweep-steps.ts';
import type { AttemptRecord } from '../../../src/state/runs/records.ts';
import { startDuePlans } from '../state/due-plans.ts';
import { finishItem } from '../state/state-harness.ts';
import { ApiHarness, textOf } from './api-harness.ts';

export const HOUR_MS = 3_600_000;
export const plansPath = '/v1/jobs/remind/planned-runs';

/** An application that plans runs of the job `remind`, and the scheduler and node that deliver them. */
export class ReminderWorld {
  readonly api = new ApiHarness();
  readonly state = this.api.state;
  /** The parameter `text` of each call that has started, and of each that has succeeded. */
  readonly called: string[] = [];
  readonly delivered: string[] = [];
  fails: (text: string) => boolean = () => false;

  constructor(fields: Partial<SubmittedJob> = {}) {
    const params = [{ name: 'text', default: '', choices: null, help: null }];
    this.state.setJob('remind', { schedule: '@manually', params, ...fields });
  }

  // biome-ignore lint/suspicious/noExplicitAny: tests compare the bodies of responses
  ask(method: string, target: string, body?: object): [status: number, body: any] {
    const answer = this.api.send(method, target, { body: body === undefined ? '' : JSON.stringify(body) });
    return [answer.status, JSON.parse(textOf(answer))];
  }

  put = (key: string, at = '1m', text = key) => this.ask('PUT', `${plansPath}/${key}?create`, { at, params: { text } });
  read = (key: string) => this.ask('GET', `${plansPath}/${key}`)[1];
  cancel = (key: string) => this.ask('DELETE', `${plansPath}/${key}`);

  /** Lets time pass, and then starts what is due. Returns the attempts that are running. */
  start(ms: number): readonly AttemptRecord[] {
    const { state } = this;
    state.nowMs = wallMs(state.nowMs + ms);
    const times = [state.nowMs, monoMs(0), state.nowMs] as const;
    const takeDue = () => startDuePlans(state.reader, state.nowMs) ?? new SweepSteps(state.reader).takeDue(...times);
    for (let command = takeDue(); command !== null; command = takeDue()) state.apply(command);

    const due = state.reader.list('work').filter(({ dueAtMs }) => dueAtMs <= state.nowMs);
    const items = due.map(({ job, stamp, node }) => ({
      job,
      stamp,
      targets: [{ node: node ?? nodeName('n0'), epoch: epoch(1) }],
    }));
    if (items.length > 0) state.apply({ type: 'assign', nowNs: wallNsOf(state.nowMs), items });
    return state.running('remind');
  }

  /** Lets time pass, and makes all calls that are due. A retry follows after an hour. */
  pass(ms: number): void {
    for (let running = this.start(ms); running.length > 0; running = this.start(1))
      for (let at = 0; at < running.length; at += 100) this.end(running.slice(at, at + 100));
  }

  end(attempts: readonly AttemptRecord[]): void {
    const { state } = this;
    state.nowMs = wallMs(state.nowMs + 1);
    const items = attempts.map((attempt) => {
      const text = attempt.input?.params.text ?? '';
      const outcome = this.fails(text) ? 'failed' : 'success';
      this.called.push(text);
      if (outcome === 'success') this.delivered.push(text);
      return { ...finishItem(attempt, outcome, 'status 502', state.nowMs), retryAtMs: wallMs(state.nowMs + HOUR_MS) };
    });
    state.apply({ type: 'finish', nowNs: wallNsOf(state.nowMs), items });
  }

  /** Starts a rerun of all that is not done. */
  rerun(): void {
    const wish = { not_repeated: true, at_once: 50 };
    const [, plan] = this.ask('POST', '/v1/reruns/plan', wish);
    const [status, body] = this.ask('POST', '/v1/reruns', { ...wish, plan: plan.id });
    if (status !== 201) throw new Error(JSON.stringify([plan.message, body]));
  }
}

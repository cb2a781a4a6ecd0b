import { expect } from 'vitest';
import { wallMs, wallNsOf } from '../../../src/common/units.ts';
import { titleOfCause } from '../../../src/notifications/problem-titles.ts';
import { textOf } from './api-harness.ts';
import { InboundWorld, jsonIn } from './inbound-world.ts';

export const work = { executor: 'shell', executor_config: { command: 'work' } };

/** The API with jobs whose runs last until the test ends them. Webhooks start the job `a`, with the parameter `order`. */
export class FateWorld extends InboundWorld {
  readonly #definitions = new Map<string, object>();

  constructor(settings: object = {}) {
    const job = { ...work, trigger: { from: 'token', secret: 'key', params: { order: 'order' } }, ...settings };
    super(job, 'token');
    this.#definitions.set('a', job);
  }

  ask(method: string, path: string, body?: object) {
    const answer = this.send(method, path, body === undefined ? {} : { body: JSON.stringify(body) });
    expect(answer.status, `${method} ${path}: ${textOf(answer)}`).toBeLessThan(300);
    return jsonIn(answer);
  }

  /** Creates a job, or changes some of its keys. */
  save(name: string, settings: object): void {
    const job = { ...work, ...this.#definitions.get(name), ...settings };
    this.#definitions.set(name, job);
    this.ask('POST', '/v1/jobs', { name, ...job });
  }

  /** Sends a payment some time after the last event, and returns the response. */
  deliver(order: number | string, afterMs = 1_000) {
    this.pass(afterMs);
    const headers = { authorization: 'Bearer token', 'idempotency-key': `order-${order}` };
    const answer = this.post('', JSON.stringify({ order: String(order) }), headers);
    return { status: answer.status, ...jsonIn(answer) };
  }

  /** Launches a due time a minute after the last event. */
  tick(name = 'a', nodes: readonly string[] = ['n0']): void {
    this.pass(60_000);
    this.state.launch(name, 0, nodes);
  }

  /** Pauses some or all jobs, and returns the function that ends the pause. */
  pause(onResume = 'run-once', selector = {}): () => void {
    const { id } = this.ask('POST', '/v1/schedule-pauses', { selector, until: '12h', on_resume: onResume });
    return () => {
      this.pass(1_000);
      this.state.apply({ type: 'resumeSchedules', id, nowNs: wallNsOf(this.state.nowMs), jobs: 100 });
    };
  }

  /** Starts what can start. Returns the order of each running attempt, or what has started it. */
  running(name = 'a'): readonly string[] {
    this.state.assignAll();
    return this.state
      .running(name)
      .map(({ input, startedBy }) => input?.params.order || (startedBy?.how ?? 'schedule'));
  }

  /** Ends the running attempts of a job a second later, and returns what `running` said about them. */
  end(outcome: 'success' | 'failed' = 'success', name = 'a'): readonly string[] {
    const ended = this.running(name);
    this.state.nowMs = wallMs(this.state.nowMs + 1_000);
    for (const record of this.state.running(name)) this.state.finish(record, outcome);
    return ended;
  }

  /** Lets all runs of a job succeed, until no further one starts. Returns them in the order in which they began. */
  drain(name = 'a'): readonly string[] {
    const all: string[] = [];
    for (let ended = this.end('success', name); ended.length > 0; ended = this.end('success', name)) all.push(...ended);
    return all;
  }

  /** Describes the work of a job that is not done, oldest first. */
  notDone(name = 'a'): readonly string[] {
    const { runs } = this.ask('GET', `/v1/not-repeated-runs?job=${name}&limit=10000`);
    type Listed = { readonly state: string; readonly params?: { readonly order?: string }; readonly nodes?: string[] };
    const describe = ({ state, params, nodes }: Listed): string =>
      [state, params?.order, nodes].filter(Boolean).join(' ');
    return runs.map(describe).reverse();
  }

  planRerun(name = 'a') {
    return this.ask('POST', '/v1/reruns/plan', { not_repeated: true, selector: { names: [name] } });
  }

  rerun(name = 'a'): void {
    this.ask('POST', '/v1/reruns', { not_repeated: true, selector: { names: [name] }, plan: this.planRerun(name).id });
  }

  /** The titles of the open problems. */
  get problems(): readonly string[] {
    const open = this.state.reader.list('problems').filter(({ resolvedMs }) => resolvedMs === null);
    return open.map((problem) => titleOfCause(problem.cause));
  }
}

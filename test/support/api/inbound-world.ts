import { expect } from 'vitest';
import type { HttpAnswer } from '../../../actors/api/server/http.ts';
import { wallMs, wallNsOf } from '../../../src/common/units.ts';
import { ApiHarness, type SentRequest, textOf } from './api-harness.ts';

export const jsonIn = (answer: HttpAnswer) => JSON.parse(textOf(answer));

/** The API with one job, `a`, that receives requests from elsewhere. The clock starts at 07:05 UTC. */
export class InboundWorld extends ApiHarness {
  /** The path of the job's URL. Empty if it has none. */
  readonly path: string = '';

  /** `secret`: the value of the secret `key`. */
  constructor(job: Readonly<Record<string, unknown>>, secret = 'the shared secret') {
    super();
    this.setSecret(secret);
    const created = this.send('POST', '/v1/jobs', { body: JSON.stringify({ name: 'a', ...job }) });
    expect(created.status, textOf(created)).toBe(201);
    if ('heartbeat' in job || 'trigger' in job) this.path = new URL(this.url().url).pathname;
  }

  setSecret(value: string): void {
    expect(this.send('PUT', '/v1/secrets/key', { body: JSON.stringify({ value }) }).status).toBe(200);
  }

  url(wish: object = {}) {
    return jsonIn(this.send('POST', '/v1/jobs/a/url', { body: JSON.stringify(wish) }));
  }

  post(suffix: string, body: SentRequest['body'] = '', allHeaders: SentRequest['allHeaders'] = {}): HttpAnswer {
    return this.send('POST', `${this.path}${suffix}`, { body, allHeaders });
  }

  /** Reads something below `/v1/jobs/a`. */
  read(suffix: string) {
    return jsonIn(this.send('GET', `/v1/jobs/a${suffix}`));
  }

  /** The state and output of each attempt, oldest first. */
  get results(): readonly string[] {
    const { state } = this;
    return state.attemptsOfJob('a').map((one) => `${one.state.result}: ${Buffer.from(state.reader.output(one))}`);
  }

  /** Lets time pass, and ends what is overdue, as the scheduler does. */
  pass(ms: number): void {
    const nowMs = wallMs(this.state.nowMs + ms);
    this.state.nowMs = nowMs;
    this.state.apply({ type: 'expireAwaited', nowNs: wallNsOf(nowMs), reachedMs: nowMs });
  }

  /** Returns how many entries `act` has added to the log. */
  entriesOf(act: () => void): number {
    const before = this.state.reader.appliedIndex();
    act();
    return this.state.reader.appliedIndex() - before;
  }
}

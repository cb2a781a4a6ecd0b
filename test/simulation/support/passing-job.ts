import { expect } from 'vitest';
import { jobName } from '../../../src/common/units.ts';
import type { OneNode } from './one-node.ts';
import type { Tally } from './tally.ts';

const name = jobName('passing');
const body = JSON.stringify({
  name,
  schedule: '@every 2s',
  // On a node with an attempt limit, the job may be due again before its first launch has started.
  concurrency: 'forbid',
  ephemeral: true,
  retries: 1,
  executor: 'simulated',
  executor_config: { run_ms: '50', fail: 'exit status 1', recovers: 'true' },
});

/**
 * A job that is deleted after its first success, which is its second attempt. It is created while there are no faults.
 */
export class PassingJob {
  readonly #under: OneNode;
  #isCreated = false;

  constructor(under: OneNode) {
    this.#under = under;
  }

  create(): void {
    this.#under.http.request('POST', '/v1/jobs', body, (end) => {
      this.#isCreated = end.type === 'answered' && end.answer.status === 201;
    });
  }

  checkGone(tally: Tally): void {
    expect(this.#isCreated, 'the ephemeral job was created').toBe(true);
    expect(this.#under.read()?.job(name), 'an ephemeral job that has succeeded').toBeUndefined();
    const attempts = this.#under.machine.begunOf(name).map(({ attempt }) => attempt);
    expect(attempts, 'attempts of an ephemeral job').toEqual([1, 2]);
    tally.count('ephemeral job deleted after its success');
  }
}

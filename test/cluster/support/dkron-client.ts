import { expect } from 'vitest';
import type { NodeProcess } from '../../support/processes/node-process.ts';
import { waitUntil } from '../../support/wait-until.ts';

export interface ShownJob {
  readonly name: string;
  readonly success_count: number;
  readonly error_count: number;
  readonly disabled: boolean;
  readonly status: string;
  readonly next: string;
}

export interface ShownAttempt {
  readonly id: string;
  readonly job_name: string;
  readonly node_name: string;
  readonly started_at: string;
  readonly finished_at: string;
  readonly success: boolean;
  readonly output?: string;
  readonly attempt: number;
  /** A string, because a JavaScript number can't hold its 19 digits exactly. */
  readonly group: string;
}

const zeroTime = '0001-01-01T00:00:00Z';

export const isRunning = (attempt: ShownAttempt): boolean => attempt.finished_at === zeroTime;

/** Sends API requests to a node, and checks that the responses are as expected. */
export class DkronClient {
  readonly #node: Pick<NodeProcess, 'request'>;

  constructor(node: Pick<NodeProcess, 'request'>) {
    this.#node = node;
  }

  /** Creates or replaces a job and expects 201. */
  async create(job: Readonly<Record<string, unknown>>): Promise<void> {
    const body = JSON.stringify({ executor: 'shell', schedule: '@manually', ...job });
    const answer = await this.#node.request({ method: 'POST', path: '/v1/jobs', body });
    expect([answer.status, answer.text], String(answer.headers['carillon-error'])).toEqual([
      201,
      expect.stringContaining(`"name":"${job.name}"`),
    ]);
  }

  async job(name: string): Promise<ShownJob> {
    const answer = await this.#node.request({ method: 'GET', path: `/v1/jobs/${name}` });
    expect(answer.status, `GET job ${name}`).toBe(200);
    return JSON.parse(answer.text) as ShownJob;
  }

  async jobNames(): Promise<string[]> {
    const answer = await this.#node.request({ method: 'GET', path: '/v1/jobs' });
    expect(answer.status).toBe(200);
    return (JSON.parse(answer.text) as ShownJob[]).map((job) => job.name);
  }

  /** Starts a manual run. With `?wait`, the request takes until the run has ended. */
  async run(name: string, how: '' | '?wait' = ''): Promise<void> {
    const answer = await this.#node.request({ method: 'POST', path: `/v1/jobs/${name}/run${how}` });
    expect([answer.status, answer.text], String(answer.headers['carillon-error'])).toEqual([
      200,
      expect.stringContaining(`"name":"${name}"`),
    ]);
  }

  /** Returns the attempts of a job, oldest first. */
  async executions(name: string): Promise<ShownAttempt[]> {
    const path = `/v1/jobs/${name}/executions?_sort=started_at&_order=ASC`;
    const answer = await this.#node.request({ method: 'GET', path });
    expect(answer.status, `GET executions of ${name}`).toBe(200);
    const exact = answer.text.replaceAll(/"group":(\d+)/g, '"group":"$1"');
    return JSON.parse(exact) as ShownAttempt[];
  }

  /** Waits until `wanted` returns true for the attempts of a job, and returns them. */
  async untilAttempts(
    name: string,
    what: string,
    wanted: (attempts: readonly ShownAttempt[]) => boolean,
  ): Promise<ShownAttempt[]> {
    let seen: ShownAttempt[] = [];
    return await waitUntil(
      async () => {
        seen = await this.executions(name);
        return wanted(seen) && seen;
      },
      { what: `executions of ${name}: ${what}`, deadlineMs: 30_000, seen: () => JSON.stringify(seen) },
    );
  }

  /** Waits until at least `count` attempts have ended. */
  async untilEnded(name: string, count: number): Promise<ShownAttempt[]> {
    return await this.untilAttempts(
      name,
      `${count} have ended`,
      (attempts) => attempts.filter((attempt) => !isRunning(attempt)).length >= count,
    );
  }

  /**
   * Stops all attempts and deletes all jobs, so that most tests can use the node like a new one. Jobs with children
   * can only be deleted after these, so the requests are repeated until no job is left.
   */
  async deleteAll(): Promise<void> {
    const isBare = async (): Promise<boolean> => {
      // Attempts must be stopped separately, because they continue when their job is deleted.
      for (const { id, job_name: job } of await this.#busy())
        await this.#node.request({ method: 'POST', path: `/v1/jobs/${encodeURIComponent(job)}/executions/${id}/stop` });
      const names = await this.jobNames();
      for (const name of names) {
        await this.#node.request({ method: 'DELETE', path: `/v1/jobs/${encodeURIComponent(name)}` });
      }
      return names.length === 0 && (await this.#busy()).length === 0;
    };
    await waitUntil(isBare, { what: 'all jobs are deleted and no execution is running', deadlineMs: 60_000 });
  }

  async #busy(): Promise<readonly ShownAttempt[]> {
    return JSON.parse((await this.#node.request({ method: 'GET', path: '/v1/busy' })).text);
  }
}

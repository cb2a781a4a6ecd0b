import { setTimeout as pause } from 'node:timers/promises';
import type { Prng } from '../../../../bench/support/prng.ts';
import type { HttpAnswer, HttpRequest } from '../../../support/api/http-client.ts';
import type { NodeProcess } from '../../../support/processes/node-process.ts';
import { keptAttempts } from './fleet.ts';
import type { HandRuns } from './hand-runs.ts';

/** The keys of a job that this client sets. */
interface Definition {
  readonly name: string;
  readonly displayname: string;
  readonly schedule: string;
  readonly executor: string;
  readonly executor_config: Readonly<Record<string, string>>;
  readonly retries: number;
  readonly disabled: boolean;
}

/** The definition of a job as JSON. Null if the job doesn't exist. */
type Known = string | null;

/** None of these schedules is due during a test. */
const schedules = ['@manually', '@every 9000h', '@at 2100-01-01T00:00:00Z'] as const;

/**
 * A client that changes, toggles and runs jobs, one request at a time. From the responses, it determines the possible
 * states of each job, and compares them with what the node returns.
 */
export class Writer {
  readonly #node: NodeProcess;
  readonly #random: Prng;
  readonly #names: readonly string[];
  readonly #pauseMs: number;
  readonly #possible = new Map<string, readonly Known[]>();
  #isStopped = false;
  #version = 0;
  readonly #launches: string[] = [];
  #unansweredRuns = 0;
  /** Name of the job that this client runs. It is never changed or deleted, so its history remains complete. */
  readonly handJob: string;
  acknowledged = 0;
  toggled = 0;
  unanswered = 0;
  read = 0;
  /** A message for each response that can't be correct. */
  readonly wrong: string[] = [];

  /** `pauseMs` is the pause between two requests. */
  constructor(node: NodeProcess, random: Prng, prefix: string, pauseMs: number) {
    this.#node = node;
    this.#random = random;
    this.#pauseMs = pauseMs;
    this.#names = Array.from({ length: 8 }, (_, index) => `${prefix}-${index}`);
    this.handJob = `${prefix}-by-hand`;
  }

  /** Sends requests until `stop` is called, even while the node is down. */
  async run(): Promise<void> {
    while (!this.#isStopped) {
      const name = this.#names[this.#random.below(this.#names.length)] ?? '';
      const choice = this.#random.below(20);
      if (choice < 6) await this.#compare(name);
      else if (choice < 8) await this.#change(name, { method: 'DELETE', path: `/v1/jobs/${name}` }, [null]);
      else if (choice < 11) await this.#toggle(name);
      else if (choice < 13) await this.#runByHand();
      else await this.#submit(name);
      if (this.#pauseMs > 0) await pause(this.#pauseMs);
    }
  }

  get runs(): HandRuns {
    return { job: this.handJob, launches: this.#launches, unanswered: this.#unansweredRuns };
  }

  stop(): void {
    this.#isStopped = true;
  }

  /** Returns a new definition of a job, in which most keys have other values than before. */
  #nextVersion(name: string): string {
    this.#version += 1;
    return definitionOf({
      name,
      displayname: `version ${this.#version}`,
      schedule: schedules[this.#version % schedules.length] ?? '',
      executor: 'shell',
      executor_config: { command: `echo ${this.#version}`, shell: 'true' },
      retries: this.#version % 5,
      disabled: this.#version % 4 === 0,
    });
  }

  /** Compares all jobs. Must be called after the client has stopped. */
  async compareAll(): Promise<void> {
    for (const name of this.#names) await this.#compare(name);
  }

  async #compare(name: string): Promise<void> {
    const answer = await this.#ask({ method: 'GET', path: `/v1/jobs/${name}` });
    if (typeof answer === 'string' || (answer.status !== 200 && answer.status !== 404)) return;
    const shown: Known = answer.status === 200 ? definitionOf(JSON.parse(answer.text) as Definition) : null;
    const possible = this.#possible.get(name) ?? [null];
    if (!possible.includes(shown)) this.wrong.push(`${name} is ${shown}, not one of ${possible.join(', ')}`);
    this.read += 1;
  }

  async #submit(name: string): Promise<void> {
    const version = this.#nextVersion(name);
    await this.#change(name, { method: 'POST', path: '/v1/jobs', body: version }, [version]);
  }

  async #toggle(name: string): Promise<void> {
    const before = this.#possible.get(name) ?? [null];
    // If an earlier change got no response, it may be made before or after the toggle. So each state is possible both
    // with and without the toggle.
    const isSure = before.length === 1;
    const after = before.flatMap((known) =>
      known === null ? [] : isSure ? [toggled(known)] : [known, toggled(known)],
    );
    const isDone = await this.#change(name, { method: 'POST', path: `/v1/jobs/${name}/toggle` }, [...new Set(after)]);
    if (isDone) this.toggled += 1;
  }

  /**
   * Sends a request that changes a job. `after` contains the possible states of the job after the change. Returns
   * whether the change was acknowledged.
   */
  async #change(name: string, request: HttpRequest, after: readonly Known[]): Promise<boolean> {
    const before = this.#possible.get(name) ?? [null];
    // Updated before the request is sent, because the change can take effect at any time from now on.
    this.#possible.set(name, [...new Set([...before, ...after])]);
    const answer = await this.#ask(request);
    if (answer === 'unreachable') {
      this.#possible.set(name, before);
    } else if (answer === 'no answer') {
      this.unanswered += 1;
    } else if (answer.status < 300) {
      this.acknowledged += 1;
      this.#possible.set(name, after);
      return true;
    } else if (answer.status === 404 && request.path !== '/v1/jobs') {
      if (!before.includes(null))
        this.wrong.push(`${name} should exist, but ${request.method} ${request.path} returned 404`);
      this.#possible.set(name, request.method === 'DELETE' ? after : before);
    } else {
      this.#refused(request, answer);
    }
    return false;
  }

  async #runByHand(): Promise<void> {
    // Further attempts would remove older ones from the history.
    if (this.#launches.length + this.#unansweredRuns === keptAttempts) return;
    const request = { method: 'POST', path: `/v1/jobs/${this.handJob}/run` };
    const answer = await this.#ask(request);
    if (answer === 'unreachable') return;
    if (answer === 'no answer' || answer.status === 504) this.#unansweredRuns += 1;
    else if (answer.status === 200) this.#launches.push(String(answer.headers['carillon-launch']));
    // While the executor's thread is restarting, no node can run the job.
    else if (!String(answer.headers['carillon-error']).startsWith('no_targets')) this.#refused(request, answer);
  }

  #refused({ method, path }: HttpRequest, { status, text }: HttpAnswer): void {
    this.wrong.push(`${method} ${path}: ${status} ${text}`);
  }

  /**
   * Sends a request. `unreachable` means that the connection was refused, so nothing was changed. `no answer` means
   * that there was no response, or one with the status 429 or 503. In this case, the change may have been made.
   */
  async #ask(request: HttpRequest): Promise<HttpAnswer | 'unreachable' | 'no answer'> {
    try {
      const answer = await this.#node.request(request);
      return answer.status === 429 || answer.status === 503 ? 'no answer' : answer;
    } catch (error) {
      // The node is down or stopping. Without this pause, the client would send requests continuously.
      await pause(5);
      return String(error).includes('ECONNREFUSED') ? 'unreachable' : 'no answer';
    }
  }
}

function toggled(definition: string): string {
  const before = JSON.parse(definition) as Definition;
  return definitionOf({ ...before, disabled: !before.disabled });
}

/**
 * Returns the keys that the client sets as JSON, always in the same order, so that equal definitions have the same
 * text.
 */
function definitionOf({ executor_config, ...job }: Definition): string {
  const { name, displayname, schedule, executor, retries, disabled } = job;
  const config = Object.fromEntries(Object.entries(executor_config).sort());
  return JSON.stringify({ name, displayname, schedule, executor, executor_config: config, retries, disabled });
}

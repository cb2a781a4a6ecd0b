import { assert } from '../../../src/common/assert.ts';
import { Simulation } from '../../simulation/host/simulation.ts';
import { OneNode } from '../../simulation/support/one-node.ts';
import { runLine } from './script-files.ts';

type Command = (script: NodeScript, words: readonly string[]) => void;

/**
 * The commands of the tests in test/interaction/node, one per line. Results contain times in seconds since the start of
 * the script.
 */
const commands: Readonly<Record<string, Command>> = {
  /** job NAME KEY=JSON...: creates or replaces a shell job through the API. Its processes are simulated. */
  job: (script, [name = '', ...fields]) => script.job(name, fields),
  /** METHOD /path: sends a request without a body. Shows the status, and the body if the request fails. */
  POST: (script, [path = '']) => script.ask('POST', path),
  DELETE: (script, [path = '']) => script.ask('DELETE', path),
  /** for SECONDS: lets time pass, and shows which processes begin and end. */
  for: (script, [seconds]) => script.pass(Number(seconds)),
  /** down SECONDS: kills the node, and starts it again after this time. */
  down: (script, [seconds]) => script.down(Number(seconds)),
  /** restart: stops the node, as a signal does, and starts it again. */
  restart: (script) => script.restart('stop'),
  /** leave: like `restart`, but sends a request to leave the cluster instead of a signal. */
  leave: (script) => script.restart('leave'),
  /** clock SECONDS: changes the wall clock by this time, which may be negative. */
  clock: (script, [seconds]) => script.setClock(Number(seconds)),
  /** attempts JOB: shows all stored attempts of a job, the oldest first. */
  executions: (script, [name = '']) => script.executions(name),
  /** launches STATE: shows the launches that the API returns for this state. */
  launches: (script, [state = '']) => script.launches(state),
  /** stop JOB: stops the oldest running attempt of a job. */
  stop: (script, [name = '']) => script.stop(name),
};

interface ShownAttempt {
  readonly id: string;
  readonly success: boolean;
  readonly attempt: number;
  readonly finished_at: string;
  readonly output?: string;
}

const electionMs = 3_000;
/** The scripts in test/interaction/node depend on this limit. */
const maxExecutions = 12;

/**
 * Runs commands on a simulated server with all of its actors. Requests use its API, and the processes of jobs are
 * simulated.
 */
export class NodeScript {
  readonly #simulation = new Simulation(1);
  readonly #under = new OneNode(this.#simulation, false, maxExecutions, () => undefined);
  readonly #startMs: number;
  #result: string[] = [];
  #shownStarts = 0;
  #shownRunning = new Map<string, string>();
  readonly #numbers = new Map<string, number>();
  /** The job of each attempt that has a number. */
  readonly #jobs = new Map<string, string>();

  constructor() {
    this.#simulation.runUntil(() => this.#under.node.runs('driver'));
    this.#simulation.runFor(electionMs);
    // Wait for a full second, so that the first due times are a whole number of seconds after the start.
    this.#simulation.runFor(1_000 - (this.#under.node.wallNow() % 1_000));
    this.#startMs = this.#under.node.wallNow();
  }

  play(line: string): readonly string[] {
    this.#result = [];
    runLine(commands, this, line);
    return this.#result;
  }

  job(name: string, fields: readonly string[]): void {
    const config: Record<string, string> = { command: 'simulated' };
    const job: Record<string, unknown> = { name, schedule: '@every 10s', executor: 'shell', executor_config: config };
    for (const field of fields) {
      const equals = field.indexOf('=');
      const [key, text] = [field.slice(0, equals), field.slice(equals + 1)];
      if (key.startsWith('config.')) config[key.slice('config.'.length)] = text;
      else job[key] = JSON.parse(text.replaceAll('~', ' '));
    }
    this.#requestAndShow('POST', '/v1/jobs', JSON.stringify(job));
  }

  ask(method: string, path: string): void {
    this.#requestAndShow(method, path, '');
  }

  pass(seconds: number): void {
    const endMs = this.#simulation.nowMs + seconds * 1_000;
    while (this.#simulation.nowMs < endMs) {
      this.#simulation.runFor(10);
      this.#showProcesses();
    }
  }

  down(seconds: number): void {
    this.#under.crash();
    this.#simulation.runFor(seconds * 1_000);
    this.#under.node.start();
    this.#simulation.runUntil(() => this.#under.node.runs('api'));
    this.#simulation.runFor(electionMs);
    this.#showProcesses();
  }

  restart(how: 'stop' | 'leave'): void {
    const { node } = this.#under;
    if (how === 'stop') node.stop();
    else this.ask('POST', '/v1/leave');
    while (node.running) this.pass(0.01);
    node.start();
    this.#simulation.runUntil(() => node.runs('api'));
    this.pass(electionMs / 1_000);
  }

  setClock(bySeconds: number): void {
    this.#under.node.jumpWallClock(bySeconds * 1_000);
  }

  executions(name: string): void {
    const { text } = this.#request('GET', `/v1/jobs/${name}/executions?_sort=started_at&_order=ASC`, '');
    for (const { id, success, attempt, finished_at: finishedAt, output } of JSON.parse(text) as ShownAttempt[]) {
      const outcome = finishedAt.startsWith('0001') ? 'running' : success ? 'success' : 'failed';
      const shown = output === undefined || output === '' ? '' : `: ${output.trim().replaceAll('\n', ' | ')}`;
      this.#show(`${this.#nameOf(name, id)}, attempt ${attempt}, ${outcome}${shown}`);
    }
  }

  launches(state: string): void {
    const { text } = this.#request('GET', `/v1/launches?state=${state}`, '');
    for (const launch of JSON.parse(text) as Record<string, unknown>[]) {
      const entries = Object.entries(launch).filter(([key]) => ['job', 'reason', 'waits_for', 'count'].includes(key));
      this.#show(entries.map(([key, value]) => `${key} ${value}`).join(', '));
    }
  }

  stop(name: string): void {
    const { text } = this.#request('GET', `/v1/jobs/${name}/executions?_sort=started_at&_order=ASC`, '');
    const running = (JSON.parse(text) as ShownAttempt[]).find((each) => each.finished_at.startsWith('0001'));
    assert(running !== undefined, `no execution of ${name} is running`);
    this.#requestAndShow('POST', `/v1/jobs/${name}/executions/${running.id}/stop`, '');
  }

  #requestAndShow(method: string, path: string, body: string): void {
    const { status, text } = this.#request(method, path, body);
    this.#show(status < 400 ? String(status) : `${status} ${text.trim()}`);
  }

  #request(method: string, path: string, body: string): { readonly status: number; readonly text: string } {
    let found: { readonly status: number; readonly text: string } | null = null;
    this.#under.http.request(method, path, body, (end) => {
      assert(end.type === 'answered', `${method} ${path} must get a response`);
      const { status, body: bytes } = end.answer;
      found = { status, text: typeof bytes === 'string' ? bytes : Buffer.from(bytes).toString() };
    });
    this.#simulation.runUntil(() => found !== null);
    this.#showProcesses();
    assert(found !== null, 'the simulation must run until there is a response');
    return found;
  }

  /** Shows which processes have begun and ended since the last call. */
  #showProcesses(): void {
    const { begun } = this.#under.machine;
    // Both can happen between two calls, and a run that replaces another one only begins after its end.
    this.#showEnds();
    for (const { executionId, jobName, attempt } of begun.slice(this.#shownStarts)) {
      const shown = this.#nameOf(jobName, executionId);
      this.#shownRunning.set(executionId, shown);
      this.#show(`${this.#time()} ${shown} begins${attempt > 1 ? `, attempt ${attempt}` : ''}`);
    }
    this.#shownStarts = begun.length;
    this.#showEnds();
  }

  #showEnds(): void {
    const { running } = this.#under.machine;
    for (const [id, shown] of this.#shownRunning) {
      if (running.includes(id)) continue;
      this.#shownRunning.delete(id);
      this.#show(`${this.#time()} ${shown} ends`);
    }
  }

  /** Returns a short name: `job#2` is the second attempt of the job. */
  #nameOf(job: string, id: string): string {
    const known = this.#numbers.get(id);
    const number = known ?? [...this.#numbers.keys()].filter((other) => this.#jobs.get(other) === job).length + 1;
    this.#numbers.set(id, number);
    this.#jobs.set(id, job);
    return `${job}#${number}`;
  }

  /** Shows only tenths of a second, because each launch takes some milliseconds. */
  #time(): string {
    return `+${((this.#under.node.wallNow() - this.#startMs) / 1_000).toFixed(1)}s`;
  }

  #show(line: string): void {
    this.#result.push(line);
  }
}

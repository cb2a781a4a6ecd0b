import { type AttemptId, jobName, nodeOf, stampOf, wallNsOf } from '../../../src/common/units.ts';
import { explainEnding } from '../../../src/state/outputs/explain-ending.ts';
import type { Fleet } from '../support/fleet.ts';
import type { Process } from './history.ts';
import { CALL_TIMEOUT, outputOf } from './outputs.ts';
import { callMsOf, type Scenario } from './scenario.ts';

/** What the hosts and applications outside the cluster need from the world. */
export interface Surroundings {
  readonly fleet: Fleet;
  readonly scenario: Scenario;
  later(atMs: number, act: () => void): void;
  /** Returns the current name of a job. */
  nameOf(job: string): string;
  /** Called with the status of the response to each ping. */
  answered(job: string, status: number | undefined): void;
}

interface PingedCommand {
  readonly job: string;
  readonly dueMs: number;
  readonly runMs: number;
  readonly fails: boolean;
}

const RETRY_MS = 1_000;
/** A client that can't report its start gives up before the grace time is over. */
const START_ATTEMPTS = 3;

export const uuidOf = (job: string, number = 0): string =>
  `00000000-0000-4000-8000-${job.repeat(6)}${String(number).padStart(6, '0')}`;

/** The response to a ping doesn't name its run. So the command writes its own ID, which its children get as its output. */
export const pingedProcessIn = (output: string): string | undefined => /^pinged-\d+/m.exec(output)?.[0];

/** Plays the hosts that send pings, and the applications that report results. Both repeat requests that got no answer. */
export class Elsewhere {
  readonly #world: Surroundings;
  /** The results that no server has confirmed yet, by the numbers of their requests. */
  readonly #unconfirmed = new Set<number>();
  #requests = 0;

  constructor(world: Surroundings) {
    this.#world = world;
  }

  get #nowMs(): number {
    return this.#world.fleet.simulation.nowMs;
  }

  /** Runs the command of a heartbeat. `begun` is called when a server has confirmed its first ping. */
  runPinged({ job, dueMs, runMs, fails }: PingedCommand, begun: (process: Process) => void): void {
    const { later, scenario } = this.#world;
    const { pings } = scenario;
    this.#requests += 1;
    const id = `pinged-${this.#requests}`;
    const query = pings === undefined ? `?rid=${uuidOf(job, this.#requests)}` : '';
    const process: Process = {
      ...{ id, run: id, job, node: '', attempt: 1, cause: 'schedule', scheduledMs: dueMs },
      ...{ order: '', isTrial: false, inputs: [], settings: [] },
      startMs: this.#nowMs,
      endMs: Number.POSITIVE_INFINITY,
      end: 'vanished',
    };
    const end = (attempts: number, confirmed: () => void): void =>
      later(this.#nowMs + runMs, () => {
        this.#end(process, fails);
        this.#ping(
          job,
          `${Number(fails)}${query}`,
          `${id}\n${outputOf(scenario, process, fails)}`,
          attempts,
          confirmed,
        );
      });
    if (pings === 'onlyEnd') end(1, () => begun(process));
    else
      this.#ping(job, `start${query}`, '', START_ATTEMPTS, () => {
        begun(process);
        end(Number.POSITIVE_INFINITY, () => undefined);
      });
  }

  #ping(job: string, signal: string, body: string, attempts: number, confirmed: () => void): void {
    const { fleet, later, answered } = this.#world;
    const ended = (status: number | undefined): void => {
      answered(job, status);
      if (status === 200) confirmed();
      else if (attempts > 1 && status !== 404)
        later(this.#nowMs + RETRY_MS, () => this.#ping(job, signal, body, attempts - 1, confirmed));
    };
    const server = fleet.leader() ?? fleet.servers.find(({ node }) => node.running);
    if (server === undefined) ended(undefined);
    else
      server.http.request('POST', `/ping/${uuidOf(job)}/${signal}`, body, (end) =>
        ended(end.type === 'answered' ? end.answer.status : undefined),
      );
  }

  /** Does the work of a call that was accepted. The simulation has no signing keys, so the result bypasses its URL. */
  runAccepted(process: Process, runMs: number, fails: boolean): void {
    const { fleet, later, nameOf, scenario } = this.#world;
    const [id, error] = [process.id as AttemptId, 'exit status 1'];
    const output = Buffer.from(outputOf(scenario, process, fails));
    const report = fails
      ? ({
          outcome: 'failed',
          output: Buffer.concat([Buffer.from(`${error}\n`), output]),
          ending: explainEnding({ code: 'exit', value: '1' }, { job: process.job, error, output }),
        } as const)
      : ({ outcome: 'success', output } as const);
    this.#requests += 1;
    const request = this.#requests;
    const send = (): void => {
      if (!this.#unconfirmed.has(request)) return;
      const leader = fleet.leader();
      const attempt = { job: jobName(nameOf(process.job)), stamp: stampOf(id), node: nodeOf(id) };
      leader?.submit(request, { type: 'reportResult', nowNs: wallNsOf(leader.node.wallNow()), ...attempt, report });
      later(this.#nowMs + RETRY_MS, send);
    };
    later(this.#nowMs + runMs, () => {
      this.#end(process, fails);
      this.#unconfirmed.add(request);
      send();
    });
  }

  /** Returns the settings with which the simulated executor plays the call itself. */
  callOf(job: string, withinMs: number): Readonly<Record<string, string>> {
    const run_ms = String(callMsOf(job));
    const { answers } = this.#world.scenario;
    if (answers === undefined) return { run_ms, result_within_ms: String(withinMs) };
    return answers === 'ok' ? { run_ms } : { run_ms, fail: CALL_TIMEOUT };
  }

  resultApplied(request: number): void {
    this.#unconfirmed.delete(request);
  }

  #end(process: Process, fails: boolean): void {
    process.end = fails ? 'failure' : 'success';
    process.endMs = this.#nowMs;
  }
}

import { type ExecutionId, executionId, jobName, nodeOf, stampOf, wallNsOf } from '../../../src/common/units.ts';
import { explainEnding } from '../../../src/state/outputs/explain-ending.ts';
import { runId } from '../../../src/state/runs/runs.ts';
import type { Fleet } from '../support/fleet.ts';
import type { Process } from './history.ts';

/** What the hosts and applications outside the cluster need from the world. */
export interface Surroundings {
  readonly fleet: Fleet;
  readonly midnightMs: number;
  later(atMs: number, act: () => void): void;
  /** Returns the current name of a job. */
  nameOf(job: string): string;
}

const RETRY_MS = 1_000;
/** A client that can't report its start gives up before the grace time is over. */
const START_ATTEMPTS = 3;

export const uuidOf = (job: string, number = 0): string =>
  `00000000-0000-4000-8000-${job.repeat(6)}${String(number).padStart(6, '0')}`;

const outputOf = ({ job }: Pick<Process, 'job'>, fails: boolean): string =>
  fails ? `error: ${job} is broken\n` : 'fine\n';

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

  /** Runs the command of a heartbeat. `begun` is called when a server has confirmed its start. */
  runPinged(job: string, runMs: number, fails: boolean, begun: (process: Process) => void): void {
    const { midnightMs, later, nameOf } = this.#world;
    this.#requests += 1;
    const [url, rid, startMs] = [`/ping/${uuidOf(job)}`, uuidOf(job, this.#requests), this.#nowMs];
    this.#ping(`${url}/start?rid=${rid}`, '', START_ATTEMPTS, (server) => {
      // The answer to a ping doesn't name its run.
      const [state, name] = [server.read(), jobName(nameOf(job))];
      const runStamp = state?.get('pings', name)?.recent.find((one) => one.rid === rid)?.runStamp;
      const attempt = state?.executions(name).find((one) => one.runStamp === runStamp);
      if (attempt === undefined) throw new Error(`a confirmed ping of ${job} has no run`);
      const { stamp, node, cause, scheduledAtMs } = attempt;
      const process: Process = {
        ...{ id: executionId(stamp, node), run: runId(stamp), job, node, attempt: 1, cause, order: '', isTrial: false },
        ...{
          scheduledMs: scheduledAtMs - midnightMs,
          inputs: [],
          startMs,
          endMs: Number.POSITIVE_INFINITY,
          end: 'vanished',
        },
      };
      begun(process);
      later(this.#nowMs + runMs, () => {
        this.#end(process, fails);
        this.#ping(
          `${url}/${Number(fails)}?rid=${rid}`,
          outputOf(process, fails),
          Number.POSITIVE_INFINITY,
          () => undefined,
        );
      });
    });
  }

  #ping(target: string, body: string, attempts: number, confirmed: (server: Fleet['servers'][number]) => void): void {
    const { fleet, later } = this.#world;
    const again = (): void => {
      if (attempts > 1) later(this.#nowMs + RETRY_MS, () => this.#ping(target, body, attempts - 1, confirmed));
    };
    const server = fleet.leader() ?? fleet.servers.find(({ node }) => node.running);
    if (server === undefined) again();
    else
      server.http.request('POST', target, body, (end) =>
        end.type === 'answered' && end.answer.status === 200 ? confirmed(server) : again(),
      );
  }

  /** Does the work of a call that was accepted. The simulation has no signing keys, so the result bypasses its URL. */
  runAccepted(process: Process, runMs: number, fails: boolean): void {
    const { fleet, later, nameOf } = this.#world;
    const [id, output, error] = [process.id as ExecutionId, Buffer.from(outputOf(process, fails)), 'exit status 1'];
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

  resultApplied(request: number): void {
    this.#unconfirmed.delete(request);
  }

  #end(process: Process, fails: boolean): void {
    process.end = fails ? 'failure' : 'success';
    process.endMs = this.#nowMs;
  }
}

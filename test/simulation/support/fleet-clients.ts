import { expect } from 'vitest';
import type { Prng } from '../../../bench/support/prng.ts';
import { jobName } from '../../../src/common/units.ts';
import type { StateReader } from '../../../src/state/machine/state-reader.ts';
import type { Fleet } from './fleet.ts';
import { drawOne } from './fleet-faults.ts';
import type { OneNode } from './one-node.ts';
import type { HttpEnd } from './simulated-http.ts';

/** Returns the status of the response. If there was none: 504 if the request may have been handled, and 503 if not. */
const statusOf = (end: HttpEnd): number => {
  if (end.type === 'answered') return end.answer.status;
  return end.type === 'cut' ? 504 : 503;
};

/** Clients that write through any server, and check whether its responses were correct (P5). */
export class FleetClients {
  readonly counts = new Map<string, number>();
  readonly wrong: string[] = [];
  readonly #fleet: Fleet;
  readonly #random: Prng;
  readonly #created = new Set<string>();
  readonly #refused = new Set<string>();
  /** Created jobs that haven't been run yet. */
  readonly #fresh: string[] = [];
  /** How often each job may have run, according to the response to the only request to run it. */
  readonly #runs = new Map<string, readonly number[]>();
  #requests = 0;

  constructor(fleet: Fleet, random: Prng) {
    this.#fleet = fleet;
    this.#random = random;
  }

  act(): void {
    const job = this.#random.below(2) === 0 ? this.#fresh.shift() : undefined;
    if (job !== undefined) {
      this.#run(job);
      return;
    }
    const server = drawOne(this.#random, this.#fleet.servers);
    server.http.together(() => {
      this.#create(server);
      // Jobs that arrive together share a log entry.
      if (this.#requests % 4 === 0) this.#create(server);
    });
  }

  /** Checks that the state matches all responses, and that nothing happened twice. */
  check(reader: StateReader): void {
    const missing = [...this.#created].filter((name) => reader.job(name) === undefined);
    expect(missing, 'P5: acknowledged jobs that are missing').toEqual([]);
    const refused = [...this.#refused].filter((name) => reader.job(name) !== undefined);
    expect(refused, 'P5: refused jobs that exist').toEqual([]);
    const wrong = [...this.#runs].flatMap(([name, allowed]) => {
      const runs = new Set(reader.attemptsOfJob(jobName(name)).map(({ runStamp }) => runStamp)).size;
      return allowed.includes(runs) ? [] : [`${name} ran ${runs} times, not ${allowed.join(' or ')}`];
    });
    expect(wrong, 'P5: manual runs').toEqual([]);
  }

  #create({ http, node }: OneNode): void {
    this.#requests += 1;
    const name = `written-${this.#requests}`;
    const body = JSON.stringify({ name, schedule: '@manually', executor: 'simulated', tags: { dc: 'dc1:1' } });
    http.request('POST', '/v1/jobs', body, (end) => {
      const status = statusOf(end);
      this.#count(`create: ${status}`);
      if (status === 503) this.#refused.add(name);
      if (status !== 201) return;
      this.#created.add(name);
      this.#fresh.push(name);
      http.request('GET', `/v1/jobs/${name}`, '', (seen) => {
        if (statusOf(seen) === 404) this.wrong.push(`${node.name} does not show ${name}, which it had acknowledged`);
      });
      this.#readElsewhere(name, node.name);
    });
  }

  #readElsewhere(name: string, acknowledgedBy: string): void {
    const { http, node } = drawOne(this.#random, this.#fleet.servers);
    http.request('GET', `/v1/jobs/${name}?consistent`, '', (seen) => {
      this.#count(`consistent: ${statusOf(seen)}`);
      if (statusOf(seen) === 404)
        this.wrong.push(`${node.name} does not show ${name}, which ${acknowledgedBy} had acknowledged`);
    });
  }

  #run(name: string): void {
    const { http } = drawOne(this.#random, this.#fleet.servers);
    http.request('POST', `/v1/jobs/${name}/run`, '', (end) => {
      const status = statusOf(end);
      this.#count(`run: ${status}`);
      this.#runs.set(name, status < 300 ? [1] : status === 504 ? [0, 1] : [0]);
    });
  }

  #count(what: string): void {
    this.counts.set(what, (this.counts.get(what) ?? 0) + 1);
  }
}

import type { Prng } from '../../../bench/support/prng.ts';
import { textOf } from '../../support/api/api-harness.ts';
import { JobHistory } from '../../support/linearizability/job-history.ts';
import type { Fleet } from './fleet.ts';
import { drawOne } from './fleet-faults.ts';

const clients = 4;
const longestPauseMs = 200;

/** Clients that change and read the same jobs through all servers. Each client sends one request at a time (P9). */
export class JobClients {
  readonly history: JobHistory;
  readonly #fleet: Fleet;
  readonly #random: Prng;
  #isOver = false;

  constructor(fleet: Fleet, random: Prng) {
    this.#fleet = fleet;
    this.#random = random;
    this.history = new JobHistory(random, () => fleet.simulation.nowMs, 'simulated');
  }

  begin(): void {
    for (let client = 0; client < clients; client += 1) this.#next();
  }

  /** Stops the clients. Requests that are in progress still end. */
  end(): void {
    this.#isOver = true;
  }

  #next(): void {
    this.#fleet.simulation.after(this.#random.below(longestPauseMs), () => {
      if (this.#isOver) return;
      const { http } = drawOne(this.#random, this.#fleet.servers);
      const { request, returned } = this.history.begin();
      http.request(request.method, request.path, request.body, (end) => {
        if (end.type === 'answered') returned(end.answer.status, textOf(end.answer));
        // Either no server has read the request, or it is unknown whether it was executed.
        else returned(end.type === 'unreachable' ? 503 : null, '');
        this.#next();
      });
    });
  }
}

import { setImmediate } from 'node:timers/promises';
import { vi } from 'vitest';
import type { HttpAnswer } from '../../../../actors/api/server/http.ts';
import { Connections, type HttpRequest, type HttpResponse } from '../../../../src/cli/client/connections.ts';
import type { CliClock } from '../../../../src/cli/program/types.ts';
import { assert } from '../../../../src/common/assert.ts';
import { type CliResult, cli, noTerminal } from '../../../support/cli/cli.ts';
import type { OneNode } from '../../support/one-node.ts';
import type { HttpEnd } from '../../support/simulated-http.ts';

/** Runs the simulation until the condition is met. */
type RunUntil = (isMet: () => boolean) => Promise<void>;

const environment = { CARILLON_API: 'http://simulated.invalid' };

function responseOf({ status, headers, body }: HttpAnswer): HttpResponse {
  async function* pieces() {
    yield Buffer.from(body);
  }
  return {
    status,
    headers: Object.fromEntries(headers.map(([name, value]) => [name.toLowerCase(), [value]])),
    body: pieces(),
  };
}

/**
 * One call of the real `carillon`, whose requests go to a simulated server. Virtual time only passes while the command
 * waits for a response or pauses, so the speed of the host has no effect. WebSockets aren't simulated.
 */
export class SimulatedCommand {
  readonly #server: OneNode;
  /** Number of requests and pauses that haven't ended. */
  #waits = 0;
  #hasEnded = false;
  #wake: () => void = () => undefined;

  constructor(server: OneNode) {
    this.#server = server;
  }

  async run(words: readonly string[], input: string | Uint8Array, runUntil: RunUntil): Promise<CliResult> {
    assert(!vi.isMockFunction(Connections.prototype.send), 'only one command can run at a time');
    const requests = vi.spyOn(Connections.prototype, 'send').mockImplementation((request) => this.#send(request));
    const clock: CliClock = { nowMs: () => this.#server.node.wallNow(), pause: (forMs) => this.#pause(forMs) };
    const command = cli(words, { environment, clock }, 0, noTerminal, input).finally(() => {
      this.#hasEnded = true;
      this.#wake();
    });
    try {
      const [result] = await Promise.all([command, this.#passTime(runUntil)]);
      return result;
    } finally {
      requests.mockRestore();
    }
  }

  async #passTime(runUntil: RunUntil): Promise<void> {
    for (;;) {
      // This lets the command send all of its concurrent requests.
      await setImmediate();
      if (this.#hasEnded) return;
      const waits = this.#waits;
      if (waits > 0) await runUntil(() => this.#waits < waits || this.#hasEnded);
      else
        await new Promise<void>((wake) => {
          this.#wake = wake;
        });
    }
  }

  #waitFor<Result>(begin: (end: (result: Result) => void) => void): Promise<Result> {
    this.#waits += 1;
    this.#wake();
    return new Promise((resolve) =>
      begin((result) => {
        this.#waits -= 1;
        resolve(result);
      }),
    );
  }

  #pause(durationMs: number): Promise<void> {
    return this.#waitFor<void>((end) => this.#server.simulation.after(durationMs, end));
  }

  async #send({ method, path, body, headers }: HttpRequest): Promise<HttpResponse> {
    const request = {
      method,
      target: path,
      body: body instanceof Uint8Array ? body : Buffer.from(String(body ?? '')),
    };
    const contentType = headers['content-type'] ?? '';
    const end = await this.#waitFor<HttpEnd>((ended) => this.#server.http.send(request, ended, { contentType }));
    if (end.type !== 'answered') throw new Error(end.type);
    return responseOf(end.answer);
  }
}

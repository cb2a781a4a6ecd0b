import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer, request } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import type { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { setTimeout as pause } from 'node:timers/promises';
import type { Scope } from '../frame/scope.ts';
import { carillon, type NodeProcess } from '../support/node-process.ts';
import { processorMsOf } from '../support/processes.ts';
import { type Line, lookups } from './rows.ts';

export interface Cost {
  /** Of the client and the server, including what the server does after its response. */
  readonly processorMs: number;
  /** The longest sequence of requests of which each was sent after the response to the one before. */
  readonly roundTrips: number;
  readonly fromMs: number;
  readonly toMs: number;
}

/** Loaded into each client. */
const probe = `process.on('exit', () => {
  const { user, system } = process.cpuUsage();
  require('node:fs').writeSync(3, String((user + system) / 1000));
});`;

/** The server has finished when it uses less than a tenth of a core. */
const quiet = { windowMs: 100, processorMs: 10, windows: 300 } as const;

/** Sends requests and runs commands against one server, and measures what they cost. */
export class Player {
  readonly #scope: Scope;
  readonly #node: NodeProcess;
  readonly #folder: string;
  #proxyUrl = '';
  #roundTrips = 0;
  #clientMs = 0;

  private constructor(scope: Scope, node: NodeProcess, folder: string) {
    this.#scope = scope;
    this.#node = node;
    this.#folder = folder;
  }

  /** Commands run in `folder`, and reach the server through a proxy that counts their round trips. */
  static async start(scope: Scope, node: NodeProcess, folder: string): Promise<Player> {
    const player = new Player(scope, node, folder);
    writeFileSync(join(folder, 'probe.cjs'), probe);
    const proxy = createServer((incoming, outgoing) => {
      const roundTrip = player.#roundTrips + 1;
      const forwarded = request(
        node.url + incoming.url,
        { method: incoming.method, headers: incoming.headers },
        (answer) => {
          player.#roundTrips = Math.max(player.#roundTrips, roundTrip);
          answer.pipe(outgoing.writeHead(answer.statusCode ?? 0, answer.headers));
        },
      );
      incoming.pipe(forwarded.on('error', () => outgoing.destroy()));
    }).listen(0, '127.0.0.1');
    scope.defer(() => proxy.close().closeAllConnections());
    await once(proxy, 'listening');
    player.#proxyUrl = `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`;
    return player;
  }

  async measure(line: Line): Promise<Cost> {
    const filledIn = await this.#fillIn(line);
    return await this.#costOf(() => this.perform(filledIn));
  }

  /** The least that a command costs: Node.js with one request. */
  measureBareClient(): Promise<Cost> {
    return this.#costOf(() =>
      this.#run(['-e', `require('node:http').get('${this.#proxyUrl}/health', (r) => r.resume())`]),
    );
  }

  /** Returns the response or the output. Throws if the line fails. */
  async perform(line: string): Promise<string> {
    const [first = '', second = '', ...rest] = line.split(' ');
    if (first === 'carillon') return await this.#run([...carillon.command.slice(1), second, ...rest]);
    const answer = await fetch(this.#proxyUrl + second, { method: first, body: rest.join(' ') || null });
    const body = await answer.text();
    if (!answer.ok) throw new Error(`status ${answer.status}: ${body}`);
    return body;
  }

  async untilQuiet(): Promise<void> {
    for (let window = 0; window < quiet.windows; window += 1)
      if ((await processorMsOf([this.#node.pid], () => pause(quiet.windowMs))) < quiet.processorMs) return;
  }

  async #costOf(act: () => Promise<unknown>): Promise<Cost> {
    [this.#roundTrips, this.#clientMs] = [0, 0];
    const fromMs = Date.now();
    const serverMs = await processorMsOf([this.#node.pid], async () => {
      await act();
      await this.untilQuiet();
    });
    return { processorMs: serverMs + this.#clientMs, roundTrips: this.#roundTrips, fromMs, toMs: Date.now() };
  }

  async #fillIn(line: Line): Promise<string> {
    const [placeholder, word = ''] = /<(\w+)>/.exec(line) ?? [];
    const lookup = lookups[word];
    if (placeholder === undefined || lookup === undefined) return line;
    const [asked, pattern] = lookup;
    return line.replace(placeholder, pattern.exec(await this.perform(asked))?.[1] ?? 'none');
  }

  async #run(words: readonly string[]): Promise<string> {
    const child = spawn(process.execPath, ['--require', './probe.cjs', ...words], {
      cwd: this.#folder,
      env: { PATH: process.env.PATH, HOME: this.#folder, TZ: 'UTC', CARILLON_API: this.#proxyUrl },
      stdio: ['pipe', 'pipe', 'pipe', 'pipe'],
    });
    const streams = child.stdio.slice(1, 4).map((stream) => text(stream as Readable));
    // This is the value for `secrets set`.
    child.stdin?.on('error', () => undefined).end('correct horse');
    const ended = once(child, 'close');
    return await this.#scope.within(async (scope) => {
      scope.ownProcess(child);
      const [out = '', error, processorMs] = await Promise.all(streams);
      const [exitCode] = await ended;
      if (exitCode !== 0) throw new Error(`exit code ${exitCode}: ${error}`);
      this.#clientMs += Number(processorMs);
      return out;
    });
  }
}

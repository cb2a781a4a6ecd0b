import { EventEmitter, once } from 'node:events';
import { mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { createInterface } from 'node:readline';

/**
 * The clock of real nodes that are started with its `env`. It runs at the normal speed, and can skip idle time. To the
 * nodes, a skip looks as if all machines had been suspended together, so due times within it are missed. Jobs, OpenSSL
 * and the timers of outbound agents keep the real time.
 */
export class SkippingClock {
  readonly #folder = mkdtempSync(path.join(tmpdir(), 'carillon-clock-'));
  readonly #server = createServer((socket) => this.#accept(socket));
  /** The skipped time that each thread of each node has confirmed. */
  readonly #confirmedMs = new Map<Socket, number>();
  readonly #events = new EventEmitter();
  readonly #startOffsetMs: number;
  #skippedMs = 0;

  private constructor(startMs: number) {
    this.#startOffsetMs = startMs - Date.now();
    this.#writeOffsets();
  }

  static async start(startMs = Date.now()): Promise<SkippingClock> {
    const clock = new SkippingClock(startMs);
    await once(clock.#server.listen(path.join(clock.#folder, 'clock.sock')), 'listening');
    return clock;
  }

  get env(): Readonly<Record<string, string>> {
    const preload = path.join(import.meta.dirname, 'skip-time.cjs');
    return { SKIP_TIME: this.#folder, NODE_OPTIONS: `--require ${JSON.stringify(preload)}` };
  }

  get nowMs(): number {
    return Date.now() + this.#startOffsetMs + this.#skippedMs;
  }

  /** Resolves when the expired timeouts of all nodes have fired. Each node first completes its own HTTP requests. */
  async skip(durationMs: number): Promise<void> {
    this.#skippedMs += Math.max(0, Math.ceil(durationMs));
    this.#writeOffsets();
    for (const socket of this.#confirmedMs.keys()) socket.write(`${this.#skippedMs}\n`);
    while (Math.min(...this.#confirmedMs.values()) < this.#skippedMs) await once(this.#events, 'change');
  }

  /** Does nothing if this time has passed. */
  skipTo(atMs: number): Promise<void> {
    return this.skip(atMs - this.nowMs);
  }

  close(): void {
    for (const socket of this.#confirmedMs.keys()) socket.destroy();
    this.#server.close();
    rmSync(this.#folder, { recursive: true, force: true });
  }

  /** A starting node needs the time before it can connect. */
  #writeOffsets(): void {
    const file = path.join(this.#folder, 'offsets.json');
    writeFileSync(`${file}.new`, JSON.stringify({ startOffsetMs: this.#startOffsetMs, skippedMs: this.#skippedMs }));
    renameSync(`${file}.new`, file);
  }

  #accept(socket: Socket): void {
    this.#confirmedMs.set(socket, -1);
    const lines = createInterface(socket);
    lines.on('line', (line) => {
      this.#confirmedMs.set(socket, Math.max(Number(line), this.#confirmedMs.get(socket) ?? 0));
      this.#events.emit('change');
    });
    // Tests kill nodes.
    lines.on('error', () => undefined);
    socket.on('error', () => undefined);
    socket.on('close', () => {
      this.#confirmedMs.delete(socket);
      this.#events.emit('change');
    });
    socket.write(`${this.#skippedMs}\n`);
  }
}

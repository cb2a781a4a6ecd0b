import { randomInt } from 'node:crypto';
import type { MessagePort } from 'node:worker_threads';
import { type MonoMs, monoMs, type WallMs, type WallNs, wallMsOf, wallNs } from '../../common/units.ts';
import type { ActorHost } from '../actor-host.ts';
import type { Batch } from '../envelope.ts';
import type { LogLine } from '../log.ts';
import type { HostEvent, Metrics, Platform } from '../platform.ts';
import type { LogLevel, Random } from '../types.ts';
import { BufferCollector } from './buffer-collector.ts';

/** Source of the current time. Tests replace it. */
export interface TimeSource {
  /** Returns the current Unix time in milliseconds. */
  wallMs(): number;
  /** Returns the time of the monotonic clock in nanoseconds. All threads of the process have the same clock. */
  monoNs(): bigint;
}

const system: TimeSource = { wallMs: () => Date.now(), monoNs: () => process.hrtime.bigint() };

/**
 * If the computed time differs from the wall clock by more than this, somebody has changed the wall clock. It is then
 * read again.
 */
const TOLERANCE_MS = 2;
/**
 * To find the start of the next millisecond, the wall clock is read repeatedly, but at most this many times. Normally,
 * far fewer reads are needed.
 */
const EDGE_READS = 100_000;

/**
 * Provides the wall clock time in nanoseconds, although the system only returns milliseconds. It waits for the start of
 * a new millisecond, and then adds the time that has passed since that moment on the monotonic clock. If the two clocks
 * drift apart, this is repeated. Milliseconds are computed from the same value, so that `wallNow` and `wallNowNs` are
 * consistent.
 */
export class Clock {
  readonly #source: TimeSource;
  #wallAnchorNs = 0n;
  #monoAnchorNs = 0n;

  constructor(source: TimeSource = system) {
    this.#source = source;
    this.#anchor();
  }

  monoNow(): MonoMs {
    return monoMs(Number(this.#source.monoNs()) / 1_000_000);
  }

  wallNowNs(): WallNs {
    const derived = this.#derived();
    const off = Number(derived / 1_000_000n) - this.#source.wallMs();
    if (Math.abs(off) <= TOLERANCE_MS) return wallNs(derived);
    this.#anchor();
    return wallNs(this.#derived());
  }

  wallNow(): WallMs {
    return wallMsOf(this.wallNowNs());
  }

  #derived(): bigint {
    return this.#wallAnchorNs + this.#source.monoNs() - this.#monoAnchorNs;
  }

  /**
   * Synchronises the clocks. This takes up to 1 ms, because it waits for the start of the next millisecond. Only at
   * that moment is the exact wall clock time known.
   */
  #anchor(): void {
    const first = this.#source.wallMs();
    let wall = first;
    for (let reads = 0; wall === first && reads < EDGE_READS; reads += 1) wall = this.#source.wallMs();
    this.#monoAnchorNs = this.#source.monoNs();
    this.#wallAnchorNs = BigInt(wall) * 1_000_000n;
  }
}

/** Random numbers from the operating system. */
export const systemRandom: Random = { below: (boundExclusive) => randomInt(boundExclusive) };

/** Maximum delay of `setTimeout` (24.8 days). If a delay is longer, the timer is set again when it fires. */
const LONGEST_TIMEOUT_MS = 0x7fffffff;

/** The buffers belong to the thread, on which benchmarks run thousands of platforms. */
const buffers = new BufferCollector();

interface ThreadPlatformOptions {
  readonly metrics: Metrics;
  readonly logLevel: LogLevel;
  readonly checkAlways: boolean;
  /** Calls `ActorHost.pump`, which runs the actors and sends messages to other threads. */
  pump(): void;
  log(line: LogLine): void;
  report(event: HostEvent): void;
}

export interface ClosablePlatform extends Platform {
  /** Ensures that `pump` isn't called any more. */
  close(): void;
}

/**
 * Creates the platform for a real thread. It calls `pump` with `setImmediate`, so `pump` runs after the event loop has
 * delivered all waiting messages. It handles these messages first, then expired timers, and finally sends all results
 * together.
 */
export function makeThreadPlatform(options: ThreadPlatformOptions): ClosablePlatform {
  const { metrics, logLevel, checkAlways, log, report } = options;
  const clock = new Clock();
  let immediate: NodeJS.Immediate | null = null;
  let timeout: NodeJS.Timeout | null = null;
  let armedFor: MonoMs | null = null;
  let closed = false;

  const requestPump = () => {
    if (immediate !== null || closed) return;
    immediate = setImmediate(() => {
      immediate = null;
      options.pump();
      buffers.look(performance.now());
    });
  };
  const disarm = () => {
    if (timeout !== null) clearTimeout(timeout);
    timeout = null;
    armedFor = null;
  };
  const wakeAt = (at: MonoMs | null) => {
    if (at === armedFor) return;
    disarm();
    if (at === null || closed) return;
    // A timer of Node.js waits for at least 1 ms. Work that is split into many slices would mostly wait.
    if (at <= clock.monoNow()) {
      requestPump();
      return;
    }
    armedFor = at;
    const delayMs = Math.min(LONGEST_TIMEOUT_MS, Math.max(0, Math.ceil(at - clock.monoNow())));
    timeout = setTimeout(() => {
      timeout = null;
      armedFor = null;
      requestPump();
    }, delayMs);
  };
  return {
    metrics,
    logLevel,
    checkAlways,
    log,
    report,
    requestPump,
    wakeAt,
    monoNow: () => clock.monoNow(),
    wallNow: () => clock.wallNow(),
    wallNowNs: () => clock.wallNowNs(),
    randomFor: () => systemRandom,
    // Never used, because the transport actor sends the messages to other nodes.
    sendToNode: () => false,
    close: () => {
      closed = true;
      disarm();
      if (immediate !== null) clearImmediate(immediate);
    },
  };
}

/** The message ports that connect this thread directly to other threads. */
export class Peers {
  readonly #host: ActorHost;
  readonly #ports = new Map<string, MessagePort>();

  constructor(host: ActorHost) {
    this.#host = host;
  }

  /** Connects a thread, replacing the port of a previous incarnation. When the port closes, the thread has ended. */
  connect(thread: string, port: MessagePort): void {
    this.#ports.get(thread)?.close();
    this.#ports.set(thread, port);
    this.#host.connect(thread, (batch) => port.postMessage(batch));
    port.on('message', (batch: Batch) => {
      if (this.#ports.get(thread) === port) this.#host.receive(thread, batch);
    });
    port.on('close', () => {
      if (this.#ports.get(thread) !== port) return;
      this.#ports.delete(thread);
      this.#host.disconnect(thread);
    });
  }

  close(): void {
    const ports = [...this.#ports.values()];
    this.#ports.clear();
    for (const port of ports) port.close();
  }
}

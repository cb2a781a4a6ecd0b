import { assertNever } from '../../../src/common/assert.ts';
import { countLines } from '../../../src/common/tail-buffer.ts';
import { type AttemptId, type WallNs, wallMsOf } from '../../../src/common/units.ts';
import type { Timers } from '../../../src/platform/timers.ts';
import type { AttemptHandle, Executor, ExecutorResult, ProcessIdentity } from '../../../src/state/jobs/executors.ts';
import { OutputClock } from '../../../src/state/outputs/outputs.ts';
import { scheduleLimits } from '../../../src/state/schedules/limits.ts';
import { executorLimits } from '../core/limits.ts';
import {
  type AttemptFacts,
  type KeeperEvent,
  type KeeperOrder,
  type KeptEnd,
  keeperProtocol,
  type LinkToNode,
  type StoredResult,
} from './messages.ts';
import { startWork, type Work } from './work.ts';

/** Stores results where the next process of the node finds them, even if the keeper has ended by then. */
export interface ResultStore {
  /** Returns false if that has failed. */
  write(result: StoredResult): boolean;
  delete(id: AttemptId): void;
}

export interface KeeperPorts {
  readonly results: ResultStore;
  readonly executors: ReadonlyMap<string, Executor>;
  readonly timers: Timers;
  /** The monotonic clock that all processes of the machine share. */
  machineMs(): number;
  wallNowNs(): WallNs;
  /** Called with the size of each piece of output. */
  outputPassed?(bytes: number): void;
  /** Called once, when the keeper is no longer needed, and its executors are closed. */
  exit(): void;
}

interface Attempt {
  readonly facts: AttemptFacts;
  readonly clock: OutputClock;
  /** Null after the end. */
  handle: AttemptHandle | null;
  process: ProcessIdentity | null;
  writtenBytes: number;
  writtenLines: number;
  /** `absent`: no node has requested the events. `behind`: the node has missed some output. */
  reader: 'absent' | 'behind' | 'current';
  isRevoked: boolean;
  stoppedBy: NonNullable<KeptEnd['stoppedBy']>;
  end: KeptEnd | null;
  isStored: boolean;
}

/**
 * Runs attempts for a node, and holds their results until a process of this node has written them to its journal.
 * While no node is connected, and before it exits, it also writes them to the disk.
 */
export class Keeper {
  readonly #ports: KeeperPorts;
  readonly #attempts = new Map<AttemptId, Attempt>();
  #node: LinkToNode | null = null;
  #leaseEndMs: number | null = null;
  #cancelLease: () => void = () => undefined;
  #phase: 'serving' | 'terminating' | 'exiting' = 'serving';

  constructor(ports: KeeperPorts) {
    this.#ports = ports;
  }

  /** Only one process can use a data directory, so a new connection replaces the previous one. */
  connect(node: LinkToNode): void {
    const previous = this.#node;
    this.#setNode(node);
    previous?.close();
    node.listen({
      received: (order) => {
        if (this.#node === node && this.#phase !== 'exiting') this.#obey(order);
      },
      drained: () => {
        for (const attempt of this.#attempts.values()) this.#catchUp(attempt);
      },
      closed: () => {
        if (this.#node === node) this.#setNode(null);
        if (this.#node === null && this.#phase !== 'exiting') this.#storeAll();
        this.#exitIfDone();
      },
    });
    const attempts = [...this.#attempts.values()].map(({ facts, end }) => ({ facts, hasEnded: end !== null }));
    node.send({ type: 'hello', protocol: keeperProtocol, leaseEndMs: this.#leaseEndMs, attempts, answersPings: true });
  }

  /** Stops all attempts, and exits without waiting for a node that takes their results. */
  terminate(graceMs: number): void {
    if (this.#phase === 'serving') this.#phase = 'terminating';
    for (const attempt of this.#attempts.values()) stop(attempt, 'keeper', graceMs);
    this.#exitIfDone();
  }

  #setNode(node: LinkToNode | null): void {
    this.#node = node;
    for (const attempt of this.#attempts.values()) attempt.reader = 'absent';
  }

  #obey(order: KeeperOrder): void {
    switch (order.type) {
      case 'start':
        this.#start(order);
        break;
      case 'stop':
        stop(this.#attempts.get(order.id), 'node', order.graceMs);
        break;
      case 'follow':
        this.#follow(order.id);
        break;
      case 'forget':
        for (const id of order.ids) this.#forget(id);
        break;
      case 'lease':
        this.#setLease(order.leaseEndMs);
        break;
      case 'ping':
        this.#node?.send({ type: 'pong' });
        break;
      default:
        assertNever(order);
    }
  }

  #start({ facts, work: json, webhookBody }: Extract<KeeperOrder, { type: 'start' }>): void {
    const given = JSON.parse(json) as Work;
    const work = webhookBody === undefined ? given : { ...given, request: { ...given.request, webhookBody } };
    const attempt: Attempt = {
      facts,
      clock: new OutputClock(),
      handle: null,
      process: null,
      writtenBytes: 0,
      writtenLines: 0,
      reader: 'current',
      isRevoked: false,
      stoppedBy: 'nobody',
      end: null,
      isStored: false,
    };
    this.#attempts.set(facts.id, attempt);
    attempt.handle = startWork(this.#ports.executors, work, {
      started: (process) => {
        attempt.process = process;
        if (attempt.reader !== 'absent') this.#node?.send({ type: 'started', id: facts.id, process });
      },
      output: (chunk) => this.#output(attempt, chunk),
      ended: (result) => this.#ended(attempt, result),
    });
    if (this.#phase === 'terminating') stop(attempt, 'keeper', 0);
  }

  #output(attempt: Attempt, chunk: Uint8Array): void {
    const { id, outputLimitBytes } = attempt.facts;
    attempt.clock.wrote(attempt.writtenBytes, wallMsOf(this.#ports.wallNowNs()), outputLimitBytes);
    attempt.writtenBytes += chunk.length;
    attempt.writtenLines += countLines(chunk);
    if (attempt.reader === 'current' && this.#node?.isCongested === true) attempt.reader = 'behind';
    if (attempt.reader === 'current') this.#node?.send({ type: 'output', id, chunk });
    this.#ports.outputPassed?.(chunk.length);
  }

  #ended(attempt: Attempt, result: ExecutorResult): void {
    // A service manager sends its signal to the keeper and its jobs together, so it may have ended the program.
    const isUntouched = result.hadEndedBeforeStop === true && this.#phase === 'serving';
    const { isRevoked, stoppedBy } = isUntouched ? ({ isRevoked: false, stoppedBy: 'nobody' } as const) : attempt;
    const finishedAtNs = this.#ports.wallNowNs();
    attempt.handle = null;
    attempt.end = { type: 'ended', id: attempt.facts.id, result, finishedAtNs, isRevoked, stoppedBy };
    this.#catchUp(attempt);
    if (attempt.reader === 'current') this.#node?.send(attempt.end);
    else this.#store(attempt);
    this.#exitIfDone();
  }

  #store(attempt: Attempt): void {
    const { facts, end } = attempt;
    if (end !== null) attempt.isStored ||= this.#ports.results.write({ facts, events: [skippedOf(attempt), end] });
  }

  #storeAll(): void {
    for (const attempt of this.#attempts.values()) this.#store(attempt);
  }

  #forget(id: AttemptId): void {
    if (this.#attempts.get(id)?.isStored === true) this.#ports.results.delete(id);
    this.#attempts.delete(id);
  }

  #follow(id: AttemptId): void {
    const attempt = this.#attempts.get(id);
    if (attempt === undefined) return;
    attempt.reader = 'behind';
    this.#catchUp(attempt);
    this.#node?.send(attempt.end ?? { type: 'started', id, process: attempt.process });
  }

  #catchUp(attempt: Attempt): void {
    if (attempt.reader !== 'behind') return;
    attempt.reader = 'current';
    this.#node?.send(skippedOf(attempt));
  }

  #setLease(endMs: number | null): void {
    const { timers, machineMs } = this.#ports;
    this.#cancelLease();
    this.#leaseEndMs = endMs;
    if (endMs === null) return;
    this.#cancelLease = timers.after(Math.max(0, endMs - machineMs()), () => {
      // If the whole machine was suspended, the node may still get its lease renewed.
      this.#cancelLease = timers.after(scheduleLimits.punctualMs, () => this.#revoke());
    });
  }

  #revoke(): void {
    for (const attempt of this.#attempts.values()) {
      if (!attempt.facts.needsLease) continue;
      attempt.isRevoked = true;
      stop(attempt, 'keeper', executorLimits.leaseStopMs);
    }
  }

  #exitIfDone(): void {
    const isAbandoned = this.#phase === 'serving' && this.#node === null && this.#attempts.size === 0;
    const isTerminated = this.#phase === 'terminating' && [...this.#attempts.values()].every(({ end }) => end !== null);
    if (!isAbandoned && !isTerminated) return;
    this.#phase = 'exiting';
    this.#cancelLease();
    this.#storeAll();
    this.#node?.close();
    const open = new Set(this.#ports.executors.values());
    for (const executor of [...open])
      executor.close(() => {
        open.delete(executor);
        if (open.size === 0) this.#ports.exit();
      });
  }
}

function stop(attempt: Attempt | undefined, by: 'node' | 'keeper', graceMs: number): void {
  if (attempt === undefined || attempt.handle === null) return;
  if (attempt.stoppedBy === 'nobody') attempt.stoppedBy = by;
  attempt.handle.stop(graceMs);
}

function skippedOf({ facts, handle, writtenBytes, writtenLines, clock }: Attempt): KeeperEvent {
  const tail = handle?.written?.().output ?? new Uint8Array(0);
  return { type: 'skipped', id: facts.id, tail, writtenBytes, writtenLines, times: clock.packed(0) };
}

import type { AppendEffect, RaftEffect, RaftInput } from '../../../actors/log/core/io.ts';
import { RaftCore } from '../../../actors/log/core/raft.ts';
import type { Entry, RaftConfig } from '../../../actors/log/core/types.ts';
import { Prng } from '../../../bench/support/prng.ts';
import { decodeServers, type VoterId, voterId } from '../../../src/common/servers.ts';
import { type MonoMs, monoMs } from '../../../src/common/units.ts';
import { RaftDisk } from './raft-disk.ts';

/** Small limits, so that tests reach them. */
export const testConfig: RaftConfig = {
  electionTimeoutMs: 250,
  maxPatienceMs: 0,
  heartbeatMs: 50,
  entriesPerMessage: 4,
  bytesPerMessage: 64,
  inflightMessages: 3,
  inflightBytes: 128,
  uncommittedEntries: 32,
  uncommittedBytes: 256,
  cachedEntries: 6,
  cachedBytes: 128,
  servers: 7,
  pendingReads: 8,
};

/** A voter with its disk. Tests decide when appends are flushed, in order. */
export class RaftVoter {
  readonly id: VoterId;
  readonly voters: readonly VoterId[];
  readonly disk = new RaftDisk();
  readonly config: RaftConfig;
  core: RaftCore;
  pending: AppendEffect[] = [];
  #seed: number;

  constructor(name: string, voters: readonly string[], config = testConfig, seed = 1) {
    this.id = voterId(name);
    this.voters = voters.map(voterId);
    this.config = config;
    this.#seed = seed;
    this.core = this.#open(monoMs(0));
  }

  #open(now: MonoMs): RaftCore {
    this.#seed += 1;
    return new RaftCore({
      self: this.id,
      voters: this.voters,
      config: this.config,
      random: new Prng(this.#seed),
      now,
      hardState: this.disk.hardState,
      log: this.disk.stored(),
    });
  }

  /** The voters in the latest configuration on its disk. */
  get storedVoters(): readonly VoterId[] {
    const newest = this.disk.entries.findLast(({ kind }) => kind === 'configuration');
    const servers = newest === undefined ? this.disk.baseServers : decodeServers(newest.payload);
    return servers === null ? this.voters : servers.filter(({ votes }) => votes).map(({ id }) => id);
  }

  /** Passes an input to the core. Returns all effects, and also adds appends to `pending`. */
  step(input: RaftInput): RaftEffect[] {
    const out: RaftEffect[] = [];
    this.core.step(input, out);
    this.core.check();
    for (const effect of out) {
      if (effect.type === 'append') this.pending.push(effect);
    }
    return out;
  }

  /** Makes the oldest append durable. Returns the messages that had to wait for it, and the new effects. */
  flush(now: MonoMs): RaftEffect[] {
    const append = this.pending.shift();
    if (append === undefined) return [];
    this.disk.write(append);
    const released = append.thenSend.map((message): RaftEffect => ({ type: 'send', message }));
    return [...released, ...this.step({ type: 'persisted', now, id: append.id })];
  }

  flushAll(now: MonoMs): RaftEffect[] {
    const effects: RaftEffect[] = [];
    while (this.pending.length > 0) effects.push(...this.flush(now));
    return effects;
  }

  /** Simulates that the disk is full. The oldest append fails, and all later ones are discarded. */
  refuseFlush(now: MonoMs): RaftEffect[] {
    const append = this.pending[0];
    if (append === undefined) return [];
    this.pending = [];
    return this.step({ type: 'appendFailed', now, id: append.id });
  }

  /** Restarts the voter. Appends that were not flushed are lost. */
  restart(now: MonoMs): void {
    this.pending = [];
    this.core = this.#open(now);
  }
}

export const textPayload = (text: string): Uint8Array => new TextEncoder().encode(text);
export const payloadText = (entry: Entry): string => new TextDecoder().decode(entry.payload);

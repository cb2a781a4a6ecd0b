import { type LogIndex, logIndex, type NodeName } from '../../src/common/units.ts';
import type { Context, ReplyToken } from '../../src/runtime/types.ts';
import type { RaftEffect } from './core/io.ts';
import { logLimits } from './core/limits.ts';
import type { LogCommand, ReadIndexReply } from './protocol.ts';

export type Proposal = Extract<LogCommand, { type: 'propose' }>;

/**
 * Proposals that wait for the end of the current batch of messages, and proposals that are already in the log but not
 * committed.
 */
export class Proposals {
  #gathered: Proposal[] = [];
  /** Indexes only increase, so the insertion order is the order of the log. */
  readonly #uncommitted = new Map<LogIndex, Pick<Proposal, 'sequence' | 'refusals'>>();

  gather(proposal: Proposal): void {
    this.#gathered.push(proposal);
  }

  get hasGathered(): boolean {
    return this.#gathered.length > 0;
  }

  /** Removes and returns the proposals for which `stays` is false. */
  removeUnless(stays: (proposal: Proposal) => boolean): readonly Proposal[] {
    const staying: Proposal[] = [];
    const others: Proposal[] = [];
    for (const proposal of this.#gathered) (stays(proposal) ? staying : others).push(proposal);
    this.#gathered = staying;
    return others;
  }

  /** Removes the gathered proposals, and returns them in groups that each fit into one append. */
  takeBatches(): readonly (readonly Proposal[])[] {
    const slices: Proposal[][] = [];
    let bytes = 0;
    for (const proposal of this.#gathered) {
      const slice = slices.at(-1);
      bytes += proposal.entry.length;
      if (slice === undefined || slice.length === logLimits.entriesPerAppend || bytes > logLimits.bytesPerAppend) {
        slices.push([proposal]);
        bytes = proposal.entry.length;
      } else {
        slice.push(proposal);
      }
    }
    this.#gathered = [];
    return slices;
  }

  accepted(proposals: readonly Proposal[], firstIndex: LogIndex): void {
    proposals.forEach(({ sequence, refusals }, at) => {
      this.#uncommitted.set(logIndex(firstIndex + at), { sequence, refusals });
    });
  }

  committed(upTo: LogIndex): void {
    for (const index of this.#uncommitted.keys()) {
      if (index > upTo) return;
      this.#uncommitted.delete(index);
    }
  }

  /** Removes and returns the proposals whose entries were removed from the log. */
  dropped(from: LogIndex): readonly Pick<Proposal, 'sequence' | 'refusals'>[] {
    const gone = [...this.#uncommitted].filter(([index]) => index >= from);
    for (const [index] of gone) this.#uncommitted.delete(index);
    return gone.map(([, proposal]) => proposal);
  }
}

const ANSWER_MS = 5_000;

/**
 * Handles requests for the read index. A state that has applied all entries up to this index is up to date. Only the
 * leader knows the index, so other servers forward the requests to the leader.
 */
export class ReadRequests {
  readonly #context: Pick<Context<LogCommand>, 'reply' | 'ask'>;
  readonly #self: NodeName;
  readonly #open = new Map<number, ReplyToken>();
  #lastId = 0;

  constructor(context: Pick<Context<LogCommand>, 'reply' | 'ask'>, self: NodeName) {
    this.#context = context;
    this.#self = self;
  }

  /**
   * Returns the id for Raft's `readIndex`. Null if the request was forwarded to the leader, or if nobody waits for a
   * reply.
   */
  begin(token: ReplyToken | null, leader: NodeName | null): number | null {
    if (token === null) return null;
    if (leader !== null && leader !== this.#self) {
      this.#context.ask<LogCommand, ReadIndexReply>(
        { actor: 'log', node: leader },
        { type: 'readIndex' },
        ANSWER_MS,
        (outcome) => {
          const refused: ReadIndexReply = { type: 'refused', reason: 'not_leader' };
          this.#context.reply(token, outcome.ok ? outcome.reply : refused);
        },
      );
      return null;
    }
    this.#lastId += 1;
    this.#open.set(this.#lastId, token);
    return this.#lastId;
  }

  end(effect: Extract<RaftEffect, { type: 'readReady' | 'readRefused' }>): void {
    const token = this.#open.get(effect.id);
    this.#open.delete(effect.id);
    if (token === undefined) return;
    const reply: ReadIndexReply =
      effect.type === 'readReady' ? { type: 'index', index: effect.index } : { type: 'refused', reason: effect.reason };
    this.#context.reply(token, reply);
  }
}

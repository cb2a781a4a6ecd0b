import { type AttemptId, type JobName, type NodeName, type Term, wallMsOf } from '../../../src/common/units.ts';
import type { Context } from '../../../src/runtime/types.ts';
import type { StateReads } from '../../../src/state/machine/state-reader.ts';
import { outputLimits } from '../../../src/state/outputs/limits.ts';
import { marksOf, type OutputMark, TimedLines, unpackMarks } from '../../../src/state/outputs/outputs.ts';
import type { AttemptRecord } from '../../../src/state/runs/records.ts';
import { hasSucceeded } from '../../../src/state/runs/results/run-results.ts';
import type { DispatcherCommand, OutputEvent } from '../../dispatcher/protocol.ts';
import type { LeadershipEvent } from '../../log/protocol.ts';
import type { Caller } from '../access/authentication.ts';
import type { ApiCommand } from '../protocol.ts';
import { AttemptWatchers } from '../runs/attempt-watchers.ts';
import type { Clock } from '../server/clock.ts';
import type { EventHub } from '../server/events/event-hub.ts';
import type { AnswerStream } from '../server/http.ts';
import { isWithheld, outputFor } from './output-reader.ts';
import { OutputSnapshots } from './output-snapshots.ts';

export const limits = {
  /** Maximum number of clients that receive live output. */
  outputFollowers: 1_024,
  /**
   * Maximum number of unread bytes that are buffered for a client that receives live output. If the client reads too
   * slowly, it is notified how many bytes it has missed.
   */
  followerBytes: 512 << 10,
} as const;

/**
 * Requests the live output of running attempts from the leader's dispatcher, for clients that read the output of an
 * attempt while it runs, or listen to events. An agent is only connected to the leader, so all other servers receive
 * its output through the leader.
 */
export class OutputSubscription {
  readonly follows: OutputFollowers;
  readonly snapshots: OutputSnapshots;
  readonly #context: Context<ApiCommand>;
  #wantsAll = false;
  #leader: NodeName | null = null;
  #term: Term | null = null;

  constructor(context: Context<ApiCommand>, state: StateReads, after: Clock['after']) {
    this.#context = context;
    this.snapshots = new OutputSnapshots((id, isWanted) => {
      if (isWanted || !this.follows.has(id)) this.#subscribe(id, isWanted);
    }, after);
    this.follows = new OutputFollowers(
      (id, isWanted) => this.#subscribe(id, isWanted),
      (job, id) => storedOutput(state, job, id),
    );
  }

  /** Subscribes to the output of all attempts if `isWanted` is true, and otherwise cancels that subscription. */
  subscribeToAll(isWanted: boolean): void {
    this.#wantsAll = isWanted;
    this.#send({ type: 'followAllOutput', isWanted, watcher: this.#context.self });
  }

  /**
   * Called when the leader has changed. Cancels all subscriptions at the previous leader, and sends them to the new
   * one.
   */
  leadershipChanged({ leader, term }: LeadershipEvent, events: EventHub): void {
    if (leader === this.#leader && term === this.#term) return;
    if (this.#wantsAll) this.#send({ type: 'followAllOutput', isWanted: false, watcher: this.#context.self });
    for (const id of this.follows.ids) this.#subscribe(id, false);
    const isFirstLeader = this.#leader === null;
    this.#leader = leader;
    this.#term = term;
    // If this actor has restarted, the leader may still have the subscription to all output that the actor made before
    // the restart. If nobody needs that output now, the subscription is cancelled.
    if (isFirstLeader && !this.#wantsAll) this.subscribeToAll(false);
    this.#resubscribe(events);
  }

  /** Called when the dispatcher of a node has restarted or is connected again. It may have lost all subscriptions. */
  dispatcherConnected(node: NodeName, events: EventHub): void {
    if (node === this.#leader) this.#resubscribe(events);
  }

  #resubscribe(events: EventHub): void {
    if (this.#wantsAll) this.subscribeToAll(true);
    events.outputInterrupted();
    this.follows.resubscribe();
  }

  arrived(event: OutputEvent, events: EventHub): void {
    const { id } = event;
    // If this actor has restarted, the leader still has the subscriptions that the actor made before the restart. Those
    // that no client needs are cancelled when their output arrives.
    if (!this.#wantsAll && !this.follows.has(id) && !this.snapshots.isWaitingFor(id)) this.#subscribe(id, false);
    this.follows.arrived(id, event);
    this.snapshots.arrived(event);
    if (event.part === 'soFar' || event.chunk.length === 0) return;
    // The last part contains all remaining output. If that is more than an event can hold, only its end is sent.
    const cutBytes = Math.max(0, event.chunk.length - outputLimits.liveOutputBytes);
    events.output({ ...event, offset: event.offset + cutBytes, chunk: event.chunk.subarray(cutBytes) });
  }

  /** Subscribes to the output of one attempt if `isWanted` is true, and otherwise cancels that subscription. */
  #subscribe(id: AttemptId, isWanted: boolean): void {
    this.#send({ type: isWanted ? 'followOutput' : 'unfollowOutput', id, watcher: this.#context.self });
  }

  #send(message: DispatcherCommand): void {
    if (this.#leader !== null) this.#context.send({ actor: 'dispatcher', node: this.#leader }, message);
  }
}

const encoder = new TextEncoder();
const NEWLINE = 0x0a;
/** Stored output is sent in pieces of this size, so that a slow client never needs more memory than that. */
const PIECE_BYTES = 64 << 10;

/** A piece of the output of an attempt. */
export type FollowedPart = Pick<OutputEvent, 'part' | 'offset' | 'chunk' | 'closing' | 'times'>;

/** The stored output of an attempt that has ended. */
export interface StoredOutput {
  readonly output: Uint8Array;
  /** Number of bytes before this output that were not stored. */
  readonly droppedBytes: number;
  /** True if Carillon has added a first line with the reason for the failure. */
  readonly hasErrorLine: boolean;
  readonly marks: readonly OutputMark[];
  readonly endedAtMs: number;
}

/** The position of some output bytes within the whole output, and the time at which they were written. */
interface Place {
  readonly offset: number;
  readonly marks: readonly OutputMark[];
}

interface Waiting extends Place {
  /** Number of bytes before this piece that were skipped. */
  skippedBytes: number;
  readonly bytes: Uint8Array;
}

/** Which output a client wants, and in which form. */
export interface FollowOptions {
  /** Skips this number of bytes at the beginning. */
  readonly from: number;
  /** Whether each line begins with the time at which it was written. */
  readonly isTimed: boolean;
  /** True if the output grows in the state. What a node sends as its end may then only be the response to a call. */
  readonly isInState?: boolean;
}

/**
 * Sends the output of an attempt to a client while the attempt runs. If the client is slow, up to
 * `limits.followerBytes` bytes wait for it in memory. Beyond that, the oldest bytes are dropped, and the client
 * receives a line that says how many.
 */
export class OutputFollower {
  readonly #stream: AnswerStream;
  readonly #lines: TimedLines | null;
  readonly isInState: boolean;
  /** Number of output bytes that were sent to the client or reported to it as skipped. */
  #position: number;
  /**
   * Whether the pieces that have arrived so far form an output without gaps. False at the beginning, and after pieces
   * may have been lost. Live pieces that would leave a gap are then ignored, because the whole output so far will also
   * arrive.
   */
  #isContiguous = false;
  /** True if the complete output has arrived. */
  #isWhole = false;
  #waiting: Waiting[] = [];
  #waitingBytes = 0;
  #endsWithNewline = true;
  #isPumping = false;
  /** Sends the rest of the output. Null if the attempt has not ended. */
  #ending: (() => void) | null = null;

  constructor(stream: AnswerStream, { from, isTimed, isInState = false }: FollowOptions) {
    this.isInState = isInState;
    this.#stream = stream;
    this.#position = from;
    this.#lines = isTimed ? new TimedLines() : null;
  }

  /** Number of bytes that wait in memory for the client. */
  get waitingBytes(): number {
    return this.#waitingBytes;
  }

  arrived({ part, offset, chunk, closing, times }: FollowedPart): void {
    if (this.#isWhole || this.#ending !== null) return;
    if (part === 'live' && !this.#isContiguous && offset > this.#position) return;
    this.#isContiguous = true;
    const end = offset + chunk.length;
    const skippedBytes = Math.max(0, offset - this.#position);
    const fresh = chunk.subarray(Math.max(0, this.#position - offset));
    this.#position = Math.max(this.#position, end);
    const marks = this.#lines === null || times === undefined ? [] : unpackMarks(times);
    if (skippedBytes > 0 || fresh.length > 0) this.#add(skippedBytes, fresh, { offset: end - fresh.length, marks });
    if (part !== 'last') return;
    this.#isWhole = true;
    if (closing.length > 0) this.#add(0, closing, { offset: end, marks });
  }

  /** Called when pieces of the output may have been lost. The whole output so far will then arrive again. */
  interrupted(): void {
    this.#isContiguous = false;
  }

  /**
   * Called when the attempt has ended. The part of the output that the client has not received yet is then read from
   * the store. `read` returns null if no output is stored.
   */
  ended(read: () => StoredOutput | null): void {
    if (this.#ending !== null) return;
    let next: number | null = null;
    this.#ending = () => {
      const stored = this.#isWhole ? null : read();
      if (stored === null) {
        this.#stream.end();
        return;
      }
      next ??= this.#storedStart(stored);
      const piece = stored.output.subarray(next, next + PIECE_BYTES);
      if (piece.length === 0) this.#isWhole = true;
      else this.#write(piece, placeIn(stored, next));
      next += piece.length;
      this.#pump();
    };
    this.#pump();
  }

  /**
   * Returns the position in the stored output from which to continue. If some of the following bytes were not stored,
   * the client is notified that they are skipped.
   */
  #storedStart(stored: StoredOutput): number {
    if (this.#position === 0) return 0;
    const start = errorBytesOf(stored) + this.#position - stored.droppedBytes;
    if (start < 0) this.#writeSkipped(-start, placeIn(stored, 0));
    return Math.max(0, start);
  }

  #add(skippedBytes: number, bytes: Uint8Array, place: Place): void {
    // Copied, because the bytes may belong to a larger message.
    this.#waiting.push({ skippedBytes, bytes: bytes.slice(), ...place });
    this.#waitingBytes += bytes.length;
    while (this.#waitingBytes > limits.followerBytes) {
      const oldest = this.#waiting.shift();
      const next = this.#waiting[0];
      if (oldest === undefined) break;
      this.#waitingBytes -= oldest.bytes.length;
      const gone = oldest.skippedBytes + oldest.bytes.length;
      if (next === undefined) this.#waiting.push({ ...oldest, skippedBytes: gone, bytes: new Uint8Array(0) });
      else next.skippedBytes += gone;
    }
    this.#pump();
  }

  /** Sends waiting pieces as fast as the client reads them, followed by the stored output. */
  #pump(): void {
    if (this.#isPumping) return;
    while (!this.#stream.isBehind) {
      const next = this.#waiting.shift();
      if (next === undefined) break;
      this.#waitingBytes -= next.bytes.length;
      if (next.skippedBytes > 0) this.#writeSkipped(next.skippedBytes, next);
      this.#write(next.bytes, next);
    }
    if (this.#waiting.length === 0 && this.#ending === null) return;
    this.#isPumping = true;
    this.#stream.whenReady(() => {
      this.#isPumping = false;
      if (this.#waiting.length > 0) this.#pump();
      else this.#ending?.();
    });
  }

  #writeSkipped(bytes: number, place: Place): void {
    const line = `${this.#endsWithNewline ? '' : '\n'}[carillon: ${bytes} bytes were skipped]\n`;
    this.#write(encoder.encode(line), place);
  }

  #write(bytes: Uint8Array, { offset, marks }: Place): void {
    if (bytes.length === 0) return;
    this.#endsWithNewline = bytes.at(-1) === NEWLINE;
    this.#stream.write(this.#lines?.write(bytes, offset, marks) ?? bytes);
  }
}

/**
 * Length of the line in which Carillon gives the reason for a failure, or 0 if the output doesn't begin with such a
 * line. If the start of the output was dropped, the line is missing.
 */
export const errorBytesOf = ({ output, droppedBytes, hasErrorLine }: StoredOutput): number =>
  hasErrorLine && droppedBytes === 0 ? output.indexOf(NEWLINE) + 1 : 0;

function placeIn(stored: StoredOutput, at: number): Place {
  const ofErrorLine = { offset: Number.NEGATIVE_INFINITY, atMs: stored.endedAtMs };
  const marks = errorBytesOf(stored) === 0 ? stored.marks : [ofErrorLine, ...stored.marks];
  return { offset: stored.droppedBytes + at - errorBytesOf(stored), marks };
}

type ReadStored = (job: JobName, id: AttemptId) => StoredOutput | null;

/** The clients that receive the output of attempts while these are running. */
export class OutputFollowers extends AttemptWatchers<OutputFollower> {
  readonly #wanted: (id: AttemptId, isWanted: boolean) => void;
  readonly #read: ReadStored;

  /**
   * `wanted` is called with true each time a client begins to read the output of an attempt, and with false when the
   * last client of that attempt has stopped.
   */
  constructor(wanted: (id: AttemptId, isWanted: boolean) => void, read: ReadStored) {
    super();
    this.#wanted = wanted;
    this.#read = read;
  }

  get isFull(): boolean {
    return this.size >= limits.outputFollowers;
  }

  /**
   * Adds a client. Returns a function that removes the client again. It does no harm to call that function repeatedly.
   */
  begin(job: JobName, id: AttemptId, options: FollowOptions, stream: AnswerStream): () => void {
    const remove = this.add(job, id, new OutputFollower(stream, options));
    // Called even if other clients already read this output, because only the response to a new subscription contains
    // the output so far.
    this.#wanted(id, true);
    return remove;
  }

  arrived(id: AttemptId, part: FollowedPart): void {
    for (const follower of this.watchersOf(id)) if (!follower.isInState) follower.arrived(part);
  }

  /** Passes on the output so far of an attempt that runs elsewhere. */
  stored(id: AttemptId, offset: number, chunk: Uint8Array): void {
    for (const follower of this.watchersOf(id))
      follower.arrived({ part: 'soFar', offset, chunk, closing: chunk.subarray(0, 0) });
  }

  /** Called when the leader may have lost the subscriptions. Subscribes again to the output of each attempt. */
  resubscribe(): void {
    for (const id of this.ids) {
      for (const follower of this.watchersOf(id)) follower.interrupted();
      this.#wanted(id, true);
    }
  }

  protected override notify(follower: OutputFollower, job: JobName, id: AttemptId): void {
    follower.ended(() => this.#read(job, id));
  }

  protected override unwatched(id: AttemptId): void {
    this.#wanted(id, false);
  }
}

/** The output of an attempt, and its record. Null if it is running, or no longer stored. */
export function storedOutput(
  state: StateReads,
  job: JobName,
  id: AttemptId,
  caller: Caller | null = null,
): (StoredOutput & { readonly execution: AttemptRecord }) | null {
  const execution = state.attempt(job, id);
  if (execution === undefined || execution.state.result === 'running') return null;
  const { droppedBytes, finishedAtNs } = execution;
  const shown = { execution, output: outputFor(state, caller, execution), endedAtMs: wallMsOf(finishedAtNs) };
  if (isWithheld(caller, execution)) return { ...shown, droppedBytes: 0, hasErrorLine: false, marks: [] };
  return { ...shown, droppedBytes, hasErrorLine: !hasSucceeded(execution), marks: marksOf(execution) };
}

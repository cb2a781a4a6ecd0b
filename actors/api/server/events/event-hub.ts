import type { LogIndex, NodeName, WallMs } from '../../../../src/common/units.ts';
import { jsonText } from '../../../../src/encoding/json-writer.ts';
import { httpLimits } from '../../../../src/http/limits.ts';
import {
  compareIds,
  type EncodedChanges,
  type EventId,
  formatId,
} from '../../../../src/state/machine/change-messages.ts';
import type { ClusterMember } from '../../nodes/cluster-view.ts';
import type { WebSocketListener, WebSocketPort } from '../http.ts';
import { changesBatch, EventRing, type SerializedEvent, serializeEvent, singleEvent } from './event-ring.ts';
import {
  type EventContent,
  type EventFilter,
  isWanted,
  leaderEvent,
  memberEvents,
  type OutputPiece,
  outputEvent,
  topicBits,
  topicsOf,
} from './event-texts.ts';

export const limits = {
  /**
   * Limits for events in memory, for clients that reconnect or read slowly. They suffice for 5 s under extreme load,
   * usually for days.
   */
  maxRetainedEvents: 65_536,
  maxRetainedEventBytes: 16 << 20,
  /**
   * Maximum total size of events cached in serialised form, in bytes. Other events are serialised again for each
   * client.
   */
  maxSerializedEventBytes: 2 << 20,
  /** Separate limits for output events in memory, so that a job with a lot of output doesn't displace other events. */
  maxRetainedOutputEvents: 65_536,
  maxRetainedOutputEventBytes: 16 << 20,
  /**
   * How long output events are still collected after the last client that receives them has disconnected, in case it
   * reconnects.
   */
  outputLingerMs: 60_000,
  /**
   * Number of events that are sent before requests are served again, which takes about 20 ms. Events count as 1, plus 1
   * per KiB.
   */
  eventsPerTurn: 8_192,
  /** How many of the `eventsPerTurn` are sent to one client before it is the next client's turn. */
  eventsPerVisit: 128,
} as const;

interface OutputFlowOptions {
  /** Starts or ends this server's subscription to the output of all attempts. */
  readonly wanted: (isWanted: boolean) => void;
  /** Calls `turn` once after a delay. Returns a function that cancels the call. */
  readonly after: (delayMs: number, turn: () => void) => () => void;
}

/**
 * Decides when this server subscribes to the output of all attempts. The subscription lasts as long as any client
 * wants output. It then remains for `limits.outputLingerMs`, so that a client that reconnects quickly misses no output.
 */
class OutputFlow {
  readonly #options: OutputFlowOptions;
  #listeners = 0;
  #isFlowing = false;
  #callOff: () => void = () => undefined;

  constructor(options: OutputFlowOptions) {
    this.#options = options;
  }

  get isFlowing(): boolean {
    return this.#isFlowing;
  }

  /** Adds a client that wants output. Returns true if it is the first one. */
  addListener(): boolean {
    this.#listeners += 1;
    this.#callOff();
    if (this.#isFlowing) return false;
    this.#isFlowing = true;
    this.#options.wanted(true);
    return true;
  }

  /** Removes a client. If it was the last one, the subscription ends after a delay, and `ended` is called. */
  removeListener(ended: () => void): void {
    this.#listeners -= 1;
    if (this.#listeners > 0) return;
    this.#callOff = this.#options.after(limits.outputLingerMs, () => {
      this.#isFlowing = false;
      this.#options.wanted(false);
      ended();
    });
  }
}

const GOING_AWAY = 1001;

interface EventHubOptions {
  readonly nowMs: () => WallMs;
  readonly output: OutputFlowOptions;
}

/**
 * Sends events to all clients that have subscribed to them.
 *
 * Events are not queued for each client. They are stored once in a ring buffer, and each client only has a position in
 * it. So a slow client needs no additional memory. If it falls too far behind, it gets a message that lists which
 * events it has missed. The same happens after a reconnect, because each client sends the ID of the last event that it
 * has received.
 */
export class EventHub {
  readonly #options: EventHubOptions;
  readonly #rings: EventRings;
  readonly #outputFlow: OutputFlow;
  readonly #connections = new Set<EventConnection>();
  /** Clients whose connections can accept more events. The one that has waited longest comes first. */
  readonly #ready = new Set<EventConnection>();
  /** The highest event ID so far. */
  #last: EventId;
  /** The log index up to which the `state` actor has reported all changes. Null before its first report. */
  #appliedIndex: LogIndex | null = null;
  /** The sum of the end positions of both ring buffers at the last check for new events. */
  #seenEnd = 0;
  #leader: { readonly leader: NodeName | null; readonly isLeader: boolean } = { leader: null, isLeader: false };
  #members: readonly ClusterMember[] = [];

  constructor(options: EventHubOptions) {
    this.#options = options;
    this.#last = { index: 0, ordinal: this.#clockOrdinal() };
    this.#outputFlow = new OutputFlow(options.output);
    this.#rings = {
      others: new EventRing(this.#last, {
        events: limits.maxRetainedEvents,
        bytes: limits.maxRetainedEventBytes - limits.maxSerializedEventBytes,
        serializedBytes: limits.maxSerializedEventBytes,
      }),
      output: new EventRing(this.#last, {
        events: limits.maxRetainedOutputEvents,
        bytes: limits.maxRetainedOutputEventBytes,
        serializedBytes: 0,
      }),
    };
  }

  get connectionCount(): number {
    return this.#connections.size;
  }

  /** Size in bytes of the ring buffer for output, and of the ring buffer for all other events. */
  get keptBytes(): { readonly output: number; readonly others: number } {
    return { output: this.#rings.output.bytes, others: this.#rings.others.bytes };
  }

  /** Number of bytes that wait in memory for slow clients, in addition to the events in the ring buffers. */
  get bufferedBytes(): number {
    let sum = 0;
    for (const connection of this.#connections) sum += connection.bufferedBytes;
    return sum;
  }

  isAhead({ index }: EventId): boolean {
    return index > this.#last.index;
  }

  /** Creates the listener for a new client. Returns null if there are too many clients. */
  connect(filter: EventFilter, from: EventId | null): WebSocketListener | null {
    if (this.#connections.size >= httpLimits.eventConnections) return null;
    const connection = new EventConnection(filter, this.#rings, from);
    return {
      opened: (socket) => {
        this.#connections.add(connection);
        // If this is the first client that wants output, this server hasn't received any earlier output. So the client
        // must be notified that it may have missed some.
        if (connection.wantsOutput && this.#outputFlow.addListener()) this.#forgetOutput();
        connection.opened(socket, this.#last);
        this.#markIfReady(connection);
      },
      drained: () => this.#markIfReady(connection),
      closed: () => {
        connection.closed();
        this.#ready.delete(connection);
        if (!this.#connections.delete(connection) || !connection.wantsOutput) return;
        this.#outputFlow.removeListener(() => this.#forgetOutput());
      },
    };
  }

  /**
   * Called when this node has subscribed to the changes that the `state` actor applies. Only changes after this log
   * index will be reported, so clients may have missed earlier ones.
   */
  following(appliedIndex: LogIndex): void {
    if (this.#appliedIndex !== appliedIndex) this.#forget(appliedIndex);
    this.#appliedIndex = appliedIndex;
  }

  changed(after: LogIndex, appliedIndex: LogIndex, changes: readonly EncodedChanges[]): void {
    if (this.#appliedIndex !== after) this.#forget(after);
    this.#appliedIndex = appliedIndex;
    const at = this.#options.nowMs();
    for (const batch of changes) this.#rings.others.append(changesBatch(batch, at));
    const last = changes.at(-1);
    this.#last = { index: appliedIndex, ordinal: last?.index === appliedIndex ? last.ordinal + last.count - 1 : 0 };
  }

  leadership(leader: NodeName | null, isLeader: boolean): void {
    if (leader === this.#leader.leader && isLeader === this.#leader.isLeader) return;
    this.#leader = { leader, isLeader };
    this.#append(leaderEvent(leader, isLeader));
  }

  members(members: readonly ClusterMember[]): void {
    for (const event of memberEvents(this.#members, members)) this.#append(event);
    this.#members = members;
  }

  output(piece: OutputPiece): void {
    if (this.#outputFlow.isFlowing) this.#append(outputEvent(piece));
  }

  /** Called when output may have been lost, for example because the dispatcher of the leader has restarted. */
  outputInterrupted(): void {
    if (this.#outputFlow.isFlowing) this.#forgetOutput();
  }

  /**
   * Sends waiting events to the clients, up to a limit. Returns true if more events are waiting, so that this function
   * must be called again soon.
   */
  pump(): boolean {
    const end = this.#rings.others.end + this.#rings.output.end;
    if (this.#seenEnd !== end) {
      this.#seenEnd = end;
      for (const connection of this.#connections) this.#markIfReady(connection);
    }
    let budget = limits.eventsPerTurn;
    for (const connection of this.#ready) {
      if (budget <= 0) return true;
      this.#ready.delete(connection);
      budget -= connection.serve();
      this.#markIfReady(connection);
    }
    return false;
  }

  closeAll(): void {
    for (const connection of [...this.#connections]) connection.close(GOING_AWAY, 'the server is shutting down');
  }

  #markIfReady(connection: EventConnection): void {
    if (connection.isReady) this.#ready.add(connection);
  }

  #append(content: EventContent): void {
    const ring = content.topic === 'output' ? this.#rings.output : this.#rings.others;
    ring.append(singleEvent(serializeEvent(this.#nextId(), content, this.#options.nowMs())));
  }

  /**
   * The current time in microseconds. There are never a million events per second, so the IDs can't get ahead of the
   * clock.
   */
  #clockOrdinal(): number {
    return Math.trunc(this.#options.nowMs() * 1_000);
  }

  /**
   * Creates the ID of an event that doesn't come from the replicated log, such as job output. Such events differ
   * between servers, so they are only ordered by time.
   */
  #nextId(): EventId {
    const { index, ordinal } = this.#last;
    this.#last = { index, ordinal: Math.max(this.#clockOrdinal(), ordinal + 1) };
    return this.#last;
  }

  /**
   * Removes all output events. Uses a new ID, so that even a client that has received the latest event is notified that
   * it has missed some.
   */
  #forgetOutput(): void {
    this.#rings.output.forget(this.#nextId());
  }

  /**
   * Removes all events except output, because changes before this log index may have been missed. The new ID is higher
   * than all IDs from before a restart, so a client that continues from an old ID is notified that it has missed
   * events.
   */
  #forget(index: LogIndex): void {
    if (index !== this.#last.index) this.#last = { index, ordinal: 0 };
    this.#last = this.#nextId();
    this.#rings.others.forget(this.#last);
    // After a restart, it is also unknown which output a client has received.
    if (this.#appliedIndex === null) this.#rings.output.forget(this.#last);
  }
}

/** The position of one client in one ring buffer. */
class RingReader {
  /** The topics that the client reads from this ring buffer. */
  readonly topics: readonly string[];
  readonly #ring: EventRing;
  #position: number;

  /** `after` is the last event that the client has received. Null if it only wants new events. */
  constructor(ring: EventRing, topics: readonly string[], after: EventId | null) {
    this.topics = topics;
    this.#ring = ring;
    // If some of the requested events are no longer in memory, the position is set before the oldest stored event. The
    // client is then notified that it has missed events.
    this.#position = after === null ? ring.end : (ring.positionAfter(after) ?? ring.first - 1);
  }

  get hasMore(): boolean {
    return this.#position < this.#ring.end;
  }

  /** The next event to send. Undefined if there is none yet, or if it was dropped. */
  get next(): SerializedEvent | undefined {
    return this.#ring.at(this.#position);
  }

  advance(): void {
    this.#position += 1;
  }

  /** True if events were dropped that the client had not read yet. */
  get isBehind(): boolean {
    return this.#position < this.#ring.first;
  }

  /** The client has missed all events up to this ID. Null if it has missed none. */
  get missedTo(): EventId | null {
    return this.isBehind ? this.#ring.floor : null;
  }

  skipMissed(): void {
    this.#position = this.#ring.first;
  }
}

/** Returns the reader whose next event has the lowest ID. IDs are unique across both ring buffers. */
function earliest(readers: readonly RingReader[]): RingReader | null {
  let first: RingReader | null = null;
  let firstId: EventId | null = null;
  for (const reader of readers) {
    const id = reader.next?.id;
    if (id === undefined || (firstId !== null && compareIds(id, firstId) > 0)) continue;
    first = reader;
    firstId = id;
  }
  return first;
}

const encoder = new TextEncoder();

/** Serializing an event takes about this many times as long as sending it. */
const SERIALIZING_COST = 4;

/** `topics` is null if the client has missed events of all its topics. */
function missedMessage(from: EventId, to: EventId, topics: readonly string[] | null): Uint8Array {
  return encoder.encode(
    jsonText({ type: 'missed', from: formatId(from), to: formatId(to), topics: topics ?? undefined }),
  );
}

/** Output has a separate ring buffer, so that other events are not dropped when a job writes a lot of output. */
interface EventRings {
  readonly output: EventRing;
  readonly others: EventRing;
}

/**
 * A client that has subscribed to events. It has no queue, only a position in each ring, and gets the next events when
 * its socket can accept more. If events were dropped in the meantime, it gets a `missed` message.
 */
class EventConnection {
  readonly filter: EventFilter;
  readonly #rings: EventRings;
  readonly #from: EventId | null;
  #readers: readonly RingReader[] = [];
  /** All events up to this ID were sent, filtered out, or reported as missed. */
  #last: EventId = { index: 0, ordinal: 0 };
  #socket: WebSocketPort | null = null;

  /** `from` is the last event that the client has received. Null if it only wants new events. */
  constructor(filter: EventFilter, rings: EventRings, from: EventId | null) {
    this.filter = filter;
    this.#rings = rings;
    this.#from = from;
  }

  get wantsOutput(): boolean {
    return (this.filter.bits & topicBits.output) !== 0;
  }

  get bufferedBytes(): number {
    return this.#socket?.bufferedBytes ?? 0;
  }

  /** True if there are events for the client and its socket can accept them. */
  get isReady(): boolean {
    return this.#socket !== null && this.#readers.some(({ hasMore }) => hasMore) && !this.#socket.isBehind;
  }

  /** `newest` is the highest event ID so far. */
  opened(socket: WebSocketPort, newest: EventId): void {
    this.#socket = socket;
    const from = this.#from;
    // The ID contains a log index. If that index doesn't exist yet, the cluster has lost its data since the ID was
    // created.
    const isUnknownId = from !== null && from.index > newest.index;
    this.#last = isUnknownId ? newest : (from ?? newest);
    this.#readers = this.#readersAfter(isUnknownId ? null : from);
    if (isUnknownId) socket.send(missedMessage(from, newest, null));
    else this.#sendMissed(socket);
    socket.send(encoder.encode(jsonText({ type: 'listening', id: formatId(this.#last) })));
  }

  closed(): void {
    this.#socket = null;
  }

  close(status: number, reason: string): void {
    this.#socket?.close(status, reason);
  }

  /**
   * Sends a limited number of events. Returns the amount of work, measured in events read, KiB sent and events
   * serialized.
   */
  serve(): number {
    const socket = this.#socket;
    if (socket === null) return 0;
    const serializedBefore = this.#serializedCount;
    let done = 1;
    socket.cork(() => {
      this.#sendMissed(socket);
      while (done <= limits.eventsPerVisit && !socket.isBehind) {
        const reader = earliest(this.#readers);
        const event = reader?.next;
        if (reader === null || event === undefined) return;
        reader.advance();
        this.#last = event.id;
        done += 1;
        if (!isWanted(this.filter, event.bit, event.job)) continue;
        socket.send(event.message);
        done += event.message.length >> 10;
      }
    });
    return done + SERIALIZING_COST * (this.#serializedCount - serializedBefore);
  }

  get #serializedCount(): number {
    return this.#rings.output.serializedCount + this.#rings.others.serializedCount;
  }

  #readersAfter(from: EventId | null): RingReader[] {
    const { output, others } = this.#rings;
    const otherBits = this.filter.bits & ~topicBits.output;
    return [
      ...(otherBits === 0 ? [] : [new RingReader(others, topicsOf(otherBits), from)]),
      ...(this.wantsOutput ? [new RingReader(output, topicsOf(topicBits.output), from)] : []),
    ];
  }

  /**
   * Notifies the client about events that were dropped before it could read them, and continues after them. If one ring
   * buffer has dropped more events than the other, an additional message lists its topics, and the client still gets
   * the remaining events from the other buffer.
   */
  #sendMissed(socket: WebSocketPort): void {
    if (!this.#readers.some(({ isBehind }) => isBehind)) return;
    const behind = this.#readers.flatMap((reader) => reader.missedTo ?? []).sort(compareIds);
    const [common] = behind;
    if (common === undefined) return;
    if (behind.length === this.#readers.length) {
      socket.send(missedMessage(this.#last, common, null));
      this.#last = common;
    }
    for (const reader of this.#readers) {
      const to = reader.missedTo;
      if (to === null) continue;
      if (compareIds(to, this.#last) > 0) socket.send(missedMessage(this.#last, to, reader.topics));
      reader.skipMissed();
    }
  }
}

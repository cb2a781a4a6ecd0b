import type { JobName, WallMs } from '../../../../src/common/units.ts';
import {
  compareIds,
  decodeChanges,
  type EncodedChanges,
  type EventId,
} from '../../../../src/state/machine/change-messages.ts';
import { timeOf } from '../answers.ts';
import { type EventContent, eventOfJob, messageOf, topicBits } from './event-texts.ts';

interface RingBounds {
  readonly events: number;
  readonly bytes: number;
  /** Additional space for caching the serialized form of events that clients have read recently. */
  readonly serializedBytes: number;
}

interface RingEntry {
  readonly batch: EventBatch;
  /** The position of the entry's first event. */
  readonly position: number;
  /** The events in the form that clients receive. Null if they are not cached. */
  serialized: readonly SerializedEvent[] | null;
}

/**
 * The latest events of this server, limited in number and size. Each event has a position, which starts at 0 and is
 * never reused. Each client remembers the position of its next event. An event is serialized when the first client
 * reads it, and cached for the others.
 */
export class EventRing {
  readonly #bounds: RingBounds;
  /** A ring buffer. Each entry has at least one event, so there are never more entries than events. */
  readonly #entries: (RingEntry | undefined)[] = [];
  #firstEntry = 0;
  #endEntry = 0;
  #first = 0;
  #end = 0;
  /** The entry that was read last. It is checked before all others, because most clients read the same events. */
  #lastRead: RingEntry | null = null;
  #bytes = 0;
  /** Entries whose events are cached in serialized form, oldest first, with the size of that form. */
  readonly #serialized = new Map<RingEntry, number>();
  #serializedBytes = 0;
  #serializedCount = 0;
  /** All events up to this ID were dropped. */
  #floor: EventId;

  constructor(floor: EventId, bounds: RingBounds) {
    this.#floor = floor;
    this.#bounds = bounds;
  }

  /** Position of the oldest event. `end` is the position after the newest one. */
  get first(): number {
    return this.#first;
  }

  get end(): number {
    return this.#end;
  }

  get floor(): EventId {
    return this.#floor;
  }

  /** Size of the events and their cached form. */
  get bytes(): number {
    return this.#bytes + this.#serializedBytes;
  }

  /** Number of events that were serialized so far. */
  get serializedCount(): number {
    return this.#serializedCount;
  }

  append(batch: EventBatch): void {
    const { events, bytes } = this.#bounds;
    const availableBytes = bytes - batch.bytes;
    while (this.#bytes > availableBytes && this.#firstEntry < this.#endEntry) this.#dropEntry();
    // Entries must be removed before their place in the buffer is reused.
    while (this.#end + batch.count - this.#first > events && this.#first < this.#end) this.#dropOldest();
    this.#entries[this.#endEntry % events] = { batch, position: this.#end, serialized: null };
    this.#endEntry += 1;
    this.#end += batch.count;
    this.#bytes += batch.bytes;
    while (this.#end - this.#first > events) this.#dropOldest();
  }

  /** The event at this position. Undefined if it was dropped or doesn't exist yet. */
  at(position: number): SerializedEvent | undefined {
    if (position < this.#first || position >= this.#end) return undefined;
    const last = this.#lastRead;
    if (last !== null && position >= last.position && position < last.position + last.batch.count) {
      return this.#serialize(last)[position - last.position];
    }
    const entry = this.#entryBefore((each) => each.position <= position);
    if (entry === undefined) return undefined;
    this.#lastRead = entry;
    return this.#serialize(entry)[position - entry.position];
  }

  /** The position of the first event after this ID. Null if some of the events after it were dropped. */
  positionAfter(id: EventId): number | null {
    if (compareIds(id, this.#floor) < 0) return null;
    const entry = this.#entryBefore(({ batch }) => compareIds(batch.first, id) <= 0);
    if (entry === undefined) return this.#first;
    const { first, count } = entry.batch;
    const passed = first.index === id.index ? Math.min(count, id.ordinal - first.ordinal + 1) : count;
    return Math.max(this.#first, entry.position + passed);
  }

  /**
   * Removes all events. Events up to the ID `floor` may have been missed, so every client is notified that it has
   * missed some.
   */
  forget(floor: EventId): void {
    this.#entries.fill(undefined);
    this.#firstEntry = this.#endEntry;
    // Leaves one position unused, so that even a client that has read all events is notified.
    this.#end += 1;
    this.#first = this.#end;
    this.#bytes = 0;
    this.#serialized.clear();
    this.#serializedBytes = 0;
    this.#lastRead = null;
    this.#floor = floor;
  }

  /** Returns the last entry for which `isBefore` is true, with a binary search. */
  #entryBefore(isBefore: (entry: RingEntry) => boolean): RingEntry | undefined {
    let low = this.#firstEntry;
    let high = this.#endEntry;
    while (low < high) {
      const middle = Math.floor((low + high) / 2);
      const entry = this.#entries[middle % this.#bounds.events];
      if (entry !== undefined && isBefore(entry)) low = middle + 1;
      else high = middle;
    }
    return low === this.#firstEntry ? undefined : this.#entries[(low - 1) % this.#bounds.events];
  }

  #serialize(entry: RingEntry): readonly SerializedEvent[] {
    if (entry.serialized !== null) return entry.serialized;
    if (typeof entry.batch.events !== 'function') return entry.batch.events;
    const events = entry.batch.events();
    this.#serializedCount += events.length;
    const bytes = events.reduce((sum, { message }) => sum + message.length, 0);
    for (const oldest of this.#serialized.keys()) {
      if (this.#serializedBytes + bytes <= this.#bounds.serializedBytes) break;
      this.#dropSerialized(oldest);
    }
    entry.serialized = events;
    this.#serialized.set(entry, bytes);
    this.#serializedBytes += bytes;
    return events;
  }

  #dropSerialized(entry: RingEntry): void {
    entry.serialized = null;
    this.#serializedBytes -= this.#serialized.get(entry) ?? 0;
    this.#serialized.delete(entry);
  }

  #dropOldest(): void {
    const entry = this.#entries[this.#firstEntry % this.#bounds.events];
    if (entry === undefined) return;
    const { first, count } = entry.batch;
    this.#floor = { index: first.index, ordinal: first.ordinal + this.#first - entry.position };
    this.#first += 1;
    if (this.#first === entry.position + count) this.#removeEntry(entry);
  }

  #dropEntry(): void {
    const entry = this.#entries[this.#firstEntry % this.#bounds.events];
    if (entry === undefined) return;
    const { first, count } = entry.batch;
    this.#floor = { index: first.index, ordinal: first.ordinal + count - 1 };
    this.#first = entry.position + count;
    this.#removeEntry(entry);
  }

  #removeEntry(entry: RingEntry): void {
    this.#dropSerialized(entry);
    if (this.#lastRead === entry) this.#lastRead = null;
    this.#entries[this.#firstEntry % this.#bounds.events] = undefined;
    this.#firstEntry += 1;
    this.#bytes -= entry.batch.bytes;
  }
}

/** An event in the form that clients receive. */
export interface SerializedEvent {
  readonly id: EventId;
  readonly bit: number;
  readonly job: JobName | null;
  readonly message: Uint8Array;
}

/** Events that arrived together and have consecutive IDs. */
interface EventBatch {
  readonly first: EventId;
  readonly count: number;
  /** Memory that the batch needs, in bytes. */
  readonly bytes: number;
  /** The events, or a function that serializes them when they are needed. */
  readonly events: readonly SerializedEvent[] | (() => readonly SerializedEvent[]);
}

export function serializeEvent(id: EventId, content: EventContent, at: WallMs): SerializedEvent {
  const { topic, job } = content;
  return { id, bit: topicBits[topic], job, message: messageOf(id, content, timeOf(at)) };
}

/** A batch with one event that is already serialized. */
export const singleEvent = (event: SerializedEvent): EventBatch => ({
  first: event.id,
  count: 1,
  bytes: event.message.length,
  events: [event],
});

/** Memory in bytes that an entry needs in addition to its text. */
const FRAME_BYTES = 128;

/** A batch of state changes. They are only serialized when needed, because most of them are never read. */
export function changesBatch(changes: EncodedChanges, at: WallMs): EventBatch {
  const { index, ordinal, count, text } = changes;
  return {
    first: { index, ordinal },
    count,
    bytes: FRAME_BYTES + sizeOf(text),
    events: () =>
      decodeChanges(changes).map((change, offset) => {
        const id = { index, ordinal: ordinal + offset };
        const event = eventOfJob(change);
        // Readers would stop for good at an empty position, so a change that is no event gets one without a topic.
        return event === null ? { id, bit: 0, job: null, message: new Uint8Array() } : serializeEvent(id, event, at);
      }),
  };
}

/** If a string contains a character outside Latin-1, V8 uses two bytes for each of its characters. */
const sizeOf = (text: string): number => (Buffer.byteLength(text) === text.length ? 1 : 2) * text.length;

import { topicBits } from '../../../actors/api/server/events/event-texts.ts';
import type { Prng } from '../../../bench/support/prng.ts';
import { assert } from '../../../src/common/assert.ts';
import { compareIds, type EventId, formatId, parseId } from '../../../src/state/machine/change-messages.ts';
import type { OneNode } from './one-node.ts';
import type { SimulatedSocket } from './simulated-socket.ts';
import type { Tally } from './tally.ts';

/** Higher ordinals are derived from a clock, so there are gaps between them. */
const FIRST_OF_LIFE = 1_000_000;

/** All topics, because the events of a missing topic would look like gaps. */
const TOPICS = Object.keys(topicBits).join(',');

/**
 * A client that receives the events of a node, including outputs. It loses its connection, reads slowly, and reconnects
 * with the ID of its last event. It checks that all events arrive once and in order, and that it is notified of any
 * gap.
 */
export class EventListener {
  readonly #random: Prng;
  readonly #under: OneNode;
  readonly #tally: Tally;
  #socket: SimulatedSocket | null = null;
  #isConnecting = false;
  /** The next event must directly follow this one. Null if the client has never been connected. */
  #last: EventId | null = null;
  /** Events of some topics may be missing up to this one. Null if none are. */
  #partlyMissedTo: EventId | null = null;
  #connection = 0;

  constructor(random: Prng, under: OneNode, tally: Tally) {
    this.#random = random;
    this.#under = under;
    this.#tally = tally;
  }

  /** Sometimes connects, disconnects, stops reading, or continues to read. */
  disturb(): void {
    const choice = this.#random.below(8);
    if (this.#socket === null) this.#connect();
    else if (choice === 0) this.#leave(this.#socket);
    else if (choice === 1) this.#socket.reads(false);
    else if (choice < 4) this.#readOn(this.#socket);
  }

  #leave(socket: SimulatedSocket): void {
    this.#tally.count('event client disconnected');
    socket.end();
  }

  #readOn(socket: SimulatedSocket): void {
    if (socket.isBehind) this.#tally.count('event client slower than the events');
    socket.reads(true);
  }

  #connect(): void {
    if (this.#isConnecting) return;
    this.#connection += 1;
    const connection = this.#connection;
    const from = this.#last === null ? '' : `&from=${formatId(this.#last)}`;
    this.#isConnecting = true;
    const ended = (): void => {
      if (connection !== this.#connection) return;
      this.#socket = null;
      this.#isConnecting = false;
    };
    this.#under.http.connect(`/v1/events?topics=${TOPICS}${from}`, {
      opened: (socket) => {
        this.#socket = socket;
        this.#isConnecting = false;
      },
      message: (text) => this.#heard(JSON.parse(text)),
      closed: ended,
    });
  }

  #heard(message: {
    readonly id?: string;
    readonly type: string;
    readonly to?: string;
    readonly topic?: string;
    readonly topics?: readonly string[];
  }): void {
    // A missed run is an event with the same type, but with a topic.
    const isMissed = message.topic === undefined && message.type === 'missed';
    const id = parseId((isMissed ? message.to : message.id) ?? '');
    assert(id !== null, 'every message must have an ID');
    if (isMissed) {
      const isOutput = message.topics?.includes('output') === true;
      this.#tally.count(isOutput ? 'missed output reported' : 'missed events reported');
      if (message.topics !== undefined) {
        this.#partlyMissedTo = id;
        return;
      }
    } else if (message.topic === undefined) this.#listening(id);
    else this.#event(id, message.topic);
    this.#last = id;
  }

  #listening(id: EventId): void {
    assert(
      this.#last === null || compareIds(id, this.#last) === 0,
      `the connection continues after ${formatId(id)}, not after the last event`,
    );
  }

  #event(id: EventId, topic: string): void {
    const last = this.#last;
    assert(last !== null, 'the position of the connection must be sent before any event');
    const text = `${formatId(id)} after ${formatId(last)}`;
    assert(compareIds(id, last) > 0, `event ${text}: duplicate, or in the wrong order`);
    const isNext = id.index === last.index ? id.ordinal === last.ordinal + 1 : id.ordinal === 1;
    const isTold = this.#partlyMissedTo !== null && compareIds(last, this.#partlyMissedTo) <= 0;
    assert(isNext || isTold || id.ordinal > FIRST_OF_LIFE, `event ${text}: the events in between are missing`);
    this.#tally.count(topic === 'output' ? 'output event received' : 'event received');
  }
}

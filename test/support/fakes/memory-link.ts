import type { Link, LinkListener } from '../../../actors/executor/keeper/messages.ts';
import { assert } from '../../../src/common/assert.ts';
import { bodyCodec } from '../../../src/encoding/frames.ts';
import type { Shape } from '../../../src/encoding/shapes.ts';

/** Decides when the next message arrives. */
type Schedule = (deliver: () => void) => void;

/** One end of a connection between a node and a keeper, without a socket. Messages are encoded, and arrive in order. */
export class MemoryLink<Sent, Received> implements Link<Sent, Received> {
  isCongested = false;
  schedule: Schedule;
  listener: LinkListener<Received> | null = null;
  readonly #sent: Shape<Sent>;
  readonly #received: Shape<Received>;
  readonly #arrivals: (() => void)[] = [];
  #other: MemoryLink<Received, Sent> | null = null;

  constructor(sent: Shape<Sent>, received: Shape<Received>, schedule: Schedule) {
    this.#sent = sent;
    this.#received = received;
    this.schedule = schedule;
  }

  openOtherEnd(schedule: Schedule): MemoryLink<Received, Sent> {
    this.#other = new MemoryLink(this.#received, this.#sent, schedule);
    this.#other.#other = this;
    return this.#other;
  }

  listen(listener: LinkListener<Received>): void {
    this.listener = listener;
  }

  send(message: Sent): void {
    const other = this.#other;
    const { encode, decode } = bodyCodec(this.#sent);
    const copy = decode(encode(message));
    assert(copy !== null, 'a message must be readable');
    if (other !== null) other.#arrive(() => other.listener?.received(copy));
  }

  flush(): void {
    // Nothing is buffered.
  }

  close(): void {
    const other = this.#other;
    if (other === null) return;
    this.#other = null;
    other.#other = null;
    other.#arrive(() => other.listener?.closed());
    this.#arrive(() => this.listener?.closed());
  }

  #arrive(arrival: () => void): void {
    this.#arrivals.push(arrival);
    this.schedule(() => this.#arrivals.shift()?.());
  }
}

import { assert } from '../common/assert.ts';
import { Fifo } from '../common/fifo.ts';

/**
 * What happens if the user lane of a mailbox is full. `dropOldest`: the oldest message is dropped. `credit`: senders
 * only send as many messages as there is space for, and further messages wait on the sender's thread.
 */
export type OverflowPolicy = 'dropOldest' | 'credit';

type PutOutcome<User> =
  | { readonly type: 'accepted' }
  /** The new item was rejected. */
  | { readonly type: 'rejected' }
  /** The new item was added, and `displaced` was removed to make space. */
  | { readonly type: 'displaced'; readonly displaced: User };

interface Slot<User> {
  readonly item: User;
  readonly reserved: boolean;
  waiting: boolean;
}

const ACCEPTED = { type: 'accepted' } as const;
const REJECTED = { type: 'rejected' } as const;

/**
 * The mailbox of an actor. It has a system lane, which is processed first and has no limit, and a user lane for at most
 * `capacity` messages. Both lanes are processed in order.
 */
export class Mailbox<System, User> {
  readonly #capacity: number;
  readonly #policy: OverflowPolicy;
  readonly #system = new Fifo<System>();
  readonly #user = new Fifo<Slot<User>>();
  #waiting = 0;
  #counted = 0;

  constructor(capacity: number, policy: OverflowPolicy) {
    assert(
      Number.isInteger(capacity) && capacity >= 1,
      `the capacity of a mailbox must be at least 1, but is ${capacity}`,
    );
    this.#capacity = capacity;
    this.#policy = policy;
  }

  /** Number of items in both lanes. */
  get size(): number {
    return this.#system.size + this.#waiting;
  }

  putSystem(item: System): void {
    this.#system.push(item);
  }

  /**
   * Adds an item to the user lane. `reserved`: space for it was reserved, because the sender had a credit, or because
   * it is the answer to a request of this actor. Such items are always accepted and don't count towards the capacity.
   */
  put(item: User, reserved: boolean): PutOutcome<User> {
    if (reserved || this.#counted < this.#capacity) {
      this.#append(item, reserved);
      return ACCEPTED;
    }
    if (this.#policy === 'credit') return REJECTED;
    const oldest = this.#oldestDroppable();
    this.#drop(oldest);
    this.#append(item, false);
    return { type: 'displaced', displaced: oldest.item };
  }

  takeSystem(): System | undefined {
    return this.#system.shift();
  }

  takeUser(): User | undefined {
    for (;;) {
      const slot = this.#user.shift();
      if (slot === undefined) return undefined;
      if (!slot.waiting) continue;
      this.#drop(slot);
      return slot.item;
    }
  }

  check(): void {
    const waiting = [...this.#user].filter((slot) => slot.waiting);
    assert(waiting.length === this.#waiting, '`#waiting` must be the number of waiting messages');
    assert(
      waiting.filter((slot) => !slot.reserved).length === this.#counted,
      '`#counted` must be the number of waiting messages without a reservation',
    );
    assert(this.#counted <= this.#capacity, 'a mailbox must not exceed its capacity');
  }

  #oldestDroppable(): Slot<User> {
    for (const slot of this.#user) if (slot.waiting && !slot.reserved) return slot;
    assert(false, 'a full mailbox contains no message that may be dropped');
  }

  #append(item: User, reserved: boolean): void {
    this.#user.push({ item, reserved, waiting: true });
    this.#waiting += 1;
    if (!reserved) this.#counted += 1;
  }

  #drop(slot: Slot<User>): void {
    slot.waiting = false;
    this.#waiting -= 1;
    if (!slot.reserved) this.#counted -= 1;
    this.#forgetDropped();
  }

  /**
   * Dropped items remain in the queue until the actor reaches them. If there are too many of them, this method removes
   * them.
   */
  #forgetDropped(): void {
    if (this.#user.size < 64 || this.#user.size < 2 * (this.#waiting + this.#capacity)) return;
    const waiting = [...this.#user].filter((slot) => slot.waiting);
    this.#user.clear();
    for (const slot of waiting) this.#user.push(slot);
  }
}

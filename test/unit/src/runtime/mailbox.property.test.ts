import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { Mailbox, type OverflowPolicy } from '../../../../src/runtime/mailbox.ts';

interface Item {
  readonly id: number;
  readonly reserved: boolean;
}

/** A mailbox with the same behaviour, but with the simplest possible code. */
class Model {
  items: Item[] = [];
  readonly #capacity: number;
  readonly #policy: OverflowPolicy;

  constructor(capacity: number, policy: OverflowPolicy) {
    this.#capacity = capacity;
    this.#policy = policy;
  }

  put(item: Item): { type: string; displaced?: Item | undefined } {
    if (item.reserved || this.items.filter(({ reserved }) => !reserved).length < this.#capacity) {
      this.items.push(item);
      return { type: 'accepted' };
    }
    if (this.#policy !== 'dropOldest') return { type: 'rejected' };
    return this.#replace(
      this.items.findIndex(({ reserved }) => !reserved),
      item,
    );
  }

  #replace(index: number, item: Item) {
    const [displaced] = this.items.splice(index, 1);
    this.items.push(item);
    return { type: 'displaced', displaced };
  }
}

const policies = fc.constantFrom<OverflowPolicy>('dropOldest', 'credit');
const steps = fc.array(
  fc.oneof(
    { weight: 3, arbitrary: fc.record({ reserved: fc.boolean() }) },
    { weight: 2, arbitrary: fc.constant('take' as const) },
    { weight: 1, arbitrary: fc.constant('system' as const) },
  ),
  { maxLength: 200 },
);

describe('a mailbox', () => {
  it('behaves like a simple reference model', () => {
    fc.assert(
      fc.property(policies, fc.integer({ min: 1, max: 5 }), steps, (policy, capacity, script) => {
        const mailbox = new Mailbox<number, Item>(capacity, policy);
        const model = new Model(capacity, policy);
        const system: number[] = [];
        for (const [id, step] of script.entries()) {
          if (step === 'take') {
            expect(mailbox.takeSystem()).toBe(system.shift());
            expect(mailbox.takeUser()).toEqual(model.items.shift());
          } else if (step === 'system') {
            mailbox.putSystem(id);
            system.push(id);
          } else {
            const item = { id, ...step };
            expect(mailbox.put(item, step.reserved)).toEqual(model.put(item));
          }
          expect(mailbox.size).toBe(model.items.length + system.length);
          mailbox.check();
        }
      }),
    );
  });

  it('frees the memory of messages that newer ones have replaced', () => {
    const mailbox = new Mailbox<never, number>(1, 'dropOldest');
    mailbox.put(-1, true);
    for (let value = 0; value < 100_000; value += 1) mailbox.put(value, false);
    expect([mailbox.takeUser(), mailbox.takeUser(), mailbox.takeUser()]).toEqual([-1, 99_999, undefined]);
  });
});

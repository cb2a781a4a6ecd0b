import type { DispatcherCommand } from '../../actors/dispatcher/protocol.ts';
import { assert } from '../../src/common/assert.ts';
import type { AttemptId } from '../../src/common/units.ts';
import type { Actor, ActorDefinition, Context, ReplyToken } from '../../src/runtime/types.ts';
import type { BusyAttempt } from '../../src/state/runs/attempts/node-messages.ts';
import { itemsPerTurn, itemsUnderWay } from '../mailbox/window.ts';
import { asked, numbered } from './names.ts';
import type { CallerCommand } from './protocol.ts';

const askMs = 10_000;
type Accepts = CallerCommand | Extract<DispatcherCommand, { readonly type: 'startAcknowledged' }>;

export const definition: ActorDefinition<Accepts, null, null> = {
  mailbox: { capacity: 1_024, overflow: { policy: 'credit' } },
  start(context) {
    context.ready();
    return new Caller(context);
  },
};

export const openPorts = (): null => null;

class Caller implements Actor<Accepts> {
  readonly #context: Context<Accepts>;
  #asker: ReplyToken | null = null;
  #end = 0;
  #sent = 0;
  #received = 0;
  #willSend = false;

  constructor(context: Context<Accepts>) {
    this.#context = context;
  }

  receive(message: Accepts, reply: ReplyToken | null): void {
    if (message.type === 'startAcknowledged') {
      this.#received = Number(message.id);
      if (this.#received === this.#end) this.#answer(null);
      else if (!this.#willSend) this.#sendSome();
      return;
    }
    this.#asker = reply;
    if (message.type === 'roundTrips') this.#ask(message.count, []);
    else {
      this.#end = message.count;
      this.#sent = 0;
      this.#received = 0;
      this.#sendSome();
    }
  }

  #sendSome(): void {
    const limit = Math.min(this.#end, this.#received + itemsUnderWay);
    const until = Math.min(limit, this.#sent + itemsPerTurn);
    for (; this.#sent < until; this.#sent += 1) {
      this.#context.send(numbered, { type: 'watchOutput', id: String(this.#sent) as AttemptId });
    }
    this.#willSend = this.#sent < limit;
    if (this.#willSend) this.#context.enter(() => this.#sendSome());
  }

  #ask(count: number, latenciesMs: number[]): void {
    if (latenciesMs.length === count) {
      this.#answer(latenciesMs);
      return;
    }
    const askedAt = performance.now();
    this.#context.ask<DispatcherCommand, readonly BusyAttempt[]>(asked, { type: 'listBusy' }, askMs, (outcome) => {
      assert(outcome.ok && outcome.reply.length === 0, 'the other node returns an empty list');
      latenciesMs.push(performance.now() - askedAt);
      this.#ask(count, latenciesMs);
    });
  }

  #answer(reply: readonly number[] | null): void {
    assert(this.#asker !== null, 'a request is waiting for the response');
    this.#context.reply(this.#asker, reply);
    this.#asker = null;
  }
}

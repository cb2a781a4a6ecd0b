import type { NodeName } from '../../src/common/units.ts';
import { type Context, localRef } from '../../src/runtime/types.ts';
import type { TransportCommand } from '../transport/protocol.ts';
import type { RelayCommand } from '../transport/relay/protocol.ts';
import { limits } from './core/open-attempts.ts';

/**
 * Waits until the messages that nodes have delivered have reached the dispatcher. The requests take the same way as these
 * messages, so their responses arrive behind them: `transport` reads its sockets, and `relay` asks the server that holds
 * the connection of an outbound agent.
 */
export class NodeInput {
  readonly #context: Pick<Context<never>, 'ask'>;
  readonly #started = new Set<string>();

  constructor(context: Pick<Context<never>, 'ask'>) {
    this.#context = context;
  }

  peerStarted(actor: string): void {
    this.#started.add(actor);
  }

  /** `done` isn't called if a request times out, because the process may have been suspended. `Leases` limits the wait. */
  read(nodes: readonly NodeName[], done: (node: NodeName) => void): void {
    this.#after('transport', { type: 'readSockets' }, () => {
      for (const agent of nodes) this.#after('relay', { type: 'readAgent', agent, withinMs }, () => done(agent));
    });
  }

  /** An actor that isn't running holds no messages. */
  #after(actor: string, request: ReadRequest, next: () => void): void {
    if (!this.#started.has(actor)) {
      next();
      return;
    }
    this.#context.ask<ReadRequest, null>(localRef(actor), request, withinMs, (outcome) => {
      if (outcome.ok || outcome.reason !== 'timeout') next();
    });
  }
}

type ReadRequest = Extract<TransportCommand | RelayCommand, { type: 'readSockets' | 'readAgent' }>;

const withinMs = limits.unreadInputMs;

import { type ProposalOutcome, Proposer } from '../../../actors/log/client.ts';
import type { LogRefusal } from '../../../actors/log/protocol.ts';
import type { ProposalApplied } from '../../../actors/state/protocol.ts';
import type { NodeName } from '../../../src/common/units.ts';
import type { ActorDefinition } from '../../../src/runtime/types.ts';
import type { Command } from '../../../src/state/machine/commands.ts';

/** Messages for `driver`, an actor in simulated nodes that proposes the commands of the test. */
export type DriverCommand =
  | { readonly type: 'submit'; readonly request: number; readonly command: Command }
  | ProposalApplied
  | LogRefusal;

export interface DriverPorts {
  /** Called with the result of a proposal. Not called if the driver ends before, because the result is then unknown. */
  readonly ended: (request: number, outcome: ProposalOutcome) => void;
}

/** Writes to the log in the same way as `api`. */
export const driverDefinition: ActorDefinition<DriverCommand, { readonly nodeName: NodeName }, DriverPorts> = {
  mailbox: { capacity: 1_024, overflow: { policy: 'credit' } },
  start: (context, config, ports) => {
    const proposer = new Proposer(context, config.nodeName, { mayForward: true });
    context.ready();
    return {
      receive: (message) => {
        if (message.type !== 'submit') proposer.receive(message);
        else proposer.propose(message.command, (outcome) => ports.ended(message.request, outcome));
      },
      endOfBatch: () => proposer.endOfBatch(),
      timer: (key) => {
        proposer.timer(key);
      },
    };
  },
};

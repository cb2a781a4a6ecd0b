import type { DispatcherCommand } from '../../actors/dispatcher/protocol.ts';
import type { ExecutorCommand } from '../../actors/executor/protocol.ts';
import { assert } from '../../src/common/assert.ts';
import { type AttemptId, wallNs } from '../../src/common/units.ts';
import type { ActorDefinition } from '../../src/runtime/types.ts';
import { itemsPerReceipt } from '../mailbox/window.ts';
import { caller } from './names.ts';

/**
 * Receives messages from the other node. Nodes can only exchange registered message types, so `watchOutput` is used to
 * send numbers, and `listBusy` for requests.
 */
export const definition: ActorDefinition<ExecutorCommand | DispatcherCommand, null, null> = {
  mailbox: { capacity: 65_536, overflow: { policy: 'credit' } },
  start(context) {
    let expected = 0;
    context.ready();
    return {
      receive(message, reply) {
        if (reply !== null) {
          context.reply(reply, []);
          return;
        }
        assert(message.type === 'watchOutput', 'numbers are sent as IDs');
        if (message.id === '0') expected = 0;
        assert(message.id === String(expected), 'messages arrive once and in order');
        expected += 1;
        if (expected % itemsPerReceipt !== 0) return;
        const id = String(expected) as AttemptId;
        context.send(caller, { type: 'startAcknowledged', id, startedAtNs: wallNs(0n) });
      },
    };
  },
};

export const openPorts = (): null => null;

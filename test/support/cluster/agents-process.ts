import type { Member } from '../../../actors/membership/protocol.ts';
import { startAgents } from './agents.ts';
import { agentOf } from './linked-node.ts';

export interface AgentsWanted {
  readonly names: readonly string[];
  readonly servers: readonly Member[];
}

/**
 * Runs agents in a separate process. It sends their addresses to its parent process, and exits when the parent exits.
 */
process.once('message', ({ names, servers }: AgentsWanted) => {
  void startAgents(names, servers).then((agents) => process.send?.(agents.map(agentOf)));
});
process.once('disconnect', () => process.exit());

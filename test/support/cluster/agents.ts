import type { ExecutorCommand } from '../../../actors/executor/protocol.ts';
import type { Member } from '../../../actors/membership/protocol.ts';
import { epoch, monoMs, nodeName } from '../../../src/common/units.ts';
import { agentOf, LinkedNode } from './linked-node.ts';

export const clusterKeys: readonly Uint8Array[] = [new Uint8Array(16).fill(7)];

/**
 * Starts agents that know the servers. When a server attaches to an agent, the agent reports that it has no attempts.
 */
export async function startAgents(
  names: readonly string[],
  servers: readonly Member[],
): Promise<readonly LinkedNode[]> {
  const agents = names.map((name) => new LinkedNode(name, ['executor'], { keys: clusterKeys }));
  await Promise.all(agents.map((agent) => agent.until(() => agent.port > 0)));
  for (const agent of agents) {
    agent.know([...servers, agentOf(agent)]);
    void agent.until(() => {
      for (const { message } of agent.received('executor').splice(0)) answer(agent, message as ExecutorCommand);
      return false;
    });
  }
  return agents;
}

function answer(agent: LinkedNode, message: ExecutorCommand): void {
  if (message.type !== 'attach') return;
  const { dispatcher } = message;
  const self = { node: nodeName(agent.name), epoch: epoch(1) };
  const nothing = { running: [], finished: [], interrupted: [] };
  agent.act('executor', (context) => {
    context.send(dispatcher, { type: 'leaseRenewal', ...self, sentAtMs: monoMs(1), isStopping: false });
    context.send(dispatcher, { type: 'workerReport', ...self, sameBoot: true, journalSince: epoch(1), ...nothing });
  });
}

import { expect, it, onTestFinished } from 'vitest';
import { fewThreads, NodeProcess } from '../support/processes/node-process.ts';
import { needs } from '../support/processes/programs.ts';
import { firesAlert } from '../support/services/promtool.ts';
import { waitUntil } from '../support/wait-until.ts';

it("the alert rules fire with a server's metrics after its agent is killed", {
  ...needs('promtool'),
  timeout: 180_000,
}, async () => {
  const nodes = await NodeProcess.startCluster({ servers: 1, agents: 1, flags: [fewThreads] });
  for (const node of nodes) onTestFinished(() => node.dispose());
  const [server, agent] = nodes;
  if (server === undefined || agent === undefined) throw new Error('there must be a server and an agent');
  const read = async (path: string): Promise<string> => (await server.request({ method: 'GET', path })).text;
  await waitUntil(async () => (await read('/v1/members')).includes(`"${agent.name}"`), {
    what: 'the agent has joined',
  });
  expect(firesAlert('CarillonNodeProblem', await read('/metrics'))).toBe(false);
  await agent.kill();
  const hasProblem = async (): Promise<boolean> => (await read('/metrics')).includes('{kind="node"} 1');
  await waitUntil(hasProblem, { what: 'the problem about the agent', deadlineMs: 120_000, intervalMs: 500 });
  expect(firesAlert('CarillonNodeProblem', await read('/metrics'))).toBe(true);
});

import { setTimeout as pause } from 'node:timers/promises';
import { assert } from '../../src/common/assert.ts';
import type { Scope } from '../frame/scope.ts';
import type { System } from '../midnight/systems.ts';
import { until } from '../support/cluster.ts';
import { ask, call, openPool } from '../support/http.ts';
import { choosePorts, NodeProcess, type NodeProgram } from '../support/node-process.ts';
import { anonymousMegabytes, processorSeconds, untilQuiet } from '../support/processes.ts';
import { startApplication } from './application.ts';
import { jobCalling } from './reminder.ts';

export interface IdleCosts {
  readonly startMs: number;
  readonly privateMegabytes: number;
  readonly agentMegabytes: number;
}

/** Measures the second start of a server with a job and a default recipient, and the memory of it and an outbound agent. */
export async function measureIdle(scope: Scope, { program }: System, restMs: number): Promise<IdleCosts> {
  const { url } = await startApplication(scope);
  const node = await NodeProcess.start(scope, program, ['--inbound-url=http://127.0.0.1']);
  await call(node, '/v1/jobs', jobCalling(url));
  const body = JSON.stringify({ default_recipients: [`slack:${url}/chat`] });
  await ask(openPool(scope, node.url, 1), { method: 'PUT', path: '/v1/settings', body, status: 200 });
  await node.stop();
  node.spawn();
  await node.untilServes();
  await untilQuiet([node.pid]);
  const startMs = 1_000 * processorSeconds([node.pid]);
  const agent = await startAgent(scope, program, node);
  await pause(restMs);
  return { startMs, privateMegabytes: anonymousMegabytes([node.pid]), agentMegabytes: anonymousMegabytes([agent.pid]) };
}

async function startAgent(scope: Scope, program: NodeProgram, server: NodeProcess): Promise<NodeProcess> {
  const name = 'outbound';
  const { token } = await call<{ token: string }>(server, '/v1/registration-tokens', { name });
  const [ports] = await choosePorts(1);
  assert(ports !== undefined, 'no ports were chosen');
  const flags = [`--connect=${server.url}`, `--register=${token}`];
  const agent = new NodeProcess(scope, program, { name, dataDirectory: scope.makeDirectory(), ports, flags });
  agent.spawn();
  await until('the agent has registered', async () => (await call<unknown[]>(server, '/v1/members')).length === 2);
  return agent;
}

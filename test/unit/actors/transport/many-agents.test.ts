import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { rolldown } from 'rolldown';
import { afterEach, expect, it } from 'vitest';
import { limits } from '../../../../actors/dispatcher/core/report-requests.ts';
import type { Effect } from '../../../../actors/dispatcher/core/types.ts';
import type { DispatcherCommand } from '../../../../actors/dispatcher/protocol.ts';
import type { ExecutorCommand, ExecutorEvent } from '../../../../actors/executor/protocol.ts';
import type { Member } from '../../../../actors/membership/protocol.ts';
import type { TransportCommand } from '../../../../actors/transport/protocol.ts';
import { type Now, term } from '../../../../src/common/units.ts';
import { localRef, type Ref } from '../../../../src/runtime/types.ts';
import { clusterKeys, startAgents } from '../../../support/cluster/agents.ts';
import type { AgentsWanted } from '../../../support/cluster/agents-process.ts';
import { agentOf, LinkedNode, memberOf } from '../../../support/cluster/linked-node.ts';
import { createDispatcherCore, initialState } from '../../../support/state/dispatcher-core.ts';
import { TemporaryFolder } from '../../../support/temporary-folder.ts';

/** With `AGENTS=1000`, the test measures how long that number of agents takes. They run in four other processes. */
const isCampaign = process.env.AGENTS !== undefined;
const count = Number(process.env.AGENTS ?? 40);
const processes = 4;
const nodes: LinkedNode[] = [];
const children: ChildProcess[] = [];

afterEach(() => {
  for (const child of children.splice(0)) child.kill();
  for (const node of nodes.splice(0)) node.close();
});

async function startServer(name: string): Promise<LinkedNode> {
  const server = new LinkedNode(name, ['dispatcher'], { keys: clusterKeys });
  nodes.push(server);
  await server.until(() => server.port > 0);
  return server;
}

async function startHere(names: readonly string[], servers: readonly Member[]): Promise<readonly Member[]> {
  const agents = await startAgents(names, servers);
  nodes.push(...agents);
  return agents.map(agentOf);
}

/** Starts the agents in other processes. In this process, they would take CPU time from the leader. */
async function startElsewhere(names: readonly string[], servers: readonly Member[]): Promise<readonly Member[]> {
  const folder = new TemporaryFolder();
  const file = join(folder.path, 'agents-process.mjs');
  const bundle = await rolldown({ input: 'test/support/cluster/agents-process.ts', platform: 'node' });
  await bundle.write({ file, format: 'esm' });
  await bundle.close();
  const started = Array.from({ length: processes }, async (_, at) => {
    const child = fork(file, { execArgv: [] });
    children.push(child);
    child.send({ names: names.filter((_name, index) => index % processes === at), servers } satisfies AgentsWanted);
    const [members]: (readonly Member[])[] = await once(child, 'message');
    return members ?? [];
  });
  const members = await Promise.all(started);
  folder.remove();
  return members.flat();
}

/**
 * Acts as the dispatcher of a new leader: requests a report from each agent, and repeats the request if there is no
 * response. Resolves with the agents that have responded.
 */
async function lead(leader: LinkedNode, agents: readonly Member[], inTerm: number): Promise<ReadonlySet<string>> {
  const core = createDispatcherCore();
  const step = (act: (now: Now, out: Effect[]) => void): void =>
    leader.act('dispatcher', (context) => {
      const out: Effect[] = [];
      const now = { wallNs: context.wallNowNs(), monoMs: context.monoNow() };
      act(now, out);
      core.tick(now, out);
      for (const effect of out) {
        if (effect.type !== 'attach') continue;
        const executor: Ref<ExecutorCommand> = { actor: 'executor', node: effect.node };
        const dispatcher = context.self as Ref<ExecutorEvent>;
        context.send(executor, { type: 'attach', term: effect.term, dispatcher });
      }
    });
  leader.act('dispatcher', (context) =>
    context.send(localRef<TransportCommand>('transport'), { type: 'watchLinks', watcher: context.self }),
  );
  step((now, out) => {
    const workers = agents.map(({ name, epoch }) => ({ node: name, epoch, tags: {} }));
    core.setWorkers(workers, [], out);
    core.begin(now, term(inTerm), initialState(), out);
  });
  const again = setInterval(() => step(() => undefined), limits.attachRetryIntervalMs);
  const reported = new Set<string>();
  await leader.until(() => {
    const received = leader.received('dispatcher').splice(0);
    if (received.length === 0) return false;
    step((now, out) => {
      for (const { message } of received as { message: DispatcherCommand }[]) {
        if (message.type === 'linkUp' || message.type === 'linkLost') {
          core.linkChanged(message.node, message.type === 'linkUp', out);
        } else if (message.type === 'workerReport') {
          core.reported(now, message, out);
          reported.add(message.node);
        }
      }
    });
    return reported.size === agents.length;
  });
  clearInterval(again);
  return reported;
}

it(`after the leader fails, the next leader connects to all ${count} agents`, { timeout: 120_000 }, async () => {
  const [first, next] = [await startServer('s1'), await startServer('s2')];
  const servers = [first, next].map(memberOf);
  const names = Array.from({ length: count }, (_, at) => `a${at}`);
  const agents = isCampaign ? await startElsewhere(names, servers) : await startHere(names, servers);
  for (const server of [first, next]) server.know([...servers, ...agents]);
  await lead(first, agents, 1);
  first.close();
  nodes.splice(nodes.indexOf(first), 1);
  const diedAtMs = performance.now();
  const usedBefore = process.cpuUsage();
  const reported = await lead(next, agents, 2);
  if (isCampaign) {
    const { user, system } = process.cpuUsage(usedBefore);
    const elapsedMs = Math.round(performance.now() - diedAtMs);
    const usedMs = Math.round((user + system) / 1_000);
    console.log(`${count} agents: ${elapsedMs} ms, of which the leader's process was busy for ${usedMs} ms`);
  }
  expect(reported).toEqual(new Set(names));
});

import { crontabsActor } from '../../../actors/crontabs/actor.ts';
import type { ExecutorCommand } from '../../../actors/executor/protocol.ts';
import {
  type MembershipPortsConfig,
  definition as membership,
  openPorts as openMembership,
} from '../../../actors/membership/ports.ts';
import { definition as transport } from '../../../actors/transport/actor.ts';
import { openPorts as openTransport } from '../../../actors/transport/ports.ts';
import { limits } from '../../../actors/tree.ts';
import { epoch, monoMs, nodeName } from '../../../src/common/units.ts';
import { version } from '../../../src/common/version.ts';
import { systemConfigHost } from '../../../src/config/host.ts';
import { MachineFiles } from '../../../src/importers/crontab/crontab-files.ts';
import { ActorHost, hosted } from '../../../src/runtime/actor-host.ts';
import { Counters, makeSharedMetrics } from '../../../src/runtime/counters.ts';
import { makeThreadPlatform } from '../../../src/runtime/threads/platform.ts';
import type { ActorDefinition } from '../../../src/runtime/types.ts';

const THREAD = 'main';
const loopback = '127.0.0.1';

export interface SimulatedHost {
  readonly name: string;
  /** The folder with the files of the host, such as `etc/crontab`. */
  readonly root: string;
  readonly gossipPort: number;
  readonly rpcPort: number;
}

export interface HostsWanted {
  readonly hosts: readonly SimulatedHost[];
  /** The gossip port of a server. */
  readonly server: number;
}

/** An agent that runs no jobs. When a server attaches to it, it reports that it has no attempts. */
const idleExecutor = (name: string): ActorDefinition<ExecutorCommand, null, null> => ({
  mailbox: { capacity: 4_096, overflow: { policy: 'credit' } },
  start: (context) => {
    context.ready();
    return {
      receive: (message) => {
        if (message.type !== 'attach') return;
        const self = { node: nodeName(name), epoch: epoch(1) };
        const nothing = { running: [], finished: [], interrupted: [] };
        context.send(message.dispatcher, { type: 'leaseRenewal', ...self, sentAtMs: monoMs(1), isStopping: false });
        context.send(message.dispatcher, {
          type: 'workerReport',
          ...self,
          sameBoot: true,
          journalSince: epoch(1),
          ...nothing,
        });
      },
    };
  },
});

/** Starts an agent with the real actors for connections, membership and crontabs, in the current process. */
function startHost({ name, root, gossipPort, rpcPort }: SimulatedHost, server: number): void {
  const platform = makeThreadPlatform({
    metrics: new Counters(makeSharedMetrics()),
    logLevel: 'error',
    checkAlways: false,
    pump: () => host.pump(),
    log: (line) => console.error(name, line.message, JSON.stringify(line.fields ?? {})),
    report: (event) => {
      if (event.type === 'failed') throw event.error;
    },
  });
  const actors = ['transport', 'membership', 'executor', 'crontabs'];
  const host = new ActorHost(platform, name, THREAD, new Map(actors.map((actor) => [actor, THREAD] as const)));
  const start = <Message, Config, Ports>(
    id: string,
    definition: ActorDefinition<Message, Config, Ports>,
    config: Config,
    ports: Ports,
  ): void => host.start({ id, incarnation: 1, definition: hosted(definition), config, ports });
  const own = { nodeName: nodeName(name), dataDirectory: root };
  const transportConfig = {
    ...own,
    address: { host: loopback, port: rpcPort },
    listens: true,
    backlogBytes: limits.linkBacklogBytes,
    keys: [],
    join: null,
  };
  start('transport', transport, transportConfig, openTransport(transportConfig));
  const join = { targets: [{ host: loopback, port: server }], retry: { everyMs: 1_000, most: 0 } };
  const membershipConfig: MembershipPortsConfig = {
    ...own,
    address: loopback,
    gossipPort,
    rpcAddress: loopback,
    rpcPort,
    datacenter: 'dc1',
    region: 'global',
    version,
    server: false,
    commandLevel: 0,
    expect: 0,
    maxExecutions: 100,
    kubernetes: 'off',
    managesCrontabs: true,
    tags: { role: Number(name.replace(/\D/g, '')) % 3 === 0 ? 'db' : 'web' },
    keys: [],
    gossip: {
      bind: { host: loopback, port: gossipPort },
      profile: 'lan',
      forgetFailedMs: 86_400_000,
      join,
    },
  };
  start('membership', membership, membershipConfig, openMembership(membershipConfig));
  start('executor', idleExecutor(name), null, null);
  start(
    'crontabs',
    crontabsActor,
    { nodeName: name },
    {
      files: new MachineFiles(root),
      config: systemConfigHost(),
      runAs: async () => '',
      listTimers: async () => ['logrotate'],
      listCronJobs: async () => [],
    },
  );
}

process.once('message', ({ hosts, server }: HostsWanted) => {
  for (const host of hosts) startHost(host, server);
});
process.once('disconnect', () => process.exit());

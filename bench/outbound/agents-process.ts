// Runs many outbound agents on one thread. They consist of the real actors, with real WebSockets and TLS. Only their
// files are in memory, and their executor starts nothing.
import { type ExecutorPorts, executorActor } from '../../actors/executor/actor.ts';
import { noGuard } from '../../actors/executor/guard.ts';
import type { JournalFile } from '../../actors/executor/journal.ts';
import { type MembershipConfig, definition as membershipActor } from '../../actors/membership/actor.ts';
import { type UplinkPorts, definition as uplinkActor } from '../../actors/transport/uplink/actor.ts';
import { WebSocketLine } from '../../actors/transport/uplink/dial.ts';
import { assert } from '../../src/common/assert.ts';
import { nodeName } from '../../src/common/units.ts';
import { version } from '../../src/common/version.ts';
import { innerTls } from '../../src/outbound/inner-tls.ts';
import { readToken } from '../../src/outbound/token-text.ts';
import { ActorHost, hosted } from '../../src/runtime/actor-host.ts';
import { Counters, makeSharedMetrics } from '../../src/runtime/counters.ts';
import { makeThreadPlatform } from '../../src/runtime/threads/platform.ts';
import type { ActorDefinition } from '../../src/runtime/types.ts';
import { makePinnedPair } from '../../src/security/certificates.ts';
import { outputLimits } from '../../src/state/outputs/limits.ts';
import { Prng } from '../support/prng.ts';
import { BreakableNetwork } from './breakable-network.ts';
import { pretendingExecutor } from './pretended-work.ts';
import type { AgentEvent, AgentsOrder, NetworkOrder } from './protocol.ts';

const THREAD = 'main';
/** Events are sent together, so that reporting them takes little of the processor time. */
const REPORT_MS = 100;
/** How many agents register concurrently. With all of them, this thread couldn't complete their handshakes in time. */
const CONCURRENT_STARTS = 16;

const placement = new Map(['transport', 'membership', 'executor'].map((actor) => [actor, THREAD] as const));
const metrics = new Counters(makeSharedMetrics());
const events: AgentEvent[] = [];
const network = new BreakableNetwork();

function note(event: AgentEvent): void {
  if (events.push(event) === 1) setTimeout(() => process.send?.(events.splice(0)), REPORT_MS);
}

/** The agents never restart, so nothing is read again. */
const unstoredJournal: JournalFile = {
  slackBytes: Number.POSITIVE_INFINITY,
  read: () => new Uint8Array(),
  truncate: () => undefined,
  append: () => undefined,
  flush: (done) => void setImmediate(done, null),
  replace: (_, done) => void setImmediate(done, null),
  close: () => undefined,
};

const observedExecutor = (agent: string): typeof executorActor => ({
  ...executorActor,
  start(...given) {
    const actor = executorActor.start(...given);
    const receive = actor.receive.bind(actor);
    actor.receive = (message, reply) => {
      if (message.type === 'attach') note({ type: 'attached', agent, atMs: Date.now(), term: message.term });
      receive(message, reply);
    };
    return actor;
  },
});

function uplinkPorts(name: string, cluster: string): UplinkPorts {
  const registration = { name, cluster, ...makePinnedPair(name), usedToken: '', serial: 0, instances: [] };
  const options = { cluster, openTls: innerTls('agent', registration), environment: {} };
  return {
    registration,
    store: () => undefined,
    createKey: (done) => done(makePinnedPair(name)),
    dial: (url, listener) => network.dial((passing) => new WebSocketLine(url, options, passing), listener),
  };
}

function startAgent(name: string, written: string, { urls, seed }: AgentsOrder, connected: () => void): void {
  const token = readToken(written);
  assert(token !== null, 'the token must be valid');
  const platform = makeThreadPlatform({
    metrics,
    logLevel: 'info',
    checkAlways: false,
    pump: () => host.pump(),
    log({ message, fields }) {
      if (message === 'the connection to the server was lost')
        note({ type: 'disconnected', agent: name, atMs: Date.now(), why: String(fields?.why) });
      if (!message.startsWith('connected to the server')) return;
      note({ type: 'connected', agent: name, atMs: Date.now(), url: String(fields?.url) });
      connected();
    },
    report(event) {
      if (event.type === 'failed') throw event.error;
      if (event.type === 'stopNode') throw new Error(`${name} has stopped: ${event.message}`);
    },
  });
  const host = new ActorHost(platform, name, THREAD, placement);
  const start = <Message, Config, Ports>(
    id: string,
    definition: ActorDefinition<Message, Config, Ports>,
    config: Config,
    ports: Ports,
  ): void => host.start({ id, incarnation: 1, definition: hosted(definition), config, ports });
  const own = { nodeName: nodeName(name), maxExecutions: 0 };
  const addresses = { address: '127.0.0.1', gossipPort: 0, rpcAddress: '127.0.0.1', rpcPort: 0 };
  const role = { server: false, expect: 0, commandLevel: 0, datacenter: 'dc1', region: 'global' };
  const member: MembershipConfig = { ...own, ...addresses, ...role, version, tags: {} };
  const limits = { outputLimitBytes: outputLimits.outputBytes, stopGraceMs: 1_000, drainMs: 0 };
  const executors = new Map([['shell', pretendingExecutor(name, new Prng(seed).fork(name), note)]]);
  const work: ExecutorPorts = { journal: unstoredJournal, executors, bootId: name, guard: noGuard };
  start('transport', uplinkActor, { ...own, urls, secret: token.secret }, uplinkPorts(name, token.cluster));
  start('membership', membershipActor, member, {});
  start('executor', observedExecutor(name), { ...own, ...limits, isOutbound: true }, work);
}

process.once('message', (order: AgentsOrder) => {
  process.on('message', (state: NetworkOrder) => network.setBroken(state === 'broken'));
  const waiting = order.agents.values();
  for (let lane = 0; lane < CONCURRENT_STARTS; lane += 1) {
    void (async () => {
      for (const { name, token } of waiting) await new Promise<void>((done) => startAgent(name, token, order, done));
    })();
  }
});
process.once('disconnect', () => process.exit());

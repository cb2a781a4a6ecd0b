import { noGuard } from '../../../actors/executor/guard.ts';
import type { ExecutorCommand } from '../../../actors/executor/protocol.ts';
import { localRules } from '../../../actors/local-rules.ts';
import type { ProposalOutcome } from '../../../actors/log/client.ts';
import type { LogCommand } from '../../../actors/log/protocol.ts';
import type { Processor } from '../../../actors/processor/types.ts';
import { limits } from '../../../actors/state/actor.ts';
import { assert } from '../../../src/common/assert.ts';
import { localRef } from '../../../src/runtime/types.ts';
import { cronExtensions } from '../../../src/schedule/cron-extensions.ts';
import { ScheduleInterner } from '../../../src/schedule/schedule.ts';
import { IntlZones } from '../../../src/schedule/time-zones.ts';
import { makePinnedPair } from '../../../src/security/certificates.ts';
import type { KeyPair } from '../../../src/security/pinned-pairs.ts';
import { SecretKeys } from '../../../src/security/secret-keys.ts';
import type { Command } from '../../../src/state/machine/commands.ts';
import { StateReader } from '../../../src/state/machine/state-reader.ts';
import type { ClusterIdentity } from '../../../src/state/nodes/records.ts';
import { JobSecrets } from '../../../src/state/secrets/job-secrets.ts';
import type { Store } from '../../../src/store/port.ts';
import { watchedStore } from '../../../src/store/watched-store.ts';
import type { SimulatedNode } from '../host/node.ts';
import type { Simulation } from '../host/simulation.ts';
import type { SimulatedWorld } from '../host/thread.ts';
import type { DriverCommand } from './driver.ts';
import { loneServer, type NodePlace, nodeTable } from './node-table.ts';
import type { Receivers } from './receivers.ts';
import { createSimulatedExecutor, SimulatedMachine } from './simulated-executor.ts';
import { SimulatedHttp } from './simulated-http.ts';
import { SimulatedKeepers, sharingMachine } from './simulated-keepers.ts';
import { type SimulatedHost, simulatedKeys, simulatedTls } from './simulated-lines.ts';

export const zones = new IntlZones('UTC');
export const schedules = new ScheduleInterner(zones, cronExtensions);

/** Longest time until a process from before a restart of the node has been killed. */
const slowestDeathMs = 400;

/** How long the simulated processor takes for an output. */
export const processingMs = 500;

/** A slow processor that converts the output to upper case. */
const shouting = (world: SimulatedWorld): Processor => ({
  process: ({ output }, _config, done) => {
    world.after(processingMs, () => done(Buffer.from(Buffer.from(output).toString().toUpperCase())));
  },
});

/** Used to read the stores of a node when none of its actors can. */
export const onlooker = { onEnd: () => undefined, whenAwake: (act: () => void) => act() };

/**
 * A node with all actors of a server, and a client. Its disk survives crashes, and its machine survives crashes of the
 * node.
 */
export class OneNode {
  readonly node: SimulatedNode;
  readonly machine: SimulatedMachine;
  /** Null unless jobs run in keepers. */
  readonly keepers: SimulatedKeepers | null;
  readonly http = new SimulatedHttp();
  /** Null unless the node is an outbound agent. */
  readonly host: SimulatedHost | null;
  readonly #onEnded: (request: number, outcome: ProposalOutcome) => void;
  #world: SimulatedWorld | null = null;
  #furthestApplied = 0;
  #stateBeganMs = 0;
  #boots = 1;

  /** Number of actor starts so far. */
  lives = 0;
  /** Cases in which the state reported that it was ready, but showed less than before. */
  readonly staleReadings: string[] = [];
  /** How often this was checked. */
  readings = 0;

  readonly #localZone: string;
  readonly #hostRules: NodePlace['hostRules'];
  readonly #receivers: Receivers | undefined;
  readonly #hasHub: boolean;
  readonly #isServer: boolean;
  readonly simulation: Simulation;
  /** Whether a watchdog terminates threads that hang. */
  readonly isWatched: boolean;
  /** Maximum number of concurrent attempts on the node. 0 if there is no limit. */
  readonly maxExecutions: number;

  constructor(
    simulation: Simulation,
    isWatched: boolean,
    maxExecutions: number,
    onEnded: (request: number, outcome: ProposalOutcome) => void,
    place: NodePlace = loneServer,
  ) {
    this.simulation = simulation;
    this.#onEnded = onEnded;
    this.host = place.outbound?.ports ?? null;
    const name = place.outbound?.host ?? place.name;
    this.machine = new SimulatedMachine(`${name}-boot-${this.#boots}`, () => simulation.nowMs);
    this.keepers =
      place.hasKeepers === true ? new SimulatedKeepers(simulation, this.machine, () => this.node.wallNow()) : null;
    this.isWatched = isWatched;
    this.maxExecutions = maxExecutions;
    this.#localZone = place.localZone ?? 'UTC';
    this.#hostRules = place.hostRules;
    this.#receivers = place.receivers;
    this.#isServer = place.isServer;
    this.#hasHub = place.hasHub === true;
    const { adapt = (own) => own } = place;
    this.node = simulation.addNode(name, adapt(nodeTable(place, isWatched, maxExecutions)), (actor, world) =>
      actor === 'log' && place.etcd !== undefined ? { etcd: place.etcd.connect(world) } : this.#ports(actor, world),
    );
    this.node.listeners.push((event) => {
      if (event.type === 'actorStarting' && event.actor === 'state') this.#stateBeganMs = simulation.nowMs;
      if (event.type === 'actorReady' && event.actor === 'state') this.#checkReady();
    });
  }

  /** Submits a command to the driver. It is lost if the node is down. */
  submit(request: number, command: Command): void {
    if (!this.node.running) return;
    this.node.send(localRef<DriverCommand>('driver'), { type: 'submit', request, command });
  }

  /**
   * Returns the committed state. Null if the node hasn't opened the store yet since its start, or if the state shows
   * less than before. After a crash of the machine, some log entries are applied again. If there is no space for the
   * log, the state can't catch up, and shows what it has after `stateCatchUpMs`.
   */
  read(): StateReader | null {
    const store = this.stateStore();
    if (store === null) return null;
    const reader = new StateReader(store);
    const applied = reader.appliedIndex();
    if (applied < this.#furthestApplied) return null;
    this.#furthestApplied = applied;
    return reader;
  }

  stateStore(): Store | null {
    if (this.#world === null || !this.node.runs('driver')) return null;
    return this.#world.disk.portFor(this.#world).open('state', 'read');
  }

  /**
   * P5: a state that is ready must not show less than before. If there is no space for the log, the state can't catch
   * up, and only waits for `stateCatchUpMs`.
   */
  #checkReady(): void {
    if (this.simulation.nowMs >= this.#stateBeganMs + limits.stateCatchUpMs) return;
    const applied = new StateReader(this.node.disk.portFor(onlooker).open('state', 'read')).appliedIndex();
    this.readings += 1;
    if (applied < this.#furthestApplied) this.staleReadings.push(`${applied} behind ${this.#furthestApplied}`);
  }

  /** Requests a shutdown, like a signal. */
  stop(): void {
    this.node.stop();
  }

  /** Like the signal USR2. */
  handOver(): void {
    if (this.#isServer) this.node.send(localRef<LogCommand>('log'), { type: 'handOver' });
    this.node.send(localRef<ExecutorCommand>('executor'), { type: 'handOver' });
  }

  crash(): void {
    this.#world = null;
    this.node.crash();
  }

  /** Crashes the machine and everything that runs on it. */
  crashMachine(): void {
    this.#world = null;
    this.node.crashMachine();
    this.keepers?.killAll();
    this.#boots += 1;
    this.machine.reboot(`boot-${this.#boots}`);
  }

  #ports(actor: string, world: SimulatedWorld): unknown {
    this.lives += 1;
    const store = world.disk.portFor(world);
    switch (actor) {
      case 'log':
      case 'state':
      case 'relay':
        return { store };
      case 'dispatcher':
        return { store, rules: localRules(this.#localZone), ...(this.#hasHub && { secretKeys: simulatedKeys() }) };
      case 'hub':
        return { store, tlsOf: ({ fingerprint }: ClusterIdentity) => simulatedTls(fingerprint) };
      case 'transport':
        return this.host?.portsFor(world);
      case 'scheduler':
        return {
          store,
          zones: new IntlZones(this.#localZone),
          localZone: this.#localZone,
          hostRules: this.#hostRules,
          extensions: cronExtensions,
        };
      case 'executor': {
        const timer = (delayMs: number, fire: () => void) => ({ cancel: world.after(delayMs, fire) });
        const own = createSimulatedExecutor(this.machine, timer, slowestDeathMs);
        const simulated = this.keepers === null ? own : sharingMachine(own, world);
        return {
          journal: world.disk.openJournal(world),
          executors: new Map(['simulated', 'shell', 'http'].map((name) => [name, simulated])),
          bootId: this.machine.bootId,
          guard: noGuard,
          keepers: this.keepers?.openFor(world),
        };
      }
      case 'processor':
        return {
          open: () => ({ byName: new Map([['simulated', shouting(world)]]), close: (done: () => void) => done() }),
        };
      case 'notifier':
        return {
          store,
          senders: this.#receivers?.sendersFor(world),
          secretKeys: new SecretKeys(null),
          timers: world,
          rules: localRules(this.#localZone),
        };
      case 'monitor':
        return {
          store,
          metrics: { readGauges: () => this.node.metrics.readGauges() },
          rules: localRules(this.#localZone),
        };
      case 'api':
        return {
          state: (onRecord: () => void) => new StateReader(watchedStore(store.open('state', 'read'), onRecord)),
          server: this.http.factoryFor(world),
          rules: localRules(this.#localZone),
          secrets: new JobSecrets(),
          secretKeys: this.#hasHub ? simulatedKeys() : new SecretKeys(null),
          metrics: {
            readCounters: () => this.node.metrics.readCounters(),
            readGauges: () => this.node.metrics.readGauges(),
          },
          webFiles: new Map(),
          createIdentity: (done: (pair: KeyPair) => void) => done(makePinnedPair('cluster')),
          calendarReader: { read: () => undefined },
          newSecret: () => '',
          openLocalSockets: () => null,
          ownToken: { read: () => null, write: () => undefined },
          loginProvider: null,
          certificate: null,
        };
      case 'driver':
        this.#world = world;
        return { ended: this.#onEnded };
      default:
        assert(actor === 'membership', `the ports of ${actor} must be known`);
        return {};
    }
  }
}

import type { Line, LineListener, UplinkPorts } from '../../../actors/transport/uplink/actor.ts';
import type { Prng } from '../../../bench/support/prng.ts';
import {
  type InnerTls,
  type InnerTlsListener,
  isQueueNotice,
  type OpenInnerTls,
} from '../../../src/outbound/inner-tls.ts';
import type { Registration } from '../../../src/outbound/registration.ts';
import { SecretKeys } from '../../../src/security/secret-keys.ts';
import type { ClusterIdentity } from '../../../src/state/nodes/records.ts';
import { identitySecretName } from '../../../src/state/nodes/records.ts';
import type { Simulation } from '../host/simulation.ts';
import type { SimulatedWorld } from '../host/thread.ts';
import type { SimulatedHttp } from './simulated-http.ts';
import type { SimulatedSocket } from './simulated-socket.ts';

export const simulatedKeys = (): SecretKeys =>
  new SecretKeys({ file: '', keys: Buffer.alloc(16, 3).toString('base64') });

const clusterFingerprint = 'c'.repeat(64);

export const simulatedIdentity: ClusterIdentity = {
  fingerprint: clusterFingerprint,
  certificate: '',
  sealed: simulatedKeys().seal(identitySecretName(clusterFingerprint), 'private key') ?? new Uint8Array(),
};

/** Takes the place of TLS: the first message of each side is its fingerprint, and nothing is encrypted. */
export const simulatedTls =
  (fingerprint: string): OpenInnerTls =>
  (listener: InnerTlsListener): InnerTls => {
    let phase: 'handshake' | 'open' | 'over' = 'handshake';
    const close = (): void => {
      if (phase !== 'over') listener.closed();
      phase = 'over';
    };
    listener.send(new TextEncoder().encode(fingerprint));
    return {
      feed(message) {
        if (message === null) close();
        else if (phase === 'open') listener.received(message);
        else if (phase === 'handshake') {
          phase = 'open';
          listener.secured(new TextDecoder().decode(message));
        }
      },
      write: (bytes) => (phase === 'open' ? listener.send(bytes) : undefined),
      end: close,
      destroy() {
        phase = 'over';
      },
    };
  };

/** TCP sends lost data again after this time. */
const RESEND_MS = 200;

/** One direction of a TCP connection. While the network is cut, its data is delayed, but neither lost nor reordered. */
class Pipe {
  /** True if nothing arrives any more, and nobody is told. */
  isDead = false;
  readonly #simulation: Simulation;
  readonly #way: readonly [from: string, to: string];
  #waiting: (() => void)[] = [];
  #isUnderWay = false;

  constructor(simulation: Simulation, from: string, to: string) {
    this.#simulation = simulation;
    this.#way = [from, to];
  }

  send(arrive: () => void): void {
    this.#waiting.push(arrive);
    this.#transmit();
  }

  #transmit(): void {
    if (this.#isUnderWay || this.#waiting.length === 0 || this.isDead) return;
    const simulation = this.#simulation;
    const { length } = this.#waiting;
    const arrives = simulation.network.passage(...this.#way);
    const again = (): void => {
      this.#isUnderWay = false;
      this.#transmit();
    };
    this.#isUnderWay = true;
    simulation.afterUs(simulation.drawUs('betweenNodes') + simulation.network.slowerByUs(...this.#way), () => {
      if (!arrives()) return void simulation.after(RESEND_MS, again);
      for (const arrive of this.#waiting.splice(0, length)) if (!this.isDead) arrive();
      again();
    });
  }
}

/** The connection of an outbound agent to the API of a server. */
export class SimulatedLine implements Line {
  readonly server: string;
  /** When data was last sent in either direction. */
  usedAtMs: number;
  readonly #simulation: Simulation;
  readonly #up: Pipe;
  readonly #down: Pipe;
  readonly #fail: (code: string) => void;
  #socket: SimulatedSocket | null = null;
  #tls: InnerTls | null = null;
  #isOver = false;

  constructor(host: SimulatedHost, world: SimulatedWorld, server: string, http: SimulatedHttp, listener: LineListener) {
    const { simulation } = host;
    this.server = server;
    this.usedAtMs = simulation.nowMs;
    this.#simulation = simulation;
    this.#up = new Pipe(simulation, world.node, server);
    this.#down = new Pipe(simulation, server, world.node);
    this.#fail = (code) =>
      world.whenAwake(() => {
        if (!this.#isOver) listener.closed({ step: 'connect', code });
        this.#isOver = true;
      });
    const toAgent = (act: () => void): void => {
      this.usedAtMs = simulation.nowMs;
      this.#down.send(() => world.whenAwake(() => this.#isOver || act()));
    };
    const secure = (): void => {
      this.#tls = simulatedTls(host.registration.key)({
        ...listener,
        send: (bytes) => this.#toServer(() => this.#socket?.receive(bytes)),
        closed: () => this.#fail('closed'),
      });
    };
    this.#toServer(() =>
      http.connect(`/connect?cluster=${host.registration.cluster}`, {
        opened: (socket) => {
          this.#socket = socket;
          toAgent(secure);
        },
        message: () => undefined,
        bytes: (bytes) => toAgent(() => (isQueueNotice(bytes) ? listener.queued() : this.#tls?.feed(bytes))),
        closed: () => toAgent(() => this.#fail('ECONNRESET')),
      }),
    );
  }

  get isOver(): boolean {
    return this.#isOver;
  }

  write(bytes: Uint8Array): void {
    this.#tls?.write(bytes);
  }

  destroy(): void {
    this.#isOver = true;
    this.#toServer(() => this.#socket?.end());
  }

  /** Breaks the connection. Data in transit is lost. With `isNoticed`, both sides are told. */
  break(isNoticed: boolean): void {
    this.#up.isDead = true;
    this.#down.isDead = true;
    if (!isNoticed) return;
    this.#socket?.end();
    this.#fail('ECONNRESET');
  }

  #toServer(act: () => void): void {
    this.usedAtMs = this.#simulation.nowMs;
    this.#up.send(act);
  }
}

/** The network card and the registration file of an outbound agent. */
export class SimulatedHost {
  readonly simulation: Simulation;
  registration: Registration;
  /** All connections so far. */
  readonly lines: SimulatedLine[] = [];
  readonly #httpOf: (server: string) => SimulatedHttp;
  readonly #random: Prng;

  constructor(simulation: Simulation, name: string, httpOf: (server: string) => SimulatedHttp) {
    this.simulation = simulation;
    this.#httpOf = httpOf;
    this.#random = simulation.random.fork(`lines of ${name}`);
    const { fingerprint: cluster } = simulatedIdentity;
    this.registration = {
      name,
      cluster,
      certificate: '',
      key: `key of ${name}`,
      usedToken: '',
      serial: 0,
      instances: [],
    };
  }

  /** The current connection, which may not be complete yet. */
  get line(): SimulatedLine | undefined {
    const last = this.lines.at(-1);
    return last?.isOver === false ? last : undefined;
  }

  portsFor(world: SimulatedWorld): UplinkPorts {
    // If the machine has lost power, the server isn't told.
    world.onEnd(() => {
      const { line } = this;
      if (this.#random.below(2) === 0) line?.break(false);
      line?.destroy();
    });
    return {
      registration: this.registration,
      store: (registration) => {
        this.registration = registration;
      },
      createKey: (done) => done({ certificate: '', key: `key ${this.lines.length} of ${this.registration.name}` }),
      dial: (server, listener) => {
        const line = new SimulatedLine(this, world, server, this.#httpOf(server), listener);
        this.lines.push(line);
        return line;
      },
    };
  }
}

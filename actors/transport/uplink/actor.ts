import { assert, assertNever } from '../../../src/common/assert.ts';
import { monoMs, type NodeName, nodeName } from '../../../src/common/units.ts';
import { DecodeError } from '../../../src/encoding/msgpack.ts';
import type { Registration } from '../../../src/outbound/registration.ts';
import { hashOfSecret } from '../../../src/outbound/token-text.ts';
import type { Carry, Envelope } from '../../../src/runtime/envelope.ts';
import { exitCodes } from '../../../src/runtime/exit-codes.ts';
import { RepeatedWarnings } from '../../../src/runtime/log.ts';
import { orderedTurns } from '../../../src/runtime/ordered-turns.ts';
import {
  type Actor,
  type ActorDefinition,
  type Context,
  localRef,
  type RemoteGateway,
} from '../../../src/runtime/types.ts';
import type { CreateKeyPair } from '../../../src/security/pinned-pairs.ts';
import type { WorkerEvent } from '../../../src/state/runs/attempts/node-messages.ts';
import type { ExecutorCommand } from '../../executor/protocol.ts';
import type { MembershipCommand } from '../../membership/protocol.ts';
import type { Failure, Step } from '../core/failures.ts';
import { type Times, Uplink, type UplinkEffect } from '../core/uplink.ts';
import { messageCodec } from '../message-registry.ts';
import type { UplinkCommand } from '../protocol.ts';

export interface UplinkConfig {
  readonly nodeName: NodeName;
  /** Each ends in a slash. */
  readonly urls: readonly string[];
  /** The secret of the registration token. Null if there is none. */
  readonly secret: string | null;
}

/** A connection to a server, with TLS inside a WebSocket. */
export interface Line {
  write(bytes: Uint8Array): void;
  destroy(): void;
}

export interface LineListener {
  reached(step: Step, proxy: string | undefined): void;
  /** Called for each notice that the inner TLS handshake waits for its turn. */
  queued(): void;
  /** Called after the inner TLS handshake, with the fingerprint of the server's certificate. */
  secured(fingerprint: string): void;
  received(bytes: Uint8Array): void;
  closed(failure: Failure): void;
}

export interface UplinkPorts {
  /** What the data directory contains, or a new key. */
  readonly registration: Registration;
  /** Writes and flushes the registration. Throws if that fails. */
  store(registration: Registration): void;
  readonly createKey: CreateKeyPair;
  /** Connects with the key that was stored last. */
  dial(url: string, listener: LineListener): Line;
}

const TICK = 'tick';
const GOODBYE = 'goodbye';
const GOODBYE_MS = 1_000;

/** The `transport` actor of an outbound agent. All messages for servers take its one connection. */
class UplinkActor implements Actor<UplinkCommand> {
  readonly #context: Context<UplinkCommand>;
  readonly #name: NodeName;
  readonly #ports: UplinkPorts;
  readonly #gateway: RemoteGateway;
  readonly #core: Uplink;
  readonly #enter: (turn: () => void) => void;
  readonly #warnings: RepeatedWarnings;
  #line: Line | null = null;
  #whenStopped: (() => void) | null = null;

  constructor(context: Context<UplinkCommand>, { nodeName: name, urls, secret }: UplinkConfig, ports: UplinkPorts) {
    assert(context.gateway !== undefined, 'this actor requires access to the messages for other nodes');
    this.#context = context;
    this.#name = name;
    this.#ports = ports;
    this.#gateway = context.gateway;
    this.#enter = orderedTurns(context);
    this.#warnings = new RepeatedWarnings(context);
    const word = (): string => context.random.below(2 ** 32).toString(36);
    const token = secret === null ? null : { secret, hash: hashOfSecret(secret) };
    const chance = (): number => context.random.below(10_000) / 10_000;
    this.#core = new Uplink({ name, urls, token, instance: word() + word(), chance }, ports.registration);
    context.ready();
  }

  peerStarted(actor: string): void {
    if (actor === 'membership')
      this.#context.send(localRef<MembershipCommand>(actor), { type: 'watchMembers', watcher: this.#context.self });
  }

  receive(message: UplinkCommand): void {
    switch (message.type) {
      case 'carry':
        this.#carry(message);
        return;
      case 'members':
        for (const self of message.members) this.#core.setSelf(self);
        return;
      case 'workChanged':
        this.#core.setWork(message.hasWork);
        return;
      default:
        assertNever(message);
    }
  }

  /** `endOfBatch` follows each timer. */
  timer(key: string): void {
    if (key === GOODBYE) this.#stopped();
  }

  endOfBatch(): void {
    this.#step((now, out) => this.#core.tick(now, out));
    const deadline = this.#core.nextDeadline();
    if (deadline === null) this.#context.disarm(TICK);
    else this.#context.arm(TICK, deadline);
  }

  stop(done: () => void): void {
    this.#whenStopped = done;
    const out: UplinkEffect[] = [];
    const wasOpen = this.#core.stop(this.#now(), out);
    for (const effect of out) this.#perform(effect);
    // The server closes the connection when it has read the goodbye.
    if (wasOpen) this.#context.arm(GOODBYE, monoMs(this.#context.monoNow() + GOODBYE_MS));
    else this.#stopped();
  }

  #stopped(): void {
    const done = this.#whenStopped;
    if (done === null) return;
    this.#whenStopped = null;
    this.#perform({ type: 'hangUp' });
    done();
  }

  /** Messages are dropped while there is no connection. The leader asks for a report when there is one again. */
  #carry({ node, envelope }: Carry): void {
    const message = messageCodec.encode(envelope, this.#name);
    if (message !== null && this.#send(nodeName(node), envelope, message)) return;
    this.#context.count('link_messages_lost_total');
    if (envelope.askId !== undefined) this.#gateway.undeliverable(node, envelope, 'dead');
  }

  #send(server: NodeName, { to, replyTo, body }: Envelope, message: Uint8Array): boolean {
    const event = to === 'dispatcher' && replyTo === undefined ? (body as WorkerEvent) : null;
    if (event?.type === 'executionFinished')
      return this.#core.sendBulk(this.#now(), { kind: 'result', attempt: event.id, server, message });
    if (event?.type === 'outputChunk')
      return this.#core.sendBulk(this.#now(), { kind: event.part, attempt: event.id, server, message });
    return this.#core.send(server, message);
  }

  #now(): Times {
    return { monoMs: this.#context.monoNow(), wallMs: this.#context.wallNow() };
  }

  #step(step: (now: Times, out: UplinkEffect[]) => void): void {
    const out: UplinkEffect[] = [];
    step(this.#now(), out);
    for (const effect of out) this.#perform(effect);
  }

  #perform(effect: UplinkEffect): void {
    const { log } = this.#context;
    switch (effect.type) {
      case 'dial':
        this.#dial(effect.url);
        return;
      case 'write':
        this.#line?.write(effect.bytes);
        return;
      case 'hangUp':
        this.#line?.destroy();
        this.#line = null;
        return;
      case 'deliver':
        this.#deliver(effect.server, effect.message);
        return;
      case 'store':
        this.#store(effect.registration);
        return;
      case 'createKey':
        this.#createKey();
        return;
      case 'connected':
        this.#warnings.ended(effect.url);
        log.info(`connected to the server ${effect.server} as ${this.#name}`, { url: effect.url });
        return;
      case 'lost':
        log.info('the connection to the server was lost', { url: effect.url, why: effect.why });
        return;
      case 'failed':
        this.#warnings.warn(effect.url, `can't connect to ${effect.url}; trying again`, { why: effect.why });
        return;
      case 'clockDiffers':
        log.warn(
          `THE CLOCK OF THIS HOST IS ${Math.round(Math.abs(effect.aheadMs) / 1_000)} s ${effect.aheadMs > 0 ? 'AHEAD OF' : 'BEHIND'} THAT OF THE SERVER, so its runs are recorded with wrong times. Synchronize both with NTP`,
        );
        return;
      case 'giveUp':
        this.#context.send(localRef<ExecutorCommand>('executor'), { type: 'windDown', hurries: true });
        this.#context.stopNode(exitCodes.agentRefused, effect.why);
        return;
      default:
        assertNever(effect);
    }
  }

  #createKey(): void {
    this.#ports.createKey((made) =>
      this.#enter(() => {
        if (made instanceof Error) throw made;
        this.#core.keyCreated(made);
      }),
    );
  }

  #dial(url: string): void {
    const inTurn = (step: (now: Times, out: UplinkEffect[]) => void): void =>
      this.#enter(() => {
        if (this.#line === line) this.#step(step);
      });
    const line = this.#ports.dial(url, {
      reached: (step, proxy) => inTurn((now) => this.#core.reached(now, step, proxy)),
      queued: () => inTurn((now) => this.#core.queued(now)),
      secured: (fingerprint) => inTurn((now, out) => this.#core.secured(now, fingerprint, out)),
      received: (bytes) => inTurn((now, out) => this.#core.received(now, bytes, out)),
      closed: (failure) =>
        inTurn((now, out) => {
          this.#core.broken(now, failure, out);
          this.#stopped();
        }),
    });
    this.#line = line;
  }

  #deliver(server: NodeName, message: Uint8Array): void {
    try {
      const envelope = messageCodec.decode(message, server, this.#name);
      const command =
        envelope.to === 'executor' && envelope.replyTo === undefined ? (envelope.body as ExecutorCommand) : null;
      if (command?.type === 'committed') this.#core.committed(command.ids);
      this.#gateway.deliver({ ...envelope, wireBytes: message.length });
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error;
      // The server probably runs a later release, which has added this message.
      this.#context.count('link_messages_unknown_total');
    }
  }

  #store(registration: Registration): void {
    try {
      this.#ports.store(registration);
      this.#core.stored(this.#now(), true);
    } catch (error) {
      const why = error instanceof Error ? error.message : String(error);
      this.#warnings.warn('store', "can't write the registration to the data directory: check its disk", { why });
      this.#core.stored(this.#now(), false);
    }
  }
}

export const definition: ActorDefinition<UplinkCommand, UplinkConfig, UplinkPorts> = {
  mailbox: { capacity: 16_384, overflow: { policy: 'credit' } },
  start: (context, config, ports) => new UplinkActor(context, config, ports),
};

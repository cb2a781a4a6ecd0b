import { type AttemptId, type MonoMs, monoMs, type NodeName, type WallMs } from '../../../src/common/units.ts';
import { secondOf } from '../../../src/encoding/json-time.ts';
import { outboundLimits } from '../../../src/outbound/limits.ts';
import type { Welcome } from '../../../src/outbound/messages.ts';
import { type BulkMessage, Outbox } from '../../../src/outbound/outbox.ts';
import type { Registration } from '../../../src/outbound/registration.ts';
import { Tunnel, type TunnelEvent } from '../../../src/outbound/tunnel.ts';
import type { KeyPair } from '../../../src/security/pinned-pairs.ts';
import { commandLevel } from '../../../src/state/machine/command-levels.ts';
import type { AgentReport } from '../../../src/state/nodes/records.ts';
import { stoppingTag } from '../../../src/state/nodes/targets.ts';
import type { Member } from '../../membership/protocol.ts';
import { explainFailure, explainRefusal, type Failure, OTHER_IDENTITY, type Step, TIMED_OUT } from './failures.ts';

export const limits = {
  /**
   * Time limit for one step of connecting while jobs run. The agent must find a working server before its lease ends. The
   * limit grows with each round of failed attempts, up to that of an idle agent. Once a server has accepted the WebSocket,
   * it is twice as long, and grows up to `staleMs`, because an overloaded server would otherwise waste its handshakes.
   */
  busyStepMs: 2_500,
  idleStepMs: 15_000,
  /** The first pause after all servers have been tried, and the longest one. It doubles with each round. */
  minRetryMs: 250,
  busyRetryMs: 1_000,
  idleRetryMs: 8_000,
  /** The longest additional pause of an agent whose handshakes take too long. */
  overloadRetryMs: 60_000,
  /** Agents with running jobs return within this time, even if there are thousands. */
  busySpreadMs: 1_500,
  /**
   * Data that arrives after a longer silence is dropped, because the process was suspended. It may start an attempt that
   * the leader has recorded as lost by now.
   */
  staleMs: 29_500,
  /** An agent exits if the servers haven't known it for this long. Until then, they may be in the middle of a restore. */
  unknownAgentMs: 900_000,
  /** A larger difference from the clock of the server is logged. */
  clockWarningMs: 5_000,
  /** How many earlier processes are remembered that may have been welcomed without learning it. */
  formerInstances: 16,
} as const;

export interface Times {
  readonly monoMs: MonoMs;
  readonly wallMs: WallMs;
}

export interface UplinkOptions {
  readonly name: NodeName;
  readonly urls: readonly string[];
  readonly token: { readonly secret: string; readonly hash: string } | null;
  /** Identifies this process. */
  readonly instance: string;
  /** Returns a random number between 0 and 1. */
  chance(): number;
}

/** An action that the actor must perform for the core. After `dial` and `hangUp`, it must ignore the earlier connection. */
export type UplinkEffect =
  | { readonly type: 'dial'; readonly url: string }
  | { readonly type: 'write'; readonly bytes: Uint8Array }
  | { readonly type: 'hangUp' }
  | { readonly type: 'deliver'; readonly server: NodeName; readonly message: Uint8Array }
  /** `stored` must be called with the result. */
  | { readonly type: 'store'; readonly registration: Registration }
  /** `keyCreated` must be called with a new key. */
  | { readonly type: 'createKey' }
  | { readonly type: 'connected'; readonly url: string; readonly server: NodeName }
  | { readonly type: 'lost'; readonly url: string; readonly why: string }
  | { readonly type: 'failed'; readonly url: string; readonly why: string }
  | { readonly type: 'clockDiffers'; readonly aheadMs: number }
  /** The node must stop its attempts, and exit. */
  | { readonly type: 'giveUp'; readonly why: string };

type Phase =
  | { readonly type: 'waiting'; readonly untilMs: number }
  | { readonly type: 'dialing'; readonly step: Step; readonly proxy: string | undefined; readonly untilMs: number }
  | { readonly type: 'greeting'; readonly tunnel: Tunnel; readonly untilMs: number }
  | { readonly type: 'open'; readonly tunnel: Tunnel; readonly outbox: Outbox }
  | { readonly type: 'over' };

/** The one connection of an outbound agent: when it is opened and to which server, and what happens if it fails. */
export class Uplink {
  readonly #options: UplinkOptions;
  #registration: Registration;
  /** Whether the data directory knows this process. If the servers knew it first, the next one would seem to be a copy. */
  #isStored = false;
  /** Another refusal of the revoked key would create a second key, which could replace one that is already registered. */
  #isWaitingForKey = false;
  #phase: Phase = { type: 'waiting', untilMs: 0 };
  #urlAt: number;
  #attempts = 0;
  #failures = 0;
  #dialedAtMs = 0;
  /** The time spent on slow handshakes that have failed since the last connection. */
  #wastedMs = 0;
  /** Null until the executor has announced its epoch. */
  #report: AgentReport | null = null;
  #sentReport: AgentReport | null = null;
  #isDraining = false;
  #hasWork = false;
  /** Since when each refusal has said that this agent is unknown. Null if the last one hasn't. */
  #unknownSinceMs: MonoMs | null = null;

  constructor(options: UplinkOptions, registration: Registration) {
    this.#options = options;
    const [welcomed, ...others] = registration.instances;
    const former = welcomed === undefined ? [] : [welcomed, ...others.slice(1 - limits.formerInstances)];
    this.#registration = { ...registration, instances: [...former, options.instance] };
    this.#urlAt = Math.floor(options.chance() * options.urls.length);
  }

  get isOpen(): boolean {
    return this.#phase.type === 'open';
  }

  /** Sets how `membership` describes this node. */
  setSelf({ epoch, address, status, tags }: Member): void {
    const isLeaving = status === 'leaving';
    // A drained node also shuts down in the end.
    if (!isLeaving || tags[stoppingTag] === undefined) this.#isDraining = isLeaving;
    if (epoch > 0) this.#report = { epoch, address, isLeaving, tags };
  }

  setWork(hasWork: boolean): void {
    this.#hasWork = hasWork;
    if (this.#phase.type !== 'open') return;
    this.#phase.tunnel.hasWork = hasWork;
    // When the work has ended, the server soon sends a ping, and learns it from the response.
    if (hasWork) this.#phase.tunnel.sendPing();
  }

  /** Returns false if there is no connection. */
  send(server: NodeName, message: Uint8Array): boolean {
    if (this.#phase.type === 'open') this.#phase.tunnel.send({ type: 'relayed', server, message });
    return this.isOpen;
  }

  /** Like `send`, for results and output, which other messages overtake on a slow line. */
  sendBulk(now: Times, message: BulkMessage): boolean {
    if (this.#phase.type === 'open') this.#phase.outbox.add(message, now.monoMs);
    return this.isOpen;
  }

  /** Called when the leader has stored the results of these attempts. */
  committed(attempts: readonly AttemptId[]): void {
    if (this.#phase.type === 'open') this.#phase.outbox.committed(attempts);
  }

  stored(now: Times, isStored: boolean): void {
    this.#isStored ||= isStored;
    if (!this.#isStored) this.#phase = { type: 'waiting', untilMs: now.monoMs + limits.idleRetryMs };
  }

  keyCreated({ certificate, key }: KeyPair): void {
    this.#registration = { ...this.#registration, certificate, key, serial: 0, instances: [this.#options.instance] };
    this.#isStored = false;
    this.#isWaitingForKey = false;
  }

  /** Called when a step of connecting begins. */
  reached(now: Times, step: Step, proxy: string | undefined): void {
    if (this.#phase.type === 'dialing')
      this.#phase = { type: 'dialing', step, proxy, untilMs: this.#stepUntilMs(now, step) };
  }

  /**
   * Called when the server says that the handshake waits for its turn. An agent with running jobs can't wait, because of
   * its lease. It connects again, and the server serves the newest connections first.
   */
  queued(now: Times): void {
    const phase = this.#phase;
    if (phase.type !== 'dialing' || this.#hasWork) return;
    if (now.monoMs >= this.#dialedAtMs + outboundLimits.longestQueueMs) return;
    this.#phase = { ...phase, untilMs: now.monoMs + limits.staleMs };
  }

  /** Called after the TLS handshake, with the fingerprint of the server's certificate. */
  secured(now: Times, fingerprint: string, out: UplinkEffect[]): void {
    const { cluster, usedToken, serial, instances } = this.#registration;
    if (fingerprint !== cluster || this.#report === null) {
      this.broken(now, { step: 'identity', code: OTHER_IDENTITY }, out);
      return;
    }
    const { name, token, instance } = this.#options;
    const tunnel = new Tunnel('agent', now.monoMs);
    // A removed agent must not register again by itself, only because its token is still in its configuration.
    const secret = token === null || token.hash === usedToken ? null : token.secret;
    this.#attempts += 1;
    const [attempt, report] = [this.#attempts, this.#report];
    const formerInstances = instances;
    tunnel.sendHello({ name, token: secret, instance, attempt, formerInstances, serial, report, commandLevel });
    this.#sentReport = report;
    this.#phase = { type: 'greeting', tunnel, untilMs: this.#stepUntilMs(now, 'hello') };
  }

  received(now: Times, bytes: Uint8Array, out: UplinkEffect[]): void {
    const phase = this.#phase;
    if (!('tunnel' in phase)) return;
    const { tunnel } = phase;
    if (now.monoMs - tunnel.heardAtMs > limits.staleMs) {
      this.broken(now, { step: 'hello', code: TIMED_OUT }, out);
      return;
    }
    for (const event of tunnel.receive(bytes, now.monoMs))
      if ('tunnel' in this.#phase) this.#heard(now, tunnel, event, out);
  }

  broken(now: Times, failure: Failure, out: UplinkEffect[]): void {
    const step = this.#phase.type === 'greeting' ? 'hello' : failure.step;
    const why = this.isOpen ? failure.code : explainFailure({ ...failure, step }, secondOf(now.wallMs));
    const spentMs = now.monoMs - this.#dialedAtMs;
    const isSlowHandshake = !this.isOpen && isHandshake(step) && spentMs > limits.busyStepMs;
    if (isSlowHandshake) this.#wastedMs += spentMs;
    this.#retry(now, why, out, isSlowHandshake ? this.#overloadPauseMs() : 0);
  }

  /**
   * If hundreds of agents share a starved machine or line, and all try again at once, no handshake is ever completed in
   * time. So they take turns, but only when it is too late for their leases anyway.
   */
  #overloadPauseMs(): number {
    if (this.#wastedMs < limits.staleMs) return 0;
    return this.#options.chance() * Math.min(this.#wastedMs, limits.overloadRetryMs);
  }

  /** Does everything that is due. Must be called at `nextDeadline` and after each batch of messages. */
  tick(now: Times, out: UplinkEffect[]): void {
    const phase = this.#phase;
    if (phase.type === 'open') {
      if (!phase.tunnel.tick(now.monoMs)) this.#retry(now, 'the server does not respond', out);
      else this.#sendReport(phase.tunnel);
    } else if (phase.type !== 'over' && now.monoMs >= phase.untilMs) {
      if (phase.type === 'waiting') this.#dial(now, out);
      else this.broken(now, timeoutOf(phase), out);
    }
    this.#flush(now, out);
  }

  nextDeadline(): MonoMs | null {
    const phase = this.#phase;
    if (phase.type === 'over' || this.#report === null || this.#isWaitingForKey) return null;
    return phase.type === 'open' ? phase.tunnel.nextDeadline() : monoMs(phase.untilMs);
  }

  /** Tells the server that this node shuts down. Returns false if there is no connection. */
  stop(now: Times, out: UplinkEffect[]): boolean {
    const { isOpen } = this;
    if (this.#phase.type === 'open') this.#phase.tunnel.send({ type: 'goodbye', hasLeft: this.#isDraining });
    this.#flush(now, out);
    this.#phase = { type: 'over' };
    return isOpen;
  }

  get #url(): string {
    return this.#options.urls[this.#urlAt] ?? '';
  }

  get #rounds(): number {
    return Math.floor(this.#failures / this.#options.urls.length);
  }

  #stepUntilMs(now: Times, step: Step): number {
    const firstMs = this.#hasWork ? limits.busyStepMs : limits.idleStepMs;
    const grownMs = firstMs * (1 + this.#rounds / 2);
    if (!isHandshake(step)) return now.monoMs + Math.min(limits.idleStepMs, grownMs);
    return now.monoMs + Math.min(limits.staleMs, this.#hasWork ? 2 * grownMs : grownMs);
  }

  #dial(now: Times, out: UplinkEffect[]): void {
    if (this.#report === null || this.#isWaitingForKey) return;
    if (this.#isStored) {
      this.#phase = { type: 'dialing', step: 'connect', proxy: undefined, untilMs: this.#stepUntilMs(now, 'connect') };
      this.#dialedAtMs = now.monoMs;
      out.push({ type: 'dial', url: this.#url });
    } else out.push({ type: 'store', registration: this.#registration });
  }

  #heard(now: Times, tunnel: Tunnel, event: TunnelEvent, out: UplinkEffect[]): void {
    if (event.type === 'relayed') out.push({ type: 'deliver', server: event.server, message: event.message });
    else if (event.type === 'welcome') this.#welcomed(now, tunnel, event.welcome, out);
    else if (event.type === 'refusal') this.#refused(now, event.reason, out);
    else if (event.type === 'answered' && this.#phase.type === 'open')
      this.#phase.outbox.confirmed(event.number, now.monoMs);
    else if (event.type === 'fault') this.broken(now, { step: 'hello', code: 'invalid data' }, out);
  }

  #welcomed(now: Times, tunnel: Tunnel, welcome: Welcome, out: UplinkEffect[]): void {
    const { server, serial, nowMs } = welcome;
    this.#phase = { type: 'open', tunnel, outbox: new Outbox(tunnel) };
    tunnel.waited(now.monoMs - this.#dialedAtMs);
    this.#failures = 0;
    this.#wastedMs = 0;
    this.#unknownSinceMs = null;
    this.setWork(this.#hasWork);
    const { instance, token } = this.#options;
    const before = this.#registration;
    this.#registration = { ...before, usedToken: token?.hash ?? before.usedToken, serial, instances: [instance] };
    if (JSON.stringify(before) !== JSON.stringify(this.#registration))
      out.push({ type: 'store', registration: this.#registration });
    out.push({ type: 'connected', url: this.#url, server });
    if (Math.abs(now.wallMs - nowMs) > limits.clockWarningMs)
      out.push({ type: 'clockDiffers', aheadMs: now.wallMs - nowMs });
  }

  #refused(now: Times, reason: string, out: UplinkEffect[]): void {
    const { isFinal, text } = explainRefusal(reason, this.#options.name);
    if (reason === 'key_revoked') {
      this.#isWaitingForKey = true;
      out.push({ type: 'createKey' });
    }
    this.#unknownSinceMs = reason === 'unknown_agent' ? (this.#unknownSinceMs ?? now.monoMs) : null;
    const unknownMs = now.monoMs - (this.#unknownSinceMs ?? now.monoMs);
    if (!isFinal && unknownMs < limits.unknownAgentMs) {
      this.#retry(now, text, out);
      return;
    }
    this.#phase = { type: 'over' };
    // Otherwise, this copy could take the place of the original while that is offline, with an outdated journal.
    if (reason === 'copy')
      out.push({ type: 'store', registration: { ...this.#registration, serial: 0, instances: [] } });
    out.push({ type: 'hangUp' }, { type: 'giveUp', why: text });
  }

  #retry(now: Times, why: string, out: UplinkEffect[], addedPauseMs = 0): void {
    const phase = this.#phase;
    if (phase.type === 'over' || phase.type === 'waiting') return;
    out.push({ type: 'hangUp' }, { type: phase.type === 'open' ? 'lost' : 'failed', url: this.#url, why });
    const { urls, chance } = this.#options;
    if (phase.type === 'open') {
      // The agents of a failed server are divided evenly among the others.
      this.#urlAt = (this.#urlAt + 1 + Math.floor(chance() * (urls.length - 1))) % urls.length;
      const spreadMs = Math.min(phase.tunnel.spreadMs, this.#hasWork ? limits.busySpreadMs : Infinity);
      this.#phase = { type: 'waiting', untilMs: now.monoMs + chance() * spreadMs };
      return;
    }
    this.#urlAt = (this.#urlAt + 1) % urls.length;
    this.#failures += 1;
    const longestMs = this.#hasWork ? limits.busyRetryMs : limits.idleRetryMs;
    const roundMs = Math.min(longestMs, limits.minRetryMs * 2 ** (this.#rounds - 1));
    const pauseMs = this.#failures % urls.length === 0 ? roundMs * (0.5 + chance() / 2) : 0;
    this.#phase = { type: 'waiting', untilMs: now.monoMs + pauseMs + addedPauseMs };
  }

  #sendReport(tunnel: Tunnel): void {
    const [report, sent] = [this.#report, this.#sentReport];
    if (report === null || report === sent) return;
    if (JSON.stringify(report) !== JSON.stringify(sent)) tunnel.send({ type: 'report', report });
    this.#sentReport = report;
  }

  #flush(now: Times, out: UplinkEffect[]): void {
    const bytes = 'tunnel' in this.#phase ? this.#phase.tunnel.takeOutput(now.monoMs) : null;
    if (bytes !== null) out.push({ type: 'write', bytes });
  }
}

const isHandshake = (step: Step): boolean => step === 'identity' || step === 'hello';

function timeoutOf(phase: Extract<Phase, { type: 'dialing' | 'greeting' }>): Failure {
  if (phase.type === 'greeting') return { step: 'hello', code: TIMED_OUT };
  return { step: phase.step, code: TIMED_OUT, ...(phase.proxy === undefined ? {} : { proxy: phase.proxy }) };
}

import { setImmediate } from 'node:timers/promises';
import { assert } from '../../../src/common/assert.ts';
import { nodeName, wallMs } from '../../../src/common/units.ts';
import { hashOfSecret } from '../../../src/outbound/token-text.ts';
import { type Start, startOf } from '../actions/harness/starts.ts';
import type { SimulationTable } from '../host/table.ts';
import { Client } from '../model/client.ts';
import { Fleet } from '../support/fleet.ts';
import type { OneNode } from '../support/one-node.ts';
import { Receivers } from '../support/receivers.ts';

export const MINUTE_MS = 60_000;
export const HOUR_MS = 60 * MINUTE_MS;
export const DAY_MS = 24 * HOUR_MS;

export const hostTags = { kind: 'web' };

/** The names of short-lived hosts begin with this word, which is also the secret of their token. */
export const SHORT_LIVED = 'spot';
/** The promises of the notifier are settled this often. */
const TURN_MS = 200;

/** Gives the server the default of `--serf-reconnect-timeout`, and short-lived hosts their own token. */
function adapt(table: SimulationTable): SimulationTable {
  const children = table.children.map((row) => {
    const config = row.config as { readonly nodeName: string };
    if (row.id === 'relay') return { ...row, config: { ...config, forgetFailedMs: DAY_MS } };
    const isShortLived = row.id === 'transport' && config.nodeName.startsWith(SHORT_LIVED);
    return isShortLived ? { ...row, config: { ...config, secret: SHORT_LIVED } } : row;
  });
  return { ...table, children };
}

/** A server and the outbound agents o1 to oN, with their real actors. All commands succeed. */
export class OutboundFleet {
  readonly client: Client;
  readonly receivers = new Receivers(
    () => this.nowMs,
    () => null,
  );
  readonly #fleet: Fleet;
  readonly #hosts = new Map<string, OneNode>();
  readonly #starts: Start[] = [];

  constructor(count: number) {
    const simulation = { isTraced: false, checksActors: false };
    this.#fleet = new Fleet(1, {
      servers: 1,
      agents: 0,
      outbound: count,
      receivers: this.receivers,
      adapt,
      simulation,
    });
    this.client = new Client(this.#fleet);
    this.#fleet.admitOutbound(hostTags);
    this.#admitShortLived();
    for (const host of this.#fleet.outbound) this.#watch(host);
  }

  get nowMs(): number {
    return this.#fleet.simulation.nowMs;
  }

  host(name: string): OneNode {
    const host = this.#hosts.get(name);
    assert(host !== undefined, `${name} must be a host`);
    return host;
  }

  add(name: string): void {
    this.#watch(this.#fleet.addOutbound(nodeName(name)));
  }

  /** Returns the commands that the hosts have started since the last call. */
  takeStarts(): readonly Start[] {
    return this.#starts.splice(0);
  }

  /** In a week, the idle connections of 300 agents would exchange ten million pings. */
  skipTo(atMs: number): void {
    assert(atMs >= this.nowMs, 'time must not go back');
    const skippedMs = Math.floor(atMs - this.nowMs);
    this.#fleet.simulation.skip(skippedMs);
    // An agent would drop its connection after such a long silence.
    for (const { node } of this.#hosts.values()) node.holdMonoClock(skippedMs);
  }

  async runFor(durationMs: number): Promise<void> {
    for (let passedMs = 0; passedMs < durationMs; passedMs += TURN_MS) {
      this.#fleet.simulation.runFor(TURN_MS);
      await setImmediate();
    }
    for (const { node } of [...this.#fleet.servers, ...this.#hosts.values()]) {
      node.logLines.length = 0;
      for (const event of node.events.splice(0))
        if (event.type === 'actorFailed') throw new Error(`an actor of ${node.name} has failed: ${event.error}`);
    }
  }

  #admitShortLived(): void {
    const leader = this.#fleet.awaitLeader();
    const nowMs = leader.node.wallNow();
    const times = { createdAtMs: nowMs, expiresAtMs: wallMs(nowMs + 90 * DAY_MS) };
    const hosts = { name: SHORT_LIVED, isPrefix: true, maxUses: 1_000, uses: 0, isShortLived: true } as const;
    const token = { hash: hashOfSecret(SHORT_LIVED), tags: hostTags, ...hosts, ...times };
    leader.submit(0, { type: 'addRegistrationToken', token });
  }

  #watch(host: OneNode): void {
    const { name } = host.node;
    this.#hosts.set(name, host);
    host.machine.behave = (request) => {
      this.#starts.push(startOf(request, name, this.nowMs));
      return { config: { run_ms: '300', exit_code: '0' }, ended: () => undefined };
    };
  }
}

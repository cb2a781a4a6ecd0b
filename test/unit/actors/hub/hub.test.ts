import { describe, expect, it } from 'vitest';
import { Hub, limits } from '../../../../actors/hub/core/hub.ts';
import type { HubEffect } from '../../../../actors/hub/core/types.ts';
import { epoch, monoMs, nodeName, wallMs } from '../../../../src/common/units.ts';
import { outboundLimits } from '../../../../src/outbound/limits.ts';
import { TUNNEL_TICK_MS, Tunnel, type TunnelEvent } from '../../../../src/outbound/tunnel.ts';
import { commandLevel } from '../../../../src/state/machine/command-levels.ts';
import { memberOf } from '../../../support/cluster/linked-node.ts';
import { StateHarness } from '../../../support/state/state-harness.ts';

/** The hub of the server s1 with the real state. All its connections come from the same address. */
class Scene {
  readonly state = new StateHarness();
  readonly hub: Hub;
  readonly closed = new Set<number>();
  /** What each connection was told: `welcome`, or the reason of its refusal. */
  readonly told = new Map<number, string>();
  /** The events of all connections. */
  readonly heard: TunnelEvent[] = [];
  proposals = 0;
  queueNotices = 0;
  readonly #tunnels = new Map<number, Tunnel>();
  #sockets = 0;
  #sessions = 0;
  #nowMs = 0;

  constructor(servers = ['s1'], isEncrypted = false) {
    const newSessionId = (): string => String(++this.#sessions);
    const options = { server: nodeName('s1'), isEncrypted, state: this.state.reader };
    this.hub = new Hub({ ...options, newSessionId, hashOf: (secret) => secret });
    const members = servers.map((name) => memberOf({ name, port: 1 }));
    this.hub.setMembers(this.#now, members, []);
    const times = { createdAtMs: wallMs(0), expiresAtMs: wallMs(60_000) };
    const token = { hash: 'valid', name: 'web', isPrefix: true, tags: {}, maxUses: 100, uses: 0, ...times };
    this.state.apply({ type: 'addRegistrationToken', token });
  }

  get #now() {
    return { monoMs: monoMs(this.#nowMs), wallMs: wallMs(this.#nowMs) };
  }

  open(): number {
    const socket = ++this.#sockets;
    this.#step((out) => this.hub.opened(this.#now, socket, '192.0.2.1', out));
    return socket;
  }

  send(socket: number, bytes: Uint8Array): void {
    this.#step((out) => {
      if (this.hub.mayRead(this.#now, socket, bytes.length, out)) this.hub.received(this.#now, socket, bytes, out);
    });
  }

  /** Sends the bytes of a TLS handshake that never ends. */
  shakeHands(socket: number, length: number): void {
    this.#step((out) => this.hub.mayRead(this.#now, socket, length, out));
  }

  /** Opens a connection whose handshake waits for its turn. */
  queue(): number {
    const socket = this.open();
    this.hub.handshakeQueued(this.#now, socket);
    return socket;
  }

  loseLeader(): void {
    this.hub.setLeader(this.#now, false);
  }

  greet(name: string, token: string | null, key = `key of ${name}`, serial = 0): number {
    const [socket, tunnel] = [this.open(), new Tunnel('agent', this.#now.monoMs)];
    this.#tunnels.set(socket, tunnel);
    this.hub.secured(socket, key);
    const report = { epoch: epoch(1), address: '', isLeaving: false, tags: {} };
    tunnel.sendHello({
      name: nodeName(name),
      token,
      instance: 'i',
      attempt: socket,
      formerInstances: [],
      commandLevel,
      serial,
      report,
    });
    this.send(socket, tunnel.takeOutput(this.#now.monoMs)!);
    return socket;
  }

  /** Ends the batch after this time. */
  pass(durationMs = 0): void {
    const endMs = this.#nowMs + durationMs;
    do {
      this.#nowMs = Math.min(endMs, this.#nowMs + TUNNEL_TICK_MS);
      for (let round = 0; round < 2; round += 1) this.#step((out) => this.hub.tick(this.#now, out));
    } while (this.#nowMs < endMs);
  }

  verdictOf(...given: Parameters<Scene['greet']>): string | undefined {
    const socket = this.greet(...given);
    this.pass(limits.sessionCommandMs);
    return this.told.get(socket);
  }

  ping(socket: number): void {
    const tunnel = this.#tunnels.get(socket);
    tunnel?.requestReceipt();
    this.send(socket, tunnel?.takeOutput(this.#now.monoMs) ?? new Uint8Array());
  }

  #written(socket: number, bytes: Uint8Array): void {
    const events = this.#tunnels.get(socket)?.receive(bytes, this.#now.monoMs) ?? [];
    this.heard.push(...events);
    const [event] = events;
    if (event !== undefined) this.told.set(socket, event.type === 'refusal' ? event.reason : event.type);
  }

  #step(step: (out: HubEffect[]) => void): void {
    const out: HubEffect[] = [];
    step(out);
    for (const effect of out) {
      if (effect.type === 'close') this.closed.add(effect.socket);
      if (effect.type === 'queueNotice') this.queueNotices += 1;
      if (effect.type === 'catchUp') this.hub.caughtUp(true);
      if (effect.type === 'write') this.#written(effect.socket, effect.bytes);
      if (effect.type !== 'propose') continue;
      this.proposals += 1;
      this.state.apply({ type: 'changeAgentSessions', nowMs: this.#now.wallMs, changes: effect.changes });
      this.hub.proposalEnded();
    }
    this.hub.check();
  }
}

describe('a connection that is not authenticated', () => {
  it('is closed after the time limit, even if it keeps sending', () => {
    const scene = new Scene();
    const socket = scene.open();
    scene.pass(limits.helloMs - 1);
    scene.shakeHands(socket, 1);
    expect(scene.closed.has(socket)).toBe(false);
    scene.pass(TUNNEL_TICK_MS);
    expect(scene.closed.has(socket)).toBe(true);
  });

  it('is closed when it has sent too much, or anything but a hello', () => {
    const scene = new Scene();
    const [long, invalid] = [scene.open(), scene.open()];
    scene.shakeHands(long, limits.unacceptedBytes);
    expect([...scene.closed]).toEqual([]);
    scene.shakeHands(long, 1);
    scene.send(invalid, new Uint8Array(100));
    expect([...scene.closed]).toEqual([long, invalid]);
  });
});

describe('a connection that waits for its handshake', () => {
  it('gets notices, and stays open until the longest wait is over', () => {
    const scene = new Scene();
    const socket = scene.queue();
    scene.pass(limits.firstQueueNoticeMs + 2 * limits.queueNoticeMs);
    expect(scene.queueNotices).toBe(3);
    scene.pass(outboundLimits.longestQueueMs - 2 * limits.queueNoticeMs);
    expect(scene.closed.has(socket)).toBe(false);
    scene.pass(limits.slowServerMs);
    expect(scene.closed.has(socket)).toBe(true);
  });

  it('gets no notice from a server without a leader, so that the agent tries another one', () => {
    const scene = new Scene();
    scene.loseLeader();
    const socket = scene.queue();
    scene.pass(limits.slowServerMs);
    expect([scene.queueNotices, scene.closed.has(socket)]).toEqual([0, true]);
  });
});

describe('the key of a removed agent', () => {
  const remove = { type: 'removeAgent', name: nodeName('web1') } as const;

  it('registers no host again, even with a valid token and another name', () => {
    const scene = new Scene();
    expect(scene.verdictOf('web1', 'valid', 'first key')).toBe('welcome');
    scene.state.apply(remove);
    expect(scene.verdictOf('web1', 'valid', 'first key')).toBe('key_revoked');
    expect(scene.verdictOf('web2', 'valid', 'first key')).toBe('key_revoked');
    expect(scene.verdictOf('web1', 'valid', 'second key')).toBe('welcome');
    expect(scene.verdictOf('web1', null, 'first key', 1_000)).toBe('removed');
    expect(scene.verdictOf('web1', null, 'third key')).toBe('unknown_agent');
  });

  it('is also refused if only the agent remembers that it was registered', () => {
    expect(new Scene().verdictOf('web1', 'valid', 'first key', 1)).toBe('key_revoked');
  });
});

describe('a short-lived host that was removed for its absence', () => {
  const name = nodeName('web1');
  function lapse(): Scene {
    const scene = new Scene();
    scene.verdictOf('web1', 'valid');
    scene.state.apply({ type: 'setAgentTags', name, tags: { kind: 'db' } });
    scene.state.apply({ type: 'lapseAgent', name, nowMs: wallMs(0) });
    expect(scene.state.reader.get('outboundAgents', name)).toBeUndefined();
    return scene;
  }
  // An agent doesn't send a token that it has used.
  const verdictOfReturn = (scene: Scene): string | undefined => scene.verdictOf('web1', null, 'key of web1', 1);

  it('registers again with its key and tags, even if its token is used up', () => {
    const scene = lapse();
    for (let at = 2; at <= 100; at += 1) scene.greet(`web${at}`, 'valid');
    scene.pass(limits.sessionCommandMs);
    expect(scene.verdictOf('web101', 'valid')).toBe('token_used');
    expect(scene.verdictOf('web1', null, 'other key', 1)).toBe('unknown_agent');
    expect(verdictOfReturn(scene)).toBe('welcome');
    expect(scene.state.reader.get('outboundAgents', name)?.tags).toEqual({ kind: 'db' });
    expect(scene.state.reader.list('lapsedAgents')).toEqual([]);
  });

  it('stays out if an admin removes it, before or after its return', () => {
    for (const hasReturned of [false, true]) {
      const scene = lapse();
      if (hasReturned) verdictOfReturn(scene);
      scene.state.apply({ type: 'removeAgent', name });
      expect(verdictOfReturn(scene)).toBe('removed');
    }
  });

  it('stays out if its token has expired or was revoked', () => {
    const [expired, revoked] = [lapse(), lapse()];
    expired.pass(60_000);
    revoked.state.apply({ type: 'revokeRegistrationToken', hash: 'valid', name: 'web' });
    expect([expired, revoked].map(verdictOfReturn)).toEqual(['token_expired', 'unknown_agent']);
    expect(revoked.state.reader.list('lapsedAgents')).toEqual([]);
  });

  it('stays out if another host has had its name since', () => {
    const scene = lapse();
    expect(scene.verdictOf('web1', 'valid', 'other key')).toBe('welcome');
    scene.state.apply({ type: 'removeAgent', name });
    expect(verdictOfReturn(scene)).toBe('unknown_agent');
  });
});

describe('an agent that claims the highest possible serial', () => {
  it('gets a serial that can still increase', () => {
    const scene = new Scene();
    scene.verdictOf('web1', 'valid');
    expect(scene.verdictOf('web1', null, 'key of web1', Number.MAX_SAFE_INTEGER)).toBe('welcome');
    expect(scene.state.reader.get('agentSessions', 'web1')?.serial).toBeLessThan(2 ** 32);
  });
});

describe('agents that share an address', () => {
  it('silent connections and wrong tokens neither delay a valid token nor write to the log', () => {
    const scene = new Scene();
    for (let count = 0; count < limits.pendingHellos + 10; count += 1) scene.open();
    const wrong = Array.from({ length: 1_000 }, (_, at) => scene.greet(`web${at}`, `wrong ${at}`, 'other key'));
    const valid = Array.from({ length: 100 }, (_, at) => scene.greet(`web${at}`, 'valid'));
    scene.pass();
    expect(new Set(wrong.map((socket) => scene.told.get(socket)))).toEqual(new Set(['token_unknown']));
    expect(new Set(valid.map((socket) => scene.told.get(socket)))).toEqual(new Set(['welcome']));
    expect(scene.proposals).toBe(1);
  });

  it('no more of them register than the token allows, even if they arrive together', () => {
    const scene = new Scene();
    const sockets = Array.from({ length: 101 }, (_, at) => scene.greet(`web${at}`, 'valid'));
    scene.pass(1_000);
    expect(sockets.map((socket) => scene.told.get(socket))).toEqual([...Array(100).fill('welcome'), 'token_used']);
  });
});

describe('the admission of an agent', () => {
  it('a registered name can only be used with its key', () => {
    const scene = new Scene();
    expect(scene.verdictOf('web1', 'valid')).toBe('welcome');
    expect(scene.verdictOf('web1', null, 'other key')).toBe('unknown_agent');
    expect(scene.verdictOf('web1', 'valid', 'other key')).toBe('name_taken');
    expect(scene.verdictOf('web1', null)).toBe('welcome');
  });

  it('an expired or revoked token registers nothing', () => {
    const scene = new Scene();
    scene.pass(60_000);
    expect(scene.verdictOf('web1', 'valid')).toBe('token_expired');
    scene.state.apply({ type: 'revokeRegistrationToken', hash: 'valid', name: 'web' });
    expect(scene.verdictOf('web1', 'valid')).toBe('token_unknown');
  });

  it('several servers only accept it if their own connections are encrypted', () => {
    expect(new Scene(['s1', 's2'], false).verdictOf('web1', 'valid')).toBe('not_encrypted');
    expect(new Scene(['s1', 's2'], true).verdictOf('web1', 'valid')).toBe('welcome');
  });
});

it('a long message is not sent to an agent again while it is on its way', () => {
  const scene = new Scene();
  const { hub } = scene;
  expect(scene.verdictOf('web1', 'valid')).toBe('welcome');
  const now = { monoMs: monoMs(limits.sessionCommandMs), wallMs: wallMs(limits.sessionCommandMs) };
  const isSent = (message: Uint8Array): boolean => {
    const out: HubEffect[] = [];
    hub.relay(nodeName('s1'), [{ agent: nodeName('web1'), session: '1', message }]);
    hub.tick(now, out);
    return out.some(({ type }) => type === 'write');
  };
  const [long, other, short] = [Buffer.alloc(1 << 20, 1), Buffer.alloc(1 << 20, 2), Buffer.alloc(100)];
  expect([long, long, other, short, short].map(isSent)).toEqual([true, false, true, true, true]);
  const agent = new Tunnel('agent', now.monoMs);
  agent.sendPing(1);
  hub.received(now, 1, agent.takeOutput(now.monoMs)!, []);
  expect([long, other].map(isSent)).toEqual([true, false]);
});

describe('a hub with many agents', () => {
  it('passes on a limited number of messages in each round, in their order, and answers pings in between', () => {
    const scene = new Scene();
    expect(scene.verdictOf('web1', 'valid')).toBe('welcome');
    const [agent, count] = [nodeName('web1'), 2 * limits.relayedPerRound + 1];
    const items = Array.from({ length: count }, (_, at) => ({ agent, session: '1', message: Buffer.from(`${at}`) }));
    scene.hub.relay(nodeName('s1'), items);
    scene.ping(1);
    scene.pass();
    expect(scene.heard.filter(({ type }) => type === 'relayed')).toHaveLength(limits.relayedPerRound);
    expect(scene.heard.at(-1)).toEqual({ type: 'answered', number: 1 });
    while (scene.hub.needsRound) scene.hub.beginRound();
    scene.pass();
    const texts = scene.heard.flatMap((event) => (event.type === 'relayed' ? `${Buffer.from(event.message)}` : []));
    expect(texts).toEqual(items.map(({ message }) => `${message}`));
  });

  it('lets one more connection wait for each agent that is away', () => {
    const scene = new Scene();
    const names = ['web1', 'web2', 'web3'].map(nodeName);
    for (const name of names) scene.verdictOf(name, 'valid');
    scene.hub.changed({ monoMs: monoMs(0), wallMs: wallMs(0) }, names, []);
    for (const socket of [1, 2]) scene.hub.closed(socket);
    const [oldest] = Array.from({ length: limits.pendingHellos + 2 }, () => scene.open());
    expect([...scene.closed]).toEqual([]);
    scene.open();
    expect([...scene.closed]).toEqual([oldest]);
  });
});

import { expect, it } from 'vitest';
import { definition } from '../../../../actors/hub/actor.ts';
import { limits } from '../../../../actors/hub/core/handshakes.ts';
import { limits as hubLimits } from '../../../../actors/hub/core/hub.ts';
import type { HubCommand, SocketCommand } from '../../../../actors/hub/protocol.ts';
import { epoch, monoMs, nodeName } from '../../../../src/common/units.ts';
import type { InnerTlsListener, OpenInnerTls } from '../../../../src/outbound/inner-tls.ts';
import { Tunnel } from '../../../../src/outbound/tunnel.ts';
import { commandLevel } from '../../../../src/state/machine/command-levels.ts';
import { ActorHarness } from '../../../support/fakes/fake-context.ts';
import { StateHarness } from '../../../support/state/state-harness.ts';

/** A hub that can't accept anybody, because it knows no members. Each client first sends the number of its socket. */
function start() {
  const state = new StateHarness();
  state.apply({
    type: 'setClusterIdentity',
    identity: { fingerprint: 'c', certificate: '', sealed: new Uint8Array() },
  });
  const begun = new Map<number, InnerTlsListener>();
  const open: OpenInnerTls = (listener) => ({
    feed: (message) => void (message === null ? listener.closed() : begun.set(message[0] ?? 0, listener)),
    write: () => undefined,
    end: () => listener.closed(),
    destroy: () => undefined,
  });
  const hub = new ActorHarness<HubCommand>('hub');
  const ports = { store: { open: () => state.store }, tlsOf: () => open };
  hub.start(definition, { nodeName: nodeName('s1'), isEncrypted: false }, ports);
  const connect = (socket: number, isSilent = false): void => {
    hub.deliver({ type: 'socketOpened', socket, address: '192.0.2.1', cluster: 'c' });
    if (!isSilent) hub.deliver({ type: 'socketData', socket, bytes: Uint8Array.of(socket) });
  };
  const greet = (socket: number): void => {
    const tunnel = new Tunnel('agent', monoMs(0));
    const report = { epoch: epoch(1), address: '', isLeaving: false, tags: {} };
    const process = { instance: 'i', attempt: 1, formerInstances: [], serial: 0 };
    tunnel.sendHello({ name: nodeName(`web${socket}`), token: null, ...process, report, commandLevel });
    begun.get(socket)?.secured('key');
    begun.get(socket)?.received(tunnel.takeOutput(monoMs(0))!);
  };
  return { hub, begun, connect, greet };
}

it('begins a few handshakes in each round, newest first, and none for clients that have left', () => {
  const { hub, begun, connect } = start();
  for (let socket = 1; socket <= 10; socket += 1) connect(socket);
  hub.deliver({ type: 'socketClosed', socket: 9 });
  const rounds: number[][] = [];
  hub.advance(0, () => {
    rounds.push([...begun.keys()]);
    begun.clear();
  });
  expect(rounds.filter(({ length }) => length > 0)).toEqual([[6, 7, 8, 10], [2, 3, 4, 5], [1]]);
});

it('lets no silent client delay a handshake, and closes it after the time limit', () => {
  const { hub, begun, connect } = start();
  connect(1);
  for (let socket = 2; socket <= 200; socket += 1) connect(socket, true);
  hub.advance(0);
  expect([...begun.keys()]).toEqual([1]);
  hub.advance(hubLimits.helloMs);
  const closed = hub.messages<SocketCommand>('api').filter(({ type }) => type === 'closeSocket');
  expect(closed).toHaveLength(200);
});

it('begins no handshake while many agents wait for their sessions', () => {
  const { hub, begun, connect, greet } = start();
  for (let socket = 1; socket <= limits.unwelcomedAgents + 1; socket += 1) {
    connect(socket);
    hub.advance(0);
    greet(socket);
  }
  expect(begun.size).toBe(limits.unwelcomedAgents);
  hub.deliver({ type: 'socketClosed', socket: 1 });
  hub.advance(0);
  expect(begun.size).toBe(limits.unwelcomedAgents + 1);
});

it('closes a connection that sends more than a ClientHello while it waits for its handshake', () => {
  const { hub, connect } = start();
  const closed = () => hub.messages<SocketCommand>('api').filter(({ type }) => type === 'closeSocket');
  connect(1);
  hub.deliver({ type: 'socketData', socket: 1, bytes: new Uint8Array(limits.bytesBeforeHandshake - 1) });
  expect(closed()).toEqual([]);
  hub.deliver({ type: 'socketData', socket: 1, bytes: new Uint8Array(1) });
  expect(closed()).toEqual([{ type: 'closeSocket', socket: 1 }]);
});

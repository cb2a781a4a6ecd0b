import { expect, it } from 'vitest';
import { monoMs, nodeName, wallMs } from '../../../../src/common/units.ts';
import { TUNNEL_TICK_MS, Tunnel } from '../../../../src/outbound/tunnel.ts';
import { commandLevel } from '../../../../src/state/machine/command-levels.ts';
import { nodeLimits } from '../../../../src/state/nodes/limits.ts';
import { returnSpreadMs } from '../../../../src/state/nodes/registration.ts';

/**
 * Returns for how long a server waits for the response of a busy agent, if the handshake and the earlier responses have
 * taken these times.
 */
function patienceAfter(handshakeMs: number, responsesMs: readonly number[]): number {
  let nowMs = monoMs(handshakeMs);
  const [server, agent] = [new Tunnel('server', monoMs(0)), new Tunnel('agent', monoMs(0))];
  server.sendWelcome({ server: nodeName('s1'), serial: 1, nowMs: wallMs(0), commandLevel }, nowMs);
  agent.hasWork = true;
  const wait = (limitMs: number): number => {
    const askedAtMs = nowMs;
    server.askUrgently(nowMs);
    while (nowMs < askedAtMs + limitMs && server.tick(nowMs)) nowMs = monoMs(nowMs + TUNNEL_TICK_MS);
    return nowMs - askedAtMs;
  };
  for (const responseMs of responsesMs) {
    expect(wait(responseMs)).toBe(responseMs);
    agent.receive(server.takeOutput(nowMs)!, nowMs);
    server.receive(agent.takeOutput(nowMs)!, nowMs);
  }
  return wait(60_000);
}

it.each([
  ['fast responses', 0, [0, 500], 4_000],
  ['a slow handshake', 2_000, [], 6_000],
  ['a slow response', 0, [3_000], 9_000],
  ['slower and slower responses', 0, [3_000, 8_000, 11_000], 12_000],
  ['a slow response and many fast ones', 0, [3_000, ...Array.from({ length: 10 }, () => 0)], 4_000],
])('how long a busy connection waits for a response after %s', (_, handshakeMs, responsesMs, expectedMs) => {
  expect(patienceAfter(handshakeMs, responsesMs)).toBe(expectedMs);
});

it.each([600, 1_200, 5_000])('a server that only gets to look every %i ms gives an agent as many looks', (lookMs) => {
  const looksUntilGivenUp = (intervalMs: number): number => {
    const server = new Tunnel('server', monoMs(0));
    server.askUrgently(monoMs(0));
    let looks = 1;
    while (looks < 100 && server.tick(monoMs(looks * intervalMs))) looks += 1;
    return looks;
  };
  expect(looksUntilGivenUp(lookMs)).toBe(8);
  expect(looksUntilGivenUp(TUNNEL_TICK_MS)).toBe(8);
});

/** Plays a minute of a busy agent whose server fails at `failureMs`. Returns the pings, and when the agent gave up. */
function playRenewals(agents: number, failureMs: number): { pings: number; gaveUpMs: number | null } {
  const [server, agent] = [new Tunnel('server', monoMs(0)), new Tunnel('agent', monoMs(0))];
  const renewal = { type: 'relayed', server: nodeName('s1'), message: new Uint8Array(1) } as const;
  server.spreadMs = returnSpreadMs(agents);
  agent.hasWork = true;
  server.sendWelcome({ server: nodeName('s1'), serial: 1, nowMs: wallMs(0), commandLevel }, monoMs(0));
  agent.receive(server.takeOutput(monoMs(0))!, monoMs(0));
  agent.sendPing();
  let pings = 0;
  for (let nowMs = monoMs(0); nowMs < 60_000; nowMs = monoMs(nowMs + TUNNEL_TICK_MS)) {
    const isRenewal = nowMs % nodeLimits.leaseRenewMs === 0;
    if (isRenewal) agent.send(renewal);
    else if (!agent.tick(nowMs)) return { pings, gaveUpMs: nowMs };
    const sent = agent.takeOutput(nowMs);
    if (nowMs >= failureMs) continue;
    if (sent !== null) server.receive(sent, nowMs);
    if (isRenewal) server.send(renewal);
    else server.tick(nowMs);
    const response = server.takeOutput(nowMs);
    if (response !== null) agent.receive(response, nowMs);
    if (!isRenewal && (sent !== null || response !== null)) pings += 1;
  }
  return { pings, gaveUpMs: null };
}

it('only in a large fleet do the renewals of the lease replace the pings', () => {
  expect(playRenewals(100, Infinity).pings).toBeGreaterThan(20);
  expect(playRenewals(10_000, Infinity)).toEqual({ pings: 0, gaveUpMs: null });
});

it('in a large fleet, an agent has as much of its lease left when it gives up on its server', () => {
  const latestOf = (agents: number): number =>
    Math.max(...[10_500, 12_500, 15_000].map((failureMs) => playRenewals(agents, failureMs).gaveUpMs ?? Infinity));
  expect(latestOf(10_000)).toBeLessThanOrEqual(latestOf(100));
});

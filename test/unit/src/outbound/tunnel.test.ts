import { expect, it } from 'vitest';
import { monoMs, nodeName, wallMs } from '../../../../src/common/units.ts';
import { TUNNEL_TICK_MS, Tunnel } from '../../../../src/outbound/tunnel.ts';

/**
 * Returns for how long a server waits for the response of a busy agent, if the handshake and the earlier responses have
 * taken these times.
 */
function patienceAfter(handshakeMs: number, responsesMs: readonly number[]): number {
  let nowMs = monoMs(handshakeMs);
  const [server, agent] = [new Tunnel('server', monoMs(0)), new Tunnel('agent', monoMs(0))];
  server.sendWelcome({ server: nodeName('s1'), serial: 1, nowMs: wallMs(0) }, nowMs);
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

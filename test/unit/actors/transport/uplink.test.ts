import { expect, it } from 'vitest';
import { limits, Uplink, type UplinkEffect } from '../../../../actors/transport/core/uplink.ts';
import { epoch, monoMs, nodeName, wallMs } from '../../../../src/common/units.ts';
import { outboundLimits } from '../../../../src/outbound/limits.ts';
import { Tunnel } from '../../../../src/outbound/tunnel.ts';
import { commandLevel } from '../../../../src/state/machine/command-levels.ts';
import { memberOf } from '../../../support/cluster/linked-node.ts';

const name = nodeName('web1');
const registration = { name, cluster: 'ours', certificate: '', key: '', usedToken: '', serial: 1, instances: [] };

it('an agent announces its command level, and gives up if the servers have not known it for a long time', () => {
  const uplink = new Uplink({ name, urls: ['http://s1/'], token: null, instance: 'i', chance: () => 0 }, registration);
  uplink.setSelf({ ...memberOf({ name, port: 0 }), epoch: epoch(1) });
  uplink.stored({ monoMs: monoMs(0), wallMs: wallMs(0) }, true);
  const givesUpAt = (atMs: number): boolean => {
    const now = { monoMs: monoMs(atMs), wallMs: wallMs(atMs) };
    const out: UplinkEffect[] = [];
    uplink.tick(now, out);
    uplink.secured(now, 'ours', out);
    uplink.tick(now, out);
    const server = new Tunnel('server', now.monoMs);
    const events = out.flatMap((effect) => (effect.type === 'write' ? server.receive(effect.bytes, now.monoMs) : []));
    expect(events).toMatchObject([{ hello: { commandLevel } }]);
    server.sendRefusal('unknown_agent');
    uplink.received(now, server.takeOutput(now.monoMs)!, out);
    return out.some(({ type }) => type === 'giveUp');
  };
  const times = [0, limits.unknownAgentMs - limits.idleRetryMs, limits.unknownAgentMs];
  expect(times.map(givesUpAt)).toEqual([false, false, true]);
});

it('an agent whose key was revoked only connects again when it has stored a new one', () => {
  const uplink = new Uplink({ name, urls: ['http://s1/'], token: null, instance: 'i', chance: () => 0 }, registration);
  const at = (ms: number) => ({ monoMs: monoMs(ms), wallMs: wallMs(ms) });
  const effectsAt = (ms: number): readonly UplinkEffect[] => {
    const out: UplinkEffect[] = [];
    uplink.tick(at(ms), out);
    return out;
  };
  uplink.setSelf({ ...memberOf({ name, port: 0 }), epoch: epoch(1) });
  uplink.stored(at(0), true);
  effectsAt(0);
  uplink.secured(at(0), 'ours', []);
  const server = new Tunnel('server', monoMs(0));
  server.sendRefusal('key_revoked');
  const refused: UplinkEffect[] = [];
  uplink.received(at(0), server.takeOutput(monoMs(0))!, refused);
  expect(refused).toContainEqual({ type: 'createKey' });
  expect([uplink.nextDeadline(), effectsAt(60_000)]).toEqual([null, []]);
  uplink.keyCreated({ certificate: 'new', key: 'new' });
  expect(effectsAt(60_000)).toMatchObject([{ type: 'store', registration: { key: 'new' } }]);
  uplink.stored(at(60_000), true);
  expect(effectsAt(60_000)).toMatchObject([{ type: 'dial' }]);
});

/** Returns the pauses of an agent with running jobs, each of whose attempts fails in this step after `attemptMs`. */
function pausesAfterFailures(step: 'connect' | 'identity', attemptMs: number): readonly number[] {
  const uplink = new Uplink({ name, urls: ['http://s1/'], token: null, instance: 'i', chance: () => 1 }, registration);
  const at = (ms: number) => ({ monoMs: monoMs(ms), wallMs: wallMs(ms) });
  uplink.setSelf({ ...memberOf({ name, port: 0 }), epoch: epoch(1) });
  uplink.stored(at(0), true);
  uplink.setWork(true);
  return Array.from({ length: 7 }, () => {
    const dialedMs = uplink.nextDeadline() ?? 0;
    uplink.tick(at(dialedMs), []);
    uplink.broken(at(dialedMs + attemptMs), { step, code: 'closed' }, []);
    return (uplink.nextDeadline() ?? 0) - dialedMs - attemptMs;
  });
}

it('an agent whose handshakes keep taking too long leaves time for the others, once its lease is over', () => {
  expect(pausesAfterFailures('identity', 10_000)).toEqual([250, 500, 31_000, 41_000, 51_000, 61_000, 61_000]);
});

it.each([
  ['connect', 10_000],
  ['identity', 10],
] as const)('an agent tries again within a second if the step %s fails after %i ms', (step, attemptMs) => {
  expect(Math.max(...pausesAfterFailures(step, attemptMs))).toBe(limits.busyRetryMs);
});

/** Returns how long an agent waits for its handshake if the server sends a queue notice every four seconds. */
function patienceInQueueMs(hasWork: boolean): number {
  const uplink = new Uplink({ name, urls: ['http://s1/'], token: null, instance: 'i', chance: () => 1 }, registration);
  const at = (ms: number) => ({ monoMs: monoMs(ms), wallMs: wallMs(ms) });
  uplink.setSelf({ ...memberOf({ name, port: 0 }), epoch: epoch(1) });
  uplink.stored(at(0), true);
  uplink.setWork(hasWork);
  uplink.tick(at(0), []);
  uplink.reached(at(0), 'identity', undefined);
  for (let noticeMs = 4_000; noticeMs < (uplink.nextDeadline() ?? 0); noticeMs += 4_000) uplink.queued(at(noticeMs));
  return uplink.nextDeadline() ?? 0;
}

it('an idle agent waits for its handshake while the server sends notices, but not for ever', () => {
  expect(patienceInQueueMs(false)).toBeGreaterThan(outboundLimits.longestQueueMs);
  expect(patienceInQueueMs(false)).toBeLessThan(outboundLimits.longestQueueMs + limits.staleMs);
});

it('an agent with running jobs ignores such notices, because its lease would end', () => {
  expect(patienceInQueueMs(true)).toBe(2 * limits.busyStepMs);
});

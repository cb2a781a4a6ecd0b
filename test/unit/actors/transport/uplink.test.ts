import { expect, it } from 'vitest';
import { limits, Uplink, type UplinkEffect } from '../../../../actors/transport/core/uplink.ts';
import { epoch, monoMs, nodeName, wallMs } from '../../../../src/common/units.ts';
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

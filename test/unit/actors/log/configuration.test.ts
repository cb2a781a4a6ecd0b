import { expect, it } from 'vitest';
import { decodeServers, encodeServers, voterId } from '../../../../src/common/servers.ts';

it('the encoding of a cluster configuration never changes, so that later versions can read it', () => {
  const bytes = new TextEncoder().encode('[1,[["ab","n1",true,6],["cd","",false]]]');
  const servers = [
    { id: voterId('ab'), name: 'n1', votes: true, level: 6 },
    { id: voterId('cd'), name: '', votes: false },
  ];
  expect(encodeServers(servers)).toEqual(bytes);
  expect(decodeServers(bytes)).toEqual(servers);
});

it('the encoding of a cluster configuration may contain additional fields', () => {
  const bytes = new TextEncoder().encode('[1,[["ab","n1",true,7,"more"]],"more"]');
  expect(decodeServers(bytes)).toEqual([{ id: 'ab', name: 'n1', votes: true, level: 7 }]);
});

it('a cluster configuration is rejected if its format is unknown', () => {
  expect(() => decodeServers(new TextEncoder().encode('[2,[]]'))).toThrow(/unknown format/);
  expect(() => decodeServers(new TextEncoder().encode('[1,[["ab"]]]'))).toThrow(/contains no servers/);
});

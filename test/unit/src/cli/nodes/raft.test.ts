import { afterEach, beforeEach, expect, it } from 'vitest';
import { nodeName } from '../../../../../src/common/units.ts';
import { HttpApi } from '../../../../support/api/http-api.ts';

let api: HttpApi;
beforeEach(async () => {
  api = await HttpApi.start();
  const tags = { server: 'true', rpc_addr: '10.0.0.1:6868' };
  api.harness.members = [{ name: nodeName('n1'), address: '10.0.0.1', port: 8946, status: 'alive', tags }];
});
afterEach(() => api.close());

it('carillon raft list-peers shows the servers as reported by the leader', async () => {
  const { exitCode, out } = await api.cli(['raft', 'list-peers']);
  expect(exitCode).toBe(0);
  expect(out).toBe(
    [
      'Node       ID  Address        State     Voter  Behind   Silent',
      'n1         d1  10.0.0.1:6868  leader    true   0        0 ms',
      'n2         d2  (unknown)      follower  true   2        40 ms',
      '(unknown)  d3  (unknown)      learner   false  unknown  unknown',
      '',
    ].join('\n'),
  );
});

it('carillon raft remove-peer accepts a name or an ID, and lists the servers if none matches', async () => {
  expect((await api.cli(['raft', 'remove-peer', '--peer-id', 'n2'])).out).toBe('Peer removed\n');
  expect((await api.cli(['raft', 'remove-peer', '--peer-id', 'd3'])).exitCode).toBe(0);
  expect(api.harness.removed).toEqual(['d2', 'd3']);
  const { exitCode, error } = await api.cli(['raft', 'remove-peer', '--peer-id', 'n9']);
  expect(exitCode).toBe(3);
  expect(error).toContain('id "n9" was not found in the Raft configuration, which contains n1 (d1)');
});

it('carillon nodes drain drains a node, and refuses an unknown one', async () => {
  const { exitCode, out } = await api.cli(['nodes', 'drain', 'n1', '--no-wait']);
  expect([exitCode, out]).toEqual([
    0,
    'n1 accepts no new jobs, and will leave the cluster when its running jobs have ended\n',
  ]);
  const refused = await api.cli(['nodes', 'drain', 'n9']);
  expect(refused.exitCode).toBe(3);
  expect(refused.error).toContain('the node n9 does not exist');
});

it('carillon nodes drain succeeds even if it drains the server that it is connected to', async () => {
  const own = api.harness.services.node.name;
  const alive = { address: '10.0.0.1', port: 8946, status: 'alive', tags: { server: 'true' } } as const;
  api.harness.members = [own, nodeName('n1')].map((name) => ({ name, ...alive }));
  api.intercept = ({ request: { method } }) =>
    method === 'GET' && api.requests.some((request) => request.startsWith('POST'));
  expect(await api.cli(['nodes', 'drain', own])).toMatchObject({
    exitCode: 0,
    out: expect.stringContaining(`${own} has left the cluster. Its process exits when`),
  });
  api.requests.length = 0;
  expect(
    (await api.cli(['nodes', 'drain', 'n1'])).exitCode,
    'the connected server fails, but it is not the drained one',
  ).toBe(4);
});

it('carillon nodes drain and raft remove-peer refuse to remove a server that is needed for a majority', async () => {
  api.harness.isServerNeeded = true;
  const [only] = api.harness.servers.servers;
  if (only === undefined) throw new Error('there are no servers');
  for (const isLast of [false, true]) {
    if (isLast) api.harness.servers = { ...api.harness.servers, servers: [only] };
    for (const args of [
      ['nodes', 'drain', 'n1'],
      ['raft', 'remove-peer', '--peer-id', 'n1'],
    ]) {
      const { exitCode, error } = await api.cli(args);
      expect(exitCode).toBe(3);
      expect(error).toContain(isLast ? 'n1 is the only voting server' : 'the remaining ones would have no majority');
    }
  }
});

import { afterEach, beforeEach, expect, it } from 'vitest';
import { HttpApi } from '../../../../support/api/http-api.ts';

const key = 'AAECAwQFBgcICQoLDA0ODw==';
const id = '0123456789abcdef';

let api: HttpApi;
beforeEach(async () => {
  api = await HttpApi.start();
  api.harness.keys = { nodes: 3, keys: [{ id, nodes: 3, using: 2 }], problems: [] };
});
afterEach(() => api.close());

it('carillon keys list shows keys by their IDs', async () => {
  const { exitCode, out } = await api.cli(['keys', 'list']);
  expect(exitCode).toBe(0);
  expect(out).toBe(`KEY               NODES  USED BY\n${id}      3        2\n`);
  expect(JSON.parse((await api.cli(['keys', 'list', '--json'])).out)).toEqual(api.harness.keys);
});

it('carillon keys sends the key itself only to install it, and its ID otherwise', async () => {
  for (const args of [
    ['install', key],
    ['use', key],
    ['use', id],
    ['remove', id],
    ['remove', id, '--force'],
  ])
    await api.cli(['keys', ...args]);
  const [installed, used, named, removed, forced] = api.harness.keyChanges;
  expect(installed).toEqual({ type: 'install', key: Buffer.from(key, 'base64') });
  expect(used).toEqual({ type: 'use', id: expect.stringMatching(/^[0-9a-f]{16}$/) });
  expect([named, removed, forced]).toEqual([
    { type: 'use', id },
    { type: 'remove', id },
    { type: 'remove', id, force: true },
  ]);
  expect(api.requests.filter((request) => request.includes(key.slice(0, 10)))).toEqual([]);
});

it('an invalid gossip key is refused by both the CLI and the API', async () => {
  const { exitCode, error } = await api.cli(['keys', 'install', 'secret']);
  expect(exitCode).toBe(1);
  expect(error).toContain('Error: this is not a valid key: generate one with `carillon keys generate`\n');
  const answer = api.harness.send('POST', '/v1/keys', { body: 'secret' });
  expect(answer.status).toBe(400);
  expect(api.harness.keyChanges).toEqual([]);
});

it('carillon keys install reports nodes that did not install the key', async () => {
  const problems = [{ node: api.harness.members[0]!.name, reason: 'no answer' }];
  api.harness.keys = { ...api.harness.keys, problems };
  const { exitCode, error } = await api.cli(['keys', 'install', key]);
  expect(exitCode).toBe(3);
  expect(error).toContain(`some nodes did not complete the operation: ${problems[0]!.node}: no answer`);
});

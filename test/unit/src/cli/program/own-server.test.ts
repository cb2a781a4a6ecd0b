import { readFileSync } from 'node:fs';
import path from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { ConnectionFailedError } from '../../../../../src/cli/client/api-client.ts';
import { textOf } from '../../../../support/api/api-harness.ts';
import { HttpApi } from '../../../../support/api/http-api.ts';
import { cli, noTerminal } from '../../../../support/cli/cli.ts';
import { TemporaryFolder } from '../../../../support/temporary-folder.ts';

let api: HttpApi;
beforeEach(async () => {
  api = await HttpApi.start();
});
afterEach(() => api.close());

it.each([
  ['/etc/carillon/carillon.yml', (port: string) => `http-addr: 127.0.0.1:${port}\n`],
  ['/etc/carillon/carillon.yml', (port: string) => `http-addr: ":${port}"\n`],
  ['/etc/dkron/dkron.json', (port: string) => `{"http-addr": "0.0.0.0:${port}"}`],
])('the CLI finds the server by the address in %s', async (file, text) => {
  const { port } = new URL(api.url);
  expect((await cli(['pools', 'list'], { files: { [file]: text(port) } })).exitCode).toBe(0);
  expect(api.requests).toEqual(['GET /v1/pools']);
});

it('carillon login --cluster saves the token for all servers of the cluster, and carillon logout deletes it', async () => {
  const home = new TemporaryFolder();
  const other = await HttpApi.start();
  const servers = [api, other];
  const body = JSON.stringify({ name: 'ann', role: 'viewer' });
  // Both servers create the same token, as if they belonged to the same cluster.
  const [token = ''] = servers.map(
    ({ harness }) => JSON.parse(textOf(harness.send('POST', '/v1/tokens', { body }))).token,
  );
  const clusters = path.join(home.path, '.carillon/clusters.yaml');
  const file = path.join(home.path, '.carillon/logins');
  const run = (command: string, saved: string) => {
    const files = { [clusters]: `eu: [${api.url}, ${other.url}]`, [file]: saved };
    return cli([command, '--cluster', 'eu'], { homeDirectory: home.path, files }, 0, noTerminal, token);
  };
  expect(await run('login', '{"https://us.example/":"other"}')).toMatchObject({ exitCode: 0, error: '' });
  const saved = readFileSync(file, 'utf8');
  const logins = Object.fromEntries(servers.map(({ url }) => [`${url}/`, token]));
  expect(JSON.parse(saved)).toEqual({ 'https://us.example/': 'other', ...logins });
  expect(await run('logout', saved)).toMatchObject({ exitCode: 0, error: '' });
  expect(JSON.parse(readFileSync(file, 'utf8'))).toEqual({ 'https://us.example/': 'other' });
  other.close();
  home.remove();
});

it('the error for a self-signed certificate suggests --ca-file', () => {
  const advice = (code: string): string =>
    new ConnectionFailedError(new URL('https://s1:8080'), Object.assign(new Error('refused'), { code })).message;
  expect(advice('DEPTH_ZERO_SELF_SIGNED_CERT')).toContain('pass its certificate or CA certificate with --ca-file');
  expect(advice('ECONNREFUSED')).not.toContain('--ca-file');
});

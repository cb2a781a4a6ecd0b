import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readFileSync, realpathSync } from 'node:fs';
import { createServer } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { networkInterfaces } from 'node:os';
import path from 'node:path';
import { text } from 'node:stream/consumers';
import { afterEach, describe, expect, it } from 'vitest';
import { environmentNames } from '../../../../src/config/flag-table.ts';
import { storeRole } from '../../../../src/store/data-directory.ts';
import { newAuthority, serverPair } from '../../../support/cluster/certificates.ts';
import { TemporaryFolder } from '../../../support/temporary-folder.ts';

const root = path.resolve(import.meta.dirname, '../../../..');

const hasIpv6 = Object.values(networkInterfaces()).some((all) => all?.some(({ family }) => family === 'IPv6'));

let folder: TemporaryFolder | null = null;
afterEach(() => folder?.remove());

/** Starts process 1 of the container. A test program replaces Carillon. */
function startContainer(program: string) {
  folder = new TemporaryFolder();
  folder.write('dist/bundle/actors/main.js', program);
  folder.write('bin/carillon.cjs', readFileSync(path.join(root, 'bin/carillon.cjs')));
  return spawn('sh', [path.join(root, 'bin/container.sh'), 'one', 'two words'], { cwd: folder.path, stdio: 'pipe' });
}

describe('process 1 of the container', () => {
  it('passes arguments and standard input to the node, and exits with its exit code', async () => {
    const container = startContainer(`
      const input = require('node:fs').readFileSync(0, 'utf8');
      console.log(JSON.stringify([...process.argv.slice(2), input]));
      process.exitCode = 78;
    `);
    container.stdin.end('jobs');
    const [output, [code]] = await Promise.all([text(container.stdout), once(container, 'close')]);
    expect([JSON.parse(output), code]).toEqual([['one', 'two words', 'jobs'], 78]);
  });

  it('starts jobs in a separate directory, unless the volume is older than this rule', () => {
    const image = new TemporaryFolder();
    folder = image;
    const program = 'console.log(process.env.DKRON_JOB_DIR, process.env.HOME)';
    image.write('carillon/dist/bundle/actors/main.js', program);
    image.write('carillon/bin/carillon.cjs', readFileSync(path.join(root, 'bin/carillon.cjs')));
    for (const name of ['jobs', 'carillon/carillon.data']) mkdirSync(path.join(image.path, name));
    const jobs = path.join(realpathSync(image.path), 'jobs');
    const start = (HOME: string): readonly string[] => {
      const options = { cwd: path.join(image.path, 'carillon'), env: { PATH: process.env.PATH, HOME } };
      const { stdout, stderr } = spawnSync('sh', [path.join(root, 'bin/container.sh'), 'agent'], options);
      return [String(stdout), String(stderr)];
    };
    expect(start('/')).toEqual([`${jobs} ${jobs}\n`, '']);
    image.write('carillon/carillon.data/oldest-release', '0.9.0');
    expect(start('/home/node')).toEqual([`${jobs} /home/node\n`, '']);
    image.delete('carillon/carillon.data/has-job-dir');
    expect(start('/home/node')).toEqual(['undefined /home/node\n', '']);
  });

  it('forwards signals to the node, and waits for the node to end', async () => {
    const container = startContainer(`
      process.on('SIGUSR1', () => console.log('metrics'));
      process.on('SIGTERM', () => setTimeout(() => process.exit(3), 50));
      setInterval(() => undefined, 1_000);
      console.log('ready');
    `);
    await once(container.stdout, 'data');
    container.kill('SIGUSR1');
    expect(String((await once(container.stdout, 'data'))[0])).toBe('metrics\n');
    container.kill('SIGTERM');
    expect(await once(container, 'close')).toEqual([3, null]);
  });
});

describe('the container image', () => {
  const dockerfile = readFileSync(path.join(root, 'Dockerfile'), 'utf8');

  it('only copies files that .dockerignore includes', () => {
    const included = readFileSync(path.join(root, '.dockerignore'), 'utf8').split('\n');
    // `COPY --from` copies files from another stage instead of the repository.
    const copies = [...dockerfile.matchAll(/^COPY (?!--from)(.+) \S+$/gm)];
    const copied = copies.flatMap(([, sources = '']) => sources.split(' '));
    expect(copied).toContain('bin/container.sh');
    expect(copied.filter((source) => !included.includes(`!${source}`))).toEqual([]);
  });

  it("sets no variable that overrides a user's settings", () => {
    const variables = [...dockerfile.matchAll(/\b((?:CARILLON|DKRON)_\w+)=/g)].map((match) => match[1]);
    // The default address can't be reached from outside the container, so the image sets another one. Users can
    // override it with either of the two variables, because this is the one with the lower precedence.
    expect(variables).toEqual([environmentNames('http-addr').at(-1)]);
  });

  it("checks a server's health at the address that its variables configure, and accepts an agent", async () => {
    const asked: (string | undefined)[] = [];
    const server = createServer(({ url }, answer) => {
      asked.push(url);
      answer.writeHead(url === '/health' ? 200 : 503).end();
    }).listen(0);
    await once(server, 'listening');
    const { port } = server.address() as AddressInfo;
    const exitCodeWith = async (variables: NodeJS.ProcessEnv, ...args: string[]): Promise<unknown> => {
      const options = { env: { PATH: process.env.PATH, ...variables }, cwd: folder?.path };
      return (await once(spawn(path.join(root, 'bin/container-health.sh'), args, options), 'exit'))[0];
    };
    const nowhere = '127.0.0.1:1';
    folder = new TemporaryFolder();
    const data = path.join(folder.path, 'carillon.data');
    mkdirSync(data);
    storeRole(data, 'agent');
    expect(await exitCodeWith({ DKRON_HTTP_ADDR: nowhere })).toBe(0);
    storeRole(data, 'server');
    expect(await exitCodeWith({ CARILLON_HTTP_ADDR: `:${port}`, DKRON_HTTP_ADDR: nowhere })).toBe(0);
    expect(await exitCodeWith({ DKRON_HTTP_ADDR: `${hasIpv6 ? '[::]' : '0.0.0.0'}:${port}` })).toBe(0);
    expect(await exitCodeWith({ CARILLON_HTTP_ADDR: nowhere, DKRON_HTTP_ADDR: `:${port}` })).toBe(1);
    expect(asked).toEqual(['/health', '/health']);
    expect(await exitCodeWith({ DKRON_HTTP_ADDR: `:${port}` }, '/health/ready')).toBe(1);
    // Without TLS, the check must not start Node.js or any other program.
    expect(await exitCodeWith({ DKRON_HTTP_ADDR: `:${port}`, PATH: data })).toBe(0);
    server.close();

    const { certificate: cert, key } = serverPair(newAuthority(), 'n0');
    const https = createTlsServer({ cert, key }, (_, answer) => void answer.end()).listen(0);
    await once(https, 'listening');
    const address = `:${(https.address() as AddressInfo).port}`;
    expect(await exitCodeWith({ DKRON_HTTP_ADDR: address, CARILLON_CERT_FILE: '/tls.pem' })).toBe(0);
    expect(await exitCodeWith({ DKRON_HTTP_ADDR: address })).toBe(1);
    https.close();
  });
});

import { type ChildProcess, execFileSync, spawn, spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, mkdirSync, readFileSync, symlinkSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import path from 'node:path';
import { isInstalled } from '../processes/programs.ts';
import { TemporaryFolder } from '../temporary-folder.ts';
import { waitUntil } from '../wait-until.ts';

/** The name that `podman import` gives to the image, so that it doesn't have to be pulled. */
export const image = 'docker.io/library/busybox:latest';
export const registryLogin = { user: 'ann', password: 'f0und3r' };

/** Podman's API, on a socket in a temporary folder. It has an image with Debian's static busybox. */
export class Podman {
  readonly socket: string;
  /**
   * The address of a registry on loopback, which requires `registryLogin`. It contains the image as `HOST/busybox:1`.
   */
  readonly registry: string;
  readonly #folder: TemporaryFolder;
  readonly #stopRegistry: () => void;
  #service: ChildProcess | null = null;

  private constructor(folder: TemporaryFolder, registry: Registry) {
    this.#folder = folder;
    this.socket = path.join(folder.path, 'podman.sock');
    this.registry = registry.host;
    this.#stopRegistry = registry.stop;
  }

  /** Returns a string with the reason if containers can't run on this machine. */
  static async start(): Promise<Podman | string> {
    if (process.platform !== 'linux' || process.getuid?.() !== 0) return 'needs root on Linux';
    if (!podmanPrograms.every(isInstalled)) return 'needs podman and busybox';
    const folder = new TemporaryFolder();
    const layer = writeImage(folder);
    const registry = await startRegistry(layer);
    folder.write('containers.conf', containersConf);
    folder.write('registries.conf', `[[registry]]\nlocation = "${registry.host}"\ninsecure = true\n`);
    const podman = new Podman(folder, registry);
    const why = podman.#try(['import', 'image.tar', image]) || podman.#try(['run', '--rm', image, '/bin/true']);
    if (why === '') await podman.startService();
    else await podman.dispose();
    return why === '' ? podman : `podman: ${why}`;
  }

  async startService(): Promise<void> {
    const service = this.#spawn(['system', 'service', '--time=0', `unix://${this.socket}`]);
    this.#service = service;
    await waitUntil(() => existsSync(this.socket), { what: 'podman is ready' });
  }

  /** Kills the API service. Containers continue to run. */
  async killService(): Promise<void> {
    const service = this.#service;
    this.#service = null;
    if (service === null) return;
    const ended = once(service, 'exit');
    service.kill('SIGKILL');
    await ended;
    // The killed service has left its socket. The next one creates a new socket.
    this.#folder.delete('podman.sock');
  }

  /** Runs a command of podman, and returns what it prints. */
  run(...args: readonly string[]): string {
    return execFileSync('podman', [...this.#flags, ...args], {
      ...this.#options,
      encoding: 'utf8',
      stdio: 'pipe',
    }).trim();
  }

  /** A script that can stand in for the command `docker`, and only knows the containers of this Podman. */
  get dockerScript(): string {
    const variables = Object.entries(this.#options.env).map(([name, value]) => `${name}=${value}`);
    const words = ['env', ...variables, 'podman', ...this.#flags];
    return `#!/bin/sh\nexec ${words.map((word) => `'${word}'`).join(' ')} "$@"\n`;
  }

  /** Names of all containers, running or not. */
  containers(): readonly string[] {
    const names = this.run('ps', '--all', '--format', '{{.Names}}');
    return names === '' ? [] : names.split('\n');
  }

  async dispose(): Promise<void> {
    this.#try(['rm', '--all', '--force', '--time', '0']);
    await this.killService();
    this.#try(['rmi', '--all', '--force']);
    this.#stopRegistry();
    this.#folder.remove();
  }

  get #flags(): readonly string[] {
    const folder = this.#folder.path;
    return [
      '--root',
      `${folder}/storage`,
      '--runroot',
      `${folder}/run`,
      '--tmpdir',
      `${folder}/tmp`,
      '--storage-driver',
      'vfs',
    ];
  }

  get #options() {
    const { path: cwd } = this.#folder;
    const files = { CONTAINERS_CONF: `${cwd}/containers.conf`, CONTAINERS_REGISTRIES_CONF: `${cwd}/registries.conf` };
    return { cwd, env: { PATH: process.env.PATH, HOME: cwd, ...files } };
  }

  #spawn(args: readonly string[]): ChildProcess {
    return spawn('podman', [...this.#flags, ...args], { ...this.#options, stdio: 'ignore' });
  }

  /** Runs a command of podman. Returns the error, or an empty string if the command succeeded. */
  #try(args: readonly string[]): string {
    const { status, stderr } = spawnSync('podman', [...this.#flags, ...args], { ...this.#options, encoding: 'utf8' });
    return status === 0 ? '' : stderr.trim() || `status ${status}`;
  }
}

/** The image consists of this machine's busybox, so it must be linked statically. */
const busybox = '/bin/busybox';
export const podmanPrograms = ['podman', busybox];

/**
 * Containers use the host's network, so that the network of the machine isn't changed. Hard limits are not raised,
 * because on some machines not even root may do that. `runc` also works if both versions of cgroups are mounted.
 */
const containersConf = `[containers]
netns = "host"
default_ulimits = ["nofile=1024:1024", "nproc=1024:1024"]
[engine]
events_logger = "file"
${isInstalled('runc') ? 'runtime = "runc"' : ''}
`;

function writeImage(folder: TemporaryFolder): Buffer {
  const root = path.join(folder.path, 'image');
  mkdirSync(path.join(root, 'bin'), { recursive: true });
  mkdirSync(path.join(root, 'tmp'));
  folder.write('image/bin/busybox', readFileSync(busybox));
  const names = execFileSync(busybox, ['--list'], { encoding: 'utf8' }).trim().split('\n');
  for (const name of names) if (name !== 'busybox') symlinkSync('busybox', path.join(root, 'bin', name));
  const tar = path.join(folder.path, 'image.tar');
  execFileSync('sh', ['-c', `chmod 755 bin/busybox && tar --owner=0 --group=0 -cf ${tar} .`], { cwd: root });
  return readFileSync(tar);
}

interface Registry {
  readonly host: string;
  readonly stop: () => void;
}

/** Serves one image according to the OCI distribution specification. */
async function startRegistry(layer: Buffer): Promise<Registry> {
  const digestOf = (bytes: Buffer): string => `sha256:${createHash('sha256').update(bytes).digest('hex')}`;
  const config = Buffer.from(
    JSON.stringify({
      architecture: { x64: 'amd64' }[process.arch as string] ?? process.arch,
      os: 'linux',
      config: {},
      rootfs: { type: 'layers', diff_ids: [digestOf(layer)] },
    }),
  );
  const partOf = (bytes: Buffer, type: string) => ({
    mediaType: `application/vnd.oci.image.${type}`,
    size: bytes.length,
    digest: digestOf(bytes),
  });
  const manifestType = 'application/vnd.oci.image.manifest.v1+json';
  const manifest = Buffer.from(
    JSON.stringify({
      schemaVersion: 2,
      mediaType: manifestType,
      config: partOf(config, 'config.v1+json'),
      layers: [partOf(layer, 'layer.v1.tar')],
    }),
  );
  const blobs = new Map([config, layer].map((bytes) => [`/v2/busybox/blobs/${digestOf(bytes)}`, bytes]));
  const manifests = ['1', digestOf(manifest)].map((name) => `/v2/busybox/manifests/${name}`);
  const { user, password } = registryLogin;
  const authorization = `Basic ${Buffer.from(`${user}:${password}`).toString('base64')}`;
  const server = createServer((request, response) => {
    const { url = '' } = request;
    if (request.headers.authorization !== authorization) {
      response.writeHead(401, { 'WWW-Authenticate': 'Basic realm="bells"' }).end();
    } else if (manifests.includes(url)) {
      response.writeHead(200, { 'Content-Type': manifestType, 'Content-Length': manifest.length }).end(manifest);
    } else if (url === '/v2/') response.end('{}');
    else {
      const blob = blobs.get(url);
      response.writeHead(blob === undefined ? 404 : 200).end(blob);
    }
  });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  return { host: `127.0.0.1:${(server.address() as AddressInfo).port}`, stop: () => void server.close() };
}

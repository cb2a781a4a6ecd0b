import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { chownSync, existsSync, mkdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { expect, it } from 'vitest';
import { type HttpAnswer, type HttpRequest, send } from '../support/api/http-client.ts';
import { fewThreads } from '../support/processes/node-process.ts';
import { needs } from '../support/processes/programs.ts';
import { type Container, containerOf, filled } from '../support/services/helm-chart.ts';
import { waitUntil } from '../support/wait-until.ts';
import { DkronClient } from './support/dkron-client.ts';
import { PrivateNetwork } from './support/fleet/private-network.ts';

const root = path.resolve(import.meta.dirname, '../..');
/** The ID of the user `node` in the image. */
const userId = 1_000;
const secret: Readonly<Record<string, string>> = { encrypt: 'AAECAwQFBgcICQoLDA0ODw==' };
const manifests = readFileSync(path.join(root, 'src/packaging/kubernetes/carillon.yaml'), 'utf8');

const servers = ['carillon-server-0', 'carillon-server-1', 'carillon-server-2'];

/** Copies the files that the Dockerfile puts into the image, without development dependencies. */
function fillImage(folder: string): void {
  const options = { cwd: root, encoding: 'utf8' } as const;
  const packages = execFileSync('npm', ['ls', '--all', '--omit=dev', '--parseable'], options)
    .trim()
    .split('\n')
    .slice(1);
  const files = [
    'package.json',
    'dist',
    'bin/container.sh',
    'bin/carillon.cjs',
    ...packages.map((one) => path.relative(root, one)),
  ];
  mkdirSync(path.join(folder, 'carillon'), { recursive: true });
  execFileSync('cp', ['--archive', '--parents', ...files, path.join(folder, 'carillon')], options);
  execFileSync('ln', ['-s', '/data', path.join(folder, 'carillon/carillon.data')]);
  execFileSync('install', ['-d', '-m', '1777', path.join(folder, 'jobs')]);
}

/** Simulates pods with processes. Each has the root folder of the image and its own network address. */
class Pods {
  log = '';
  readonly #network: PrivateNetwork;
  readonly #image: string;
  readonly #pods = new Map<string, { readonly process: ChildProcess; readonly place: string }>();

  constructor(network: PrivateNetwork) {
    this.#network = network;
    this.#image = path.join(network.folder, 'image');
    fillImage(this.#image);
  }

  /** Starts a pod. `place` selects its address in the private network. */
  start(name: string, container: Container, place = name): void {
    const network = this.#network;
    network.writeHosts(place, { 'carillon-servers': servers.map((server) => this.#pods.get(server)?.place ?? server) });
    const fields = { 'metadata.name': name, 'spec.nodeName': name, 'status.podIP': network.addressOf(place) };
    const { args, variables } = filled(container, fields, secret);
    const data = path.join(network.folder, name);
    // A new ext4 disk contains this folder.
    mkdirSync(path.join(data, 'lost+found'), { recursive: true });
    chownSync(data, userId, userId);
    const script = path.join(import.meta.dirname, 'support/image-root.sh');
    const [starter = '', ...before] = [...(network.place(place).startedBy ?? []), 'unshare', '--mount', 'sh', script];
    const child = spawn(starter, [...before, this.#image, data, ...args, fewThreads], {
      env: { PATH: process.env.PATH, DKRON_HTTP_ADDR: ':8080', ...variables },
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    for (const stream of [child.stdout, child.stderr]) {
      stream.on('data', (printed) => {
        this.log = (this.log + printed).slice(-100_000);
      });
    }
    this.#pods.set(name, { process: child, place });
  }

  /** Stops a pod with SIGTERM, as Kubernetes does. Returns its exit code. */
  async stop(name: string): Promise<number | null> {
    const child = this.#pods.get(name)?.process;
    if (child === undefined) throw new Error(`there is no pod ${name}`);
    const ended = once(child, 'exit');
    child.kill('SIGTERM');
    return (await ended)[0];
  }

  /** Sends a request to a pod, with the admin token if the pod has already created it. */
  request(name: string, { headers, ...request }: HttpRequest): Promise<HttpAnswer> {
    const file = path.join(this.#network.folder, name, 'admin-token');
    const token = existsSync(file) ? readFileSync(file, 'utf8').trim() : '';
    const host = this.#network.addressOf(this.#pods.get(name)?.place ?? name);
    return send(8_080, { ...request, headers: { ...headers, authorization: `Bearer ${token}` } }, { host });
  }

  /** Waits until the readiness probe of a pod succeeds and its admin token is accepted. */
  untilReady(name: string): Promise<boolean> {
    const isReady = async (): Promise<boolean> =>
      (await this.request(name, { method: 'GET', path: '/health/ready' })).status === 200 &&
      (await this.request(name, { method: 'GET', path: '/v1/jobs' })).status === 200;
    const options = { what: `${name} is ready`, deadlineMs: 100_000, seen: () => this.log };
    return waitUntil(() => isReady().catch(() => false), options);
  }
}

/** Set by `npm run campaign kubernetes`. Otherwise the test is skipped, because it takes half a minute. */
const isAsked = process.env.KUBERNETES === '1';

it.runIf(isAsked)(
  "the Kubernetes manifests start a cluster that keeps running while its leader's pod is replaced",
  { ...needs('ip'), timeout: 300_000 },
  async ({ skip }) => {
    const network = await PrivateNetwork.make([...servers, 'machine1', 'new']);
    if (typeof network === 'string') return skip(network);
    try {
      const pods = new Pods(network);
      for (const name of servers) pods.start(name, containerOf(manifests, 'StatefulSet'));
      pods.start('machine1', containerOf(manifests, 'DaemonSet'));
      await Promise.all(servers.map((name) => pods.untilReady(name)));
      const leaderOf = async (name: string): Promise<string> => {
        const { text } = await pods.request(name, { method: 'GET', path: '/v1/leader' });
        return /"name":"([^"]+)/i.exec(text)?.[1] ?? '';
      };
      const old = await leaderOf('carillon-server-0');
      const other = servers.find((name) => name !== old) ?? '';
      const dkron = new DkronClient({ request: (request) => pods.request(other, request) });
      const job = { name: 'job', schedule: '@every 1s', executor_config: { command: 'hostname' } };
      await dkron.create({ ...job, tags: { kind: 'worker' } });
      const runs = async (): Promise<number> => (await dkron.job('job')).success_count;
      const untilRunsAfter = (count: number): Promise<boolean> =>
        waitUntil(async () => (await runs()) > count, { what: 'the agent runs the job', seen: () => pods.log });
      await untilRunsAfter(0);

      expect(await pods.stop(old)).toBe(0);
      // The new pod gets another address.
      pods.start(old, containerOf(manifests, 'StatefulSet'), 'new');
      await untilRunsAfter(await runs());
      await pods.untilReady(old);
      expect(servers).toContain(await leaderOf(old));
      expect(await leaderOf(old)).not.toBe(old);
      expect((await dkron.job('job')).error_count).toBe(0);
    } finally {
      await network.release();
    }
  },
);

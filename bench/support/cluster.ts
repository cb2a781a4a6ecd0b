import { spawn } from 'node:child_process';
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { request } from 'undici';
import type { Scope } from '../frame/scope.ts';
import { call } from './http.ts';
import { carillon, choosePorts, NodeProcess, type NodeProgram, type Ports } from './node-process.ts';

const within = 120_000;
const pollMs = 100;
/** Maximum number of nodes that start concurrently. More would only slow each other down. */
const startedAtOnce = 4;

/** A cluster of real nodes on this machine, which end with the scope. */
export class Cluster {
  readonly #scope: Scope;
  readonly #program: NodeProgram;
  readonly #directory: string;
  readonly #joinFlags: readonly string[];
  readonly #serverFlags: readonly string[];
  #servers: readonly NodeProcess[];
  #agents: readonly NodeProcess[] = [];

  private constructor(scope: Scope, program: NodeProgram, places: readonly Ports[], moreFlags: readonly string[]) {
    this.#scope = scope;
    this.#program = program;
    this.#directory = scope.makeDirectory();
    const addresses = places.map(({ gossip }) => `127.0.0.1:${gossip}`);
    this.#joinFlags = [`--retry-join=${addresses.join()}`, '--retry-interval=500ms'];
    // A single server with a join flag would wait for other nodes.
    const joinFlags = places.length > 1 ? this.#joinFlags : [];
    this.#serverFlags = ['--server', `--bootstrap-expect=${places.length}`, ...joinFlags, ...moreFlags];
    this.#servers = places.map((ports, at) => this.#node(`s${at + 1}`, ports, this.#serverFlags));
  }

  /** Starts servers that form a cluster. Resolves when all of them are ready. */
  static async start(
    scope: Scope,
    servers: number,
    program = carillon,
    moreFlags: readonly string[] = [],
  ): Promise<Cluster> {
    const cluster = new Cluster(scope, program, await choosePorts(servers), moreFlags);
    // Servers of Dkron that start at the same time may never form a cluster.
    for (const server of cluster.servers) {
      server.spawn();
      await server.untilAnswers('/v1/');
    }
    await Promise.all(cluster.servers.map((server) => server.untilServes()));
    return cluster;
  }

  get servers(): readonly NodeProcess[] {
    return this.#servers;
  }

  get agents(): readonly NodeProcess[] {
    return this.#agents;
  }

  /** The space that the files of all nodes occupy. */
  get diskBytes(): number {
    const paths = readdirSync(this.#directory, { recursive: true, encoding: 'utf8' });
    const blocks = paths.map((path) => statSync(join(this.#directory, path), { throwIfNoEntry: false })?.blocks ?? 0);
    return 512 * blocks.reduce((sum, count) => sum + count, 0);
  }

  get pids(): readonly number[] {
    return [...this.servers, ...this.#agents].map(({ pid }) => pid);
  }

  /** Starts agents until the cluster has this number of nodes. Resolves when a server knows all of them. */
  async growTo(nodes: number, moreFlags: readonly string[] = []): Promise<void> {
    const places = await choosePorts(Math.max(0, nodes - this.pids.length));
    for (let first = 0; first < places.length; first += startedAtOnce) {
      const started = places
        .slice(first, first + startedAtOnce)
        .map((ports, at) => this.#node(`a${this.#agents.length + at + 1}`, ports, [...this.#joinFlags, ...moreFlags]));
      for (const agent of started) agent.spawn();
      this.#agents = [...this.#agents, ...started];
      await until('all nodes are members', async () => (await this.#aliveMembers()) === this.pids.length);
    }
  }

  /** Starts a further server. Returns before it is ready. */
  async addServer(): Promise<NodeProcess> {
    const [ports] = await choosePorts(1);
    if (ports === undefined) throw new Error('no ports were chosen');
    const server = this.#node(`s${this.#servers.length + 1}`, ports, this.#serverFlags);
    server.spawn();
    this.#servers = [...this.#servers, server];
    return server;
  }

  async removeLastServer(): Promise<void> {
    const server = this.#servers.at(-1);
    if (server === undefined) return;
    this.#servers = this.#servers.slice(0, -1);
    await call(server, '/v1/leave', {});
    await until('the server has left', async () => !server.isRunning);
  }

  /** Returns the leader as soon as there is one. `notAsked`: a node that is down, and gets no request. */
  async leader(notAsked: NodeProcess | null = null): Promise<NodeProcess> {
    let leader: NodeProcess | undefined;
    await until('there is a leader', async () => {
      for (const server of this.servers) {
        if (server !== notAsked && (await read(`${server.url}/v1/isleader`)) !== null) leader = server;
      }
      return leader !== undefined;
    });
    if (leader === undefined) throw new Error('there is no leader');
    return leader;
  }

  async stop(): Promise<void> {
    await Promise.all([...this.servers, ...this.#agents].map((node) => node.kill()));
  }

  #node(name: string, ports: Ports, flags: readonly string[]): NodeProcess {
    return new NodeProcess(this.#scope, this.#program, {
      name,
      ports,
      dataDirectory: join(this.#directory, name),
      flags,
    });
  }

  async #aliveMembers(): Promise<number> {
    const text = await read(`${this.servers[0]?.url}/v1/members`);
    const members: readonly { readonly statusText: string }[] = JSON.parse(text ?? '[]');
    return members.filter(({ statusText }) => statusText === 'alive').length;
  }
}

/** Starts an etcd cluster of three members. Returns the flags for servers that store their log there. */
export async function startEtcd(scope: Scope): Promise<readonly string[]> {
  const directory = scope.makeDirectory();
  const members = (await choosePorts(3)).map(({ http, gossip }, at) => ({
    name: `m${at + 1}`,
    clients: `http://127.0.0.1:${http}`,
    peers: `http://127.0.0.1:${gossip}`,
  }));
  const cluster = members.map(({ name, peers }) => `${name}=${peers}`).join();
  for (const { name, clients, peers } of members) {
    const places = ['--name', name, '--data-dir', join(directory, name), '--initial-cluster', cluster];
    const listen = ['--listen-client-urls', clients, '--listen-peer-urls', peers];
    const advertise = ['--advertise-client-urls', clients, '--initial-advertise-peer-urls', peers];
    scope.ownProcess(spawn('etcd', [...places, ...listen, ...advertise], { stdio: 'ignore' }));
  }
  await until('etcd is ready', async () => (await read(`${members[0]?.clients}/health`)) !== null);
  return ['--log=etcd', `--etcd-endpoints=${members.map(({ clients }) => clients).join()}`];
}

export async function until(what: string, isSo: () => Promise<boolean>): Promise<void> {
  const deadline = performance.now() + within;
  while (!(await isSo())) {
    if (performance.now() > deadline) throw new Error(`timeout after ${within / 1_000} s: ${what}`);
    await pause(pollMs);
  }
}

/** Returns null if the node doesn't respond, or returns an error. */
async function read(url: string): Promise<string | null> {
  try {
    const { statusCode, body } = await request(url, { headersTimeout: 5_000 });
    const text = await body.text();
    return statusCode === 200 ? text : null;
  } catch {
    return null;
  }
}

import { mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { expect, vi } from 'vitest';
import { Observer } from '../../../support/observer/observer.ts';
import { type ClusterOptions, type NodeOptions, NodeProcess } from '../../../support/processes/node-process.ts';
import { waitUntil } from '../../../support/wait-until.ts';
import { SmallDisk } from '../small-disk.ts';
import type { Hit } from './judge.ts';
import { leaderOf } from './leader.ts';
import { PrivateNetwork } from './private-network.ts';

/** This is long because eight nodes may start at the same time, on a busy machine with two cores. */
const servesWithinMs = 240_000;

const agentFlags = ['--retry-interval=500ms', '--profile=local'];

export interface FleetOptions extends Pick<ClusterOptions, 'servers' | 'agents' | 'flags'> {
  /** Size of a separate disk for each node. If it isn't set, all nodes use the machine's disk. */
  readonly diskBytes?: number;
}

/** Nodes in a private network, and the faults that were injected into them. */
export class Fleet {
  readonly network: PrivateNetwork;
  readonly observer: Observer;
  readonly nodes: NodeProcess[] = [];
  readonly disks = new Map<string, SmallDisk>();
  readonly hits: Hit[] = [];
  readonly #diskBytes: number | undefined;

  private constructor(network: PrivateNetwork, diskBytes: number | undefined) {
    this.network = network;
    this.#diskBytes = diskBytes;
    const folder = path.join(network.folder, 'observer');
    mkdirSync(folder);
    this.observer = new Observer(folder);
  }

  /**
   * Creates a private network for nodes with these names, but doesn't start any. Returns the reason if this process
   * can't create networks.
   */
  static async prepare(names: readonly string[], diskBytes?: number): Promise<Fleet | string> {
    const network = await PrivateNetwork.make(names);
    if (typeof network === 'string') return network;
    // Temporary files in this folder are deleted together with the network, even if this process is killed.
    vi.stubEnv('TMPDIR', network.folder);
    return new Fleet(network, diskBytes);
  }

  /** Starts a cluster in a private network. Returns the reason if this process can't create networks. */
  static async start({ servers, agents = 0, flags = [], diskBytes }: FleetOptions): Promise<Fleet | string> {
    const names = [
      ...Array.from({ length: servers }, (_, at) => `s${at + 1}`),
      ...Array.from({ length: agents }, (_, at) => `a${at + 1}`),
    ];
    const fleet = await Fleet.prepare(names, diskBytes);
    if (typeof fleet === 'string') return fleet;
    try {
      const places = new Map<string, NodeOptions>();
      for (const name of names.slice(0, servers)) places.set(name, await fleet.#place(name));
      const ownOptions = (name: string): NodeOptions => places.get(name) ?? {};
      fleet.nodes.push(...(await NodeProcess.startCluster({ servers, flags, ownOptions, servesWithinMs })));
      const join = `--retry-join=${fleet.servers.map(({ gossipAddress }) => gossipAddress).join()}`;
      // Start one at a time. Starting them in parallel wouldn't be faster, because they'd compete for the processor.
      for (const name of names.slice(servers)) await fleet.add({ name, isAgent: true, flags: [join, ...agentFlags] });
      return fleet;
    } catch (error) {
      await fleet.dispose();
      throw error;
    }
  }

  /** Starts another node. Its name must be one of those for which the network was created. */
  async add(options: NodeOptions & { readonly name: string }): Promise<NodeProcess> {
    const { flags = [], ...place } = await this.#place(options.name);
    const all = { servesWithinMs, ...place, ...options, flags: [...flags, ...(options.flags ?? [])] };
    const node = await NodeProcess.start(all);
    this.nodes.push(node);
    return node;
  }

  async #place(name: string): Promise<NodeOptions> {
    // The nodes don't need encryption, because only this machine can reach them.
    const flags = ['--insecure-open'];
    const place = this.network.place(name);
    if (this.#diskBytes === undefined) return { ...place, flags };
    const disk = await SmallDisk.mount(this.#diskBytes);
    if (typeof disk === 'string') throw new Error(disk);
    this.disks.set(name, disk);
    return { ...place, flags: [...flags, `--data-dir=${path.join(disk.directory, 'data')}`] };
  }

  get servers(): readonly NodeProcess[] {
    return this.nodes.filter(({ isAgent }) => !isAgent);
  }

  others(than: NodeProcess): readonly NodeProcess[] {
    return this.nodes.filter((node) => node !== than);
  }

  leader(among = this.nodes): Promise<NodeProcess> {
    return leaderOf(among);
  }

  /** Injects a fault into a node, and records when the fault began and ended. */
  async hit(node: NodeProcess, how: () => Promise<void>): Promise<void> {
    const hit: Hit = { node: node.name, fromMs: Date.now(), toMs: Number.POSITIVE_INFINITY };
    this.hits.push(hit);
    try {
      await how();
    } finally {
      hit.toMs = Date.now();
    }
  }

  /** Waits until all servers have the same leader, and see all nodes as alive. */
  async expectHealed(): Promise<void> {
    let seen = '';
    const ask = async (node: NodeProcess, target: string): Promise<string> =>
      (await node.request({ method: 'GET', path: target }, { timeoutMs: 5_000 })).text;
    const alive = this.nodes.map(({ name }) => `${name} alive`).sort();
    const isHealed = async (): Promise<boolean> => {
      const views = await Promise.all(
        this.servers.map(async (node) => {
          const members: readonly { Name: string; statusText: string }[] = JSON.parse(await ask(node, '/v1/members'));
          const leader = await ask(node, '/v1/leader');
          return JSON.stringify([members.map(({ Name, statusText }) => `${Name} ${statusText}`).sort(), leader]);
        }),
      ).catch((error: unknown) => [String(error)]);
      seen = views.join('\n');
      return new Set(views).size === 1 && seen.startsWith(JSON.stringify([alive]).slice(0, -1));
    };
    await waitUntil(isHealed, {
      what: 'all servers have the same leader, and see all nodes as alive',
      deadlineMs: 90_000,
      intervalMs: 500,
      seen: () => seen,
    });
  }

  /** Waits until all servers are voters. */
  async expectVoters(): Promise<void> {
    const allVote = async (): Promise<boolean> => {
      const { text } = await (await this.leader()).request({ method: 'GET', path: '/v1/servers' });
      const { servers }: { servers: readonly { voter: boolean }[] } = JSON.parse(text);
      return servers.filter(({ voter }) => voter).length === this.servers.length;
    };
    await waitUntil(allVote, { what: 'all servers are voters', deadlineMs: 120_000, intervalMs: 500 });
  }

  /** Checks that all servers have the same jobs, counters and attempts. No jobs may be running. */
  async expectEqual(): Promise<void> {
    const told = await Promise.all(
      this.servers.map(async (node) => {
        const get = (target: string) => node.request({ method: 'GET', path: target });
        const jobs = await get('/v1/jobs?consistent&_sort=name');
        const attempts = await get('/v1/executions?_start=0&_end=10000&consistent');
        expect([jobs.status, attempts.status]).toEqual([200, 200]);
        return [jobs.text, attempts.text];
      }),
    );
    for (const one of told) expect(one).toEqual(told[0]);
  }

  async dispose(): Promise<void> {
    this.observer.close();
    const logs = process.env.FAULTS_LOGS;
    if (logs !== undefined) mkdirSync(logs, { recursive: true });
    if (logs !== undefined) for (const { name, log } of this.nodes) writeFileSync(path.join(logs, `${name}.log`), log);
    await Promise.all(this.nodes.map((node) => node.dispose()));
    vi.unstubAllEnvs();
    await this.network.release();
  }
}

import { cpSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { Observer } from '../../../support/observer/observer.ts';
import { fewThreads, type NodeOptions, NodeProcess } from '../../../support/processes/node-process.ts';
import { waitUntil } from '../../../support/wait-until.ts';
import { type Ended, run } from '../cli-process.ts';
import { DiskImage } from '../disk-image.ts';
import { leaderOf } from '../fleet/leader.ts';
import { PrivateNetwork } from '../fleet/private-network.ts';
import { idleNodes, type WayOut, waysOutIn } from './judge.ts';

const ports = { http: 8080, bind: 8946, rpc: 6868 };
const diskBytes = 256 << 20;
/** This is long because thirteen nodes may have to share two cores. */
const servesWithinMs = 60_000;
const electedWithinMs = 30_000;
const agentsRunWithinMs = 10_000;
const loggedWithinMs = 20_000;
/** Maximum number of repair commands after a disaster. Several servers may need one, and then the cluster, too. */
const maxRepairs = 4;

/** Name of a job that runs on each agent every second. */
const probe = 'probe';
const serverNames = ['s1', 's2', 's3'];

/** The program of the release to start. By default, it is the current one. */
export type Release = Pick<NodeOptions, 'program'>;

export interface Server {
  readonly disk: DiskImage;
  readonly node: NodeProcess;
}

/** How a cluster has recovered from a disaster. */
export interface Recovery {
  /** Time from the election of a leader until all agents had run the job, in ms. */
  readonly runsAfterMs: number;
  /** The commands that nodes advised in their logs, and that were then run. */
  readonly waysOut: readonly string[];
}

/** Three servers, each with its own disk, and some agents, in a private network. */
export class StrickenCluster {
  readonly network: PrivateNetwork;
  readonly observer: Observer;
  readonly servers = new Map<string, Server>();
  readonly agents: NodeProcess[] = [];
  readonly #others: NodeProcess[] = [];
  /** For each node, the length of its log before the disaster. */
  readonly #logLengths = new Map<NodeProcess, number>();

  private constructor(network: PrivateNetwork) {
    this.network = network;
    const folder = path.join(network.folder, 'observer');
    mkdirSync(folder);
    this.observer = new Observer(folder);
  }

  /** Returns the reason if this process can't create networks or disks. */
  static async start(agents: number): Promise<StrickenCluster | string> {
    const agentNames = Array.from({ length: agents }, (_, at) => `a${at + 1}`);
    const network = await PrivateNetwork.make([...serverNames, ...agentNames, 'x1']);
    if (typeof network === 'string') return network;
    // Temporary files in this folder are deleted together with the network, even if this process is killed.
    process.env.TMPDIR = network.folder;
    const cluster = new StrickenCluster(network);
    try {
      const problem = await cluster.#startAll(agentNames);
      if (problem === null) return cluster;
      await cluster.dispose();
      return problem;
    } catch (error) {
      await cluster.dispose();
      throw error;
    }
  }

  async #startAll(agentNames: readonly string[]): Promise<string | null> {
    const disks = new Map<string, DiskImage>();
    for (const name of serverNames) {
      const disk = DiskImage.make(diskBytes);
      if (typeof disk === 'string') return disk;
      disks.set(name, disk);
    }
    await Promise.all(
      [...disks].map(async ([name, disk]) =>
        this.servers.set(name, { disk, node: await this.startServer(name, disk) }),
      ),
    );
    await this.#startAgents(agentNames);
    await this.createProbe();
    return null;
  }

  get #flags(): readonly string[] {
    const join = serverNames.map((name) => `--retry-join=${this.network.addressOf(name)}`);
    // The nodes don't need encryption, because only this machine can reach them.
    return ['--insecure-open', '--profile=local', '--retry-interval=500ms', fewThreads, ...join];
  }

  #start(name: string, options: NodeOptions): Promise<NodeProcess> {
    return NodeProcess.start({ servesWithinMs, ...this.network.place(name), ports, name, ...options });
  }

  startServer(name: string, disk: DiskImage, release: Release = {}): Promise<NodeProcess> {
    const flags = [...this.#flags, '--bootstrap-expect=3', `--data-dir=${path.join(disk.directory, 'data')}`];
    return this.#start(name, { flags, ...release });
  }

  async #startAgents(names: readonly string[], release: Release = {}): Promise<void> {
    // Start one at a time. Starting them in parallel wouldn't be faster, because they'd compete for the processor.
    for (const name of names) {
      const flags = [...this.#flags, '--tag=kind=agent', `--data-dir=${this.#agentData(name)}`];
      this.agents.push(await this.#start(name, { isAgent: true, flags, ...release }));
    }
  }

  #agentData(name: string): string {
    return path.join(this.network.folder, `data-of-${name}`);
  }

  /** Restarts all nodes with another release. They keep their data, or start without any. */
  async changeRelease(release: Release, data: 'kept' | 'none'): Promise<void> {
    await Promise.all([...this.nodes, ...this.agents].map((node) => node.stop()));
    for (const { disk } of this.servers.values()) if (data === 'none') disk.format();
    const servers = [...this.servers].map(async ([name, { disk }]) => {
      this.servers.set(name, { disk, node: await this.startServer(name, disk, release) });
    });
    await Promise.all(servers);
    const names = this.agents.splice(0).map(({ name }) => name);
    if (data === 'none') for (const name of names) rmSync(this.#agentData(name), { recursive: true });
    await this.#startAgents(names, release);
    this.mark();
  }

  /**
   * Starts a server that forms a separate cluster, and passes it to `prepare`. Then restarts the server so that it
   * connects to this cluster. Neither cluster has an encryption key, so their nodes can communicate.
   */
  async startOther(prepare: (other: NodeProcess) => Promise<void>): Promise<NodeProcess> {
    const flags = [
      ...['--insecure-open', '--profile=local', fewThreads],
      `--data-dir=${path.join(this.network.folder, `other-${this.#others.length}`)}`,
    ];
    const alone = await this.#start('x1', { flags });
    await prepare(alone);
    await alone.dispose();
    const other = await this.#start('x1', { flags: [...flags, `--retry-join=${this.network.addressOf('s1')}`] });
    this.#others.push(other);
    return other;
  }

  server(name: string): Server {
    const server = this.servers.get(name);
    if (server === undefined) throw new Error(`there is no server ${name}`);
    return server;
  }

  get nodes(): readonly NodeProcess[] {
    return [...this.servers.values()].map(({ node }) => node);
  }

  leader(): Promise<NodeProcess> {
    return leaderOf(this.nodes);
  }

  async createProbe(node?: NodeProcess, name = probe): Promise<void> {
    const config = { executor: 'shell', executor_config: { command: this.observer.command('true'), shell: 'true' } };
    const body = JSON.stringify({ name, schedule: '@every 1s', ...config, tags: { kind: 'agent' } });
    const asked = node ?? (await this.leader());
    const { status, text } = await asked.request({ method: 'POST', path: '/v1/jobs', body });
    if (status !== 201) throw new Error(`the job ${name} couldn't be created: ${status} ${text}`);
  }

  /**
   * Restarts the leader `times` times. Each election increases the term, so that copies of older data have an outdated
   * term.
   */
  async raiseTerm(times: number): Promise<void> {
    for (let at = 0; at < times; at += 1) await (await this.leader()).restart();
  }

  async killServers(names: readonly string[] = serverNames): Promise<void> {
    await Promise.all(names.map((name) => this.server(name).node.kill()));
  }

  /** Saves an image of each server's disk, and a copy of each data directory. */
  async save(): Promise<void> {
    await Promise.all(this.nodes.map((node) => node.stop()));
    for (const { disk, node } of this.servers.values()) {
      cpSync(path.join(disk.directory, 'data'), this.#copyOf(node), { recursive: true, preserveTimestamps: true });
      disk.save();
    }
    await Promise.all(this.nodes.map((node) => node.boot()));
  }

  #copyOf({ name }: NodeProcess): string {
    return path.join(this.network.folder, `copy-of-${name}`);
  }

  /** Replaces a server's data directory with the saved copy. */
  putBackFiles(name: string): void {
    const { disk, node } = this.server(name);
    const data = path.join(disk.directory, 'data');
    rmSync(data, { recursive: true });
    cpSync(this.#copyOf(node), data, { recursive: true, preserveTimestamps: true });
  }

  async cli(args: readonly string[], node?: NodeProcess): Promise<Ended> {
    return run(node ?? (await this.leader()), this.network.folder, args);
  }

  expectDone({ code, out, error }: Ended): void {
    if (code !== 0) throw new Error(`a command exited with code ${code}: ${out}${error}`);
  }

  /** Call this before a disaster, so that earlier log messages are ignored. */
  mark(): void {
    for (const node of [...this.nodes, ...this.agents]) this.#logLengths.set(node, node.log.length);
  }

  /** What all nodes have logged since the disaster. */
  get log(): string {
    return [...this.nodes, ...this.agents, ...this.#others]
      .map((node) => `--- ${node.name}\n${node.log.slice(this.#logLengths.get(node) ?? 0)}`)
      .join('\n');
  }

  /**
   * Waits until each of these lines was logged since the disaster. Returns those that are still missing after some
   * time.
   */
  async unsaid(lines: readonly RegExp[]): Promise<readonly RegExp[]> {
    const missing = (): readonly RegExp[] => lines.filter((line) => !line.test(this.log));
    const all = { what: 'all expected lines are logged', deadlineMs: loggedWithinMs, intervalMs: 200 };
    await waitUntil(() => missing().length === 0, all).catch(() => undefined);
    return missing();
  }

  /**
   * Starts the stopped nodes, and runs the repair commands that nodes advise in their logs, until all servers are
   * running and all agents run jobs. Throws an error if this doesn't happen and no node advises another command.
   */
  async recover(backup: string): Promise<Recovery> {
    const done: string[] = [];
    let runsAfterMs: number | null = null;
    for (;;) {
      const boots = Promise.allSettled(this.nodes.filter(({ running }) => !running).map((node) => node.boot()));
      runsAfterMs ??= await this.#untilAgentsRun();
      await boots;
      const refused = this.nodes.filter(({ running }) => !running);
      if (runsAfterMs !== null && refused.length === 0) return { runsAfterMs, waysOut: done };
      const next = this.#nextWayOut(refused, runsAfterMs !== null || (await this.#hasLeader()), done);
      if (next === null || done.length === maxRepairs) {
        const problem = runsAfterMs === null ? 'the agents run no jobs' : 'a server does not start';
        throw new Error(`${problem}, after: ${done.join(', ')}\n${this.log}`);
      }
      done.push(await this.#take(next, backup));
    }
  }

  /**
   * Returns how long it took until all agents had run the job. Null if this took too long, or if there is no leader.
   */
  async #untilAgentsRun(): Promise<number | null> {
    if (this.nodes.every(({ running }) => !running)) return null;
    const names = this.agents.map(({ name }) => name);
    const isIdle = (fromMs: number): boolean =>
      idleNodes(this.observer.starts, names, { job: probe, fromMs }).length > 0;
    try {
      await leaderOf(this.nodes, electedWithinMs);
      const fromMs = Date.now();
      await waitUntil(() => !isIdle(fromMs), {
        what: 'all agents run jobs',
        deadlineMs: agentsRunWithinMs,
        intervalMs: 50,
      });
      return Date.now() - fromMs;
    } catch {
      return null;
    }
  }

  #hasLeader(): Promise<boolean> {
    return leaderOf(this.nodes, electedWithinMs).then(
      () => true,
      () => false,
    );
  }

  /**
   * Chooses the next repair command, as an operator would. If there is no leader, one server continues alone. If there
   * is one, the other servers join it.
   */
  #nextWayOut(
    refused: readonly NodeProcess[],
    isLed: boolean,
    done: readonly string[],
  ): { readonly node: NodeProcess; readonly way: WayOut } | null {
    const running = [...this.nodes, ...this.agents].filter((node) => !refused.includes(node));
    for (const node of isLed && refused.length > 0 ? refused : [...running, ...refused]) {
      const log = node.log.slice(this.#logLengths.get(node) ?? 0);
      const way = waysOutIn(log).find(
        (each) => each.flags.includes('--alone') !== isLed && !done.includes(textOf(node, each)),
      );
      if (way !== undefined) return { node, way };
    }
    return null;
  }

  async #take({ node, way }: { readonly node: NodeProcess; readonly way: WayOut }, backup: string): Promise<string> {
    const { command, flags } = way;
    const isServer = this.nodes.includes(node);
    if (command === 'recover' && node.running) await node.stop();
    const ended = await (command === 'recover' && isServer
      ? run(node, this.network.folder, [command, ...flags, '--yes', `--data-dir=${this.#dataOf(node)}`])
      : this.cli([command, ...flags, backup]));
    const text = textOf(node, way);
    if (ended.code !== 0)
      throw new Error(`${text} exited with code ${ended.code}: ${ended.out}${ended.error}\n${this.log}`);
    return text;
  }

  #dataOf({ name }: NodeProcess): string {
    return path.join(this.server(name).disk.directory, 'data');
  }

  /**
   * Waits until all servers are voters again, and stops the servers of other clusters, so that the next disaster starts
   * in the same situation.
   */
  async expectWhole(): Promise<void> {
    for (const other of this.#others) if (other.running) await other.kill();
    let seen = '';
    const isWhole = async (): Promise<boolean> => {
      const { text } = await (await this.leader()).request({ method: 'GET', path: '/v1/servers' });
      seen = text;
      const { servers }: { servers: readonly { voter: boolean }[] } = JSON.parse(text);
      return servers.length === serverNames.length && servers.every(({ voter }) => voter);
    };
    await waitUntil(isWhole, {
      what: 'all three servers are voters',
      deadlineMs: 120_000,
      intervalMs: 500,
      seen: () => seen,
    });
  }

  async dispose(): Promise<void> {
    this.observer.close();
    const nodes = [...this.nodes, ...this.agents, ...this.#others];
    const { DISASTERS_LOGS: logs } = process.env;
    if (logs !== undefined) mkdirSync(logs, { recursive: true });
    if (logs !== undefined) for (const { name, log } of nodes) writeFileSync(path.join(logs, `${name}.log`), log);
    await Promise.all(nodes.map((node) => node.dispose()));
    await this.network.release();
  }
}

/**
 * If a server advises `carillon recover`, the command applies to this server. Other commands apply to the whole
 * cluster.
 */
const textOf = ({ name, isAgent }: NodeProcess, { command, flags }: WayOut): string =>
  `${isAgent || command === 'restore' ? '' : `${name}: `}carillon ${command} ${flags.join(' ')}`;

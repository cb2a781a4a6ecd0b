import { execFile, spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { promisify } from 'node:util';
import type { NodeOptions } from '../../../support/processes/node-process.ts';

const script = path.join(import.meta.dirname, 'private-network.sh');
/** An unused MAC address. Packets to this address are lost without an error, as if a cable was unplugged. */
const unusedMacAddress = '02:00:00:00:00:01';

/**
 * A network that only exists on this machine. Each node has its own network namespace and address, and all of them are
 * connected to the same bridge. A separate process creates the network, and removes it when this process ends, even if
 * it is killed.
 */
export class PrivateNetwork {
  /** A folder for all files of a test run. It is deleted together with the network. */
  readonly folder: string;
  readonly #id: string;
  readonly #net: string;
  /** For each sender and receiver, the number of current faults that block their packets. */
  readonly #cuts = new Map<string, number>();
  readonly #names: readonly string[];
  readonly #end: () => Promise<void>;

  private constructor(id: string, net: string, folder: string, names: readonly string[], end: () => Promise<void>) {
    this.#id = id;
    this.#net = net;
    this.folder = folder;
    this.#names = names;
    this.#end = end;
  }

  /** Creates a network. Returns the reason if this process can't do that. */
  static async make(names: readonly string[]): Promise<PrivateNetwork | string> {
    if (process.platform !== 'linux') return 'network namespaces are only available on Linux';
    const id = `cf${randomBytes(4).toString('hex')}`;
    const folder = mkdtempSync(path.join(tmpdir(), 'carillon-network-'));
    const keeper = spawn('sh', [script, id, folder, ...names], { stdio: 'pipe', detached: true });
    const ended = once(keeper, 'exit').catch(() => undefined);
    let errorText = '';
    keeper.stderr.on('data', (text) => {
      errorText += String(text);
    });
    const net = await Promise.race([once(keeper.stdout, 'data').then(String), ended]);
    if (typeof net !== 'string')
      return `this process can't create network namespaces, which requires root and iproute2: ${errorText.trim()}`;
    return new PrivateNetwork(id, net.trim(), folder, names, async () => {
      keeper.stdin.end();
      await ended;
    });
  }

  /** The address at which the nodes reach this process. */
  get ownAddress(): string {
    return `${this.#net}.254`;
  }

  addressOf(name: string): string {
    return `${this.#net}.${this.#names.indexOf(name) + 1}`;
  }

  /** Returns the options with which `NodeProcess` starts a node in this network. */
  place(name: string): Pick<NodeOptions, 'host' | 'startedBy'> {
    return { host: this.addressOf(name), startedBy: ['ip', 'netns', 'exec', `${this.#id}-${name}`] };
  }

  /**
   * Writes the hosts file of a node, so that its processes can resolve the names of all nodes. `services` contains
   * additional names, and the nodes to which they refer. Must be called before the node starts.
   */
  writeHosts(name: string, services: Readonly<Record<string, readonly string[]>> = {}): void {
    const folder = `/etc/netns/${this.#id}-${name}`;
    mkdirSync(folder, { recursive: true });
    const names = [...this.#names.map((other) => [other, [other]] as const), ...Object.entries(services)];
    const lines = names.flatMap(([known, others]) => others.map((other) => `${this.addressOf(other)} ${known}\n`));
    writeFileSync(path.join(folder, 'hosts'), `127.0.0.1 localhost\n${lines.join('')}`);
  }

  /** Blocks all packets from `from` to `to`. */
  async cut(from: string, to: string): Promise<void> {
    const cuts = this.#cutsOf(from, to, 1);
    if (cuts > 1) return;
    await this.#neighbour(from, [
      'replace',
      this.addressOf(to),
      'lladdr',
      unusedMacAddress,
      'dev',
      'eth0',
      'nud',
      'permanent',
    ]);
  }

  /**
   * Ends one call of `cut`. Faults may overlap, so packets arrive again only when all calls for this connection have
   * ended.
   */
  async mend(from: string, to: string): Promise<void> {
    const cuts = this.#cutsOf(from, to, -1);
    if (cuts > 0) return;
    await this.#neighbour(from, ['del', this.addressOf(to), 'dev', 'eth0']);
  }

  /** Kills all processes in the network, and removes the network and its folder. */
  async release(): Promise<void> {
    await this.#end();
  }

  #cutsOf(from: string, to: string, more: number): number {
    const cuts = (this.#cuts.get(`${from} ${to}`) ?? 0) + more;
    this.#cuts.set(`${from} ${to}`, cuts);
    return cuts;
  }

  async #neighbour(of: string, what: readonly string[]): Promise<void> {
    await promisify(execFile)('ip', ['-n', `${this.#id}-${of}`, 'neigh', ...what]);
  }
}

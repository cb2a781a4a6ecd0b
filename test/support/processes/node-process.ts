import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { closeSync, existsSync, openSync } from 'node:fs';
import { mkdir, mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { promisify } from 'node:util';
import { system } from '../../../src/platform/system.ts';
import { endProcesses, listProcesses } from '../../runner/processes.mjs';
import { type HttpAnswer, type HttpRequest, type SendOptions, send } from '../api/http-client.ts';
import { waitUntil } from '../wait-until.ts';
import { freePorts } from './free-ports.ts';

const repository = path.resolve(import.meta.dirname, '../../..');
const builtProgram = path.join(repository, 'dist/bundle/actors/main.js');
/**
 * For tests that don't depend on the number of threads. With this flag, a node needs only a third of the CPU time to
 * start, and less while it waits.
 */
export const fewThreads = '--threads=compact';
/** For a server that other nodes join. Nodes with addresses to join get this key, unless they have another protection. */
export const acceptsNodes = '--encrypt=Y2FyaWxsb24tdGVzdC1rZXktZm9yLWFsbC1ub2Rlcy4=';
/** For tests of tokens. Without it, nodes need none on systems that can't tell who is calling. */
export const checksTokens = '--insecure-open=false';
/** How much of a node's log is stored for error messages. */
const keptLogBytes = 200_000;
const startTries = 3;
const loopback = '127.0.0.1';

export interface NodeOptions {
  readonly name?: string;
  /** Additional flags for `carillon agent`. */
  readonly flags?: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
  /** Time limit for the start of the node, which may be slow on a busy machine. Default: 60 s. */
  readonly servesWithinMs?: number;
  /** The file to which the node's stderr is written. By default, stderr is part of `log`. */
  readonly stderrFile?: string;
  /** The node's address, which must be reachable from this process. Default: 127.0.0.1. */
  readonly host?: string;
  /** A command that runs the node in its own process, such as `['nice', '-n', '5']`. */
  readonly startedBy?: readonly string[];
  /** A program that is started instead of Carillon, with the same arguments. */
  readonly program?: string;
  /** An archive (.tar.gz) with the initial contents of the data directory. */
  readonly dataArchive?: string;
  /** Whether the node is an agent, which runs jobs for the servers and has no API. */
  readonly isAgent?: boolean;
  /** Fixed ports, for a node in a separate network. By default, the node gets free ports. */
  readonly ports?: Ports;
  /** If set, the node uses HTTPS, and its certificate was signed by this CA certificate. */
  readonly authority?: string;
}

export interface ClusterOptions {
  readonly servers: number;
  readonly agents?: number;
  /** Flags for all nodes. */
  readonly flags?: readonly string[];
  /** Time limit for the start of each node. Default: 60 s. */
  readonly servesWithinMs?: number;
  /** Returns additional options for the node with this name. */
  readonly ownOptions?: (name: string) => NodeOptions;
}

export interface NodeExit {
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
}

export interface Ports {
  readonly http: number;
  readonly bind: number;
  readonly rpc: number;
}

/**
 * A real node in a separate process, with its own data directory. It only kills the process that it has started and
 * the jobs of this process, by their PIDs.
 */
export class NodeProcess {
  readonly name: string;
  readonly dataDir: string;
  readonly #options: NodeOptions;
  #ports: Ports;
  #child: ChildProcess | undefined;
  #exit: Promise<NodeExit> | undefined;
  #log = '';

  private constructor(options: NodeOptions, dataDir: string, ports: Ports) {
    this.#options = options;
    this.name = options.name ?? 'n0';
    this.dataDir = dataDir;
    this.#ports = ports;
  }

  /** Starts a node with an empty data directory, and waits until it is ready. */
  static async start(options: NodeOptions = {}): Promise<NodeProcess> {
    const dataDir = await mkdtemp(path.join(tmpdir(), 'carillon-test-'));
    if (options.dataArchive !== undefined) {
      await mkdir(path.join(dataDir, 'data'));
      await promisify(execFile)('tar', ['-xzf', options.dataArchive, '-C', path.join(dataDir, 'data')]);
    }
    const node = new NodeProcess(options, dataDir, options.ports ?? (await choosePorts()));
    for (let attempt = 1; ; attempt++) {
      try {
        await node.boot();
        return node;
      } catch (error) {
        // Another process has taken one of the ports after they were checked: try other ones.
        const portTaken = /EADDRINUSE|address (?:already|is) in use/i.test(node.#log);
        if (!portTaken || attempt === startTries || options.ports !== undefined) {
          await node.dispose();
          throw error;
        }
        node.#ports = await choosePorts();
      }
    }
  }

  /**
   * Starts a new cluster, and waits until all nodes are ready. Servers are named `s1`, `s2` and so on, and agents `a1`,
   * `a2` and so on.
   */
  static async startCluster(options: ClusterOptions): Promise<NodeProcess[]> {
    const { servers, agents = 0, flags = [] } = options;
    const ownOptions = (name: string): NodeOptions => options.ownOptions?.(name) ?? {};
    const names = [
      ...Array.from({ length: servers }, (_, at) => `s${at + 1}`),
      ...Array.from({ length: agents }, (_, at) => `a${at + 1}`),
    ];
    const ports = await freePorts(names.length * 3);
    const portsOf = (at: number): Ports => {
      const [http, bind, rpc] = ports.slice(at * 3);
      if (http === undefined || bind === undefined || rpc === undefined) throw new Error('too few ports');
      return { http, bind, rpc };
    };
    const addresses = names.map((name, at) => `${ownOptions(name).host ?? loopback}:${portsOf(at).bind}`);
    const join = `--retry-join=${addresses.join()}`;
    const common = ['--retry-interval=500ms', '--profile=local', join, ...flags];
    const nodes = await Promise.all(
      names.map(async (name, at) => {
        const isAgent = at >= servers;
        const own = isAgent ? [] : [`--bootstrap-expect=${servers}`];
        const dataDir = await mkdtemp(path.join(tmpdir(), 'carillon-test-'));
        const { flags: more = [], ...others } = ownOptions(name);
        const all = {
          name,
          isAgent,
          servesWithinMs: options.servesWithinMs ?? 60_000,
          ...others,
          flags: [...own, ...common, ...more],
        };
        return new NodeProcess(all, dataDir, portsOf(at));
      }),
    );
    try {
      await Promise.all(nodes.map((node) => node.boot()));
    } catch (error) {
      await Promise.all(nodes.map((node) => node.dispose()));
      throw error;
    }
    return nodes;
  }

  /** The address that other nodes need for `--retry-join`. */
  get gossipAddress(): string {
    return `${this.#host}:${this.#ports.bind}`;
  }

  get ports(): Ports {
    return this.#ports;
  }

  get httpPort(): number {
    return this.#ports.http;
  }

  /** Base URL, without a slash at the end. */
  get url(): string {
    return `${this.#options.authority === undefined ? 'http' : 'https'}://${this.#host}:${this.#ports.http}`;
  }

  get pid(): number {
    const pid = this.#child?.pid;
    if (pid === undefined) throw new Error(`node ${this.name} does not run`);
    return pid;
  }

  get isAgent(): boolean {
    return this.#options.isAgent === true;
  }

  get running(): boolean {
    return this.#child !== undefined;
  }

  /** Resolves when the latest process of the node has exited. */
  async exited(): Promise<NodeExit> {
    if (this.#exit === undefined) throw new Error(`node ${this.name} was never started`);
    return this.#exit;
  }

  /** Output of the node, including that of earlier processes. */
  get log(): string {
    return this.#log;
  }

  /** Starts or restarts the process, with the same ports and data, and waits until it is ready. */
  async boot(moreFlags: readonly string[] = []): Promise<void> {
    if (this.#child !== undefined) throw new Error(`node ${this.name} is already running`);
    const program = this.#options.program ?? builtProgram;
    if (!existsSync(program)) throw new Error(`${program} is missing: run npm run build`);
    const { stderrFile, startedBy = [] } = this.#options;
    const stderr = stderrFile === undefined ? 'pipe' : openSync(stderrFile, 'a');
    const [command = '', ...args] = [...startedBy, process.execPath, program, 'agent', ...this.#flags(moreFlags)];
    const child = spawn(command, args, {
      cwd: this.dataDir,
      env: {
        PATH: process.env.PATH,
        HOME: this.dataDir,
        TZ: 'UTC',
        // Tests must not use the container engine of this machine.
        CARILLON_CONTAINER_SOCKET: path.join(this.dataDir, 'no-engine'),
        // Tests find the files of their jobs here.
        CARILLON_JOB_DIR_DEFAULT: this.dataDir,
        CARILLON_INSECURE_OPEN_DEFAULT: String(!system.tellsSocketOwners),
        ...this.#options.env,
      },
      stdio: ['ignore', 'pipe', stderr],
    });
    if (typeof stderr === 'number') closeSync(stderr);
    this.#child = child;
    this.#exit = new Promise((resolve) => {
      child.once('error', (error) => {
        this.#note(`could not be started: ${error.message}\n`);
        this.#child = undefined;
        resolve({ code: null, signal: null });
      });
      child.once('exit', (code, signal) => {
        this.#note(`process ${child.pid} ended: code ${code}, signal ${signal}\n`);
        this.#child = undefined;
        resolve({ code, signal });
      });
    });
    for (const stream of [child.stdout, child.stderr]) {
      stream?.setEncoding('utf8').on('data', (text: string) => this.#note(text));
    }
    await this.#untilReady(child);
  }

  async #untilReady(child: ChildProcess): Promise<void> {
    await waitUntil(
      async () => {
        if (this.#child !== child) throw new Error(`node ${this.name} ended before it served:\n${this.#log}`);
        if (this.#options.isAgent === true) return this.#log.includes('nodeStarted');
        try {
          const answer = await this.request({ method: 'GET', path: '/health/ready' }, { timeoutMs: 2_000 });
          return answer.status === 200;
        } catch {
          return false;
        }
      },
      { what: `node ${this.name} is ready`, deadlineMs: this.#options.servesWithinMs ?? 60_000, seen: () => this.#log },
    );
  }

  request(request: HttpRequest, options?: SendOptions): Promise<HttpAnswer> {
    return send(this.#ports.http, request, { host: this.#host, authority: this.#options.authority, ...options });
  }

  /** Like `request`, but with the server's own token once it has one, as `carillon` does. */
  async requestAsOwner(request: HttpRequest, options?: SendOptions): Promise<HttpAnswer> {
    const token = await this.readOwnToken();
    const own = token === '' ? {} : { 'x-dkron-token': token };
    return this.request({ ...request, headers: { ...own, ...request.headers } }, options);
  }

  /** Returns an empty string while the server has none. */
  readOwnToken(): Promise<string> {
    return readFile(path.join(this.dataDir, 'data/admin-token'), 'utf8').then(
      (text) => text.trim(),
      () => '',
    );
  }

  /** The token that a server creates for its own machine, if it requires tokens. */
  ownToken(): Promise<string> {
    const read = async (): Promise<string | false> => (await this.readOwnToken()) || false;
    return waitUntil(read, { what: 'the server has created its token', seen: () => this.log });
  }

  get #host(): string {
    return this.#options.host ?? loopback;
  }

  /** Sends a signal and waits until the process has exited. If it misses the deadline, kills it and throws. */
  async stop(signal: NodeJS.Signals = 'SIGTERM', deadlineMs = 30_000): Promise<NodeExit> {
    const child = this.#child;
    const exit = this.#exit;
    if (child === undefined || exit === undefined) throw new Error(`node ${this.name} does not run`);
    let late = false;
    const killer = setTimeout(() => {
      late = true;
      child.kill('SIGKILL');
    }, deadlineMs);
    child.kill(signal);
    const outcome = await exit;
    clearTimeout(killer);
    if (late) throw new Error(`node ${this.name} did not end within ${deadlineMs} ms of ${signal}:\n${this.#log}`);
    return outcome;
  }

  /** Kills the process with SIGKILL, so that it can neither flush data nor notify other nodes. */
  async kill(): Promise<void> {
    await this.stop('SIGKILL');
  }

  async restart(): Promise<void> {
    await this.stop();
    await this.boot();
  }

  /** Kills the process if it is running, and its jobs, and deletes its data. */
  async dispose(): Promise<void> {
    // A suspended node starts no further jobs, and is still the parent of the others.
    if (system.hasProcessGroups) this.#child?.kill('SIGSTOP');
    const started = this.#startedProcesses();
    if (this.#child !== undefined) await this.kill();
    // A job may have forked in the meantime.
    const killed = new Set<number>();
    for (let left = started; left.length > 0; left = this.#startedProcesses().filter((pid) => !killed.has(pid))) {
      endProcesses(left);
      for (const pid of left) killed.add(pid);
    }
    await rm(this.dataDir, { recursive: true, force: true });
  }

  /**
   * Returns the descendants of the process and their process groups, and the jobs of earlier processes, whose
   * environment contains the folder of this node.
   */
  #startedProcesses(): number[] {
    const all = listProcesses().filter(({ pid }) => pid !== process.pid);
    const found = new Set(this.#child?.pid === undefined ? [] : [this.#child.pid]);
    for (const { pid, words } of all) if (words.includes(this.dataDir)) found.add(pid);
    for (const member of found)
      for (const { pid, parentPid, groupId } of all) if (parentPid === member || groupId === member) found.add(pid);
    return [...found].filter((pid) => pid !== this.#child?.pid);
  }

  #flags(moreFlags: readonly string[]): string[] {
    const given = [...(this.#options.flags ?? []), ...moreFlags];
    const joins = given.some((flag) => /^--(?:retry-)?join=/.test(flag));
    const isProtected = given.some((flag) => /^--(?:encrypt|join-token-file|insecure-open$)/.test(flag));
    const server = this.#options.isAgent === true ? [] : ['--server', '--bootstrap-expect=1'];
    return [
      ...server,
      `--node-name=${this.name}`,
      `--http-addr=${this.#host}:${this.#ports.http}`,
      `--bind-addr=${this.#host}:${this.#ports.bind}`,
      `--rpc-port=${this.#ports.rpc}`,
      `--data-dir=${path.join(this.dataDir, 'data')}`,
      ...(joins && !isProtected ? [acceptsNodes] : []),
      ...given,
    ];
  }

  #note(text: string): void {
    this.#log = (this.#log + text).slice(-keptLogBytes);
  }
}

async function choosePorts(): Promise<Ports> {
  const [http, bind, rpc] = await freePorts(3);
  if (http === undefined || bind === undefined || rpc === undefined) throw new Error('too few ports');
  return { http, bind, rpc };
}

/** Runs `test` with a new node, and always kills the node at the end. If the test fails, prints the node's log. */
export async function withNode(options: NodeOptions, test: (node: NodeProcess) => Promise<void>): Promise<void> {
  const node = await NodeProcess.start(options);
  try {
    await test(node);
  } catch (error) {
    console.error(`--- log of node ${node.name}\n${node.log}--- end of log`);
    throw error;
  } finally {
    await node.dispose();
  }
}

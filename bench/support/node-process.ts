import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { request } from 'undici';
import { system } from '../../src/platform/system.ts';
import type { Scope } from '../frame/scope.ts';
import { freePorts } from './free-ports.ts';
import { memoryOf } from './processes.ts';

const program = fileURLToPath(new URL('../../bundle/actors/main.js', import.meta.url));
const startTries = 3;
const answersWithinMs = 60_000;
/** Interval between checks whether a program is ready. It limits the precision of measured start times, and grows with their limit. */
const answerPollMs = 5;
const keptOutput = 20_000;

/** A program with Dkron's command line. */
export interface NodeProgram {
  /** The command to which `agent` and its flags are appended. */
  readonly command: readonly string[];
  /** The path that returns status 200 as soon as the node is ready. */
  readonly readyPath: string;
  /** Working directory. Default: the folder for the directories of the scope. */
  readonly directory?: string;
}

/** The current build of Carillon. */
export const carillon: NodeProgram = { command: [process.execPath, program], readyPath: '/health/ready' };

/** The addresses, directory and flags of a node. */
export interface Place {
  readonly name: string;
  readonly dataDirectory: string;
  readonly ports: Ports;
  /** Flags in addition to those for name, ports and directory. */
  readonly flags: readonly string[];
}

export interface Ports {
  readonly http: number;
  readonly gossip: number;
  readonly rpc: number;
}

/** A real node in a separate process with its own data directory. It ends with the scope. */
export class NodeProcess {
  readonly #scope: Scope;
  readonly #program: NodeProgram;
  readonly #place: Place;
  #child: ChildProcess | null = null;
  #output = '';

  constructor(scope: Scope, nodeProgram: NodeProgram, place: Place) {
    this.#scope = scope;
    this.#program = nodeProgram;
    this.#place = place;
  }

  /** Starts a single server with an empty data directory. Resolves when it is ready. */
  static async start(scope: Scope, nodeProgram = carillon, moreFlags: readonly string[] = []): Promise<NodeProcess> {
    const directory = scope.makeDirectory();
    for (let attempt = 1; ; attempt += 1) {
      const [ports] = await choosePorts(1);
      if (ports === undefined) throw new Error('no ports were chosen');
      const dataDirectory = join(directory, `data${attempt}`);
      const flags = ['--server', '--bootstrap-expect=1', ...moreFlags];
      const node = new NodeProcess(scope, nodeProgram, { name: 'bench', dataDirectory, ports, flags });
      try {
        node.spawn();
        await node.untilServes();
        return node;
      } catch (error) {
        // Another program may have taken a port since it was checked.
        if (attempt === startTries) throw error;
      }
    }
  }

  get name(): string {
    return this.#place.name;
  }

  get dataDirectory(): string {
    return this.#place.dataDirectory;
  }

  /** Without a trailing slash. */
  get url(): string {
    return `http://127.0.0.1:${this.#place.ports.http}`;
  }

  get pid(): number {
    if (this.#child?.pid === undefined) throw new Error('the node is not running');
    return this.#child.pid;
  }

  /** The end of the node's log. */
  get output(): string {
    return this.#output;
  }

  get privateMegabytes(): number {
    return memoryOf(this.pid).anonymousMegabytes;
  }

  get isRunning(): boolean {
    return this.#child?.exitCode === null && this.#child.signalCode === null;
  }

  /** Starts the process with the same ports and data. Returns immediately. */
  spawn(): void {
    const [command = '', ...args] = [...this.#program.command, 'agent', ...this.#flags()];
    // Like those of Dkron, the nodes of a cluster need no key. Outside Linux, the API would also need a token.
    const isOpen = args.some((flag) => flag.startsWith('--retry-join')) || !system.tellsSocketOwners;
    const child = spawn(command, args, {
      cwd: this.#program.directory ?? this.#scope.parentDirectory,
      // `bin/carillon.cjs` also sets MALLOC_ARENA_MAX.
      env: { PATH: process.env.PATH, TZ: 'UTC', MALLOC_ARENA_MAX: '1', DKRON_INSECURE_OPEN: String(isOpen) },
      stdio: ['ignore', 'ignore', 'pipe'],
      // The node leads its own process group, so that its child processes can be ended with it.
      detached: true,
    });
    this.#scope.ownProcess(child);
    // The group is ended immediately, because the PID may be reused later.
    child.once('exit', () => endGroup(child));
    this.#child = child;
    child.stderr.setEncoding('utf8').on('data', (text: string) => {
      this.#output = (this.#output + text).slice(-keptOutput);
    });
  }

  untilServes(withinMs = answersWithinMs): Promise<void> {
    return this.untilAnswers(this.#program.readyPath, withinMs);
  }

  /** Resolves within milliseconds after `path` returns status 200 for the first time. */
  async untilAnswers(path: string, withinMs = answersWithinMs): Promise<void> {
    const deadline = performance.now() + withinMs;
    while (!(await isAnswered(`${this.url}${path}`))) {
      if (this.#child?.exitCode !== null) throw new Error(`the node ended before it was ready:\n${this.#output}`);
      if (performance.now() > deadline) throw new Error(`the node was not ready in time:\n${this.#output}`);
      await pause((answerPollMs * withinMs) / answersWithinMs);
    }
  }

  /** Rejects when the process has exited, with its output. */
  async failure(): Promise<never> {
    if (this.#child === null) throw new Error('the node is not running');
    const [code, signal]: unknown[] = await once(this.#child, 'close');
    throw new Error(`the node ended with exit code ${code}, signal ${signal}:\n${this.#output}`);
  }

  /** Stops the node, and waits until it has exited. */
  async stop(): Promise<void> {
    const [code] = await this.#end((child) => child.kill('SIGTERM'));
    if (code !== 0) throw new Error(`the node ended with exit code ${code}:\n${this.#output}`);
  }

  /** Kills the node and its child processes, as if the machine had failed. */
  async kill(): Promise<void> {
    await this.#end(endGroup);
  }

  async #end(how: (child: ChildProcess) => void): Promise<readonly unknown[]> {
    const child = this.#child;
    if (child === null) throw new Error('the node is not running');
    const ended = once(child, 'exit');
    how(child);
    const outcome: unknown[] = await ended;
    this.#child = null;
    return outcome;
  }

  #flags(): readonly string[] {
    const { name, dataDirectory, ports, flags } = this.#place;
    return [
      ...flags,
      `--node-name=${name}`,
      '--log-level=warn',
      '--disable-usage-stats',
      `--http-addr=127.0.0.1:${ports.http}`,
      `--bind-addr=127.0.0.1:${ports.gossip}`,
      // Dkron only advertises a loopback address if it is told to.
      `--advertise-addr=127.0.0.1:${ports.gossip}`,
      `--rpc-port=${ports.rpc}`,
      `--data-dir=${dataDirectory}`,
    ];
  }
}

/** Kills the leader of the process group, if it is still running, and the processes that it has left behind. */
function endGroup({ pid }: ChildProcess): void {
  if (pid === undefined) return;
  try {
    process.kill(-pid, 'SIGKILL');
  } catch {
    // No process of the group is left.
  }
}

async function isAnswered(url: string): Promise<boolean> {
  try {
    const { statusCode, body } = await request(url);
    await body.dump();
    return statusCode === 200;
  } catch {
    return false;
  }
}

export async function choosePorts(nodes: number): Promise<readonly Ports[]> {
  const ports = await freePorts(nodes * 3);
  return Array.from({ length: nodes }, (_, at) => {
    const [http = 0, gossip = 0, rpc = 0] = ports.slice(at * 3);
    return { http, gossip, rpc };
  });
}

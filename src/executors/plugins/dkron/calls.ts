import { type ChildProcess, spawn } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { TailBuffer } from '../../../common/tail-buffer.ts';
import { FIRST_LIMIT_VARIABLE } from '../../shell/job-open-files.ts';
import { pluginLimits } from '../limits.ts';

const limits = {
  /** How long a Dkron plugin may take to announce its address after it was started. Dkron has the same limit. */
  pluginStartMs: 60_000,
} as const;

/** A call of a plugin that was made for Dkron. Both plugin protocols, gRPC and net/rpc, use this type. */
export interface DkronCall {
  readonly job: string;
  readonly config: Readonly<Record<string, string>>;
  /** For processors, the finished attempt whose output is processed. Null for executors, which run the job. */
  readonly ended: EndedAttempt | null;
  readonly signal: AbortSignal;
  /** Called with parts of the output while the plugin is running. */
  output(chunk: Uint8Array): void;
}

/** Thrown if the plugin closed its connection, usually because its process has ended. */
export class ConnectionLost extends Error {
  override readonly name = 'ConnectionLost';
}

export interface EndedAttempt {
  /** The attempt's id in the form `<stamp>-<node>`. */
  readonly id: string;
  /** Identifies the launch. The first attempt and its retries have the same value. */
  readonly runStamp: bigint;
  readonly node: string;
  readonly attempt: number;
  readonly finishedAtMs: number;
  readonly success: boolean;
  readonly output: Uint8Array;
}

export interface DkronAnswer {
  /** The whole output, which replaces the parts that were sent earlier. */
  readonly output: Uint8Array;
  /** The error message. Empty if the call succeeded. */
  readonly error: string;
}

export interface DkronClient {
  call(call: DkronCall): Promise<DkronAnswer>;
  close(): void;
}

/** Environment variables that Dkron's plugins require (github.com/hashicorp/go-plugin). */
const handshake = {
  DKRON_PLUGIN_MAGIC_COOKIE: 'b29a76488b6f3ca7955c5f769b50641f0fcd88748d8cedecda313d516320ca19',
  PLUGIN_PROTOCOL_VERSIONS: '1',
  PLUGIN_MIN_PORT: '10000',
  PLUGIN_MAX_PORT: '25000',
};

export interface ServedPlugin {
  /** Executors use `grpc`, processors `netrpc`. */
  readonly protocol: 'grpc' | 'netrpc';
  readonly network: 'unix' | 'tcp';
  readonly address: string;
  /** Folder for sockets, which is deleted when the process has ended. */
  readonly folder: string;
}

/** A running plugin program. */
export class PluginBinary {
  readonly #process: ChildProcess;
  readonly #errors = new TailBuffer(pluginLimits.pluginRemarkBytes);
  readonly #folder = mkdtempSync(join(tmpdir(), 'carillon-plugin-'));
  /** Path of the Unix socket on which the plugin listens. Null if it isn't known yet, or if the plugin uses TCP. */
  #socket: string | null = null;
  readonly served: Promise<ServedPlugin>;
  #hasEnded = false;

  /** Starts the plugin. When it has ended or couldn't be started, `ended` is called once with the reason. */
  constructor(path: string, ended: (reason: string) => void) {
    const child = spawn(path, [], {
      // The last variable contains the original limit for open files. It is removed, because only the `shell` executor
      // uses it.
      env: { ...process.env, ...handshake, PLUGIN_UNIX_SOCKET_DIR: this.#folder, [FIRST_LIMIT_VARIABLE]: undefined },
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    this.#process = child;
    const end = (reason: string): void => {
      if (this.#hasEnded) return;
      this.#hasEnded = true;
      // A killed plugin doesn't delete its sockets, so they are deleted here.
      rmSync(this.#folder, { recursive: true, force: true });
      if (this.#socket !== null) rmSync(this.#socket, { force: true });
      ended(reason);
    };
    child.stderr.on('data', (chunk: Buffer) => this.#errors.add(chunk));
    this.served = new Promise((resolve, reject) => {
      let printed = '';
      const late = setTimeout(() => {
        reject(new Error(`${path} did not report its address within ${limits.pluginStartMs / 1_000} s`));
        this.kill();
      }, limits.pluginStartMs);
      child.stdout.on('data', (chunk: Buffer) => {
        if (printed.includes('\n')) return;
        printed += chunk.toString();
        if (!printed.includes('\n')) return;
        clearTimeout(late);
        try {
          const served = readHandshake(path, printed.slice(0, printed.indexOf('\n')));
          if (served.network === 'unix') this.#socket = served.address;
          resolve({ ...served, folder: this.#folder });
        } catch (error) {
          reject(error);
          this.kill();
        }
      });
      child.once('error', (error) => {
        clearTimeout(late);
        reject(error);
        end(error.message);
      });
      child.once('close', (code, signal) => {
        clearTimeout(late);
        const reason = `${path} ended: ${signal ?? `exit status ${code}`}`;
        reject(new Error(reason));
        end(reason);
      });
    });
    // Prevents an unhandled rejection if no call is waiting for the plugin.
    this.served.catch(() => undefined);
  }

  /** The end of what the program has printed to stderr. */
  get lastErrors(): Uint8Array {
    return this.#errors.bytes();
  }

  /**
   * Kills the plugin. Its child processes share the process group of this host process, and are killed when the host
   * process ends.
   */
  kill(): void {
    this.#process.kill('SIGKILL');
  }
}

/**
 * Parses the line that the plugin prints at startup, such as `1|1|unix|/tmp/plugin123|grpc|`. The line contains the
 * versions of the protocols, the address on which the plugin listens, and the type of RPC.
 */
function readHandshake(path: string, line: string): Omit<ServedPlugin, 'folder'> {
  const [core, version, network, address = '', protocol = 'netrpc'] = line.trim().split('|');
  const isKnown = core === '1' && version === '1' && (network === 'unix' || network === 'tcp');
  if (!isKnown || (protocol !== 'grpc' && protocol !== 'netrpc')) {
    throw new Error(`${path} is not a plugin for Dkron v4: it printed ${JSON.stringify(line.slice(0, 200))}`);
  }
  return { protocol, network, address };
}

import type { ChildProcess } from 'node:child_process';
import { cpSync, rmSync } from 'node:fs';
import path from 'node:path';
import type { EtcdConfig } from '../../../src/config/agent-config.ts';
import { freePorts } from '../processes/free-ports.ts';
import { TemporaryFolder } from '../temporary-folder.ts';
import { end, start } from './brokers.ts';

/** A real etcd with a single member, on loopback. Its data is in a temporary folder. */
export class EtcdServer {
  readonly folder = new TemporaryFolder();
  readonly #arguments: readonly string[];
  readonly #scheme: 'http' | 'https';
  #ports: readonly number[] = [];
  #child: ChildProcess | null = null;

  /** `more`: additional arguments, for example for TLS. */
  constructor(scheme: 'http' | 'https' = 'http', more: readonly string[] = []) {
    this.#scheme = scheme;
    this.#arguments = more;
  }

  get endpoint(): string {
    return `${this.#scheme}://127.0.0.1:${this.#ports[0]}`;
  }

  /** Flags for a Carillon server that stores its log in this etcd. */
  get flags(): readonly string[] {
    return ['--log=etcd', `--etcd-endpoints=${this.endpoint}`];
  }

  get config(): EtcdConfig {
    return {
      endpoints: [this.endpoint],
      prefix: 'carillon/',
      user: '',
      passwordFile: '',
      caFile: '',
      certFile: '',
      keyFile: '',
    };
  }

  async start(): Promise<void> {
    if (this.#ports.length === 0) this.#ports = await freePorts(2);
    const peers = `http://127.0.0.1:${this.#ports[1]}`;
    this.#child = await start(this.folder, {
      command: 'etcd',
      args: [
        ...['--data-dir', 'data', '--listen-client-urls', this.endpoint, '--advertise-client-urls', this.endpoint],
        ...[
          '--listen-peer-urls',
          peers,
          '--initial-advertise-peer-urls',
          peers,
          '--initial-cluster',
          `default=${peers}`,
        ],
        // Short timeouts, because a single member doesn't have to wait for others.
        ...['--heartbeat-interval', '20', '--election-timeout', '200'],
        ...this.#arguments,
      ],
      ready: /ready to serve client requests/,
    });
  }

  async kill(): Promise<void> {
    if (this.#child !== null) await end(this.#child);
    this.#child = null;
  }

  /** Suspends the process, so that it doesn't respond. Its sockets stay open. */
  pause(): void {
    this.#child?.kill('SIGSTOP');
  }

  goOn(): void {
    this.#child?.kill('SIGCONT');
  }

  /** Copies the data directory, like a backup. The process is suspended meanwhile, so that the files are consistent. */
  keepCopy(): void {
    this.pause();
    cpSync(path.join(this.folder.path, 'data'), path.join(this.folder.path, 'copy'), { recursive: true });
    this.goOn();
  }

  async putCopyBack(): Promise<void> {
    await this.kill();
    rmSync(path.join(this.folder.path, 'data'), { recursive: true });
    cpSync(path.join(this.folder.path, 'copy'), path.join(this.folder.path, 'data'), { recursive: true });
    await this.start();
  }

  /** Sends a request to etcd's JSON API, for actions that operators do with `etcdctl`. */
  async request(target: string, body: object): Promise<void> {
    const answer = await fetch(`${this.endpoint}/v3/${target}`, { method: 'POST', body: JSON.stringify(body) });
    if (!answer.ok) throw new Error(`${target}: ${answer.status} ${await answer.text()}`);
    await answer.arrayBuffer();
  }

  /** Returns the keys of Carillon that begin with a text, without their common prefix. */
  async keys(beginning: string): Promise<readonly string[]> {
    const { prefix } = this.config;
    const range = { key: btoa(prefix + beginning), range_end: btoa(`${prefix}${beginning}\xff`), keys_only: true };
    const answer = await fetch(`${this.endpoint}/v3/kv/range`, { method: 'POST', body: JSON.stringify(range) });
    const { kvs = [] }: { kvs?: { key: string }[] } = JSON.parse(await answer.text());
    return kvs.map(({ key }) => atob(key).slice(prefix.length));
  }

  async stop(): Promise<void> {
    await this.kill();
    this.folder.remove();
  }
}

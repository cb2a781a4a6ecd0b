import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import path from 'node:path';
import { text } from 'node:stream/consumers';
import { TemporaryFolder } from '../../support/temporary-folder.ts';
import { waitUntil } from '../../support/wait-until.ts';

export const patience = { deadlineMs: 180_000, intervalMs: 500 } as const;

/**
 * The new /run hides the sockets of the host's engine. The engine is stopped when the standard input closes, which also
 * happens if the test is killed. The kernel then ends all other processes of the namespace.
 */
const startScript = `set -e
  mount -t tmpfs none /run
  ip link set lo up
  dockerd --config-file "$0" &
  read -r _ || kill $!
  wait`;

/** A Docker engine with its own socket, data, network and process IDs. */
export class DockerEngine {
  readonly #folder = new TemporaryFolder();
  readonly socket = path.join(this.#folder.path, 'docker.sock');
  readonly #process: ChildProcess;
  readonly #ended: Promise<unknown>;
  #log = '';

  constructor(dataDirectory: string) {
    this.#folder.write('daemon.json', {
      hosts: [`unix://${this.socket}`],
      'data-root': dataDirectory,
      // A relative path keeps the containers within the limits of the test.
      'cgroup-parent': 'carillon-campaign',
      'exec-opts': ['native.cgroupdriver=cgroupfs'],
      iptables: false,
    });
    const namespaces = ['--net', '--mount', '--pid', '--fork', '--mount-proc', '--kill-child'];
    const command = ['sh', '-c', startScript, path.join(this.#folder.path, 'daemon.json')];
    this.#process = spawn('unshare', [...namespaces, ...command], { stdio: ['pipe', 'ignore', 'pipe'] });
    this.#ended = once(this.#process, 'exit');
    this.#process.stderr?.on('data', (chunk) => {
      this.#log = `${this.#log}${chunk}`.slice(-4_000);
    });
  }

  async untilReady(): Promise<void> {
    const responds = async () => (await this.attempt('docker version')).code === 0;
    await waitUntil(responds, { ...patience, what: 'the engine responds', seen: () => this.#log });
  }

  /** Runs a script whose `docker` uses this engine, in the network in which the engine publishes ports. */
  async attempt(script: string, cwd = this.#folder.path) {
    const env = { PATH: process.env.PATH, HOME: this.#folder.path, DOCKER_HOST: `unix://${this.socket}` };
    const args = ['--net', `--target=${this.#process.pid}`, 'bash', '-e', '-o', 'pipefail', '-c', script];
    const shell = spawn('nsenter', args, { cwd, env, stdio: ['ignore', 'pipe', 'pipe'] });
    const [stdout, stderr] = await Promise.all([text(shell.stdout), text(shell.stderr), once(shell, 'exit')]);
    return { code: shell.exitCode, stdout, stderr };
  }

  /** Like `attempt`, but returns the output, and throws if the script fails. */
  async sh(script: string, cwd?: string): Promise<string> {
    const { code, stdout, stderr } = await this.attempt(script, cwd);
    if (code !== 0) throw new Error(`${script} has exited with ${code}:\n${stdout}${stderr}`);
    return stdout.trim();
  }

  /** Removes everything except for images. */
  async clear(): Promise<void> {
    await this.sh(`docker ps --all --quiet | xargs -r docker rm --force
      docker volume ls --quiet | xargs -r docker volume rm
      docker network prune --force`);
  }

  async stop(): Promise<void> {
    this.#process.stdin?.end();
    await this.#ended;
    this.#folder.remove();
  }
}

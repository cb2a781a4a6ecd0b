import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync, readlinkSync } from 'node:fs';
import path from 'node:path';
import { text } from 'node:stream/consumers';
import { listProcesses } from '../../../runner/processes.mjs';
import { repository } from '../../../support/repository/source-tree.ts';
import { TemporaryFolder } from '../../../support/temporary-folder.ts';
import { waitUntil } from '../../../support/wait-until.ts';

export const hostPrograms = ['/lib/systemd/systemd', 'unshare', 'nsenter', 'setpriv', 'findmnt', 'ip'];
export const hasControlGroups =
  existsSync('/proc/mounts') && readFileSync('/proc/mounts', 'utf8').includes(' cgroup2 ');
export const patience = { deadlineMs: 300_000, intervalMs: 500 } as const;

const rootEnvironment = {
  PATH: '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/opt/node/bin',
  HOME: '/root',
  LC_ALL: 'C.UTF-8',
};

function namespaceOf(pid: number, kind: 'pid' | 'net'): string | null {
  try {
    return readlinkSync(`/proc/${pid}/ns/${kind}`);
  } catch {
    // The process has ended.
    return null;
  }
}

/** A host with a real systemd, and with its own files, users, processes and network. Unlike a `Guest`, it isn't emulated. */
export class SystemdHost {
  readonly #folder = new TemporaryFolder();
  readonly #keeper: ChildProcess;
  readonly #ended: Promise<unknown>[] = [];
  #initPid = 0;
  #log = '';

  /** `packages`: the folder that the host has as /opt/packages. */
  constructor(packages: string) {
    const script = path.join(import.meta.dirname, 'systemd-host.sh');
    const node = path.resolve(process.execPath, '../..');
    this.#keeper = spawn('sh', [script, this.#folder.path, packages, repository, node]);
    this.#watch(this.#keeper);
  }

  async untilBooted(): Promise<void> {
    const findInit = (): number | false => {
      const all = listProcesses();
      const starters = all.filter(({ parentPid }) => parentPid === this.#keeper.pid).map(({ pid }) => pid);
      const init = all.find(
        ({ parentPid, words }) => starters.includes(parentPid) && words.startsWith('/lib/systemd/'),
      );
      return init?.pid ?? false;
    };
    this.#initPid = await waitUntil(findInit, { what: 'systemd has started', seen: () => this.#log });
    await this.until('systemctl is-active multi-user.target');
  }

  /** Runs a script as root. `out` includes stderr. */
  async attempt(script: string): Promise<{ code: number; out: string }> {
    const child = this.#enter(`exec 2>&1; ${script}`, {});
    const [out, [code]] = await Promise.all([text(child.stdout), once(child, 'close')]);
    return { code, out: out.trim() };
  }

  /** Like `attempt`, but returns the output, and throws if the script fails. */
  async sh(script: string): Promise<string> {
    const { code, out } = await this.attempt(script);
    if (code !== 0) throw new Error(`exit code ${code} on the host:\n${script}\n${out}`);
    return out;
  }

  /** Repeats a script until it succeeds. */
  async until(script: string): Promise<void> {
    let last = '';
    const succeeds = async (): Promise<boolean> => {
      const { code, out } = await this.attempt(script);
      last = out;
      return code === 0;
    };
    await waitUntil(succeeds, { ...patience, what: script, seen: () => `${last}\n${this.#log}` });
  }

  /** Starts a script that runs until the host ends. */
  start(script: string, variables: Readonly<Record<string, string>>): void {
    this.#watch(this.#enter(script, variables));
  }

  /** Returns the PIDs of all processes but those of systemd, as this machine sees them, for each network that has some. */
  processesByNetwork(): readonly (readonly number[])[] {
    const own = namespaceOf(this.#initPid, 'pid');
    const groups = new Map<string | null, number[]>();
    for (const { pid, words } of listProcesses()) {
      if (namespaceOf(pid, 'pid') !== own || words.startsWith('/lib/systemd/')) continue;
      const network = namespaceOf(pid, 'net');
      if (network !== null) groups.set(network, [...(groups.get(network) ?? []), pid]);
    }
    return [...groups.values()];
  }

  /** Lists the files and folders that the host doesn't share with this machine. */
  async ownFiles(): Promise<readonly string[]> {
    const found = await this.attempt(
      'find /.changes /dev/shm /home /root /run /srv /tmp -xdev -mindepth 1 2>/dev/null',
    );
    return found.out.split('\n').map((file) => file.replace(/^\/\.changes/, ''));
  }

  /** Returns the path at which this machine finds a file of the host. */
  pathOf(file: string): string {
    return `/proc/${this.#initPid}/root${file}`;
  }

  async dispose(): Promise<void> {
    this.#keeper.stdin?.end();
    await Promise.all(this.#ended);
    this.#folder.remove();
  }

  #enter(script: string, variables: Readonly<Record<string, string>>) {
    const namespaces = ['--mount', '--net', '--pid', '--uts', '--ipc'];
    const args = [`--target=${this.#initPid}`, ...namespaces, 'sh', '-ec', `umask 022; cd /root; ${script}`];
    return spawn('nsenter', args, { env: { ...rootEnvironment, ...variables }, stdio: ['ignore', 'pipe', 'pipe'] });
  }

  #watch(child: ChildProcess): void {
    this.#ended.push(once(child, 'exit'));
    for (const stream of [child.stdout, child.stderr])
      stream?.on('data', (printed) => {
        this.#log = `${this.#log}${printed}`.slice(-10_000);
      });
  }
}

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { findInPath } from '../../../src/executors/shell/programs.ts';
import { onTerminal, type TerminalProcess } from '../../support/cli/terminal-process.ts';
import type { PrivateNetwork } from './fleet/private-network.ts';

const script = path.join(import.meta.dirname, 'cron-host.sh');
const bin = path.resolve(import.meta.dirname, '../../../bin');
const rootEnvironment = {
  PATH: ['/run/bin', path.dirname(process.execPath), '/usr/local/sbin:/usr/sbin:/usr/bin:/sbin:/bin'].join(':'),
  HOME: '/run/work',
  LOGNAME: 'root',
};

export interface HostCommand {
  readonly code: number | null;
  readonly out: string;
  readonly error: string;
}

/**
 * A simulated host in a private network, with its own files, crontabs and cron. It doesn't read or change the crontabs
 * of this machine.
 */
export class CronHost {
  readonly name: string;
  /**
   * The beginning of a command line that starts a process on this host. For the option `startedBy` of `NodeProcess`.
   */
  readonly startedBy: readonly string[];
  readonly #root: string;

  private constructor(name: string, pid: number) {
    this.name = name;
    this.startedBy = ['nsenter', `--target=${pid}`, '--mount', '--net', '--uts', '--'];
    this.#root = `/proc/${pid}/root`;
  }

  /** Starts a host. It stops when the network is released. */
  static async start(network: PrivateNetwork, name: string): Promise<CronHost> {
    const folder = path.join(network.folder, `host-${name}`);
    mkdirSync(folder);
    const [command = '', ...args] = network.place(name).startedBy ?? [];
    const child = spawn(command, [...args, 'unshare', '--mount', '--uts', 'sh', script, name, folder, bin], {
      stdio: ['pipe', 'pipe', 'pipe'],
    });
    let errorText = '';
    child.stderr.on('data', (text) => {
      errorText += String(text);
    });
    const ready = await Promise.race([once(child.stdout, 'data').then(String), once(child, 'exit')]);
    if (ready !== 'ready\n' || child.pid === undefined)
      throw new Error(`the host ${name} couldn't be started: ${errorText}`);
    return new CronHost(name, child.pid);
  }

  /** Runs a script with `sh -e` as root on the host, in the folder /run/work. */
  async run(command: string, environment: Readonly<Record<string, string>> = {}): Promise<HostCommand> {
    const [program = '', ...args] = this.#commandLine(command);
    const child = spawn(program, args, {
      env: { ...rootEnvironment, ...environment },
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    let [out, error] = ['', ''];
    child.stdout.setEncoding('utf8').on('data', (text: string) => {
      out += text;
    });
    child.stderr.setEncoding('utf8').on('data', (text: string) => {
      error += text;
    });
    const [code] = await once(child, 'close');
    return { code: typeof code === 'number' ? code : null, out, error };
  }

  /** Like `run`, but on a terminal, so that `use` can answer the questions of the script. */
  runOnTerminal(command: string, use: (terminal: TerminalProcess) => Promise<void>): Promise<void> {
    return onTerminal(this.#commandLine(command), { directory: '/', env: rootEnvironment }, use);
  }

  #commandLine(command: string): readonly string[] {
    return [...this.startedBy, 'sh', '-e', '-c', `cd /run/work\n${command}`];
  }

  read(file: string): string {
    const place = path.join(this.#root, file);
    return existsSync(place) ? readFileSync(place, 'utf8') : '';
  }

  write(file: string, text: string, mode = 0o644): void {
    const place = path.join(this.#root, file);
    writeFileSync(place, text, { mode });
    chmodSync(place, mode);
  }

  /** Starts Debian's cron, which runs until the network is released. */
  startCron(): void {
    const program = findInPath('cron', process.env.PATH ?? '') ?? 'cron';
    const [command = '', ...args] = this.startedBy;
    spawn(command, [...args, program, '-f'], { stdio: 'ignore', env: { PATH: '/usr/bin:/bin' } });
  }

  /** The commands that cron has logged, and the minutes in which they started, such as `15:04`. */
  loggedCommands(): readonly (readonly [minute: string, command: string])[] {
    const lines = this.read('/var/log/cron.log').matchAll(/ (\d\d:\d\d):\d\d .*CRON\[\d+\]: \(\S+\) CMD \((.*)\)$/gm);
    return [...lines].map(([, minute = '', command = '']) => [minute, command]);
  }
}

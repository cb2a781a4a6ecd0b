import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, cpSync, mkdirSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { homedir } from 'node:os';
import path from 'node:path';
import { rolldown } from 'rolldown';
import { needs } from '../../../support/processes/programs.ts';
import { TemporaryFolder } from '../../../support/temporary-folder.ts';

const repository = path.resolve(import.meta.dirname, '../../../..');

export const isWine = process.platform !== 'win32';
/** `.ci/install` puts Node.js, PowerShell and the dependencies of Carillon for Windows here. */
const downloads = path.join(homedir(), '.cache/carillon/windows');
const powerShell = path.join(downloads, 'powershell/powershell');

export const needsWindows = isWine
  ? needs('wine', path.join(downloads, 'nodejs/node.exe'), path.join(powerShell, 'pwsh.exe'))
  : {};

export interface WindowsProcess {
  readonly child: ChildProcess;
  /** The exit code. */
  readonly ended: Promise<number | null>;
  /** What it has written to stdout and stderr so far. */
  output(): string;
}

/** Carillon, installed in a folder with a space in its name: under Wine, or directly if the tests run on Windows. */
export class WindowsMachine {
  readonly #folder = new TemporaryFolder();
  readonly #drive = isWine ? path.join(this.#folder.path, 'wine/drive_c') : this.#folder.path;
  /** The folder of the installation, as the tests see it. It is also the working directory of all processes. */
  readonly home = path.join(this.#drive, 'My Carillon');
  /** The same folder, as programs on Windows see it. */
  readonly windowsHome = isWine ? 'C:\\My Carillon' : this.home;
  readonly node = `${this.windowsHome}\\bin\\node.exe`;
  readonly #processes: WindowsProcess[] = [];
  readonly #environment = {
    ...process.env,
    WINEPREFIX: path.join(this.#folder.path, 'wine'),
    WINEPATH: `C:\\My Carillon\\bin;Z:${powerShell.replaceAll('/', '\\')}`,
    // Wine would otherwise offer to download .NET and a browser, and start a debugger after a crash.
    WINEDLLOVERRIDES: 'mscoree=;mshtml=;winedbg.exe=;winemenubuilder.exe=',
    WINEDEBUG: '-all',
    LC_ALL: 'C.UTF-8',
    ...(isWine ? { NODE_OPTIONS: '--require=C:/no-keep-alive.cjs' } : {}),
  };

  async install(): Promise<void> {
    if (isWine) await this.run('winecfg', '-v', 'win10');
    // Wine only offers .NET when it creates its folder. PowerShell needs mscoree.
    this.#environment.WINEDLLOVERRIDES = this.#environment.WINEDLLOVERRIDES.replace('mscoree=;', '');
    // Wine 8 can't set the interval of TCP keep-alive, so each HTTP request would fail. Wine 10 can.
    this.write(
      '../no-keep-alive.cjs',
      "require('node:net').Socket.prototype.setKeepAlive = function () { return this; };",
    );
    const copy = (from: string, to: string): void => cpSync(from, path.join(this.home, to), { recursive: true });
    for (const name of ['bin', 'dist', 'exec.cmd', 'package.json', 'README.md', 'test/campaigns/quick-start.mjs'])
      copy(path.join(repository, name), name);
    if (isWine) copy(path.join(downloads, 'nodejs'), 'bin');
    else copy(process.execPath, 'bin/node.exe');
    copy(path.join(isWine ? downloads : repository, 'node_modules'), 'node_modules');
  }

  /** From now on, the installation runs the compiled modules instead of the bundle, and stores its data in memory. */
  async replaceLmdb(): Promise<void> {
    const build = await rolldown({ input: path.join(import.meta.dirname, 'memory-stores.ts'), platform: 'node' });
    await build.write({ file: path.join(this.home, 'dist/src/store/lmdb-store.js') });
    rmSync(path.join(this.home, 'dist/bundle'), { recursive: true });
    // The command line uses these libraries, which an installation only has in its bundle.
    for (const name of ['node_modules/cronstrue', 'node_modules/diff'])
      cpSync(path.join(repository, name), path.join(this.home, name), { recursive: true });
    this.write('dist/bundle/actors/main.js', `await import(${JSON.stringify('../../actors/main.js')});\n`);
    this.write('config/carillon.yml', 'threads: compact\n');
  }

  write(name: string, text: string): void {
    mkdirSync(path.dirname(path.join(this.home, name)), { recursive: true });
    writeFileSync(path.join(this.home, name), text);
  }

  /** Returns the lines of a file. Empty if it doesn't exist. */
  lines(name: string): readonly string[] {
    return readFileSync(path.join(this.home, name), { encoding: 'utf8', flag: 'a+' }).split(/\r?\n/).slice(0, -1);
  }

  /** Node.js under Wine can't use pipes of Linux, so all of its streams are files. */
  start(...words: readonly string[]): WindowsProcess {
    const log = path.join(this.#folder.path, `output-${this.#processes.length}`);
    const file = openSync(log, 'a');
    const [program = '', ...args] = isWine ? ['wine', ...words] : words;
    const cwd = this.#processes.length === 0 && isWine ? this.#folder.path : this.home;
    const child = spawn(program, args, { cwd, env: this.#environment, stdio: ['ignore', file, file] });
    closeSync(file);
    const ended = once(child, 'exit').then(([code]) => code as number | null);
    const started = { child, ended, output: () => readFileSync(log, 'utf8') };
    this.#processes.push(started);
    return started;
  }

  /** Returns the output of a program. Throws if it fails. */
  async run(...words: readonly string[]): Promise<string> {
    const { ended, output } = this.start(...words);
    const code = await ended;
    if (code !== 0) throw new Error(`${words.join(' ')} ended with ${code}:\n${output()}`);
    return output();
  }

  async dispose(): Promise<void> {
    for (const { child } of this.#processes) child.kill('SIGKILL');
    await Promise.all(this.#processes.map(({ ended }) => ended));
    // This only ends the processes in this machine's own WINEPREFIX.
    if (isWine) execFileSync('sh', ['-c', 'wineserver -k; wineserver -w'], { env: this.#environment });
    this.#folder.remove();
  }
}

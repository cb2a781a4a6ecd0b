import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { chownSync, existsSync, readdirSync } from 'node:fs';
import path from 'node:path';
import { freePorts } from '../processes/free-ports.ts';
import { needs } from '../processes/programs.ts';
import { TemporaryFolder } from '../temporary-folder.ts';

/** Debian keeps the programs of each version outside of `PATH`. */
const versions = '/usr/lib/postgresql';
const [version = ''] = existsSync(versions) ? readdirSync(versions) : [];
const program = (name: string): string => path.join(versions, version, 'bin', name);

export const needsPostgres = needs(program('postgres'));

/** PostgreSQL refuses to run as root. */
const NOBODY = 65_534;
const account = process.getuid?.() === 0 ? { uid: NOBODY, gid: NOBODY } : {};

/** A real PostgreSQL on loopback. Its data is in a temporary folder. */
export class PostgresServer {
  readonly #folder = new TemporaryFolder();
  #port = 0;
  #child: ChildProcess | null = null;

  /** A command line that runs its standard input, and prints the rows without a header. */
  get psql(): string {
    return `${program('psql')} -qAtX -v ON_ERROR_STOP=1 -h 127.0.0.1 -p ${this.#port} -U test postgres`;
  }

  query(sql: string): readonly string[] {
    return execFileSync('sh', ['-c', this.psql], { input: sql, encoding: 'utf8' }).split('\n').slice(0, -1);
  }

  async start(): Promise<void> {
    const cwd = this.#folder.path;
    [this.#port = 0] = await freePorts(1);
    if (account.uid !== undefined) chownSync(cwd, NOBODY, NOBODY);
    execFileSync(program('initdb'), ['-D', 'data', '-U', 'test', '-A', 'trust', '--no-sync'], { cwd, ...account });
    const options = ['-D', 'data', '-F', '-h', '127.0.0.1', '-p', String(this.#port), '-k', ''];
    const child = spawn(program('postgres'), options, { cwd, ...account, stdio: ['ignore', 'ignore', 'pipe'] });
    this.#child = child;
    let log = '';
    await new Promise<void>((resolve, reject) => {
      child.once('exit', () => reject(new Error(`PostgreSQL has ended: ${log}`)));
      child.stderr.on('data', (chunk) => {
        log += chunk;
        if (log.includes('ready to accept connections')) resolve();
      });
    });
  }

  async stop(): Promise<void> {
    if (this.#child?.kill('SIGINT') === true) await once(this.#child, 'exit');
    this.#folder.remove();
  }
}

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync, readFileSync, readlinkSync } from 'node:fs';
import { text } from 'node:stream/consumers';
import { expect } from 'vitest';

/** The ID of a user and a group that own nothing. */
export const STRANGER = 54_321;

/** Runs a program as another user of this machine. Only root can do that. `out` includes stderr. */
export async function asStranger(program: string, ...args: readonly string[]): Promise<{ code: number; out: string }> {
  const child = spawn(program, args, { uid: STRANGER, gid: STRANGER, cwd: '/', env: { PATH: process.env.PATH } });
  const [out, error, [code]] = await Promise.all([text(child.stdout), text(child.stderr), once(child, 'close')]);
  return { code, out: out + error };
}

function readOrEmpty<Value>(read: () => readonly Value[]): readonly Value[] {
  try {
    return read();
  } catch {
    // The process has ended, or has closed the file.
    return [];
  }
}

/** Returns the columns of the sockets that these processes have open, from a table in /proc/net of their network. */
function socketsOf(pids: readonly number[], table: string, inodeColumn: number): readonly (readonly string[])[] {
  const files = pids.flatMap((pid) =>
    readOrEmpty(() => readdirSync(`/proc/${pid}/fd`).map((fd) => `/proc/${pid}/fd/${fd}`)),
  );
  const targets = new Set(files.flatMap((file) => readOrEmpty(() => [readlinkSync(file)])));
  const rows = readOrEmpty(() => readFileSync(`/proc/${pids[0]}/net/${table}`, 'utf8').split('\n'));
  return rows.map((row) => row.trim().split(/\s+/)).filter((row) => targets.has(`socket:[${row[inodeColumn]}]`));
}

export interface Installation {
  /** The processes of the nodes, and all that they have started. They share a network. */
  readonly pids: readonly number[];
  /** Texts that no other user may learn. */
  readonly secrets: readonly string[];
  readonly apiPort: number;
  /** The port for pings, webhooks and outbound agents, on which the other routes don't exist. */
  readonly inboundPort: number;
}

const job = '{"name":"theirs","schedule":"@every 1s","executor":"shell","executor_config":{"command":"id"}}';
const TCP_LISTEN = '0A';
const UNIX_LISTEN = '00010000';

/** Returns an address at which a socket accepts connections. Loopback is preferred, because the API trusts it most. */
function hostOf([, local = '']: readonly string[]): string {
  const [address = ''] = local.split(':');
  if (/^0+$/.test(address)) return '127.0.0.1';
  return address.length === 8 ? Buffer.from(address, 'hex').reverse().join('.') : '[::1]';
}

/** Returns the status of a request from the network of these processes, or 000 if there is no response. */
async function requestAsStranger(pids: readonly number[], url: string, more: readonly string[]): Promise<string> {
  const curl = ['-s', '-m', '20', '-o', '/dev/null', '-w', '%{http_code}', url, ...more];
  const network = `/proc/${pids[0]}/ns/net`;
  if (readlinkSync(network) === readlinkSync('/proc/self/ns/net')) return (await asStranger('curl', ...curl)).out;
  const entering = [`--net=${network}`, `--setuid=${STRANGER}`, `--setgid=${STRANGER}`];
  const child = spawn('nsenter', [...entering, 'curl', ...curl], { cwd: '/', env: { PATH: process.env.PATH } });
  const [out] = await Promise.all([text(child.stdout), once(child, 'close')]);
  return out;
}

/** Lets another user try each port and socket of an installation, and the process list. Returns its ports. */
export async function expectLockedOut({
  pids,
  secrets,
  apiPort,
  inboundPort,
}: Installation): Promise<{ tcp: number[]; udp: number[] }> {
  const portOf = ([, address = '']: readonly string[]): number => Number.parseInt(address.split(':')[1] ?? '', 16);
  const inTables = (name: string) => [name, `${name}6`].flatMap((table) => socketsOf(pids, table, 9));
  const listening = inTables('tcp').filter((row) => row[3] === TCP_LISTEN);
  for (const row of listening) {
    const port = portOf(row);
    const requests = [['/v1/jobs'], ['/v1/jobs', '-d', job], ['/v1/backup'], ['/v1/secrets-key'], ['/metrics']];
    for (const [path, ...more] of [...requests, ['/v1/login', '-d', '{"token":""}']]) {
      const url = `http://${hostOf(row)}:${port}${path}`;
      const out = await requestAsStranger(pids, url, more);
      // The ports for other nodes don't speak HTTP.
      expect(out, url).toBe({ [apiPort]: '401', [inboundPort]: '404' }[port] ?? '000');
    }
  }
  for (const row of socketsOf(pids, 'unix', 6).filter((one) => one[3] === UNIX_LISTEN))
    expect(row[7], 'only sockets in folders have permissions').toMatch(/^\//);
  const processFiles = pids.flatMap((pid) => [`/proc/${pid}/cmdline`, `/proc/${pid}/environ`]);
  const { out: listed } = await asStranger('cat', ...processFiles);
  expect(listed).toContain('agent');
  for (const secret of secrets) expect(listed).not.toContain(secret);
  return { tcp: listening.map(portOf), udp: inTables('udp').map(portOf) };
}

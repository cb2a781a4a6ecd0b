import { readFileSync, statSync } from 'node:fs';
import { homedir, hostname, networkInterfaces } from 'node:os';
import { textOf } from '../encoding/input-text.ts';
import { system } from '../platform/system.ts';
import { configLimits } from './limits.ts';

export interface InterfaceAddress {
  readonly interfaceName: string;
  readonly address: string;
  readonly family: 4 | 6;
}

/** Provides what is needed to read the settings: the environment, files and network addresses of this machine. */
export interface ConfigHost {
  readonly environment: Readonly<Record<string, string | undefined>>;
  /** The user's home directory, or null if there is none. */
  readonly homeDirectory: string | null;
  readonly workingDirectory: string;
  readonly hostName: string;
  /** Returns the text of a file, or undefined if it doesn't exist. Throws if it can't be read or isn't text. */
  readFile(path: string): string | undefined;
  /** Whether all users of this machine can read the file. */
  isWorldReadable(path: string): boolean;
  /** Returns the addresses of this machine. Those of the interface with the default route come first. */
  addresses(): readonly InterfaceAddress[];
  /** Called as soon as the settings show whether the node is a server, and before any name is resolved. */
  roleKnown?(isServer: boolean): void;
  /** Resolves a host name. Returns an empty list if it is unknown. */
  lookUp(host: string): Promise<readonly string[]>;
}

/** Whether a file or folder is known to exist. */
export function exists(host: ConfigHost, path: string): boolean {
  try {
    return host.readFile(path) !== undefined;
  } catch (error) {
    // `readFile` first calls `stat`. If `stat` fails, it is unknown whether the file exists. After any other error, it
    // does exist.
    return !(error instanceof Error && 'syscall' in error && error.syscall === 'stat');
  }
}

export function systemConfigHost(): ConfigHost {
  return {
    environment: process.env,
    homeDirectory: systemHome(),
    workingDirectory: systemWorkingDirectory(),
    hostName: hostname(),
    readFile: readBoundedFile,
    isWorldReadable: (path) =>
      system.hasFileModes && ((statSync(path, { throwIfNoEntry: false })?.mode ?? 0) & 0o004) !== 0,
    addresses: systemAddresses,
    lookUp: async (host) => {
      const { lookup } = await import('node:dns/promises');
      const found = await lookup(host, { all: true }).catch(() => []);
      return found.map(({ address }) => address);
    },
  };
}

/** Node.js throws if the directory was deleted. Commands that don't use relative paths still work then. */
function systemWorkingDirectory(): string {
  try {
    return process.cwd();
  } catch {
    return process.env.PWD ?? '/';
  }
}

/** Node.js throws if HOME isn't set and the user has no entry in /etc/passwd, as in some containers. */
function systemHome(): string | null {
  try {
    return homedir() || null;
  } catch {
    return null;
  }
}

function readBoundedFile(path: string): string | undefined {
  const status = statSync(path, { throwIfNoEntry: false });
  if (status === undefined) return undefined;
  if (!status.isFile()) throw new Error('it is not a regular file');
  if (status.size > configLimits.configFileBytes)
    throw new Error(`it is larger than ${configLimits.configFileBytes} bytes`);
  return textOf(readFileSync(path), configLimits.configFileBytes);
}

function systemAddresses(): readonly InterfaceAddress[] {
  const first = defaultRouteInterface();
  const found = Object.entries(networkInterfaces()).flatMap(([interfaceName, addresses]) =>
    (addresses ?? []).map(
      ({ address, family }): InterfaceAddress => ({
        interfaceName,
        address,
        family: family === 'IPv4' ? 4 : 6,
      }),
    ),
  );
  return [
    ...found.filter(({ interfaceName }) => interfaceName === first),
    ...found.filter(({ interfaceName }) => interfaceName !== first),
  ];
}

/**
 * Returns the interface with the default route, which has the destination 0 in Linux's routing table. Undefined on
 * other systems, where the order of the interfaces isn't changed.
 */
function defaultRouteInterface(): string | undefined {
  let table: string;
  try {
    table = readFileSync('/proc/net/route', 'utf8');
  } catch {
    return undefined;
  }
  return table
    .split('\n')
    .map((line) => line.split('\t'))
    .find(([, destination]) => destination === '00000000')?.[0];
}

import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';

/** Packages whose latest version doesn't support Node.js 20, with the last version that does. */
const olderVersions: Readonly<Record<string, string>> = {
  '@nats-io/transport-node': '@3.4',
  '@platformatic/kafka': '@1',
  'google-auth-library': '@10',
};

/** Returns the npm command that installs the given packages. */
export function installCommand(packages: readonly string[], nodeVersion = process.versions.node): string {
  const isOld = Number.parseInt(nodeVersion, 10) < 22;
  return `npm install ${packages.map((name) => name + (isOld ? (olderVersions[name] ?? '') : '')).join(' ')}`;
}

export type Config = Readonly<Record<string, string>>;

export interface ClientCall {
  /** Aborted when the execution is stopped or times out. */
  readonly signal: AbortSignal;
  readonly timeoutMs: number;
  /** Adds text to the output. */
  print(text: string): void;
}

/**
 * A client for a broker or service, which is shared by all executions of its type. `run` throws if the execution fails.
 * The error message must not contain credentials.
 */
export interface Client {
  run(config: Config, call: ClientCall): Promise<void>;
}

export function messageOf(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  if (error.message !== '') return error.message;
  return 'code' in error && typeof error.code === 'string' ? error.code : error.name;
}

/**
 * Whether an optional package is installed. Must be checked before calling `import()`, because Node.js remembers a
 * failed import even if the package is installed later.
 */
export function isInstalled(name: string): boolean {
  for (let folder = dirname(fileURLToPath(import.meta.url)); ; folder = dirname(folder)) {
    if (existsSync(join(folder, 'node_modules', name, 'package.json'))) return true;
    if (folder === dirname(folder)) return false;
  }
}

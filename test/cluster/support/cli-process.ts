import { type ChildProcess, spawn } from 'node:child_process';
import path from 'node:path';
import { onTerminal, type TerminalOptions, type TerminalProcess } from '../../support/cli/terminal-process.ts';
import type { NodeProcess } from '../../support/processes/node-process.ts';

const program = path.resolve(import.meta.dirname, '../../../dist/bundle/actors/main.js');

export const prompt = '$ carillon';

export interface Ended {
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
  readonly out: string;
  readonly error: string;
}

/**
 * Runs `carillon` with these arguments in `directory`, as a client of `node`. `onOutput` is called for each chunk of
 * stdout, with everything that the process has written to stdout so far. `startedBy`: a command that runs `carillon`,
 * such as `['nice', '-n', '5']`.
 */
export function start(
  node: Pick<NodeProcess, 'url'>,
  directory: string,
  args: readonly string[],
  onOutput: (out: string) => void = () => undefined,
  startedBy: readonly string[] = [],
): [ChildProcess, Promise<Ended>] {
  const [command = '', ...operands] = [...startedBy, process.execPath, program, ...args];
  const child = spawn(command, operands, {
    cwd: directory,
    env: { PATH: process.env.PATH, HOME: directory, CARILLON_API: node.url },
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  const ended = new Promise<Ended>((resolve, reject) => {
    let out = '';
    let error = '';
    child.stdout.setEncoding('utf8').on('data', (text: string) => {
      out += text;
      onOutput(out);
    });
    child.stderr.setEncoding('utf8').on('data', (text: string) => {
      error += text;
    });
    child.once('error', reject);
    child.once('close', (code, signal) => resolve({ code, signal, out, error }));
  });
  return [child, ended];
}

export const run = (
  node: Pick<NodeProcess, 'url'>,
  directory: string,
  args: readonly string[],
  startedBy: readonly string[] = [],
): Promise<Ended> => start(node, directory, args, undefined, startedBy)[1];

/** Runs `carillon` on a terminal that already shows a line with `prompt`, as after a command that a user has typed. */
export const runOnTerminal = (
  node: Pick<NodeProcess, 'url'>,
  args: readonly string[],
  { env, ...options }: TerminalOptions,
  test: (terminal: TerminalProcess) => Promise<void>,
): Promise<void> =>
  onTerminal(
    ['sh', '-c', `echo '${prompt}'; exec "$@"`, 'sh', process.execPath, program, ...args],
    { ...options, env: { CARILLON_API: node.url, ...env } },
    test,
  );

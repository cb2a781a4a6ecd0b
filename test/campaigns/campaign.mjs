// Shared code of the test campaigns: it parses their options, and passes them to a test file.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { ensure } from '../../src/packaging/build/ensure.mjs';
import { withBundledTest } from './bundled-test.mjs';

const root = fileURLToPath(new URL('../..', import.meta.url));

export const anyNumber = /^\d+$/;
export const oneOrMore = /^[1-9]\d*$/;
export const numbers = /^[1-9]\d*(,[1-9]\d*)*$/;
export const anyWord = /^.+$/s;

/** Set by `readOptions`. */
let usage = '';

/**
 * Parses the command line. `options` are those of `parseArgs`, with a description in `about`. Options with a `pattern`
 * for valid values are strings, and all others are booleans. The usage consists of `heading` and a list of the options,
 * with the `default` of each, or with a `placeholder` for its value. `--help` prints the usage and exits. After an
 * invalid option, the error and the usage are printed, and the exit code is 2.
 */
export function readOptions(heading, options) {
  usage = [heading, ...optionLines(options)].join('\n');
  const parsed = { help: { type: 'boolean' } };
  for (const [name, option] of Object.entries(options)) {
    parsed[name] = { type: option.pattern === undefined ? 'boolean' : 'string', ...option };
  }
  try {
    const { values } = parseArgs({ options: parsed });
    if (values.help) {
      process.stdout.write(`${usage}\n`);
      process.exit(0);
    }
    for (const [name, { pattern }] of Object.entries(options)) {
      for (const value of [values[name] ?? []].flat()) {
        if (pattern !== undefined && !pattern.test(value)) throw new Error(`--${name} can't be '${value}'`);
      }
    }
    return values;
  } catch (error) {
    return refuse(error.message);
  }
}

/** Rejects an option: prints the reason and the usage, and exits with code 2. */
export function refuse(reason) {
  process.stderr.write(`error: ${reason}\n${usage}\n`);
  process.exit(2);
}

function optionLines(options) {
  const rows = Object.entries(options).map(([name, { placeholder = '', default: value = placeholder, about }]) => [
    `  --${name} ${value}`.trimEnd(),
    about,
  ]);
  const width = Math.max(...rows.map(([option]) => option.length)) + 2;
  return rows.map(([option, about]) => option.padEnd(width) + about.replaceAll('\n', `\n${' '.repeat(width)}`));
}

/** Installs and compiles if necessary, runs the tests in these files, and exits with their exit code. */
export async function runTests(files, environment) {
  process.exit(await runTestsOnce([files].flat(), environment));
}

/** Like `runTests`, but returns the exit code, so that several runs are possible. */
export async function runTestsOnce(args, environment) {
  await ensure();
  return runVitest(args, environment);
}

/**
 * Like `runTests`, for a simulation in a single file, which is bundled to be faster. `besides`: files that the test
 * reads from its own folder.
 */
export async function runSimulation(file, besides, environment) {
  await ensure();
  const status = await withBundledTest(root, file, besides, (folder) => runVitest(['--root', folder], environment));
  process.exit(status);
}

async function runVitest(args, environment) {
  const vitest = join(root, 'node_modules', 'vitest', 'vitest.mjs');
  const child = spawn(process.execPath, [vitest, 'run', ...args, '--disableConsoleIntercept', '--reporter=verbose'], {
    cwd: root,
    env: { ...process.env, ...environment },
    stdio: 'inherit',
    detached: true,
  });
  return endOfGroup(child);
}

export const endSignals = ['SIGHUP', 'SIGINT', 'SIGTERM'];

/**
 * Returns the exit code of a process that leads its own process group (`detached`). A signal that ends this process
 * ends the whole group, because a simulation never handles messages, and vitest's worker would continue without vitest.
 */
export async function endOfGroup(child) {
  const endGroup = () => process.kill(-child.pid, 'SIGTERM');
  for (const signal of endSignals) process.on(signal, endGroup);
  const [status] = await once(child, 'exit');
  for (const signal of endSignals) process.off(signal, endGroup);
  return status ?? 1;
}

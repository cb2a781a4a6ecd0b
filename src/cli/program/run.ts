import { fchmodSync, fstatSync } from 'node:fs';
import { constants } from 'node:os';
import type { Interface } from 'node:readline';
import { Writable } from 'node:stream';
import { setImmediate, setTimeout } from 'node:timers/promises';
import { isatty } from 'node:tty';
import { type Command, CommanderError } from 'commander';
import { type ConfigHost, systemConfigHost } from '../../config/host.ts';
import { ConfigError } from '../../config/values.ts';
import { bindBooleans } from './boolean-flags.ts';
import { asksForAllCommands } from './help.ts';
import { adviseUsage, findCommand, withSynonym } from './other-names.ts';
import type { GivenHost, LoadProgram } from './root.ts';
import {
  type CliClock,
  CliError,
  type CliInput,
  type CliOutput,
  type ExitCode,
  exitCodes,
  InputFileError,
  type Recover,
  type RunAgent,
  type Screen,
  type ScreenSize,
  type Terminal,
} from './types.ts';

/** The terminal of this process. */
function systemTerminal(): Terminal {
  const { stdout, stderr } = process;
  // Reading `process.stdin` creates its stream, which most commands don't need.
  const isInputTty = isatty(0);
  const canAsk = isInputTty && stderr.isTTY === true;
  const hasScreen = isInputTty && stdout.isTTY === true;
  return {
    isOutputTty: stdout.isTTY === true,
    columns: stdout.columns || undefined,
    isErrorTty: stderr.isTTY === true,
    ask: canAsk ? askOnStderr : null,
    onInterrupt: (listener) => {
      process.on('SIGINT', listener);
      return () => process.off('SIGINT', listener);
    },
    openScreen: hasScreen ? openScreen : null,
  };
}

/**
 * Prints the question on stderr, because another program may read stdout. The terminal itself handles the line editing,
 * so Ctrl-C still ends the process. Ctrl-D counts as an empty answer.
 */
async function askOnStderr(question: string, how?: 'hidden'): Promise<string> {
  const { createInterface } = await import('node:readline');
  const { stdin, stderr } = process;
  const isHidden = how === 'hidden';
  const nowhere = new Writable({ write: (_chunk, _encoding, done) => done() });
  // To hide the input, readline's output is discarded, because it contains the typed characters.
  const output = isHidden ? nowhere : stderr;
  const lines = createInterface({ input: stdin, output, terminal: isHidden, historySize: 0 });
  if (isHidden) stderr.write(question);
  return new Promise((answer) => {
    // The input must be closed before the process ends. Otherwise, the terminal wouldn't show typed characters any
    // more.
    lines.once('SIGINT', () => {
      lines.removeAllListeners('close').close();
      stderr.write('\n');
      process.kill(process.pid, 'SIGINT');
    });
    lines.once('close', () => {
      stderr.write('\n');
      answer('');
    });
    lines.question(question, async (line) => {
      lines.removeAllListeners('close');
      const text = isHidden ? await withPastedLines(line, lines) : line;
      lines.close();
      if (isHidden) stderr.write('\n');
      answer(text);
    });
  });
}

/** Maximum time between two lines of a pasted text, in ms. */
const PASTE_MS = 100;

/**
 * Returns the typed line, or all lines of a pasted text. Lines that aren't read here would be run as commands by the
 * shell.
 */
async function withPastedLines(first: string, lines: Interface): Promise<string> {
  const pasted = [first];
  lines.on('line', (line) => pasted.push(line));
  for (let count = 0; count < pasted.length; ) {
    count = pasted.length;
    await setTimeout(PASTE_MS);
  }
  return [...pasted, lines.line].join('\n').replace(/\n+$/, '');
}

/** Matches a single key, which is an escape sequence or a character. The terminal may send several keys at a time. */
// biome-ignore lint/suspicious/noControlCharactersInRegex: keys are sent as escape sequences
const keys = /\u001b\[[\d;]*[A-Za-z~]|./gsu;
const endingSignals = ['SIGTERM', 'SIGHUP'] as const;
/** Size of the screen if the terminal doesn't know its width or height, and reports 0. */
const usualSize = { columns: 80, rows: 24 } as const;
const enter = '\u001b[?1049h\u001b[?25l';
const leave = '\u001b[?25h\u001b[?1049l';

/** Opens the terminal's alternate screen. When it is closed, the previous contents are visible again. */
function openScreen(): Screen {
  const { stdin, stdout } = process;
  const size = (): ScreenSize => ({
    columns: stdout.columns || usualSize.columns,
    rows: stdout.rows || usualSize.rows,
  });
  // The terminal must be restored in every case, even if the process ends with an error or a signal.
  const restore = (): void => void stdout.write(leave);
  // As in shells, the exit code is 128 plus the number of the signal.
  const end = (signal: NodeJS.Signals): void => process.exit(128 + constants.signals[signal]);
  process.once('exit', restore);
  for (const signal of endingSignals) process.once(signal, end);
  stdin.setRawMode(true);
  stdin.setEncoding('utf8').resume();
  stdout.write(enter);
  return {
    size,
    draw: (lines) => {
      // Each line is erased before it is written. Erasing afterwards would remove the character in the last column.
      const shown = lines.slice(0, size().rows).map((line) => `\u001b[K${line}`);
      stdout.write(`\u001b[H${shown.join('\r\n')}`);
    },
    onKey: (listener) => {
      stdin.on('data', (typed: string) => {
        for (const [key] of typed.matchAll(keys)) listener(key);
      });
    },
    onResize: (listener) => void stdout.on('resize', listener),
    close: () => {
      stdin.removeAllListeners('data').pause();
      stdin.setRawMode(false);
      stdout.removeAllListeners('resize');
      process.off('exit', restore);
      for (const signal of endingSignals) process.off(signal, end);
      restore();
    },
  };
}

interface CliOptions {
  readonly loadProgram: LoadProgram;
  readonly runAgent: RunAgent;
  readonly recover: Recover;
  /** The command line, without the paths of node and the script. */
  readonly args?: readonly string[];
  readonly input?: CliInput;
  readonly output?: CliOutput;
  readonly configHost?: ConfigHost;
  readonly terminal?: Terminal;
  readonly clock?: CliClock;
}

/** Runs one `carillon` command line and returns the exit code. The promise is only rejected after an internal error. */
export async function runCli(options: CliOptions): Promise<number> {
  if (options.output !== undefined) return await runOn(options.output, options);
  const failedWrites = new WeakSet<Error>();
  const exitCode = await runOn(processOutput(failedWrites), options).catch((error) => {
    if (failedWrites.has(error)) return codeAfter(error);
    throw error;
  });
  // The process may exit as soon as this function returns. So it first waits until all output is written, which takes
  // longer if the reader of a pipe is slow.
  const unwritten = [process.stdout, process.stderr].filter(({ writableLength }) => writableLength > 0);
  await Promise.all(unwritten.map((stream) => new Promise((done) => stream.write('', done))));
  // A write to a file fails at once, but its error is only reported later.
  await setImmediate();
  return exitCode;
}

async function runOn(output: CliOutput, options: CliOptions): Promise<number> {
  let agentExitCode = 0;
  const args = withSynonym(options.args ?? process.argv.slice(2));
  const listsAll = asksForAllCommands(args);
  const host: GivenHost = {
    config: options.configHost ?? systemConfigHost(),
    input: options.input ?? processInput,
    output,
    terminal: options.terminal ?? systemTerminal(),
    clock: options.clock ?? systemClock,
    recover: options.recover,
    runAgent: async (config, session) => {
      agentExitCode = await options.runAgent(config, session);
      return agentExitCode;
    },
  };
  const program = await options.loadProgram(args, host);
  const advice = adviseUsage(program, args);
  if (advice !== null) {
    output.error(`Error: ${advice}\n`);
    return exitCodes.usage;
  }
  try {
    await program.parseAsync(args.length === 0 || listsAll ? ['--help'] : bindBooleans(args), { from: 'user' });
    return agentExitCode;
  } catch (error) {
    if (error instanceof CommanderError) {
      // Commander has already printed the error or the help.
      if (error.exitCode !== 0 && error.code !== 'commander.help') output.error(usage(program, args));
      return error.exitCode;
    }
    const failure = failureOf(error);
    if (failure === undefined) throw error;
    for (const problem of failure.problems) output.error(`Error: ${problem}\n`);
    if (failure.exitCode === exitCodes.usage && !(error instanceof InputFileError)) output.error(usage(program, args));
    return failure.exitCode;
  }
}

const processInput: CliInput = {
  pieces: () => process.stdin,
  readAll: async (mostBytes) => {
    const pieces: Buffer[] = [];
    let bytes = 0;
    for await (const piece of process.stdin) {
      pieces.push(piece);
      bytes += piece.length;
      if (bytes > mostBytes) return null;
    }
    return Buffer.concat(pieces);
  },
};

/**
 * Returns the output of this process. If a command handles a write error itself, the error is in `failedWrites`. All
 * other write errors end the process.
 */
function processOutput(failedWrites: WeakSet<Error>): CliOutput {
  process.stdout.on('error', (error) => {
    if (!failedWrites.has(error)) process.exit(codeAfter(error));
  });
  // Write errors on stderr, for example because the terminal was closed, don't change the exit code.
  process.stderr.on('error', () => undefined);
  return {
    out: (text) => void process.stdout.write(text),
    outBytes: (bytes) =>
      new Promise((taken, fail) => {
        process.stdout.write(bytes, (error) => {
          if (!error) return taken();
          failedWrites.add(error);
          fail(error);
        });
      }),
    error: (text) => void process.stderr.write(text),
    protectFile: () => {
      try {
        if (fstatSync(process.stdout.fd).isFile()) fchmodSync(process.stdout.fd, 0o600);
      } catch {
        // This fails if the file belongs to another user, or if the file system doesn't support permissions. The file
        // then remains unchanged.
      }
    },
  };
}

/**
 * Returns the exit code after a write error. In `carillon jobs list | head`, the reader closes the pipe early, which
 * isn't an error.
 */
function codeAfter(error: NodeJS.ErrnoException): ExitCode {
  if (error.code === 'EPIPE') return exitCodes.ok;
  process.stderr.write(`Error: standard output can't be written (${error.message})\n`);
  return exitCodes.usage;
}

const systemClock: CliClock = {
  nowMs: () => Date.now(),
  pause: async (durationMs, signal) => {
    // If the signal is aborted, the pause ends early, but without an error.
    await setTimeout(durationMs, undefined, { signal }).catch(() => undefined);
  },
};

/**
 * Returns a single line about the usage. The complete help would be so long that the error message scrolls off the
 * screen.
 */
function usage(program: Command, args: readonly string[]): string {
  const [command] = findCommand(program, args);
  const path = pathOf(command);
  return command.commands.length > 0 && command.registeredArguments.length === 0
    ? `Usage: ${path} [command] [options]; '${path} --help' lists the commands\n`
    : `Usage: ${path} ${command.usage()}; '${path} --help' shows all options\n`;
}

const pathOf = (command: Command): string =>
  command.parent === null ? command.name() : `${pathOf(command.parent)} ${command.name()}`;

function failureOf(error: unknown): Pick<CliError, 'problems' | 'exitCode'> | undefined {
  if (error instanceof ConfigError) return { problems: error.problems, exitCode: exitCodes.usage };
  return error instanceof CliError ? error : undefined;
}

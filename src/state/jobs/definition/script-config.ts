import { defaultShell } from '../../../common/shells.ts';
import type { StringMap } from '../../../common/string-map.ts';
import { parseGoBool } from '../../../encoding/go-text.ts';
import { shellCodeOf } from '../../../encoding/shell-tokens.ts';
import { needsShell, shellWordsOf } from './shell-config.ts';

const firstLine = /^\uFEFF?#!(?<rest>[^\n]*)/;

/** Returns the value of `interpreter` for a script: the rest of its `#!` line. Null if it has no such line. */
export const interpreterFor = (script: string): string | null => firstLine.exec(script)?.groups?.rest?.trim() || null;

/** Returns the job's `interpreter`, or else that of its `#!` line. Null if it has none, or if `shell` overrides it. */
export function interpreterOf({ interpreter = '', shell = '', command = '' }: StringMap): string | null {
  if (interpreter.trim() === '') return shell === '' ? interpreterFor(command) : null;
  const isWanted = parseGoBool(shell === '' ? 'true' : shell);
  return isWanted.ok && isWanted.value ? interpreter.trim() : null;
}

/** In a pod, a shell runs each command. This returns the settings with which the executor `shell` would do the same. */
export function withShellOfPod(config: StringMap): StringMap {
  if (config.shell || interpreterOf(config) !== null) return config;
  return { ...config, shell: needsShell(config.command ?? '', 'kubernetes') ? defaultShell : 'true' };
}

/** Returns the shell that runs the command, with its options. Null if another program or none runs it. */
export function shellLineOf(config: StringMap): string | null {
  const line = interpreterOf(config) ?? shellWordsOf(config)?.join(' ') ?? '';
  return /^(?:\S*\/)?(?:env (?:-S ?)?)?(?:\S*\/)?(?:a|ba|da|k|mk|z)?sh(?: |$)/.test(line) ? line : null;
}

/** Whether the command runs in the default shell, because the job names none. */
export const hasDefaultShell = (config: StringMap): boolean =>
  ['', defaultShell].includes(config.shell ?? '') && interpreterOf(config) === null && shellWordsOf(config) !== null;

/** A command that is written to a file, whose path becomes the last argument of a program. */
export interface Script {
  /** The program and its options. */
  readonly words: readonly string[];
  readonly text: string;
}

/** Linux refuses an argument of this size. */
const TOO_LONG_ARGUMENT_BYTES = 128 << 10;

/** Null if the command needs no file, because it runs without a shell, or can be an argument of its shell. */
export function scriptOf(config: StringMap): Script | null {
  const { command = '' } = config;
  const interpreter = interpreterOf(config);
  if (interpreter !== null) return { words: splitInterpreter(interpreter), text: withUnixLines(command) };
  if (Buffer.byteLength(command) < TOO_LONG_ARGUMENT_BYTES) return null;
  const shell = shellWordsOf(config);
  return shell === null ? null : { words: withoutCommandFlag(shell), text: command };
}

/**
 * Splits the options at spaces, as macOS does. Linux would pass them as a single argument, with which
 * `#!/bin/bash -euo pipefail` fails. After `env -S`, they stay together, because `env` also interprets quotes.
 */
function splitInterpreter(interpreter: string): readonly string[] {
  const [, env, rest] = /^((?:\S*\/)?env)[ \t]+(-[iv]*S.*)$/s.exec(interpreter) ?? [];
  return env === undefined || rest === undefined ? interpreter.split(/[ \t]+/) : [env, rest];
}

/** Removes what editors on Windows add. If the first line ends without CR, the others keep theirs, which may be data. */
export function withUnixLines(script: string): string {
  const text = script.replace(/^\uFEFF/, '');
  return /^[^\n]*\r\n/.test(text) ? text.replaceAll('\r\n', '\n') : text;
}

/** Turns `bash -c` into `bash`, and `bash -lc` into `bash -l`. */
function withoutCommandFlag(shell: readonly string[]): readonly string[] {
  const flag = shell.at(-1) ?? '';
  const others = shell.slice(0, -1);
  return flag.length === 2 ? others : [...others, flag.replace('c', '')];
}

const python = /(?:^|[\s/\\])(?:(?:python|pypy)[\d.]*(?:\.exe)?|(?:uv|pipx|poetry|pipenv) run)(?:\s|$)/;
const pythonFile = /(?:^|[;&])\s{0,20}[^\s;&]{1,500}\.py(?:\s|$)/;

/** Whether Python is the job's interpreter or program, and writes to the output of the job instead of a file or pipe. */
export function printsFromPython(config: StringMap): boolean {
  const { command = '', shell = '' } = config;
  if (python.test(interpreterOf(config) ?? shell)) return true;
  if (!python.test(command) && !pythonFile.test(command)) return false;
  return !/[>|]/.test(shellCodeOf(command).replace(/2>&1|\|\|/g, ''));
}

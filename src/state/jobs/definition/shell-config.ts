import { onceInARow } from '../../../common/caches.ts';
import { languageFlagOf } from '../../../common/language-flags.ts';
import { defaultShell } from '../../../common/shells.ts';
import type { StringMap } from '../../../common/string-map.ts';
import { parseGoBool } from '../../../encoding/go-text.ts';
import { readShellTokens } from '../../../encoding/shell-tokens.ts';
import { readCondition, type TagCondition } from '../../nodes/tag-conditions.ts';
import { HIDDEN } from '../../secrets/masked-command.ts';

type CommandWords =
  /**
   * `rest`: the part of the command that is dropped. It starts with the operator that ended the command, such as `|`.
   * `hasLines`: whether further lines contain commands.
   */
  | {
      readonly ok: true;
      readonly words: readonly string[];
      readonly rest: string;
      readonly hasLines: boolean;
    }
  | { readonly ok: false; readonly error: string };

const blanks = new Set([' ', '\t', '\r', '\n']);
/** Outside quotes, these characters end the command. Everything after them is dropped, as in Dkron. */
const terminators = new Set([';', '&', '|', '<', '>']);

/**
 * Splits a command into words without running or expanding anything, like Dkron's library (go-shellwords 1.0.12).
 * Quotes and backslashes are interpreted, while backticks and `$(…)` are left as they are. It also reproduces the
 * library's quirks: quotes are interpreted inside backticks, and a `)` without a `(` starts a group that ends at the
 * next `)`.
 */
export const splitCommand = onceInARow((command): CommandWords => new Splitter().split(command));

class Splitter {
  readonly #words: string[] = [];
  #word = '';
  /** Whether a word has begun. Needed because `''` is an empty word. */
  #inWord = false;
  #escaped = false;
  #single = false;
  #double = false;
  #backtick = false;
  /** Whether the current position is inside `$(…)`. */
  #dollar = false;
  /** Whether the next character begins a new line, after the first word of the command. */
  #isNewLine = false;
  #hasLines = false;

  split(command: string): CommandWords {
    let end = 0;
    for (const character of command) {
      const verdict = this.#take(character);
      if (verdict === 'invalid') return invalid;
      if (verdict === 'end') break;
      end += character.length;
    }
    if (this.#escaped || this.#enclosed()) return invalid;
    this.#endWord();
    return { ok: true, words: this.#words, rest: command.slice(end), hasLines: this.#hasLines };
  }

  #take(character: string): 'next' | 'end' | 'invalid' {
    if (this.#escaped) {
      this.#escaped = false;
      return this.#append(character);
    }
    if (character === '\\') {
      if (this.#single) this.#word += character;
      else this.#escaped = true;
      return 'next';
    }
    if (blanks.has(character)) {
      if (this.#enclosed()) {
        this.#word += character;
        return 'next';
      }
      this.#endWord();
      if (character === '\n' && this.#words.length > 0) this.#isNewLine = true;
      return 'next';
    }
    if (terminators.has(character) && !this.#enclosed()) {
      // In `2>file`, the digit is part of the redirection. Like the library, this only checks the first character.
      if (character === '>' && /^[0-9]/.test(this.#word)) this.#inWord = false;
      return 'end';
    }
    // A new line usually contains a further command. But if it starts with an option, it continues the previous
    // command.
    if (this.#isNewLine && !this.#enclosed()) this.#hasLines ||= character !== '-';
    this.#isNewLine = false;
    return this.#enclose(character) ?? this.#append(character);
  }

  #enclosed(): boolean {
    return this.#single || this.#double || this.#backtick || this.#dollar;
  }

  #append(text: string): 'next' {
    this.#word += text;
    this.#inWord = true;
    return 'next';
  }

  #endWord(): void {
    if (!this.#inWord) return;
    this.#words.push(this.#word);
    this.#word = '';
    this.#inWord = false;
  }

  /**
   * Handles quotes and parentheses. Returns null if the character belongs to the current word, and `invalid` if the
   * command can't be split.
   */
  #enclose(character: string): 'next' | 'invalid' | null {
    switch (character) {
      case '`':
        if (!this.#single && !this.#double && !this.#dollar) this.#backtick = !this.#backtick;
        return null;
      case ')':
        if (!this.#single && !this.#double && !this.#backtick) this.#dollar = !this.#dollar;
        return null;
      case '(':
        return this.#openParenthesis();
      case '"':
        if (this.#single || this.#dollar) return null;
        if (this.#double) this.#inWord = true;
        this.#double = !this.#double;
        return 'next';
      case "'":
        if (this.#double || this.#dollar) return null;
        if (this.#single) this.#inWord = true;
        this.#single = !this.#single;
        return 'next';
      default:
        return null;
    }
  }

  #openParenthesis(): 'next' | 'invalid' | null {
    if (this.#single || this.#double || this.#backtick) return null;
    if (this.#dollar || !this.#word.endsWith('$')) return 'invalid';
    this.#dollar = true;
    this.#word += '(';
    return 'next';
  }
}

const invalid: CommandWords = { ok: false, error: 'invalid command line string' };

export const SHELL = '/bin/sh';

/** The default shell. If its standard input is a socket, bash would otherwise read `~/.bashrc`, as it does for rsh. */
export const strictBash: readonly string[] = ['bash', '--norc', '-eo', 'pipefail'];

/**
 * Shells that accept a command after `-c` and that jobs can specify by name. A list is needed because other values,
 * such as `yes`, are also programs in `PATH`.
 */
const shellNames: ReadonlySet<string> = new Set(
  'sh ash bash busybox csh dash fish ksh ksh93 mksh oksh posh pwsh rbash tcsh yash zsh'.split(' '),
);

/** `-c`, alone or combined with other options as in `-lc`. */
const commandFlag = /^-[a-z]*c[a-z]*$/;

/**
 * Returns the program and arguments to which the job's command is added as the last argument. Null if the command runs
 * without a shell.
 */
export function shellWordsOf({ shell = '', command = '' }: StringMap): readonly string[] | null {
  if (shell === '') return hasShellSyntax(command) ? [...strictBash, '-c'] : null;
  if (shell === defaultShell || shell === 'bash -eo pipefail') return [...strictBash, '-c'];
  const isWanted = parseGoBool(shell);
  if (isWanted.ok) return isWanted.value ? [SHELL, '-c'] : null;
  return namedShell(shell);
}

/**
 * Parses a shell given by path or name, optionally with arguments, such as `bash -eo pipefail`. Null if it is not a
 * shell.
 */
function namedShell(text: string): readonly string[] | null {
  const split = splitCommand(text);
  if (!split.ok || split.rest !== '') return null;
  const [program = '', ...args] = split.words;
  const languageFlag = languageFlagOf(program.slice(program.lastIndexOf('/') + 1));
  if (!program.startsWith('/') && !shellNames.has(program) && languageFlagOf(program) === null) return null;
  const last = args.at(-1) ?? '';
  const hasFlag = commandFlag.test(last) || last === languageFlag;
  return [program, ...args, ...(hasFlag ? [] : [languageFlag ?? '-c'])];
}

/** Whether a `cwd` is relative to the home of the job's user. */
export const isInHome = (cwd: string): boolean => cwd === '~' || cwd.startsWith('~/');

/** Whether a job's `shell` setting names a shell of Windows, where commands follow other rules. */
export const isWindowsShell = (shell: string): boolean =>
  /^"?(?:[a-z]:[\\/]|(?:cmd|powershell|pwsh\.exe)(?:\.exe)?(?:[\s"]|$))/i.test(shell);

const requiresWindows = ({ values, isExclusion }: TagCondition): boolean =>
  !isExclusion && values.every((value) => value.toLowerCase() === 'windows');

/** Whether a job is meant for Windows. Servers can only tell this from its shell, or from the usual tag. */
export const isForWindows = (job: {
  readonly tags: StringMap | null;
  readonly executorConfig: StringMap | null;
}): boolean =>
  requiresWindows(readCondition('os', job.tags?.os ?? '')) || isWindowsShell(job.executorConfig?.shell ?? '');

/** Whether a job's `shell` setting is invalid. Such a job runs without a shell, as in Dkron. */
export const isUnknownShell = (shell: string): boolean =>
  shell !== '' && !parseGoBool(shell).ok && !isWindowsShell(shell) && namedShell(shell) === null;

/** Quotes as `splitCommand` sees them, which knows no comments or here-documents. This decides how stored jobs run. */
const withoutQuotedText = (command: string): string => command.replace(/\\.|'[^']*'|"(?:\\.|[^"\\])*"|`[^`]*`/gs, ' ');

/**
 * Returns which unquoted operators the command contains. `shell`: operators such as `|`, `;`, `<`, `>` or `&&`, which
 * require a shell. `background`: a single `&`, which is usually part of a URL (`curl host/?a=1&b=2`). This doesn't
 * count as requiring a shell: the shell would run the command in the background, and every run would count as
 * successful.
 */
export function detectShellOperators(command: string): 'none' | 'shell' | 'background' {
  const split = splitCommand(command);
  if (!split.ok || split.words.length === 0 || split.rest === '') return 'none';
  const bare = withoutQuotedText(split.rest).replace(/&&|[<>]&|&>|\|&/g, ' ');
  return bare.includes('&') ? 'background' : 'shell';
}

/**
 * Whether the command needs a shell: it contains shell operators, several lines that each contain a command, or
 * brackets that only a shell can interpret.
 */
export function hasShellSyntax(command: string): boolean {
  const split = splitCommand(command);
  if (!split.ok) return isScript(command);
  const operators = detectShellOperators(command);
  return operators === 'shell' || (operators === 'none' && split.hasLines);
}

/**
 * Whether to pass a command to a shell although it can't be split into words, such as `echo $((2*3))`. A command with
 * several lines is always passed, because the reason may be an apostrophe in a comment. In a single line, an apostrophe
 * is an unclosed quote, which a shell would reject as well.
 */
function isScript(command: string): boolean {
  if (command.trim().includes('\n')) return true;
  const bare = withoutQuotedText(command);
  return /[()]/.test(bare) && !/["'`]/.test(bare);
}

/**
 * Returns the first part of the command that a shell would expand: a variable, a command substitution, a file name
 * pattern or `~`.
 */
export function findExpansion(command: string): string | null {
  if (!/[$`*~]/.test(command)) return null;
  for (const { kind, text, at } of readShellTokens(command).tokens) {
    const isVariable = (kind === 'plain' || kind === 'double') && text.startsWith('$');
    const [variable] = isVariable || kind === 'open' ? (expansionStart.exec(command.slice(at, at + 200)) ?? []) : [];
    if (variable !== undefined) return variable;
    const isHome = text.startsWith('~') && command.charAt(at - 1).trim() === '';
    const isPattern = text.replaceAll(HIDDEN, '').includes('*');
    if (kind === 'plain' && !isVariable && (isHome || isPattern)) return text;
  }
  return null;
}

const expansionStart = /^(?:\$(?:\w+|\{[^}]*\}?|\([^)]*\)?)|`[^`]*`?)/;

/** Matches commands that begin with an assignment, or with a command that only exists within a shell. */
const shellStart =
  /^\s*(?:[A-Za-z_]\w*=|(?:[.:!]|cd|command|eval|exec|exit|export|set|source|trap|type|ulimit|umask|unset|wait)(?:\s|$))/;

/**
 * Whether the command can't do what it says without a shell. The command of a container may consist of arguments for its
 * entrypoint, so its first word means nothing.
 */
export const needsShell = (command: string, executor: string): boolean =>
  !splitCommand(command).ok ||
  hasShellSyntax(command) ||
  detectShellOperators(command) !== 'none' ||
  findExpansion(command) !== null ||
  (executor !== 'container' && shellStart.test(command));

type MemoryLimit =
  /** The limit in bytes. Null if the text is empty, which means that there is no limit. */
  | { readonly ok: true; readonly bytes: bigint | null }
  /** Dkron's error message, without the prefix that the caller adds. */
  | { readonly ok: false; readonly error: string };

const kilobyte = 1_024;
const bytesOfUnit: ReadonlyMap<string, number> = new Map([
  ['', 1],
  ['B', 1],
  ['BYTES', 1],
  ['K', kilobyte],
  ['KB', kilobyte],
  ['M', kilobyte ** 2],
  ['MB', kilobyte ** 2],
  ['G', kilobyte ** 3],
  ['GB', kilobyte ** 3],
  ['T', kilobyte ** 4],
  ['TB', kilobyte ** 4],
]);

const largestInteger = (1n << 63n) - 1n;

/**
 * Parses `mem_limit` like Dkron: a positive number of bytes, or a decimal number with a case-insensitive unit, such as
 * `512mb` or `1.5GB`.
 */
export function parseMemoryLimit(text: string): MemoryLimit {
  if (text === '') return { ok: true, bytes: null };
  const plain = /^[+-]?[0-9]+$/.test(text) ? BigInt(text.replace(/^\+/, '')) : null;
  if (plain !== null && plain <= largestInteger && plain >= -largestInteger - 1n) {
    return plain > 0n ? { ok: true, bytes: plain } : notPositive;
  }
  const limit = upperCase(text.trim());
  const number = /^[0-9.]*/.exec(limit)?.[0] ?? '';
  if (number === '') return failure(`invalid memory limit format: ${limit}`);
  const value = /^(?:[0-9]+\.?[0-9]*|\.[0-9]+)$/.test(number) ? Number(number) : Number.NaN;
  if (!Number.isFinite(value)) return failure(`invalid numeric value in memory limit: ${number}`);
  if (value <= 0) return notPositive;
  const unit = limit.slice(number.length);
  const bytesPerUnit = bytesOfUnit.get(unit);
  if (bytesPerUnit === undefined) {
    return failure(`unsupported memory unit: ${unit} (supported: B, KB, MB, GB, TB)`);
  }
  const bytes = BigInt(Math.trunc(Math.min(value * bytesPerUnit, Number.MAX_VALUE)));
  if (bytes <= 0n || bytes > largestInteger) return failure('memory limit too large or causes overflow');
  return { ok: true, bytes };
}

const failure = (error: string): MemoryLimit => ({ ok: false, error });
const notPositive = failure('memory limit must be greater than 0');

/** Converts to upper case like Go, which leaves a character unchanged if its upper-case form has several characters. */
function upperCase(text: string): string {
  return Array.from(text, (character) => {
    const upper = character.toUpperCase();
    return Array.from(upper).length === 1 ? upper : character;
  }).join('');
}

type SuccessCodes =
  | { readonly ok: true; readonly codes: ReadonlySet<number> }
  | { readonly ok: false; readonly error: string };

const ZERO_ONLY: ReadonlySet<number> = new Set([0]);

/** On Windows, an exit code has 32 bits. Installers end with 3010 if they have succeeded, and need a restart. */
export const largestExitCodes = { unix: 255, windows: 2 ** 32 - 1 } as const;

/** Parses `success_codes`: the exit codes that count as success. If it is empty, only 0 does. */
export function parseSuccessCodes(text: string, largest: number = largestExitCodes.unix): SuccessCodes {
  if (text === '') return { ok: true, codes: ZERO_ONLY };
  const codes = new Set<number>();
  for (const part of text.split(',')) {
    const digits = part.trim();
    const code = /^[0-9]{1,10}$/.test(digits) ? Number(digits) : largest + 1;
    if (code > largest) return { ok: false, error: `must be exit codes from 0 to ${largest}, as in "0,3"` };
    codes.add(code);
  }
  return { ok: true, codes };
}

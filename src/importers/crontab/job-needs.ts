import { resolve } from 'node:path';
import { isJsonObject, type JsonObject, textOf } from '../../encoding/json-object.ts';
import { withoutGuards } from '../../state/crontabs/line-conditions.ts';
import { shellWordsOf, splitCommand } from '../../state/jobs/definition/shell-config.ts';
import { shellQuoted } from './foreign-bytes.ts';
import { withoutLock } from './machine-lock.ts';

/** Something that must exist on a node so that a job can run. */
export interface Need {
  /** Description for users, such as `the program /srv/backup.sh`. */
  readonly what: string;
  /** A shell command that succeeds if this program or folder exists. */
  readonly test: string;
}

/** Commands that may precede the actual command in a line of a crontab. */
const preparations: ReadonlySet<string> = new Set([
  'cd',
  'export',
  'prlimit',
  'set',
  'setenv',
  'sleep',
  'ulimit',
  'umask',
]);
/** Commands that run another program or script. If this is given as an absolute path, it is checked too. */
const wrappers =
  /^(?:sudo|nice|ionice|nohup|env|exec|time|timeout|chronic|setsid|sh|bash|dash|zsh|ksh|python[\d.]*|perl|php[\d.]*|ruby|node)$/;
/** Options of these commands that are followed by a separate value. Numbers needn't be listed. */
const valueOptions = /^(?:sudo -[gu]|env -[Cu]|ionice -c|time -[fo]|timeout -[ks])$/;
const shells = /(?:^|\/)(?:sh|ash|bash|dash|ksh|mksh|zsh)$/;

const folderNeed = (path: string): Need => ({
  what: `the folder ${path}`,
  test: `[ -d ${shellQuoted(path)} ] && [ -x ${shellQuoted(path)} ]`,
});

/**
 * Returns the folders and the first program that a shell job needs. Later programs aren't checked, because the job may
 * only run them under certain conditions. Words that contain wildcards or substitutions aren't checked either, because
 * only a shell can expand them.
 */
// biome-ignore lint/complexity/noExcessiveCognitiveComplexity: split it before you add a case
export function needsOf(job: JsonObject): readonly Need[] {
  const config = isJsonObject(job.executor_config) ? job.executor_config : {};
  if (textOf(job, 'executor') !== 'shell') return [];
  const variables = new Map(
    textOf(config, 'env')
      .split(',')
      .map((pair): [string, string] => [pair.replace(/=.*/s, ''), pair.slice(pair.indexOf('=') + 1)]),
  );
  const [shell = '/bin/sh'] = shellWordsOf({ shell: textOf(config, 'shell') }) ?? [];
  const needs = [programNeed(shell, '/', variables, '/bin/sh')];
  let folder = textOf(config, 'cwd') || '/';
  if (textOf(config, 'cwd') !== '') needs.push(folderNeed(folder));
  for (let text = withoutLock(withoutGuards(textOf(config, 'command'))); ; ) {
    const split = splitCommand(text);
    if (!split.ok) return needs;
    const words = split.words.map((word) => expanded(word, variables));
    const first = words.findIndex((word) => word === null || !/^\w+=/.test(word));
    const [program, operand, ...others] = first < 0 ? [] : words.slice(first);
    if (program === undefined || program === null) {
      if (program === null) return needs;
    } else if (program === 'cd') {
      if (operand === undefined || operand === null || operand.startsWith('-')) return needs;
      folder = resolve(folder, operand);
      needs.push(folderNeed(folder));
    } else if (!preparations.has(program)) {
      needs.push(programNeed(program, folder, variables, shell));
      const script = findWrapped([program, operand ?? null, ...others]);
      if (script !== null) needs.push({ what: `the file ${script}`, test: `[ -e ${shellQuoted(script)} ]` });
      return needs;
    }
    const [operator] = /^(?:[^;&|]*;|&&)/.exec(split.rest) ?? [];
    if (operator === undefined) return needs;
    text = split.rest.slice(operator.length);
  }
}

/**
 * Returns the program or script that a command such as `nice -n 19 sh /srv/backup.sh` runs. Null if the command runs
 * nothing else, or if this isn't an absolute path. Later paths, as in `nice tar czf /srv/new.tgz`, are not returned,
 * because they may belong to files that the program creates.
 */
function findWrapped(words: readonly (string | null)[]): string | null {
  let wrapper = '';
  let isValue = false;
  for (const word of words) {
    if (word === null) return null;
    if (isValue) isValue = false;
    else if (wrappers.test(word)) wrapper = word;
    else if (wrapper === '') return null;
    else if (/^-|^\w+=|^[\d.]+[smhd]?$/.test(word)) isValue = valueOptions.test(`${wrapper} ${word}`);
    else return /^\/[^\s;&|<>]+$/.test(word) ? word : null;
  }
  return null;
}

/** Expands the variables in a word. Returns null if the word contains anything else that only a shell can expand. */
function expanded(word: string, variables: ReadonlyMap<string, string>): string | null {
  const home = variables.get('HOME');
  const text = home === undefined ? word : word.replace(/^~(?=\/|$)/, home);
  const known = text.replace(/\$(?:(\w+)|\{(\w+)\})/g, (all, bare, braced) => variables.get(bare ?? braced) ?? all);
  return /[$`*?[\]{}()~!]/.test(known) ? null : known;
}

function programNeed(program: string, folder: string, variables: ReadonlyMap<string, string>, shell: string): Need {
  const what = `the program ${program}`;
  if (program.includes('/')) {
    const path = shellQuoted(resolve(folder, program));
    return { what, test: `[ -f ${path} ] && [ -x ${path} ]` };
  }
  const path = `PATH=${shellQuoted(variables.get('PATH') ?? '/usr/bin:/bin')}`;
  // The program may be a built-in command of the shell. These differ between shells, so the shell of the job looks up
  // the program.
  return shells.test(shell)
    ? { what, test: `${path} ${shellQuoted(shell)} -c 'command -v "$0"' ${shellQuoted(program)}` }
    : { what, test: 'true' };
}

/**
 * Maximum length of a command with tests, in characters, which have up to three bytes each. Linux limits a command to
 * 128 KiB.
 */
const maxCommandLength = 40_000;

/**
 * Returns commands that print the indexes of the tests that fail. Usually, this is a single command, but a host may have
 * thousands of scripts.
 */
export function testCommands(tests: readonly string[]): readonly string[] {
  const commands: string[] = [];
  let command = '';
  for (const [index, test] of tests.entries()) {
    const line = `{ ${test}; } >/dev/null 2>&1 || echo ${index}\n`;
    if (command !== '' && command.length + line.length > maxCommandLength) {
      commands.push(command);
      command = '';
    }
    command += line;
  }
  return [...commands, command];
}

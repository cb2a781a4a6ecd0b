import type { StringMap } from '../../../common/string-map.ts';
import { isJsonObject, type JsonObject, textOf } from '../../../encoding/json-object.ts';
import { readEnvironment } from '../definition/environment-config.ts';
import { interpreterFor, interpreterOf } from '../definition/script-config.ts';
import { isForWindows, SHELL, shellWordsOf, withoutQuotedText } from '../definition/shell-config.ts';
import { importKeys } from '../import-keys.ts';
import { copiedCommandNotes } from './command-notes.ts';
import { hasInterpreterLine } from './implied-settings.ts';
import { pipeNote } from './pipe-notes.ts';
import { hasSetE } from './script-lists.ts';
import { findBashSyntax, usesOfOwnPath } from './shell-idioms.ts';

/** Where a note is shown, which decides how its advice is worded. */
export type Place = 'file' | 'form';

/** A remark about a job that may well be intended. `field`: the path of the setting that it is about. */
export interface JobNote {
  readonly field: string;
  readonly text: string;
}

/** Whether a shell or an interpreter can run the command of this job. */
export const hasScript = ({ executor }: JsonObject): boolean =>
  executor === 'shell' || executor === 'container' || executor === 'kubernetes';

/** Returns the notes about the command and the environment of a job, which has the keys of the API. */
export function scriptNotes(job: JsonObject, place: Place): readonly JobNote[] {
  if (!hasScript(job)) return [];
  const config = configOf(job);
  const isWindows = isForWindows({ tags: textsIn(job.tags), executorConfig: config });
  // An imported script treats errors as it did in its former scheduler, and parts of it may be generated.
  const isImported = Object.keys(textsIn(job.metadata)).some((key) => importKeys.has(key));
  const aboutCommand = [
    ignoredLineNote(job, place),
    isWindows || isImported ? null : (misplacedLineNote(config) ?? errorNote(config)),
    ...(isWindows || isImported ? [] : [bashNote(config), ...ownPathNotes(config)]),
    remoteNote(job, config),
    isWindows ? null : pipeNote(config),
    ...(isWindows ? [] : copiedCommandNotes(config.command ?? '')),
  ];
  return [
    ...aboutCommand.flatMap((text) => (text === null ? [] : { field: 'executor_config.command', text })),
    ...(isWindows ? [] : expansionNotes(config)).map((text) => ({ field: 'executor_config.env', text })),
  ];
}

/** In a pod, a shell runs every command. */
const configOf = (job: JsonObject): StringMap => ({
  ...textsIn(job.executor_config),
  ...(job.executor === 'kubernetes' ? { shell: 'true' } : {}),
});

function textsIn(map: unknown): StringMap {
  const entries = Object.entries(isJsonObject(map) ? map : {});
  return Object.fromEntries(entries.flatMap(([key, value]) => (typeof value === 'string' ? [[key, value]] : [])));
}

/** Says why the `#!` line of the job's script has no effect. Null if it has one, or if there is no such line. */
export function ignoredLineNote(job: JsonObject, place: Place): string | null {
  const config = configOf(job);
  const { command = '', shell = '' } = config;
  const named = interpreterFor(command);
  if (!hasScript(job) || named === null || named === interpreterOf(config)) return null;
  const ignored = `the line #!${named.slice(0, 100)} is ignored`;
  if (named === SHELL && interpreterOf(config) === null && shellWordsOf(config)?.[0] === SHELL) return null;
  // Imported scripts often name the same program in both places.
  if (interpreterOf(config) === null && named.endsWith(`/${shell}`)) return null;
  if (named === shell || named.endsWith(`env ${shell}`)) return null;
  if (shell !== '' && interpreterOf(config) === null && job.executor !== 'kubernetes') {
    const advice = place === 'file' ? 'remove the key "shell"' : 'set "Shell" to "Automatic"';
    return `${ignored}, because the job selects a shell. To use the line, ${advice}`;
  }
  if (place === 'form') return `${ignored}. To use it, edit the script, or apply a file that has it under "script"`;
  return `${ignored} in executor_config. To use it, write the script under the key "script", without "shell" and "interpreter"`;
}

const misplacedLineNote = ({ command = '' }: StringMap): string | null =>
  /^\uFEFF?[ \t\r\n]+#!/.test(command)
    ? 'the #! line is ignored, because the script does not begin with it. Remove the empty lines and spaces before it'
    : null;

function bashNote(config: StringMap): string | null {
  const { command = '', shell = '' } = config;
  const program = interpreterOf(config) ?? (['', 'true'].includes(shell) ? SHELL : shell);
  const found = /^(?:\S*\/)?(?:env )?(?:da)?sh(?: |$)/.test(program) ? findBashSyntax(command) : undefined;
  if (found === undefined) return null;
  return `${JSON.stringify(found)} needs bash. Without it, the job may succeed without doing its work. Begin the script with the line #!/bin/bash`;
}

function ownPathNotes(config: StringMap): readonly string[] {
  const { any, folder, lock, name, unknown } = usesOfOwnPath(config.command ?? '');
  const notes: string[] = [];
  if (folder)
    notes.push(
      'the script looks for its own folder, but it runs from a temporary one. Set cwd, and use paths relative to it',
    );
  if (lock)
    notes.push(
      'the script seems to find its other runs by its own path or name, but an interpreter runs it from a new file each time. To prevent overlaps, set concurrency: forbid',
    );
  const isArgument = interpreterOf(config) === null && hasSetE(config.shell ?? '') && shellWordsOf(config) !== null;
  const isFile = interpreterOf(config) !== null;
  if (name && isFile)
    notes.push(
      'the script depends on the name of its file, which is JOB.job here. Write the name that it expects into the script',
    );
  if (unknown && isFile)
    notes.push(
      'the script uses its own path, but each run gets a temporary file, alone in a folder that other users cannot read. If that matters, install the script on the node, and set command to its path',
    );
  if (any && isArgument)
    notes.push(
      '$0 is the shell, not the script. To run it as a file, write it under "script", beginning with a line such as #!/bin/sh',
    );
  return notes;
}

export const stopsAtErrors = /\bset\s+(?:-[a-z]+\s+)*(?:-[a-z]*e|-o\s+errexit)/;

function errorNote(config: StringMap): string | null {
  const { command = '', shell = '' } = config;
  if (!command.trim().includes('\n') || hasInterpreterLine(command) || !hasSetE(shell)) return null;
  if (stopsAtErrors.test(command) || / -[a-z]*e/.test(shell) || shellWordsOf(config) === null) return null;
  const code = withoutQuotedText(command.replace(/^[ \t]*#.*$/gm, '').replaceAll('\\\n', ' '));
  const lines = code.split('\n').map((line) => line.trim());
  const commands = lines.filter((line) => line !== '' && !/(?:&&|\|)$/.test(line));
  if (commands.length < 2) return null;
  const isDefaultShell = shell === '' || shell === 'true';
  const firstLine = isDefaultShell ? '#!/bin/sh -e' : 'set -e';
  const otherLanguage = isDefaultShell ? " (if it isn't a shell script, with the #! line of its interpreter)" : '';
  return `the script continues after a command fails, and only the last one decides its result. To stop at the first error, begin it with the line ${firstLine}${otherLanguage}`;
}

/** Programs that only wait for a command that runs elsewhere. If they are killed, the command continues. */
const remoteStarters: readonly (readonly [pattern: RegExp, name: string, example: string])[] = [
  [/\b(?:docker|podman)(?:[ -]compose)?\b[^\n;|&]{0,200}? exec\s/, 'docker exec', 'docker exec app timeout 1h COMMAND'],
  [/\bkubectl\b[^\n;|&]{0,200}? exec\s/, 'kubectl exec', 'kubectl exec app -- timeout 1h COMMAND'],
  // With a terminal, the remote command gets SIGHUP when the connection ends.
  [
    /(?:^|[\n;|&(]|\b(?:exec|sudo|then|do) )[ \t]{0,40}(?:\/usr\/bin\/)?ssh (?![^\n]{0,200}-tt)/,
    'ssh',
    'ssh host timeout 1h COMMAND',
  ],
];

function remoteNote(job: JsonObject, { command = '', timeout = '' }: StringMap): string | null {
  const isStopped = timeout !== '' || textOf(job, 'run_timeout') !== '' || job.concurrency === 'replace';
  if (!isStopped) return null;
  for (const [pattern, name, example] of remoteStarters) {
    const found = pattern.exec(command);
    if (found === null) continue;
    const rest = command.slice(found.index + found[0].length);
    if (/[\s"']timeout\s/.test(rest)) continue;
    return `stopping a run ends ${name}, but not the command that it has started, which can then overlap with later runs. Give that command its own time limit, as in: ${example}`;
  }
  return null;
}

/** Only values that look like paths are checked, because a `$` in other values may be part of a password. */
function expansionNotes(config: StringMap): readonly string[] {
  return [...readEnvironment(config)].flatMap(([name, value]) => {
    const isPath = /^[\w/.:~${}-]{1,200}$/.test(value) && /\/|^~$|^\$\{?[A-Z_]+\}?$/.test(value);
    const [found] = /(?<=^|:)~(?=\/|:|$)|(?<=^|[/:])\$(?:[A-Z_][A-Z\d_]*\b|\{[A-Z_][A-Z\d_]*\})/.exec(value) ?? [];
    if (!isPath || found === undefined) return [];
    const line = `export ${name}="${value.replace(/(?<=^|:)~/g, () => '$HOME')}"`;
    return `${found} is not expanded in the variable ${name}. Write the whole value, or set it in the script: ${line}`;
  });
}

import type { StringMap } from '../../../common/string-map.ts';
import { isJsonObject, type JsonObject, textOf } from '../../../encoding/json-object.ts';
import { readEnvironment } from '../definition/environment-config.ts';
import { type Remark, remarks } from '../definition/remarks.ts';
import { interpreterFor, interpreterOf, shellLineOf, withShellOfPod } from '../definition/script-config.ts';
import {
  findOverruledPipe,
  findUncheckedAnd,
  findUncheckedInnerPipe,
  findUncheckedPipe,
  stopsAtErrors,
  withoutPipefail,
} from '../definition/script-failures.ts';
import { isForWindows, SHELL, shellWordsOf } from '../definition/shell-config.ts';
import { importKeys } from '../import-keys.ts';
import { copiedCommandNotes } from './command-notes.ts';
import { findBashSyntax, usesOfOwnPath } from './shell-idioms.ts';

/** Where a note is shown, which decides how its advice is worded. */
export type Place = 'file' | 'form';

/** Whether a shell or an interpreter can run the command of this job. */
export const hasScript = ({ executor }: JsonObject): boolean =>
  executor === 'shell' || executor === 'container' || executor === 'kubernetes';

/** Returns the notes about the command and the environment of a job, which has the keys of the API. */
export function scriptNotes(job: JsonObject, place: Place): readonly Remark[] {
  if (!hasScript(job)) return [];
  const config = configOf(job);
  const isWindows = isForWindows({ tags: textsIn(job.tags), executorConfig: config });
  // An imported script treats errors as it did in its former scheduler, and parts of it may be generated.
  const isImported = Object.keys(textsIn(job.metadata)).some((key) => importKeys.has(key));
  const notes = [
    ...remarks('ignoredFirstLine', field, ignoredLineNote(job, place)),
    ...remarks('remoteCommand', field, remoteNote(job, config)),
  ];
  if (isWindows) return notes;
  if (!isImported)
    notes.push(...remarks('needsBash', field, bashNote(config)), ...remarks('ownPath', field, ownPathNotes(config)));
  return [
    ...notes,
    ...hiddenFailureNotes(config),
    ...copiedCommandNotes(config.command ?? ''),
    ...remarks('literalVariable', 'executor_config.env', expansionNotes(config)),
  ];
}

const field = 'executor_config.command';

/** Returns the notes about commands whose failure the job won't notice. */
export const hiddenFailureNotes = (config: StringMap): readonly Remark[] => [
  ...remarks('uncheckedPipe', field, pipeNote(config)),
  ...remarks('innerPipe', field, innerPipeNote(config)),
  ...remarks('ignoredResult', field, ignoredResultNote(config)),
];

function configOf(job: JsonObject): StringMap {
  const config = textsIn(job.executor_config);
  return job.executor === 'kubernetes' ? withShellOfPod(config) : config;
}

function textsIn(map: unknown): StringMap {
  const entries = Object.entries(isJsonObject(map) ? map : {});
  return Object.fromEntries(entries.flatMap(([key, value]) => (typeof value === 'string' ? [[key, value]] : [])));
}

/** Says why the `#!` line of the job's script has no effect. Null if it has one, or if there is no such line. */
export function ignoredLineNote(job: JsonObject, place: Place): string | null {
  const config = configOf(job);
  const { command = '', shell = '' } = config;
  const named = interpreterFor(command);
  if (!hasScript(job) || named === null) return null;
  const used = interpreterOf(config) ?? (shell === 'true' ? SHELL : shell);
  // Imported scripts often name the same program in both places.
  const isSame = [used, withoutPipefail(used)].some(
    (line) => line === named || named.endsWith(`/${line}`) || named.endsWith(`env ${line}`),
  );
  if (isSame) return null;
  const key = interpreterOf(config) === null ? 'shell' : 'interpreter';
  const advice = place === 'form' && key === 'shell' ? 'set "Shell" to "Automatic"' : `remove the key "${key}"`;
  return `the line #!${named.slice(0, 100)} is ignored, because the job selects a shell. To use the line, ${advice}`;
}

function bashNote(config: StringMap): string | null {
  const isPlainShell = /^(?:\S*\/)?(?:env )?(?:da)?sh(?: |$)/.test(shellLineOf(config) ?? '');
  const found = isPlainShell ? findBashSyntax(config.command ?? '') : undefined;
  if (found === undefined) return null;
  return `${JSON.stringify(found)} needs bash. Without it, the job may succeed without doing its work. Use bash instead of sh`;
}

const hiddenByPipe = (program: string): string =>
  `if a command before "| ${program}" fails, the pipe still succeeds, with empty or incomplete data`;

function pipeNote(config: StringMap): string | null {
  const program = findUncheckedPipe(config);
  if (program === undefined) return null;
  return `${hiddenByPipe(program)}. To let the job fail, add -o pipefail to its shell, or use the default shell`;
}

function innerPipeNote(config: StringMap): string | null {
  const isShellText = shellLineOf(config) !== null || (interpreterOf(config) ?? shellWordsOf(config)) === null;
  const program = isShellText ? findUncheckedInnerPipe(config.command ?? '') : undefined;
  if (program === undefined) return null;
  return `${hiddenByPipe(program)}, because it runs in a further shell. Start that one with bash -o pipefail -c`;
}

function ignoredResultNote(config: StringMap): string | null {
  const { command = '' } = config;
  const shellLine = shellLineOf(config);
  if (shellLine === null) return null;
  if (stopsAtErrors(shellLine, command)) {
    const program = findUncheckedAnd(command);
    if (program === undefined) return null;
    return `if ${program} fails before &&, the script goes on with its next line, and can succeed. To stop it, replace && with a line break`;
  }
  const program = shellLine.includes('pipefail') ? findOverruledPipe(command) : undefined;
  if (program === undefined) return null;
  return `if the pipe into ${program} fails, the script goes on, and its last command decides the result. To stop it, add || exit after the pipe`;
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
  const isArgument = interpreterOf(config) === null && shellLineOf(config) !== null;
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

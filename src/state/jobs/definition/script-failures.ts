import { shellWithPipefail } from '../../../common/shells.ts';
import type { StringMap } from '../../../common/string-map.ts';
import { parseGoBool } from '../../../encoding/go-text.ts';
import { type Pipeline, pipelinesOf, programNameOf, type ShellCommand } from '../../../encoding/shell-commands.ts';
import { readShellTokens, withoutTokens } from '../../../encoding/shell-tokens.ts';
import { interpreterOf, shellLineOf } from './script-config.ts';

/* The ways in which a shell script succeeds although its work has failed. */

const compressors = 'gzip|pigz|bzip2|pbzip2|lbzip2|xz|pxz|pixz|lzma|lzip|lzop|lz4|zstd|pzstd|brotli|zip|7za?|compress';
const encryptors = 'gpg2?|age|openssl|ccrypt|mcrypt';
const stores = 'tee|dd|split|sponge|tar|cpio|restic|borg|kopia|bup|zfs|btrfs|psql|pg_restore|mysql|mariadb|sqlite3';
const uploaders = 'aws|s3cmd|gsutil|gcloud|az|azcopy|rclone|mc|b2|ssh|curl|lftp|nc';

/** Variables, and programs that only start another one, with their options. */
const wrappers = String.raw`(?:(?:\w+=\S*|(?:\S*/)?(?:sudo|nice|ionice|env|timeout)|-[ug] \S+|-\S+|\d\w*) ){0,12}`;
const keepsInput = new RegExp(
  String.raw`^${wrappers}(?:\S*/)?(${compressors}|${encryptors}|${stores}|${uploaders})(?: |$)`,
);

/** These commands only print their arguments. `yes` always ends with SIGPIPE, so `pipefail` would break its pipe. */
const neverFails = (command: ShellCommand): boolean => /^(?:echo|printf|yes|date)$/.test(programNameOf(command));

/** Returns the last program of a pipe, if it would keep the incomplete output of a failed command. */
function keeperOf({ commands }: Pipeline): string | undefined {
  const last = commands.at(-1);
  if (last === undefined || commands.slice(0, -1).every(neverFails)) return undefined;
  if (programNameOf(last) === 'cat' && last.redirections.some(({ operator }) => operator.startsWith('>'))) return 'cat';
  return keepsInput.exec(last.words.join(' ').slice(0, 500))?.[1];
}

/** Whether the script or the options of its shell check all commands of a pipe. */
export const checksPipes = (shellLine: string, script: string): boolean =>
  /o\s+pipefail\b|\bsetopt\s+pipe_?fail|\bpipestatus\b/i.test(`${shellLine}\n${withoutTokens(script, ['comment'])}`);

export const stopsAtErrors = (shellLine: string, script: string): boolean =>
  / -[a-z]*e/.test(shellLine) ||
  /\bset\s+(?:-[a-z]+\s+)*(?:-[a-z]*e|-o\s+errexit)/.test(withoutTokens(script, ['comment']));

/** Without `pipefail`, a failed dump becomes an empty backup. Returns the program at the end of such a pipe. */
function findKeeper(shellLine: string, script: string): string | undefined {
  if (!script.includes('|') || checksPipes(shellLine, script)) return undefined;
  return pipelinesOf(script)
    .map(keeperOf)
    .find((program) => program !== undefined);
}

/** Like `findKeeper`, for the job's own shell. */
export function findUncheckedPipe(config: StringMap): string | undefined {
  const shellLine = shellLineOf(config);
  return shellLine === null ? undefined : findKeeper(shellLine, config.command ?? '');
}

/** Like `findKeeper`, for the scripts that a command passes to `sh -c`. They don't inherit the options of their job. */
export function findUncheckedInnerPipe(script: string): string | undefined {
  const commands = script.includes('|') ? pipelinesOf(script).flatMap((pipeline) => pipeline.commands) : [];
  for (const { words } of commands) {
    const shellAt = words.findIndex((word) => /(?:^|\/)(?:ba|da)?sh$/.test(word));
    const flagAt = words.findIndex((word, at) => at > shellAt && /^-[a-z]*c$/.test(word));
    if (shellAt < 0 || flagAt < 0) continue;
    const program = findKeeper(words.slice(shellAt, flagAt).join(' '), words[flagAt + 1] ?? '');
    if (program !== undefined) return program;
  }
  return undefined;
}

const pipefailOption = ' -o pipefail';

/** Returns the settings with which the job's shell also has `pipefail`. The job must have a shell. */
function addPipefail(config: StringMap): StringMap {
  const { shell = '' } = config;
  const interpreter = interpreterOf(config);
  // After `-` or `--`, a shell accepts no options.
  if (interpreter !== null) return { ...config, interpreter: interpreter.replace(/ --?$/, '') + pipefailOption };
  return { ...config, shell: parseGoBool(shell).ok ? shellWithPipefail : shell + pipefailOption };
}

export const withoutPipefail = (line: string): string =>
  line.endsWith(pipefailOption) ? line.slice(0, -pipefailOption.length) : line;

/** For a script that was written for another scheduler or release: adds `pipefail` if a pipe would hide a failure. */
export const withNeededPipefail = (config: StringMap): StringMap =>
  findUncheckedPipe(config) === undefined ? config : addPipefail(config);

/** Returns the first pipeline that `isWanted` accepts, and after whose list of `&&` the script goes on. */
function findIgnoredResult(script: string, isWanted: (pipeline: Pipeline) => boolean): Pipeline | undefined {
  const pipelines = pipelinesOf(script).filter(({ isSubstituted }) => !isSubstituted);
  let wanted: Pipeline | undefined;
  for (const [at, pipeline] of pipelines.entries()) {
    if (!pipeline.isCondition && isWanted(pipeline)) wanted ??= pipeline;
    if (pipeline.end === '&&') continue;
    const [next] = pipelines[at + 1]?.commands ?? [];
    const goesOn = pipeline.end === ';' && next !== undefined && next.words.length > 0 && next.prefix[0] !== 'else';
    if (wanted !== undefined && goesOn && !script.slice(next.from, next.to).includes('$?')) return wanted;
    wanted = undefined;
  }
  return undefined;
}

/** Commands whose result answers a question. */
const questions = /^(?:|\[\[?|test|[ef]?grep|pgrep|pidof|command|type|which|hash|cmp|diff|mountpoint|id|read)$/;

/** `-e` doesn't stop a script at a command before `&&`. Returns the program of the first such command that matters. */
export function findUncheckedAnd(script: string): string | undefined {
  const programOf = ({ commands }: Pipeline): string => commands.map(programNameOf).at(-1) ?? '';
  const found = findIgnoredResult(script, (pipeline) => pipeline.end === '&&' && !questions.test(programOf(pipeline)));
  return found && programOf(found);
}

/** Without `-e`, `pipefail` is of no use if further commands follow. Returns the program at the end of such a pipe. */
export function findOverruledPipe(script: string): string | undefined {
  const found = findIgnoredResult(script, (pipeline) => keeperOf(pipeline) !== undefined);
  return found && keeperOf(found);
}

const stopsReading = (command: ShellCommand): boolean =>
  programNameOf(command) === 'head' ||
  (/^[ef]?grep$/.test(programNameOf(command)) &&
    command.words.some((word) => /^-[a-zA-Z]*q|^--(?:quiet|silent)$/.test(word)));

const printsFile = (command: ShellCommand): boolean => /^(?:z|bz|xz|zstd)?cat$/.test(programNameOf(command));

/**
 * With `pipefail`, `cat FILE | grep -q TEXT` is false if the file is large, because `cat` then gets SIGPIPE. Returns the
 * first such condition, and the same without the pipe.
 */
export function findBrokenCondition(script: string): Readonly<Record<'written' | 'meant', string>> | undefined {
  const pipelines = script.includes('|') ? pipelinesOf(script) : [];
  for (const [at, { commands, end, isCondition }] of pipelines.entries()) {
    const [first] = commands;
    const readerAt = commands.findIndex(stopsReading);
    const before = commands[readerAt - 1];
    const reader = commands[readerAt];
    if (first === undefined || before === undefined || reader === undefined || !printsFile(first)) continue;
    const isIgnored = end === '||' && ['true', ':'].includes(pipelines[at + 1]?.commands[0]?.words[0] ?? '');
    if (!isCondition && (isIgnored || !['&&', '||'].includes(end))) continue;
    const input = script.slice(first.from, before.to).replace(/^(?:(?:!|[a-z]+|\{) +)*?(?=\S*cat )/, '');
    const [, file] = /^cat +([^\s*?<>-][^\s*?<>]*)$/.exec(input) ?? [];
    const text = script.slice(reader.from, reader.to);
    return { written: `${input} | ${text}`, meant: `${text} < ${file ?? `<(${input})`}` };
  }
  return undefined;
}

/** Whether an unquoted `&` in a URL sends the command before it to the background, where its result is lost. */
export function hasUrlInBackground(script: string): boolean {
  const tokens = script.includes('&') ? readShellTokens(script).tokens : [];
  let hasQuery = false;
  for (const { kind, text, at } of tokens) {
    if (kind === 'operator' && text === '&' && hasQuery && /[\w$-]/.test(script.charAt(at + 1))) return true;
    hasQuery = kind !== 'blank' && kind !== 'operator' && (hasQuery || /\?|:\/\//.test(text));
  }
  return false;
}

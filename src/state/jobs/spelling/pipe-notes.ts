import type { StringMap } from '../../../common/string-map.ts';
import { interpreterOf } from '../definition/script-config.ts';
import { shellWordsOf, withoutQuotedText } from '../definition/shell-config.ts';
import { withoutComments } from './shell-idioms.ts';

/* Without `pipefail`, only the last command of a pipe decides its result. So a failed dump becomes an empty backup. */

const compressors = 'gzip|pigz|bzip2|pbzip2|lbzip2|xz|pxz|pixz|lzma|lzip|lzop|lz4|zstd|pzstd|brotli|zip|7za?|compress';
const encryptors = 'gpg2?|age|openssl|ccrypt|mcrypt';
const stores = 'tee|dd|split|sponge|tar|cpio|restic|borg|kopia|bup|zfs|btrfs|psql|pg_restore|mysql|mariadb|sqlite3';
const uploaders = 'aws|s3cmd|gsutil|gcloud|az|azcopy|rclone|mc|b2|ssh|curl|lftp|nc';

/** Variables, and programs that only start another one, with their options. */
const wrappers = String.raw`(?:(?:\w+=\S*|(?:\S*/)?(?:sudo|nice|ionice|env|timeout)|-[ug]\s+\S+|-\S+|\d\w*)\s+){0,12}`;
const keepsInput = new RegExp(
  String.raw`^${wrappers}(?:\S*/)?(${compressors}|${encryptors}|${stores}|${uploaders}|cat(?=\s*>))(?:[\s>]|$)`,
);

/** These commands only print their arguments. `yes` always ends with SIGPIPE, so `pipefail` would break its pipe. */
const neverFails = /^(?:(?:then|do|else|if|[({!])\s*)?(?:\w+=\$\()?(?:\S*\/)?(?:echo|printf|yes|date)(?:\s|$)/;

const quotedScript = /\b(?:ba|da)?sh\s+-[a-z]*c\s+(?:'([^']*)'|"([^"]*)")/g;

/** Returns the shell that runs the command, with its options. Null if another program or none runs it. */
export function shellLineOf(config: StringMap): string | null {
  const line = interpreterOf(config) ?? shellWordsOf(config)?.join(' ') ?? '';
  return /^(?:\S*\/)?(?:env (?:-S ?)?)?(?:\S*\/)?(?:a|ba|da|k|mk|z)?sh(?: |$)/.test(line) ? line : null;
}

/** Whether the script or the options of its shell check all commands of a pipe. */
export function checksPipes(config: StringMap): boolean {
  const code = withoutComments(config.command ?? '');
  return /o\s+pipefail\b|\bsetopt\s+pipe_?fail|\bpipestatus\b/i.test(`${shellLineOf(config)}\n${code}`);
}

/** Returns the first program that would keep the incomplete output of a failed command. */
function findKeeper(script: string): string | undefined {
  const code = withoutQuotedText(script.replaceAll('\\\n', ' ')).replace(/\|[ \t]*\n/g, '| ');
  for (const pipe of code.split(/\n|;|&&|\|\|/)) {
    const commands = pipe.split(/(?<!>)\|&?/).map((command) => command.trim().slice(0, 500));
    const last = commands.pop() ?? '';
    if (commands.every((command) => neverFails.test(command))) continue;
    const program = keepsInput.exec(last)?.[1];
    if (program !== undefined) return program;
  }
  return undefined;
}

/** Describes a pipe that hides a failure, without advice. Null if the command has none. */
export function hiddenFailureOf(config: StringMap): string | null {
  if (checksPipes(config)) return null;
  const script = withoutComments(config.command ?? '');
  const inner = [...script.matchAll(quotedScript)].map(([, single, double]) => single ?? double ?? '');
  const scripts = shellLineOf(config) === null ? [] : [script, ...inner];
  const program = scripts.map(findKeeper).find((found) => found !== undefined);
  if (program === undefined) return null;
  return `if a command before "| ${program}" fails, the pipe still succeeds, with empty or incomplete data`;
}

export function pipeNote(config: StringMap): string | null {
  const fault = hiddenFailureOf(config);
  if (fault === null) return null;
  const hasOption = /\b(?:ba|k|mk|z)sh\b/.test(shellLineOf(config) ?? '');
  const advice = hasOption
    ? 'add the line set -o pipefail before it'
    : 'begin the script with the lines #!/usr/bin/env bash and set -eo pipefail';
  return `${fault}. To let the job fail, ${advice}`;
}

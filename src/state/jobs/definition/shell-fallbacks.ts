import { hasPipe } from '../../../encoding/shell-commands.ts';
import { SHELL, strictBash } from './shell-config.ts';

/*
 * Not each host or image has bash, and not each `sh` has `pipefail`. Nothing shows that from outside a container, so
 * these scripts find out. Each replaces itself with the shell that it has chosen.
 */

const lacksPipefail =
  'the script has a pipe, but there is no bash here, and sh lacks pipefail. Install bash. To ignore failures within pipes, set shell: sh -e';
const refusal = `echo '${lacksPipefail}' >&2; exit 127`;

const withBash = (options: string): string =>
  `for bash in bash /bin/bash; do command -v $bash >/dev/null && exec $bash ${options} "$@"; done`;

const startsStrictShell = (isPipeUsed: boolean): string =>
  [
    withBash(strictBash.slice(1).join(' ')),
    `(set -o pipefail) 2>/dev/null && exec ${SHELL} -eo pipefail "$@"`,
    isPipeUsed ? refusal : `exec ${SHELL} -e "$@"`,
  ].join('\n');

/** With these options, bash treats braces and the arguments of `echo` like dash, which is the `sh` without `pipefail`. */
const startsShellWithPipefail = [
  '"$0" -o pipefail -c : 2>/dev/null && exec "$0" "$@"',
  withBash('--norc +B -O xpg_echo'),
  refusal,
].join('\n');

export const isStrictBash = (words: readonly string[]): boolean => strictBash.every((word, at) => words[at] === word);

/** Returns a command that does what `words` do, even where their shell or its `pipefail` is missing. */
export function withShellFallback(words: readonly string[], script: string): readonly string[] {
  if (isStrictBash(words))
    return [SHELL, '-c', startsStrictShell(hasPipe(script)), 'sh', ...words.slice(strictBash.length)];
  const own = /(?:^|\/)env$/.test(words[0] ?? '') ? words.slice(1) : words;
  const isPlainShell = /(?:^|\/)(?:a|da)?sh$/.test(own[0] ?? '');
  return isPlainShell && own.includes('pipefail') ? [SHELL, '-c', startsShellWithPipefail, ...own] : words;
}

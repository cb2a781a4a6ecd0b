import { pipelinesOf, programNameOf } from '../../../encoding/shell-commands.ts';
import { shellCodeOf, withoutTokens } from '../../../encoding/shell-tokens.ts';
import { type Remark, remarks } from '../definition/remarks.ts';

/* Commands that were copied from a terminal, a web page or a crontab, and do something else in a job. */

/** Longer scripts were written for their purpose, and usually check their results themselves. */
const MAX_CHARACTERS = 4_000;

export function copiedCommandNotes(command: string): readonly Remark[] {
  if (command.length > MAX_CHARACTERS) return [];
  const code = shellCodeOf(command);
  const notes: string[] = [];
  if (/[\u00a0\u2007\u202f]/.test(code))
    notes.push('the command contains a no-break space, which does not separate words. Replace it with a normal space');
  if (hasCronEscape(withoutTokens(command, ['comment', 'blank'])))
    notes.push(
      'only a crontab needs \\%. Here, date prints the backslash too. Write a plain %; below "command: |" in a file, nothing needs escaping',
    );
  if (requestsTerminal.test(code))
    notes.push('a job has no terminal, so docker fails with "the input device is not a TTY". Remove -it');
  const ofCurl = 'curl also succeeds if the server responds with an error such as 500. To let the job fail, add -f';
  const field = 'executor_config.command';
  return [
    ...remarks('copiedCommand', field, notes),
    ...remarks('curlIgnoresStatus', field, ignoresHttpErrors(command) ? ofCurl : null),
  ];
}

/** Outside of quotes, the shell removes the backslash. */
const hasCronEscape = (command: string): boolean =>
  /\bdate\b[^\n;|&)`]{0,80}(?:\+["']|["']\+)[^"'\n]{0,40}\\%/.test(command);

/** If the response is piped or its status is printed, the command probably checks it. */
function ignoresHttpErrors(script: string): boolean {
  if (!script.includes('curl')) return false;
  const alone = pipelinesOf(script).filter(({ commands, isSubstituted }) => commands.length === 1 && !isSubstituted);
  const calls = alone.flatMap(({ commands }) => commands).filter((command) => programNameOf(command) === 'curl');
  const checksStatus = /^(?:-[a-zA-Z]*[fwK]|--fail|--write-out|--config|--version)/;
  return calls.some(({ words }) => !words.some((word) => checksStatus.test(word)));
}

/** Only the options before the name of the container belong to docker. */
const requestsTerminal =
  /\bdocker (?:container )?(?:exec|run) +(?:-[uewv] +[^\s-]\S* +|--(?:user|env|workdir|volume|name) +[^\s-]\S* +|-\S+ +){0,20}(?:-it|-ti|-i +-t|-t +-i|--interactive +--tty)\s/;

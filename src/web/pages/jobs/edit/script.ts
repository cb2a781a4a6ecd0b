import type { StringMap } from '../../../../common/string-map.ts';
import { interpreterOf } from '../../../../state/jobs/definition/script-config.ts';
import { shellWordsOf, withoutQuotedText } from '../../../../state/jobs/definition/shell-config.ts';
import { checksPipes, shellLineOf } from '../../../../state/jobs/spelling/pipe-notes.ts';
import { stopsAtErrors } from '../../../../state/jobs/spelling/script-notes.ts';
import { withoutComments } from '../../../../state/jobs/spelling/shell-idioms.ts';
import { type Draft, textAt } from './draft.ts';

const strictLine = 'set -eo pipefail';

/**
 * A new script stops at the first error, and users can see and change that. Without `pipefail`, `pg_dump | gzip` would
 * succeed with an empty file if the dump fails. Not every `/bin/sh` has this option.
 */
export const scriptStart = `#!/usr/bin/env bash\n${strictLine}\n\n`;

/** If a script is pasted below the proposed first lines, its own `#!` line would only be a comment. */
export function withoutSecondStart(script: string): string {
  const rest = script.slice(scriptStart.length).trimStart();
  return script.startsWith(scriptStart) && rest.startsWith('#!') ? rest : script;
}

/** Whether a script has more than the proposed first lines. */
export function hasCommands(script: string): boolean {
  const rest = script.replace(/^\uFEFF?#!.*/, '').trim();
  return rest !== '' && rest !== strictLine;
}

interface ScriptDescription {
  /** The name of the program that runs the script, such as `bash`. Empty if there is none. */
  readonly program: string;
  readonly language: 'shell' | 'python' | 'other';
  /** What happens if a command fails. */
  readonly words: string;
  /** Whether the run can succeed although a command of the script has failed. */
  readonly isRisky: boolean;
}

export function describeScript(draft: Draft): ScriptDescription {
  const settingAt = (key: string): string => textAt(draft, `executor_config.${key}`);
  const shell = draft.executor === 'kubernetes' ? 'true' : settingAt('shell');
  const config = { command: settingAt('command'), interpreter: settingAt('interpreter'), shell };
  const line = interpreterOf(config) ?? shellWordsOf(config)?.join(' ');
  if (line === undefined) return { program: '', language: 'shell', words: 'Runs without a shell', isRisky: false };
  const names = line.split(/\s+/).map((word) => word.slice(word.lastIndexOf('/') + 1));
  const program = names.find((name) => name !== 'env' && !name.startsWith('-')) ?? line;
  if (shellLineOf(config) !== null) return { program, language: 'shell', ...errorHandlingOf(config, line) };
  const language = program.startsWith('python') ? 'python' : 'other';
  return { program, language, words: 'The exit code decides the result', isRisky: false };
}

function errorHandlingOf(config: StringMap, shellLine: string): Pick<ScriptDescription, 'words' | 'isRisky'> {
  const code = withoutQuotedText(withoutComments(config.command ?? '')).trim();
  const hidesPipes = !checksPipes(config) && /(?<!\|)\|(?!\|)/.test(code);
  if (!stopsAtErrors.test(code) && !/ -[a-z]*e/.test(shellLine))
    return { words: 'Only the last command decides the result', isRisky: hidesPipes || /[\n;]/.test(code) };
  if (checksPipes(config)) return { words: 'Stops at the first error, also in a pipe', isRisky: false };
  return { words: 'Stops at the first error, but not in a pipe', isRisky: hidesPipes };
}

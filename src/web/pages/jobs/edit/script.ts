import type { StringMap } from '../../../../common/string-map.ts';
import { pipelinesOf } from '../../../../encoding/shell-commands.ts';
import { interpreterOf, shellLineOf, withShellOfPod } from '../../../../state/jobs/definition/script-config.ts';
import { checksPipes, stopsAtErrors } from '../../../../state/jobs/definition/script-failures.ts';
import { shellWordsOf } from '../../../../state/jobs/definition/shell-config.ts';
import { type Draft, textAt } from './draft.ts';

/** Whether a script has more than a `#!` line. */
export const hasCommands = (script: string): boolean => script.replace(/^\uFEFF?#!.*/, '').trim() !== '';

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
  const settings = { command: settingAt('command'), interpreter: settingAt('interpreter'), shell: settingAt('shell') };
  const config = draft.executor === 'kubernetes' ? withShellOfPod(settings) : settings;
  const line = interpreterOf(config) ?? shellWordsOf(config)?.join(' ');
  if (line === undefined) return { program: '', language: 'shell', words: 'Runs without a shell', isRisky: false };
  const names = line.split(/\s+/).map((word) => word.slice(word.lastIndexOf('/') + 1));
  const program = names.find((name) => name !== 'env' && !name.startsWith('-')) ?? line;
  if (shellLineOf(config) !== null) return { program, language: 'shell', ...errorHandlingOf(config, line) };
  const language = program.startsWith('python') ? 'python' : 'other';
  return { program, language, words: 'The exit code decides the result', isRisky: false };
}

function errorHandlingOf(config: StringMap, shellLine: string): Pick<ScriptDescription, 'words' | 'isRisky'> {
  const { command = '' } = config;
  const pipelines = pipelinesOf(command);
  const hidesPipes = !checksPipes(shellLine, command) && pipelines.some(({ commands }) => commands.length > 1);
  if (!stopsAtErrors(shellLine, command)) {
    const hasSeveralLists = pipelines.slice(0, -1).some(({ end }) => end === ';');
    return { words: 'Only the last command decides the result', isRisky: hidesPipes || hasSeveralLists };
  }
  if (checksPipes(shellLine, command)) return { words: 'Runs with -eo pipefail', isRisky: false };
  return { words: 'Runs with -e, but without pipefail', isRisky: hidesPipes };
}

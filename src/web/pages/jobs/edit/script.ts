import { interpreterOf } from '../../../../state/jobs/definition/script-config.ts';
import { SHELL, shellWordsOf } from '../../../../state/jobs/definition/shell-config.ts';
import { type Draft, textAt } from './draft.ts';

/** A new script stops at the first error, and users can see and change that. */
export const scriptStart = `#!${SHELL} -e\n`;

/** If a script is pasted below the proposed first line, its own `#!` line would only be a comment. */
export function withoutSecondStart(script: string): string {
  const rest = script.slice(scriptStart.length).trimStart();
  return script.startsWith(scriptStart) && rest.startsWith('#!') ? rest : script;
}

export const hasCommands = (script: string): boolean => script.replace(/^\uFEFF?#!.*/, '').trim() !== '';

/** Says which program runs the command of a job. */
export function interpreterWords(draft: Draft): string {
  const settings = Object.fromEntries(
    ['command', 'shell', 'interpreter'].map((key) => [key, textAt(draft, `executor_config.${key}`)]),
  );
  const shell = draft.executor === 'kubernetes' ? SHELL : shellWordsOf(settings)?.join(' ');
  const interpreter = interpreterOf(settings) ?? shell?.replace(/ -c$/, '');
  return interpreter === undefined ? 'Runs without a shell' : `Runs with ${interpreter}`;
}

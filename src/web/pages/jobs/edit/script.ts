import { interpreterOf } from '../../../../state/jobs/definition/script-config.ts';
import { SHELL, shellWordsOf } from '../../../../state/jobs/definition/shell-config.ts';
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

/** Says which program runs the command of a job. */
export function interpreterWords(draft: Draft): string {
  const settings = Object.fromEntries(
    ['command', 'shell', 'interpreter'].map((key) => [key, textAt(draft, `executor_config.${key}`)]),
  );
  const shell = draft.executor === 'kubernetes' ? SHELL : shellWordsOf(settings)?.join(' ');
  const interpreter = interpreterOf(settings) ?? shell?.replace(/ -c$/, '');
  return interpreter === undefined ? 'Runs without a shell' : `Runs with ${interpreter}`;
}

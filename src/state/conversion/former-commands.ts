import type { StringMap } from '../../common/string-map.ts';
import { sortedKeys } from '../../encoding/bytes.ts';
import { splitEnvironment } from '../jobs/definition/environment-config.ts';
import { interpreterFor } from '../jobs/definition/script-config.ts';
import { withNeededPipefail } from '../jobs/definition/script-failures.ts';
import { hasShellSyntax, isForWindows, needsShell } from '../jobs/definition/shell-config.ts';
import { runsOutsideNodes } from '../jobs/executors.ts';
import type { JobDefinition } from '../jobs/records.ts';

/* Before 0.14, the default shell was plain `sh`, only files obeyed a `#!` line, and a comma ended each value in `env`. */

type Program = Pick<JobDefinition, 'executor' | 'executorConfig'>;

/** Without an image, `container` and `kubernetes` are names of plugins, whose settings mean something else. */
export const runsProgram = (job: Program): boolean =>
  job.executor === 'shell' ||
  (job.executor === 'container' && Boolean(job.executorConfig?.image)) ||
  runsOutsideNodes(job);

/** `true` is `/bin/sh`, as before, and also keeps `cmd` on a Windows node. */
function formerShellOf(executor: string, { shell = '', interpreter = '', command = '' }: StringMap): string {
  // A pod ignored the key.
  if (executor === 'kubernetes')
    return shell !== '' || (interpreter === '' && needsShell(command, executor)) ? 'true' : '';
  if (shell !== '' || interpreter.trim() !== '') return shell;
  if (hasShellSyntax(command)) return 'true';
  return interpreterFor(command) === null ? '' : 'false';
}

/** The last value of a variable wins, so this repeats the part that jobs have got, and loses none of the text. */
function formerEnvironmentOf(env: string): string {
  const cut = [...new Map(splitEnvironment(env))].filter(([, value]) => value.includes(','));
  return [env, ...cut.map(([name, value]) => `${name}=${value.slice(0, value.indexOf(','))}`)].join(',');
}

/** Returns settings that run the same commands as the job's own did before 0.14. The same object if these do. */
export function withFormerMeaning(job: Program): StringMap | null {
  const { executor, executorConfig: config } = job;
  if (config === null || !runsProgram(job)) return config;
  const shell = formerShellOf(executor, config);
  const withShell = shell === (config.shell ?? '') ? config : { ...config, shell };
  const env = formerEnvironmentOf(config.env ?? '');
  return env === (config.env ?? '') ? withShell : { ...withShell, env };
}

/** A job keeps its commands, but a failed dump no longer counts as a success. */
export function keepCommands(job: JobDefinition): Partial<JobDefinition> | null {
  const former = withFormerMeaning(job);
  const config = former !== null && runsProgram(job) && !isForWindows(job) ? withNeededPipefail(former) : former;
  return config === job.executorConfig ? null : { executorConfig: sorted(config ?? {}) };
}

/** The default now includes what `keep_body` asked for. */
export function dropKeepBody({ executor, executorConfig }: JobDefinition): Partial<JobDefinition> | null {
  if (executor !== 'http' || executorConfig?.redirects !== 'keep_body') return null;
  const { redirects: _, ...others } = executorConfig;
  return { executorConfig: others };
}

/** A cached job must equal its decoded record, whose maps are sorted. */
export const sorted = (map: StringMap): StringMap =>
  Object.fromEntries(sortedKeys(map).map((key) => [key, map[key] ?? '']));

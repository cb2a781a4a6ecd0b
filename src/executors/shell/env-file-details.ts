import type { EnvFile } from '../../encoding/env-file.ts';
import type { ExecutorResult } from '../../state/jobs/executors.ts';

/** Unlike Compose, this doesn't name the variable, because its name is often the rest of a password. */
export const unsetVariableText = `the variable after $ isn't set. For a literal $, put the value in single quotes. For an optional variable, write \${NAME}`;

/** Upgrading from 0.13: with its defaults, the job runs without the variable. */
export const withEnvFileWarning = (
  result: ExecutorResult,
  { linesWithUnsetVariables: [line] }: EnvFile,
): ExecutorResult =>
  line === undefined ? result : { ...result, warning: `env_file, line ${line}: ${unsetVariableText}` };

import { hasPlaceholdersOff } from '../executor-keys.ts';
import { hasPlaceholders } from '../params.ts';
import type { SubmittedJob } from '../records.ts';

/** Has the form of a placeholder. Plurals such as `vars` get a warning in `placeholder-warnings.ts` instead. */
const lookalike = /\$\{(?!(?:param|secret|value|var)s?\.|run\.|job\.name\})([a-z_]+)\.[\w.-]{1,60}\}/gi;

/** The receiver may be meant to get such a text, so it only gets a note. */
export function* unknownPlaceholderNotes({
  executor,
  executorConfig,
}: Pick<SubmittedJob, 'executor' | 'executorConfig'>): Generator<string> {
  const settings = hasPlaceholdersOff(executorConfig) ? [] : Object.entries(executorConfig ?? {});
  for (const [key, value] of settings) {
    const [found] = value.includes('${') && hasPlaceholders(executor, key) ? value.matchAll(lookalike) : [];
    if (found === undefined) continue;
    const [text, kind] = found;
    const advice =
      kind === 'parent'
        ? `A parent can pass values on as \${value.NAME}. Its status is only in $CARILLON_PARENT_STATUS of a command`
        : `Placeholders begin with param, secret, value, var or run, or are \${job.name}`;
    yield `${text} in executor_config.${key} is not a placeholder, so it stays as it is. ${advice}`;
  }
}

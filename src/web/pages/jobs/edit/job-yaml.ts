import { parse, stringify } from 'yaml';
import { actions } from './actions.ts';
import { type Draft, isMap, textAt, valueAt, withValue } from './draft.ts';
import { completeCron } from './fields.ts';

export const writeJob = (draft: Draft): string => stringify(draft, { lineWidth: 0, aliasDuplicateObjects: false });

/** Parses a job in YAML or JSON. Returns an error message if the text isn't valid. */
export function readJob(text: string): Draft | string {
  try {
    const value: unknown = parse(text, { logLevel: 'error' });
    // An alias can refer to its own map, which couldn't be sent.
    if (isMap(value)) return withLongForms(JSON.parse(JSON.stringify(value)));
    return 'The job must be a map with keys such as name and schedule';
  } catch (error) {
    return (error instanceof Error ? error.message : '').split('\n')[0]?.replace(/:$/, '') ?? '';
  }
}

/** Settings of executors that job files can have next to the name of the job. */
const shortKeys = ['command', 'url', 'method', 'image', 'timeout', 'shell', 'cwd'];
const impliedExecutors = [
  ['url', 'http'],
  ['image', 'container'],
  ['command', 'shell'],
] as const;

/**
 * Converts the short forms that most examples in the manual use to the keys of the API. The server reports other ones as
 * errors or as unknown keys.
 */
function withLongForms(given: Draft): Draft {
  const short = shortKeys.filter((key) => key in given && valueAt(given, `executor_config.${key}`) === undefined);
  const executor = textAt(given, 'executor') || (impliedExecutors.find(([key]) => short.includes(key))?.[1] ?? '');
  const initial =
    'executor' in given || 'executor_config' in given ? {} : actions.find(({ id }) => id === executor)?.initial;
  let job = short.reduce<Draft>(
    (before, key) => withValue(withValue(before, key, undefined), `executor_config.${key}`, textAt(given, key)),
    { ...given, ...initial },
  );
  if (executor === 'shell' && short.includes('command') && valueAt(job, 'executor_config.shell') === undefined)
    job = withValue(job, 'executor_config.shell', 'true');
  if (typeof job.schedule === 'string') job = { ...job, schedule: completeCron(job.schedule) };
  return typeof job.after === 'string' || Array.isArray(job.after)
    ? { ...job, after: { jobs: [job.after].flat() } }
    : job;
}

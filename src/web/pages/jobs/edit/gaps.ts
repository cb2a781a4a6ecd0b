import { neededKeys } from '../../../../state/jobs/executor-keys.ts';
import { scheduleGap } from '../../../format/schedule-text.ts';
import { type Draft, isHeartbeat, isMap, type Kind, textAt } from './draft.ts';
import { mainFieldsOf } from './fields.ts';
import { parentsIn } from './parents.ts';
import { hasCommands } from './script.ts';

/** An error in a job. `path` is null if it isn't about a single field. */
export interface Mistake {
  readonly path: string | null;
  readonly message: string;
  /** The message for the YAML view, which has keys instead of labels. Undefined if a setting is only missing. */
  readonly keyMessage?: string;
  /** Set if the user may not save this. Nothing is missing then, so it is shown before the field is visited. */
  readonly isForbidden?: true;
}

/** What the form says if a required field is empty. */
const requests: Readonly<Record<string, string>> = {
  command: 'Enter a command',
  image: 'Enter an image',
  url: 'Enter a URL',
  method: 'Select a method',
};

function executorGaps(draft: Draft): readonly Mistake[] {
  const executor = textAt(draft, 'executor');
  const config = isMap(draft.executor_config) ? draft.executor_config : {};
  const has = (key: string): boolean => hasCommands(String(config[key] ?? config[`${key}.file`] ?? ''));
  const needed = executor === 'kubernetes' && !has('template') ? ['image'] : (neededKeys.get(executor) ?? []);
  const missing = needed.filter((key) => !has(key));
  if (mainFieldsOf(draft) !== undefined)
    return missing.map((key) => ({ path: `executor_config.${key}`, message: requests[key] ?? `Enter ${key}` }));
  // The settings of other executors are entered in a single field.
  return missing.length === 0 ? [] : [{ path: 'executor_config', message: `Enter ${missing.join(' and ')}` }];
}

/**
 * Returns what has to be entered before the job can be saved. The API accepts some of these jobs for compatibility with
 * Dkron, but all their runs would fail.
 */
export function gapsIn(draft: Draft, kind: Kind): readonly Mistake[] {
  const executor = textAt(draft, 'executor');
  const schedule = kind === 'parent' || kind === 'webhook' ? null : scheduleGap(textAt(draft, 'schedule'));
  return [
    ...(textAt(draft, 'name') === '' ? [{ path: 'name', message: 'Enter a name' }] : []),
    ...(schedule === null ? [] : [{ path: 'schedule', message: schedule }]),
    ...(kind === 'parent' && parentsIn(draft).length === 0 ? [{ path: 'parent_job', message: 'Add a job' }] : []),
    ...(kind === 'webhook' && !isMap(draft.trigger) ? [{ path: 'trigger.from', message: 'Select a sender' }] : []),
    ...(executor === '' && !isHeartbeat(draft) ? [{ path: 'executor', message: 'Enter the name of an executor' }] : []),
    ...executorGaps(draft),
  ];
}

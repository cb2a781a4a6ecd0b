import { scheduleGap } from '../../../format/schedule-text.ts';
import { type Draft, isHeartbeat, isMap, type Kind, textAt } from './draft.ts';
import { parentsIn } from './parents.ts';

/** An error in a job. `path` is null if it isn't about a single field. */
export interface Mistake {
  readonly path: string | null;
  readonly message: string;
}

/** The settings that each executor requires, with the message that is displayed if they are missing. */
const neededFields: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  shell: { command: 'Enter a command' },
  container: { image: 'Enter an image' },
  kubernetes: { image: 'Enter an image' },
  http: { url: 'Enter a URL', method: 'Select a method' },
};

/**
 * The settings that are required by executors without their own fields in the form. For these executors, the user
 * enters all settings as `key=value` in a single field.
 */
const neededSettings: Readonly<Record<string, readonly string[]>> = {
  kafka: ['brokerAddress', 'topic'],
  nats: ['url', 'subject'],
  rabbitmq: ['url', 'queue.name'],
  grpc: ['url'],
  gcppubsub: ['project', 'topic'],
};

/** Returns the settings that an executor requires. */
export const neededBy = (executor: string): readonly string[] =>
  neededSettings[executor] ?? Object.keys(neededFields[executor] ?? {});

/**
 * Returns what has to be entered before the job can be saved. The API accepts some of these jobs for compatibility with
 * Dkron, but all their runs would fail.
 */
export function gapsIn(draft: Draft, kind: Kind): readonly Mistake[] {
  const executor = textAt(draft, 'executor');
  const config = isMap(draft.executor_config) ? draft.executor_config : {};
  const has = (key: string): boolean => String(config[key] ?? '').trim() !== '';
  const isInTemplate = executor === 'kubernetes' && has('template');
  const fields = Object.entries(neededFields[executor] ?? {}).filter(([key]) => !isInTemplate && !has(key));
  const settings = (neededSettings[executor] ?? []).filter((key) => !has(key) && !has(`${key}.file`));
  const schedule = kind === 'parent' || kind === 'webhook' ? null : scheduleGap(textAt(draft, 'schedule'));
  return [
    ...(textAt(draft, 'name') === '' ? [{ path: 'name', message: 'Enter a name' }] : []),
    ...(schedule === null ? [] : [{ path: 'schedule', message: schedule }]),
    ...(kind === 'parent' && parentsIn(draft).length === 0 ? [{ path: 'parent_job', message: 'Add a job' }] : []),
    ...(kind === 'webhook' && !isMap(draft.trigger) ? [{ path: 'trigger.from', message: 'Select a sender' }] : []),
    ...(executor === '' && !isHeartbeat(draft) ? [{ path: 'executor', message: 'Enter the name of an executor' }] : []),
    ...fields.map(([key, message]) => ({ path: `executor_config.${key}`, message })),
    ...(settings.length === 0 ? [] : [{ path: 'executor_config', message: `Enter ${settings.join(' and ')}` }]),
  ];
}

import { type Draft, isHeartbeat, textAt } from './draft.ts';

/** An answer to the first question of the form: what should happen? */
export interface Action {
  readonly id: string;
  readonly label: string;
  /** The values of `actionKeys` when the answer is selected for the first time. */
  readonly initial: Draft;
  readonly isFor: (draft: Draft) => boolean;
}

/** The keys of a job that are replaced when the user selects another answer. */
export const actionKeys = ['executor', 'executor_config', 'heartbeat'];

/** The other keys that a heartbeat can't have, because they concern runs that Carillon starts. */
export const startKeys = [
  ...['tags', 'placement', 'rollout', 'pool', 'priority', 'concurrency', 'queue_limit', 'max_executions', 'catchup'],
  ...['retries', 'retry', 'run_timeout', 'on_lost', 'pause_after_failures', 'ephemeral'],
  ...['params', 'env_secrets', 'processors', 'trigger'],
];

const hasExecutor =
  (...executors: readonly string[]) =>
  (draft: Draft): boolean =>
    executors.includes(textAt(draft, 'executor'));

const other: Action = { id: 'other', label: 'Other', initial: {}, isFor: () => true };

export const actions: readonly Action[] = [
  { id: 'shell', label: 'Run a command', initial: { executor: 'shell' }, isFor: hasExecutor('shell') },
  {
    id: 'http',
    label: 'Call a URL',
    // Without expected codes, every response is a success, as in Dkron.
    initial: { executor: 'http', executor_config: { method: 'GET', expectCode: '2xx' } },
    isFor: hasExecutor('http'),
  },
  {
    id: 'container',
    label: 'Run a container',
    initial: { executor: 'container' },
    isFor: hasExecutor('container', 'kubernetes'),
  },
  {
    id: 'heartbeat',
    label: 'Watch something that runs elsewhere',
    initial: { heartbeat: { grace: '10m', timeout: '12h' } },
    isFor: isHeartbeat,
  },
  other,
];

export const actionOf = (draft: Draft): Action => actions.find(({ isFor }) => isFor(draft)) ?? other;

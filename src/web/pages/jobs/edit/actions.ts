import { type Draft, textAt } from './draft.ts';

/** An answer to the first question of the form: what should happen? */
export interface Action {
  readonly id: string;
  readonly label: string;
  /** The values of `actionKeys` when the answer is selected for the first time. */
  readonly initial: Draft;
  readonly isFor: (draft: Draft) => boolean;
}

/** The keys of a job that are replaced when the user selects another answer. */
export const actionKeys = ['executor', 'executor_config'];

const hasExecutor =
  (...executors: readonly string[]) =>
  (draft: Draft): boolean =>
    executors.includes(textAt(draft, 'executor'));

const other: Action = { id: 'other', label: 'Something else', initial: {}, isFor: () => true };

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
  other,
];

export const actionOf = (draft: Draft): Action => actions.find(({ isFor }) => isFor(draft)) ?? other;

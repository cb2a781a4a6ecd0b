import { withPartDefaults } from '../../../../state/jobs/definition/defined-part.ts';
import { readJob } from '../../../../state/jobs/spelling/read-job.ts';
import { type Draft, isHeartbeat, textAt } from './draft.ts';

/** An answer to the first question of the form: what should happen? */
export interface Action {
  readonly id: string;
  readonly label: string;
  /** The values of `actionKeys` when the answer is selected for the first time. */
  readonly initial: Draft;
  readonly isFor: (draft: Draft) => boolean;
}

const hasExecutor =
  (...executors: readonly string[]) =>
  (draft: Draft): boolean =>
    executors.includes(textAt(draft, 'executor'));

const other: Action = { id: 'other', label: 'Other', initial: {}, isFor: () => true };

export const actions: readonly Action[] = [
  { id: 'shell', label: 'Run a script', initial: { executor: 'shell' }, isFor: hasExecutor('shell') },
  {
    id: 'http',
    label: 'Call a URL',
    initial: readJob({ url: '' }).job,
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
    label: 'Watch a job elsewhere',
    initial: withPartDefaults({ heartbeat: {} }),
    isFor: isHeartbeat,
  },
  other,
];

export const actionOf = (draft: Draft): Action => actions.find(({ isFor }) => isFor(draft)) ?? other;

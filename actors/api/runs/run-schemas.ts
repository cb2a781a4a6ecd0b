import { starterKinds } from '../../../src/common/starters.ts';
import { listOf, named, objectOf, oneOf, optional, text } from '../../../src/encoding/json-schema.ts';

export const runIdSchema = {
  ...text,
  description: 'Id of the run. All its attempts have the same one.',
};

/** What started a run, in words. */
export const trigger = {
  ...text,
  description:
    'What started the run, such as `by ann`, `rerun of 02:00 by ben`, `after the pause` or `by backup-db`. `manually` if the name of the user is unknown. If the run had a different command or environment than the job, the text ends with ` (different command)` or ` (different environment)`. Empty if the run was scheduled.',
};

export const startedBy = optional(
  named('Starter', {
    ...objectOf({
      how: oneOf(starterKinds),
      who: optional(text),
      parents: optional(listOf(text)),
      differs: optional(oneOf(['command', 'environment'])),
    }),
    description: 'The parts of `trigger`, for programs. Omitted if the run was scheduled.',
  }),
);

export const plannedKey = optional({ ...text, description: 'The key, if this is a planned run or a rerun of one.' });

/** The states by which the list of all attempts can be filtered. */
export const attemptStateNames = [
  'running',
  'waiting',
  'succeeded',
  'failed',
  'lost',
  'late',
  'missed',
  'skipped',
] as const;

/** The states of a run that has started on a node. */
export const startedStates = [
  'succeeded',
  'failed',
  'partially_failed',
  'lost',
  'stopped',
  'replaced',
  'running',
] as const;

/** The states of a run in explanations and chains. */
export const runStates = [...startedStates, 'waiting', 'skipped', 'missed'] as const;

/** How a run ended. `missed`: it was due, but didn't start. `skipped`: it was left out on purpose. */
export const runResults = ['succeeded', 'failed', 'partially_failed', 'lost', 'stopped', 'missed', 'skipped'] as const;

/** The result of a run in a report. `recovered`: the run failed or was missed, but another run has done its work since. */
export const runStatuses = ['succeeded', 'failed', 'recovered', 'stopped', 'missed', 'skipped'] as const;

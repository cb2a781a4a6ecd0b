import { instantOfMs, type WallMs } from '../../../src/common/units.ts';
import {
  count,
  flag,
  listOf,
  objectOf,
  oneOf,
  optional,
  text,
  time,
  type ValueOf,
} from '../../../src/encoding/json-schema.ts';
import { formatInstant } from '../../../src/encoding/json-time.ts';
import { hasDueTimes } from '../../../src/schedule/kinds.ts';
import type { JobRules } from '../../../src/state/jobs/definition/job-rules.ts';
import { describeSelector, selectorSchema, selectsJob } from '../../../src/state/jobs/job-selector.ts';
import type { ActivePause } from '../../../src/state/jobs/left-pauses.ts';
import type { JobRecord } from '../../../src/state/jobs/records.ts';
import type { StateReads } from '../../../src/state/machine/state-reader.ts';
import { dropsPlanned, resumeRules, type SchedulePause } from '../../../src/state/pauses/records.ts';
import { selectorJson } from '../jobs/job-selection.ts';

export const limits = {
  /** Maximum length of the reason for a pause or a cordon. */
  pauseReasonCharacters: 200,
} as const;

export const pauseReason = { ...text, maxLength: limits.pauseReasonCharacters };
export const resumeRule = {
  ...oneOf(resumeRules),
  description:
    '`run-once`: each job that was due during the pause runs once when the pause ends. `skip`: these jobs wait for their next due time.',
};

export const holdPlanned = {
  ...flag,
  description:
    'Whether planned runs and their retries wait too, as they do by default. Afterwards they all start. Only if this is given together with `skip`, they are listed as not done instead.',
};

export const pauseSchema = objectOf({
  id: text,
  jobs: { ...text, description: 'Description of the selected jobs, such as `all jobs` or `jobs of billing`.' },
  selector: selectorSchema,
  from: time,
  until: time,
  reason: pauseReason,
  by: { ...text, description: 'Name of the token that created the pause.' },
  on_resume: resumeRule,
  hold_planned: optional({ ...flag, description: 'Whether planned runs and their retries wait too.' }),
  drops_planned: optional({ ...flag, description: 'Whether they are listed as not done when the pause ends.' }),
  planned_runs: optional({
    ...count,
    description:
      'Only when a pause is created: the number of planned runs of its jobs that have yet to start or to be retried, and that no other pause holds. Omitted if it is 0.',
  }),
  waiting_runs: optional({
    ...count,
    description:
      'Only for a new pause: the number of requested runs of its jobs that are already waiting, for example for their hours. They wait until the pause has ended. Omitted if it is 0.',
  }),
  still_paused_by: optional({
    ...listOf(text),
    description: 'Only when a pause is ended: the ids of other pauses that select some of its jobs.',
  }),
  ended: { ...flag, description: 'True if the pause has ended, and its jobs are just being resumed.' },
  actions: optional({ ...listOf(oneOf(['resume'])), description: 'Only in the list: what the caller can do.' }),
  waiting_deliveries: optional({ ...count, description: 'Number of webhook deliveries that wait for its end.' }),
  handed_over: optional({
    ...count,
    description:
      'Only for a new pause: the number of attempts of its jobs that nodes already have. They run, or are about to start. Omitted if it is 0.',
  }),
  waiting_attempts: optional({
    ...count,
    description:
      'Only for a new pause: the number of further attempts of the same runs, such as the remaining nodes of a rollout. They also still run. Omitted if it is 0.',
  }),
});

/** Formats a pause for the API. With `rules`, times are in the default time zone, otherwise in UTC. */
export function pauseJson(
  pause: SchedulePause,
  rules?: Pick<JobRules, 'defaultTimezone' | 'offsetSeconds'>,
): ValueOf<typeof pauseSchema> {
  const { id, selector, fromMs, untilMs, reason, by, onResume, isEnded, holdsPlanned } = pause;
  const timeOf = (atMs: WallMs): string => {
    const at = instantOfMs(atMs);
    return formatInstant(at, rules?.offsetSeconds(rules.defaultTimezone(), at));
  };
  return {
    id,
    jobs: describeSelector(selector),
    selector: selectorJson(selector),
    from: timeOf(fromMs),
    until: timeOf(untilMs),
    reason,
    by,
    on_resume: onResume,
    ...(holdsPlanned && { hold_planned: true }),
    ...(dropsPlanned(pause) && { drops_planned: true }),
    ended: isEnded,
  };
}

export function listActivePauses(state: Pick<StateReads, 'list'>, rules: JobRules): readonly ActivePause[] {
  const active = state.list('schedulePauses').filter(({ isEnded }) => !isEnded);
  return active.map((pause) => ({ id: pause.id, selector: pause.selector, until: pauseJson(pause, rules).until }));
}

/** Returns the one of these pauses that holds the job longest. Undefined if none does. */
export function lastPauseJson(pauses: readonly SchedulePause[], job: JobRecord) {
  if (job.parentJob === '' && !hasDueTimes(job.schedule)) return undefined;
  const [last] = pauses.filter(({ selector }) => selectsJob(selector, job)).sort((a, b) => b.untilMs - a.untilMs);
  return last && { until: formatInstant(instantOfMs(last.untilMs)), on_resume: last.onResume };
}

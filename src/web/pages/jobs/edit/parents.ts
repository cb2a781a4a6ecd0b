import { type Follower, parentsOf } from '../../../format/after.ts';
import { type Draft, isMap, textAt, valueAt } from './draft.ts';

/** Returns the settings that determine which jobs trigger the job in the form. */
export function followerIn(draft: Draft): Follower {
  const jobs = valueAt(draft, 'after.jobs');
  const [when, on] = [textAt(draft, 'after.when'), textAt(draft, 'after.on')];
  return {
    parent_job: textAt(draft, 'parent_job'),
    after: Array.isArray(jobs)
      ? {
          jobs: jobs.map(String),
          when: when === 'any' ? when : 'all',
          on: on === 'failure' || on === 'end' ? on : 'success',
        }
      : undefined,
  };
}

export const parentsIn = (draft: Draft): readonly string[] => parentsOf(followerIn(draft));

/** The form has no field for `after.offsets`, so it must itself drop those that the server would now refuse. */
export function withValidOffsets({ offsets, ...after }: Draft): Draft {
  const jobs = Array.isArray(after.jobs) && after.jobs.length > 1 && after.when !== 'any' ? after.jobs : [];
  const kept = isMap(offsets) ? Object.entries(offsets).filter(([job]) => jobs.includes(job)) : [];
  return kept.length === 0 ? after : { ...after, offsets: Object.fromEntries(kept) };
}

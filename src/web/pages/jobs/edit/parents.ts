import { type Follower, parentsOf } from '../../../format/after.ts';
import { type Draft, textAt, valueAt } from './draft.ts';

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

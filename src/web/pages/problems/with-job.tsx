import { Link } from 'wouter';
import { jobPath } from '../../format/job-state.ts';
import type { Sentence } from './words.ts';

/** A text that may begin with a link to a job. */
export const WithJob = ({ job, words }: Sentence) => (
  <>
    {job !== null && (
      <Link className="name" href={jobPath(job)}>
        {job}
      </Link>
    )}
    {job !== null && ' '}
    {words}
  </>
);

import { visible } from '../../encoding/visible-text.ts';

/** Returns the request for the explanation of a run without its facts, of which there can be thousands. */
export const briefWhy = (job: string, query: Readonly<Record<string, string>> = {}) =>
  ({
    method: 'GET',
    path: `v1/jobs/${encodeURIComponent(job)}/why?${new URLSearchParams({ ...query, brief: 'true' })}`,
    about: `job ${visible(job)}`,
  }) as const;

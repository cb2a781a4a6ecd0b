/**
 * If a job's `cluster` begins with this text, the API server only checks its Job, and nothing runs. This isn't a setting
 * of its own, because an agent of an older release would ignore that, and run the Job. It rejects an unknown cluster.
 */
export const dryRunPrefix = 'dry-run:';

/** With this query, the API server checks a request and the user's permissions, but stores nothing. */
export const dryRun = { dryRun: 'All' } as const;

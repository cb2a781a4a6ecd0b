import { useQuery } from '@tanstack/react-query';
import type { ListedJob } from '../../../dist/api-types.d.ts';
import { request } from './client.ts';
import { useLiveQuery } from './live.ts';

/** Number of waiting runs that are examined. Those that wait for the hours all start at the same opening. */
const examinedRuns = 10;

/**
 * Returns when a job with `hours` really starts next: its due times can wait or be left out, and a queued run can start
 * before them. Undefined for other jobs, which cause no requests, and while loading.
 */
export function useStartInHours(job: ListedJob): string | undefined {
  const { name, hours, next, schedule, disabled } = job;
  const isOff = hours === undefined || disabled;
  const { data: preview } = useQuery({
    queryKey: ['next start', name, next, schedule, hours, job.timezone, job.skips_next],
    queryFn: ({ signal }) => request('GET /v1/schedule/preview', { query: { n: 1, name }, signal }),
    enabled: !isOff && schedule !== '' && schedule !== '@manually',
  });
  const { answer: waiting } = useLiveQuery(
    'GET /v1/executions',
    { job: name, state: 'waiting', _end: examinedRuns },
    { concerns: (event) => event.job === name, restMs: 1_000, isOff },
  );
  if (isOff) return undefined;
  const due = preview?.body.next[0];
  const scheduled = preview?.body.waiting?.find(({ time }) => time === due)?.starts_at ?? due;
  const queued = (waiting?.body ?? []).map((run) => ('starts_at' in run ? run.starts_at : undefined));
  const starts = [scheduled, ...queued].filter((at) => at !== undefined);
  return starts.toSorted((a, b) => Date.parse(a) - Date.parse(b))[0];
}

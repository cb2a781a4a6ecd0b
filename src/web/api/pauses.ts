import type { ListedJob, Operations } from '../../../dist/api-types.d.ts';
import { hasDueTimes } from '../../schedule/kinds.ts';
import { asksForAll } from '../../state/nodes/tag-conditions.ts';
import { definingJob } from '../format/job-state.ts';
import { useLiveQuery } from './live.ts';
import { useWho } from './session.ts';

/** A period in which the selected jobs don't start when they are due. */
export type Pause = Operations['GET /v1/schedule-pauses']['answer'][number];
type Selector = Pause['selector'];
type SelectableJob = Pick<ListedJob, 'name' | 'owner' | 'tags' | 'metadata' | 'schedule' | 'parent_job'>;

const restMs = 1_000;
const restOfLimitedMs = 10_000;

/** Returns the active pauses, oldest first. */
export function usePauses(): readonly Pause[] {
  // Users who are limited to some jobs don't receive events about pauses. For them, the list is loaded again when one
  // of their jobs starts or ends, but at most every ten seconds.
  const isLimited = (useWho()?.jobs ?? '') !== '';
  const { answer } = useLiveQuery(
    'GET /v1/schedule-pauses',
    {},
    {
      concerns: ({ topic }) => topic === (isLimited ? 'launch' : 'pause'),
      restMs: isLimited ? restOfLimitedMs : restMs,
    },
  );
  return (answer?.body ?? []).filter(({ ended, until }) => !ended && Date.parse(until) > Date.now());
}

/** Returns the pause of the job's schedule. If there are several, returns the one that ends last. */
export function pauseOf(pauses: readonly Pause[], job: SelectableJob): Pause | undefined {
  if (job.parent_job === '' && !hasDueTimes(job.schedule)) return undefined;
  const [longest] = pauses
    .filter(({ selector }) => selects(selector, job))
    .sort((a, b) => Date.parse(b.until) - Date.parse(a.until));
  return longest;
}

const selects = ({ jobs = '', owner = '', tags = {}, metadata = {}, names }: Selector, job: SelectableJob): boolean =>
  job.name.startsWith(jobs) &&
  (names === undefined || names.includes(job.name) || names.includes(definingJob(job.name))) &&
  (owner === '' || job.owner === owner) &&
  Object.entries(metadata).every(([key, value]) => job.metadata?.[key] === value) &&
  asksForAll(job.tags, tags);

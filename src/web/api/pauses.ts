import type { Operations } from '../../../dist/api-types.d.ts';
import { useLiveQuery } from './live.ts';
import { useWho } from './session.ts';

/** A period in which the selected jobs don't start when they are due. */
export type Pause = Operations['GET /v1/schedule-pauses']['answer'][number];

const restMs = 1_000;
const pollOfLimitedMs = 10_000;

/** Returns the active pauses, oldest first. */
export function usePauses(): readonly Pause[] {
  // Users who are limited to some jobs don't receive events about pauses. For them, the list is loaded again every
  // ten seconds.
  const isLimited = (useWho()?.jobs ?? '') !== '';
  const { answer } = useLiveQuery(
    'GET /v1/schedule-pauses',
    {},
    {
      concerns: ({ topic }) => topic === 'pause',
      restMs,
      ...(isLimited && { pollMs: pollOfLimitedMs }),
    },
  );
  return (answer?.body ?? []).filter(({ ended }) => !ended);
}

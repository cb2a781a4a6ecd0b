import type { AttentionRow } from '../../../../dist/api-types.d.ts';
import { useAskedFor } from '../reruns/not-repeated.tsx';
import type { ListedWork } from './rerun.ts';

/** Returns the runs that count in a row, so that its button and its dialog mean the same runs as its number. */
export function useWorkOf(row: AttentionRow, owner: string): ListedWork {
  const { job, cause, jobs: names, oldest, runs, blocked_runs: blocked, repeatable } = row;
  const ofCause = useAskedFor(cause === undefined ? { job } : { problem: cause.id, owner });
  return {
    all: names === undefined ? ofCause : { selector: { names: [...names] } },
    total: runs,
    isCounted: true,
    jobs: cause?.job_count ?? 1,
    // A job that is only blocked is repaired by repeating its parents.
    repeatable: oldest?.state === 'blocked' && oldest.actions.includes('rerun') ? runs - blocked : repeatable,
    runs: oldest === undefined ? [] : [oldest],
  };
}

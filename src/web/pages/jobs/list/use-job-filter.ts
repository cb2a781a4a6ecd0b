import { useCallback, useMemo } from 'react';
import { useSearchParams } from 'wouter';
import { useTeam } from '../../../components/use-team.ts';
import { type JobFilter, readFilter, writeFilter } from './job-filter.ts';

/**
 * Returns the filter from the address, and a function that changes parts of it. Both remain the same objects until the
 * address changes.
 */
export function useJobFilter(): [JobFilter, (change: Partial<JobFilter>) => void] {
  const [parameters, setParameters] = useSearchParams();
  const [owner, selectTeam] = useTeam();
  const filter = useMemo(() => ({ ...readFilter(parameters), owner }), [parameters, owner]);
  const change = useCallback(
    (part: Partial<JobFilter>): void => {
      if (part.owner !== undefined) selectTeam(part.owner);
      const write = (before: URLSearchParams) => writeFilter({ ...readFilter(before), ...part }, before);
      setParameters(write, { replace: true, state: history.state });
    },
    [setParameters, selectTeam],
  );
  return [filter, change];
}

import { useQuery } from '@tanstack/react-query';
export interface AskedPlan<Plan> {
  /** Undefined until the plan for exactly the current request has arrived. */
  readonly plan: Plan | undefined;
  /** The last plan that has arrived, possibly for an earlier request. It keeps rows in place, but must not be confirmed. */
  readonly latest: Plan | undefined;
  readonly error: Error | null;
  readonly renew: () => Promise<unknown>;
}

interface Options {
  readonly isOff?: boolean;
  readonly pollMs?: number;
}

/** Asks the server what a request would do. Only dialogs share these answers, so each gets a new one when it opens. */
export function usePlan<Plan>(
  key: readonly unknown[],
  load: (signal: AbortSignal) => Promise<Plan>,
  { isOff = false, pollMs }: Options = {},
): AskedPlan<Plan> {
  const { data, error, isPlaceholderData, refetch } = useQuery({
    queryKey: ['plan', ...key],
    queryFn: ({ signal }) => load(signal),
    enabled: !isOff,
    gcTime: 0,
    retry: false,
    placeholderData: (before) => before,
    refetchInterval: pollMs ?? false,
  });
  return { plan: isPlaceholderData || error !== null ? undefined : data, latest: data, error, renew: refetch };
}

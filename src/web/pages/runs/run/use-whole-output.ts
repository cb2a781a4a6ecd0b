import { useQuery } from '@tanstack/react-query';
import { request } from '../../../api/client.ts';

/** Interval at which the output is checked again, in ms, because its node may leave or return. */
const checkMs = 30_000;

/** Asks whether the node of an attempt has its whole output. Undefined until the answer is there, or unless `isCut`. */
export function useWholeOutput(job: string, execution: string, isCut: boolean) {
  const operation = 'GET /v1/jobs/{job}/executions/{execution}/whole-output';
  const path = { job, execution };
  const { data } = useQuery({
    queryKey: [operation, {}, path],
    queryFn: ({ signal }) => request(operation, { path, signal }),
    enabled: isCut,
    staleTime: 0,
    refetchInterval: checkMs,
  });
  return data?.body;
}

import { useQuery } from '@tanstack/react-query';
import { request } from './client.ts';

const suggested = 20;

/** Returns the names of jobs that contain the text. */
export function useJobNames(text: string, isWanted = true): readonly string[] {
  const { data = [] } = useQuery({
    queryKey: ['job names', text],
    enabled: isWanted,
    queryFn: async ({ signal }) => {
      const { body } = await request('GET /v1/jobs', { query: { q: text, _start: 0, _end: suggested }, signal });
      return body.map(({ name }) => name);
    },
    gcTime: 10_000,
    placeholderData: (before) => before,
  });
  return data;
}

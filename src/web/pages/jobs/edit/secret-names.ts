import { useQuery } from '@tanstack/react-query';
import { request } from '../../../api/client.ts';

export function useSecretNames(): readonly string[] {
  const { data = [] } = useQuery({
    queryKey: ['secret names'],
    queryFn: async ({ signal }) => (await request('GET /v1/secrets', { signal })).body,
    gcTime: 0,
  });
  return data.map(({ name }) => name);
}

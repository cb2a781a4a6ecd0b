import { useQuery } from '@tanstack/react-query';
import { useMemo } from 'react';
import { findSections, type Section } from './sections.ts';

const [loadSections] = Object.values(
  import.meta.glob<readonly Section[]>('../../../../docs/README.md', { import: 'default', query: '?sections' }),
);

/** Searches the documentation. Its text is only loaded for the first search, and until then, the result is null. */
export function useFoundSections(search: string): readonly Section[] | null {
  const { data } = useQuery({
    queryKey: ['documentation sections'],
    queryFn: () => loadSections?.() ?? [],
    enabled: search !== '',
    staleTime: Number.POSITIVE_INFINITY,
  });
  return useMemo(() => (data === undefined ? null : findSections(data, search)), [data, search]);
}

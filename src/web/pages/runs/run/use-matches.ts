import { useQuery } from '@tanstack/react-query';
import { type RefObject, useDeferredValue, useEffect, useRef, useState } from 'react';
import type { Operations } from '../../../../../dist/api-types.d.ts';
import { messageOf, request } from '../../../api/client.ts';

const operation = 'GET /v1/jobs/{job}/executions/{execution}/matches';
type Answer = Operations[typeof operation]['answer'];
type Match = NonNullable<Answer['match']>;
type Direction = 'after' | 'before';

/** The first and last visible line. */
export type VisibleLines = readonly [first: number, last: number];

interface Options {
  readonly job: string;
  readonly execution: string;
  /** The text to find. Undefined to find errors. */
  readonly text?: string;
  /** Changes when there is new output, so that the search is repeated. */
  readonly version: number;
  readonly visible: RefObject<VisibleLines>;
  readonly goTo: (line: number) => Promise<void>;
}

export interface Matches {
  /** Number of matches in the whole output. Undefined until it is known. */
  readonly total: number | undefined;
  /** Positions of the matches in the output, in percent. */
  readonly marks: readonly number[];
  /** The match that was selected with `step`. */
  readonly current: Match | null;
  /** Why the last `step` has failed. */
  readonly error: string | null;
  /** Goes to the next or previous match, starting from the selected one, or from the visible lines. */
  readonly step: (direction: Direction) => void;
}

/** Searches the output on the server, because the page only has a part of it. */
export function useMatches({ job, execution, text, version, visible, goTo }: Options): Matches {
  const path = { job, execution };
  const searched = useDeferredValue(text);
  const [searchedVersion, setSearchedVersion] = useState(version);
  const { data, isFetching } = useQuery({
    queryKey: [operation, path, searched, searchedVersion],
    queryFn: async ({ signal }) => (await request(operation, { path, query: queryOf(searched), signal })).body,
    enabled: searched !== '',
    gcTime: 0,
    placeholderData: (before, query) => (query?.queryKey[2] === searched ? before : undefined),
  });
  // A new search cancels the previous one. So if new output started one immediately, a slow search would never end.
  useEffect(() => {
    if (!isFetching) setSearchedVersion(version);
  }, [isFetching, version]);
  const [selected, setSelected] = useState<{ readonly text: string | undefined; readonly match: Match } | null>(null);
  const [error, setError] = useState<string | null>(null);
  const last = useRef<typeof selected>(null);
  /**
   * Pending steps to other matches. They are processed one after another, because each step starts at the match that
   * the previous one has found.
   */
  const steps = useRef<Promise<void>>(Promise.resolve());
  const find = async (direction: Direction): Promise<void> => {
    const known = last.current?.text === text ? last.current?.match : undefined;
    const query = { ...queryOf(text), [direction]: startOf(direction, known, visible.current) };
    const { match } = (await request(operation, { path, query })).body;
    setError(null);
    if (match === null) return;
    last.current = { text, match };
    setSelected(last.current);
    await goTo(match.line);
  };
  const isFound = text !== '' && searched === text;
  return {
    total: isFound ? data?.total : undefined,
    marks: isFound ? (data?.marks ?? []) : [],
    current: selected !== null && selected.text === text ? selected.match : null,
    error,
    step: (direction) => {
      if (text !== '')
        steps.current = steps.current.then(() => find(direction)).catch((reason) => setError(messageOf(reason)));
    },
  };
}

/**
 * Returns the position from which the search continues: the selected match or, if the user has scrolled away from it,
 * the visible lines.
 */
function startOf(direction: Direction, match: Match | undefined, [first, last]: VisibleLines): string {
  if (match !== undefined && match.line >= first && match.line <= last) return `${match.line}.${match.place}`;
  return String(direction === 'after' ? Math.max(0, first - 1) : last + 1);
}

const queryOf = (text: string | undefined): Operations[typeof operation]['query'] =>
  text === undefined ? { errors: true } : { text };

import { useEffect, useEffectEvent, useState } from 'react';

interface LogAddress {
  /** The text in the search field. */
  readonly typed: string;
  readonly setTyped: (typed: string) => void;
  /** The text to search for. Empty if a line number is typed. */
  readonly search: string;
  /** The line number that the user has typed as `:1234`. */
  readonly typedLine: number | null;
  /** The line that the user has selected. */
  readonly chosen: number | null;
  readonly choose: (line: number | null) => void;
}

/**
 * Keeps the search text and the selected line in the address of the page, so that the user can copy a link to them.
 * `lineChanged` is called when the user edits the line number in the address.
 */
export function useLogAddress(lineChanged: (line: number) => void): LogAddress {
  const [typed, setTyped] = useState(() => new URLSearchParams(location.search).get('find') ?? '');
  const [chosen, choose] = useState(lineInAddress);
  const [, digits] = /^:(\d{0,15})$/.exec(typed) ?? [];
  const search = digits === undefined ? typed : '';
  useEffect(() => {
    const query = search === '' ? '' : `?${new URLSearchParams({ find: search })}`;
    const address = `${location.pathname}${query}${chosen === null ? '' : `#L${chosen}`}`;
    // Changes the history entry instead of the hash, because the browser would scroll the page if the hash was set
    // directly.
    if (address !== location.pathname + location.search + location.hash)
      history.replaceState(history.state, '', address);
  }, [search, chosen]);
  const edited = useEffectEvent(() => {
    const line = lineInAddress();
    choose(line);
    if (line !== null) lineChanged(line);
  });
  useEffect(() => {
    const listener = (): void => edited();
    addEventListener('hashchange', listener);
    return () => removeEventListener('hashchange', listener);
  }, []);
  return { typed, setTyped, search, typedLine: digits ? Number(digits) : null, chosen, choose };
}

function lineInAddress(): number | null {
  const [, line] = /^#L(\d{1,15})$/.exec(location.hash) ?? [];
  return line === undefined ? null : Number(line);
}

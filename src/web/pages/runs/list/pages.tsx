import { listedLaunches } from '../../../api/server-limits.ts';
import { locale } from '../../../format/formats.ts';

/** Number of rows on a page. */
export const pageLength = 50;

interface Props {
  /** Counted from 0. */
  readonly page: number;
  /** Number of rows on all pages. The server only lists the first `listedLaunches`. */
  readonly total: number;
  readonly show: (page: number) => void;
}

/** Switches between the pages of a list. Renders nothing if there is only one. */
export function Pages({ page, total, show }: Props) {
  const last = Math.ceil(Math.min(total, listedLaunches) / pageLength) - 1;
  if (last < 1 && page === 0) return null;
  return (
    <nav className="pages" aria-label="Pages">
      <button className="button" type="button" disabled={page === 0} onClick={() => show(Math.min(page - 1, last))}>
        Previous
      </button>
      <span className="quiet">
        Page {(page + 1).toLocaleString(locale)} of {Math.max(last + 1, 1).toLocaleString(locale)}
      </span>
      <button className="button" type="button" disabled={page >= last} onClick={() => show(page + 1)}>
        Next
      </button>
    </nav>
  );
}

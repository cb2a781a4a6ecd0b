import type { ReactNode } from 'react';
import type { Sort } from './view.ts';

interface Props {
  /** The column by which the rows are sorted. Null if they can't be sorted. */
  readonly sort: Sort | null;
  readonly isDescending?: boolean;
  readonly sortBy?: (sort: Sort) => void;
  readonly children: ReactNode;
}

/** A table with the columns that lists of finished, running and waiting runs have in common. */
export function RunTable({ sort, isDescending = false, sortBy, children }: Props) {
  const heading = (by: Sort, label: string, className = '') => (
    <th className={className} aria-sort={sort === by ? (isDescending ? 'descending' : 'ascending') : undefined}>
      {sortBy === undefined ? (
        label
      ) : (
        <button className="sort" type="button" onClick={() => sortBy(by)}>
          {label}
          {sort === by && <span aria-hidden="true">{isDescending ? ' ↓' : ' ↑'}</span>}
        </button>
      )}
    </th>
  );
  return (
    <table className="cards single">
      <thead>
        <tr>
          <th className="cell-result">Result</th>
          {heading('job', 'Job', 'cell-job')}
          {heading('owner', 'Owner', 'cell-team only-desk')}
          {heading('scheduled_at', 'Scheduled', 'cell-time')}
          <th className="cell-duration only-desk">Duration</th>
          <th>Reason</th>
          <th className="cell-action only-wide">
            <span className="only-reader">Actions</span>
          </th>
        </tr>
      </thead>
      <tbody>{children}</tbody>
    </table>
  );
}

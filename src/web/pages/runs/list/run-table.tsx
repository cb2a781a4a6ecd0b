import type { ReactNode } from 'react';
import type { Sort } from './view.ts';

interface Props {
  /** The column by which the rows are sorted. Null for active runs, which can't be sorted, and have buttons instead. */
  readonly sort: Sort | null;
  readonly isDescending?: boolean;
  readonly sortBy?: (sort: Sort) => void;
  readonly hasParams?: boolean;
  readonly children: ReactNode;
}

/** A table with the columns that lists of finished, running and waiting runs have in common. */
export function RunTable({ sort, isDescending = false, sortBy, hasParams = false, children }: Props) {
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
    <table className="sheet cards single">
      <thead>
        <tr>
          {heading('job', 'Job', 'cell-job')}
          <th className="cell-result">Result</th>
          {heading('scheduled_at', 'Due', 'cell-time')}
          {hasParams && <th className="cell-params">Parameters</th>}
          <th className="cell-node only-broad">Node</th>
          <th className="cell-duration number only-desk">Duration</th>
          <th>Reason</th>
          {heading('owner', 'Owner', 'cell-team only-desk')}
          {sort === null && (
            <th className="cell-action only-wide">
              <span className="only-reader">Actions</span>
            </th>
          )}
        </tr>
      </thead>
      <tbody>{children}</tbody>
    </table>
  );
}

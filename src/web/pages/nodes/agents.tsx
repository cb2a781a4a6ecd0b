import { useRef } from 'react';
import { useSearchParams } from 'wouter';
import type { NodeList } from '../../../../dist/api-types.d.ts';
import { SearchField } from '../../components/search-field.tsx';
import { withParameters } from '../../format/address.ts';
import { countText, locale } from '../../format/formats.ts';
import { type Cluster, columnsOf, NodeGroup } from './node-table.tsx';

/** Number of rows that are shown at first, and that each click adds. Thousands of rows would make the page slow. */
const pageRows = 50;

interface Selection {
  readonly search: string;
  readonly rows: number;
}

/** The selection is a part of the URL, so that the list is the same after a visit to the page of a node. */
export function useAgentSelection(): readonly [Selection, (selection: Selection) => void] {
  const [parameters, setParameters] = useSearchParams();
  const given = Number(parameters.get('rows'));
  const select = ({ search, rows }: Selection): void =>
    setParameters((before) => withParameters(before, { q: search, rows: rows === pageRows ? '' : String(rows) }), {
      replace: true,
    });
  const rows = Number.isSafeInteger(given) && given > pageRows ? given : pageRows;
  return [{ search: parameters.get('q') ?? '', rows }, select];
}

const noMatch = 'No agents match. Search for a name, a tag such as kind=web, or a state: up, down, cordoned or left.';

interface Props {
  readonly list: NodeList;
  readonly selection: Selection;
  readonly onSelect: (selection: Selection) => void;
  readonly cluster: Cluster;
}

/** The rows of the agents, beginning with those that need attention. If there are many, they can be searched. */
export function Agents({ list: { agents, total, totals }, selection: { search, rows }, onSelect, cluster }: Props) {
  const isLong = totals.agents > pageRows || search !== '';
  const shown = agents.map(({ member }) => member);
  const count = useRef<HTMLSpanElement>(null);
  const showMore = (): void => {
    // The button disappears with the last page, and the keyboard would start again at the top.
    if (rows + pageRows >= total) count.current?.focus({ preventScroll: true });
    onSelect({ search, rows: rows + pageRows });
  };
  const field = (
    <tr>
      <td colSpan={columnsOf(cluster)}>
        <SearchField
          label="Find agents"
          placeholder="Name, tag or state"
          value={search}
          onChange={(typed) => onSelect({ search: typed, rows: pageRows })}
        />
      </td>
    </tr>
  );
  const end = (
    <tr>
      <td colSpan={columnsOf(cluster)}>
        <p className="table-end">
          <span className="quiet" role="status" ref={count} tabIndex={-1}>
            {total === 0
              ? noMatch
              : `${shown.length.toLocaleString(locale)} of ${countText(total, search === '' ? 'agent' : 'matching agent')}`}
          </span>
          {shown.length < total && (
            <button className="button" type="button" onClick={showMore}>
              Show more
            </button>
          )}
        </p>
      </td>
    </tr>
  );
  return (
    <NodeGroup
      title="Agents"
      note="Only run jobs"
      nodes={shown}
      cluster={cluster}
      before={isLong && field}
      after={isLong && end}
    />
  );
}

import { useState } from 'react';
import { useSearchParams } from 'wouter';
import type { Member } from '../../../../dist/api-types.d.ts';
import { SearchField } from '../../components/search-field.tsx';
import { countText, locale } from '../../format/formats.ts';
import { findNodes } from '../../format/member.ts';
import { type Cluster, columnsOf, NodeGroup } from './node-table.tsx';

/** Number of rows that are shown at first, and that each click adds. Thousands of rows would make the page slow. */
const pageRows = 50;

interface Props {
  /** Sorted by name. */
  readonly agents: readonly Member[];
  readonly cluster: Cluster;
}

/** The rows of the agents, beginning with those that need attention. If there are many, they can be searched. */
export function Agents({ agents, cluster }: Props) {
  const [search, setSearch] = useState('');
  const [rows, setRows] = useState(pageRows);
  const [parameters] = useSearchParams();
  const isLong = agents.length > pageRows;
  const found = findNodes(agents, isLong ? search : '');
  // Other pages link to a node, which may be far down in the list.
  const linked = found.slice(rows).filter(({ Name }) => Name === parameters.get('node'));
  const shown = [...linked, ...found.slice(0, rows)];
  const field = (
    <tr>
      <td colSpan={columnsOf(cluster)}>
        <SearchField label="Find agents" placeholder="Name, tag or state" value={search} onChange={setSearch} />
      </td>
    </tr>
  );
  const end = (
    <tr>
      <td colSpan={columnsOf(cluster)}>
        <p className="table-end">
          <span className="quiet" role="status">
            {shown.length.toLocaleString(locale)} of{' '}
            {countText(found.length, search === '' ? 'agent' : 'matching agent')}
          </span>
          {shown.length < found.length && (
            <button className="button" type="button" onClick={() => setRows(rows + pageRows)}>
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

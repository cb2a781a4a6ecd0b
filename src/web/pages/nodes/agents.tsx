import type { NodeList } from '../../../../dist/api-types.d.ts';
import { SearchField } from '../../components/search-field.tsx';
import { countText, locale } from '../../format/formats.ts';
import { type Cluster, columnsOf, NodeGroup } from './node-table.tsx';

/** Number of rows that are shown at first, and that each click adds. Thousands of rows would make the page slow. */
const pageRows = 50;

interface Selection {
  readonly search: string;
  readonly rows: number;
}

export const firstAgents: Selection = { search: '', rows: pageRows };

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
  const field = (
    <tr>
      <td colSpan={columnsOf(cluster)}>
        <SearchField
          label="Find agents"
          placeholder="Name, tag or state"
          value={search}
          onChange={(typed) => onSelect({ search: typed, rows })}
        />
      </td>
    </tr>
  );
  const end = (
    <tr>
      <td colSpan={columnsOf(cluster)}>
        <p className="table-end">
          <span className="quiet" role="status">
            {shown.length.toLocaleString(locale)} of {countText(total, search === '' ? 'agent' : 'matching agent')}
          </span>
          {shown.length < total && (
            <button className="button" type="button" onClick={() => onSelect({ search, rows: rows + pageRows })}>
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

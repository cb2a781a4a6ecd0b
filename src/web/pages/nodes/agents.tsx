import { useState } from 'react';
import { useSearchParams } from 'wouter';
import type { Load, Member } from '../../../../dist/api-types.d.ts';
import { SearchField } from '../../components/search-field.tsx';
import { countText, locale } from '../../format/formats.ts';
import { findAgents } from '../../format/member.ts';
import { NodeTable } from './node-table.tsx';

/** Number of rows that are shown at first, and that each click adds. Thousands of rows would make the page slow. */
const pageRows = 50;

interface Props {
  /** Sorted by name. */
  readonly agents: readonly Member[];
  readonly loads: ReadonlyMap<string, Load>;
  readonly onDone: () => void;
}

/** The table of agents. If there are many, it begins with those that need attention, and can be searched. */
export function Agents({ agents, loads, onDone }: Props) {
  const [search, setSearch] = useState('');
  const [rows, setRows] = useState(pageRows);
  const [parameters] = useSearchParams();
  const isLong = agents.length > pageRows;
  const found = isLong ? findAgents(agents, search) : agents;
  // Other pages link to a node, which may be far down in the list.
  const linked = found.slice(rows).filter(({ Name }) => Name === parameters.get('node'));
  const shown = [...linked, ...found.slice(0, rows)];
  const field = (
    <SearchField label="Find agents" placeholder="Name, tag or state" value={search} onChange={setSearch} />
  );
  return (
    <NodeTable
      title="Agents"
      note="Run jobs, but don't store or schedule them"
      nodes={shown}
      leader={null}
      loads={loads}
      log={null}
      onDone={onDone}
      tools={isLong && field}
    >
      {isLong && (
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
      )}
    </NodeTable>
  );
}

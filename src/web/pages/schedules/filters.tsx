import { Menu, MenuButton, MenuItem, MenuProvider } from '@ariakit/react';
import { useState } from 'react';
import { request } from '../../api/client.ts';
import { Select } from '../../components/dialog-parts.tsx';
import { Icon } from '../../components/icon.tsx';
import { SearchField } from '../../components/search-field.tsx';
import { TeamFilter } from '../../components/team-filter.tsx';
import { locale } from '../../format/formats.ts';
import { tagsOf } from '../../format/member.ts';
import { hourWords, type View } from './use-view.ts';

interface Props {
  readonly view: View;
  readonly change: (part: Partial<View>) => void;
  /** Number of jobs that are hidden because they run every few minutes. */
  readonly hidden: number;
}

const hours = Array.from({ length: 25 }, (_, hour) => [hour, hourWords(hour)] as const);

/** Fields that limit the schedule to some jobs, a team, a node and certain hours of the day. */
export function Filters({ view, change, hidden }: Props) {
  return (
    <div className="filters schedule-filters">
      <SearchField
        label="Search jobs"
        placeholder="Search jobs"
        value={view.search}
        onChange={(search) => change({ search })}
      >
        <kbd className="only-wide">/</kbd>
      </SearchField>
      <TeamFilter />
      <NodeFilter node={view.node} select={(node) => change({ node })} />
      <span className="hours">
        Hours
        <Select
          aria-label="From"
          value={String(view.fromHour)}
          onChange={(hour) => change({ fromHour: Number(hour) })}
          options={hours.slice(0, -1)}
        />
        to
        <Select
          aria-label="To"
          value={String(view.toHour)}
          onChange={(hour) => change({ toHour: Number(hour) })}
          options={hours.slice(1)}
        />
      </span>
      <span className="push" />
      {hidden > 0 && !view.hasFrequent && (
        <span className="quiet">
          {hidden === 1
            ? '1 job that runs every few minutes is hidden'
            : `${hidden.toLocaleString(locale)} jobs that run every few minutes are hidden`}
        </span>
      )}
      {(hidden > 0 || view.hasFrequent) && (
        <button className="row-button link" type="button" onClick={() => change({ hasFrequent: !view.hasFrequent })}>
          {view.hasFrequent ? 'Hide jobs that run every few minutes' : 'Show'}
        </button>
      )}
      <span className="lane-legend only-broad">
        <i />
        Usual duration
        <i className="estimated" />
        Estimated start, after another job
      </span>
    </div>
  );
}

/** Maximum number of nodes and tags in the menu. */
const listedNodes = 100;

/** A menu of all nodes and their tags. */
function NodeFilter({ node, select }: { readonly node: string; readonly select: (node: string) => void }) {
  const [nodes, setNodes] = useState<readonly string[]>([]);
  const loadNodes = (): void => {
    request('GET /v1/members').then(
      ({ body }) => {
        const tags = new Set(body.flatMap(tagsOf));
        setNodes([...[...tags].sort(), ...body.map(({ Name }) => Name).sort()].slice(0, listedNodes));
      },
      () => undefined,
    );
  };
  return (
    <MenuProvider setOpen={(isOpen) => isOpen && loadNodes()}>
      <MenuButton className={node === '' ? 'chip' : 'chip set'}>
        {node === '' ? 'Node' : node} <Icon name="down" />
      </MenuButton>
      <Menu className="menu" gutter={4} portal unmountOnHide aria-label="Node">
        <MenuItem className="menu-item" onClick={() => select('')}>
          All nodes
        </MenuItem>
        {nodes.map((one) => (
          <MenuItem key={one} className="menu-item" onClick={() => select(one)}>
            {one.includes('=') ? <span className="tag">{one}</span> : one}
          </MenuItem>
        ))}
      </Menu>
    </MenuProvider>
  );
}

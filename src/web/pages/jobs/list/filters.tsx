import { Menu, MenuButton, MenuItem, MenuProvider } from '@ariakit/react';
import { memo, useEffect, useState } from 'react';
import type { ListedJob } from '../../../../../dist/api-types.d.ts';
import { selectorOf } from '../../../../state/nodes/node-selector.ts';
import { type ServerEvent, useLiveQuery } from '../../../api/live.ts';
import { useMembers } from '../../../api/targets.ts';
import { Icon } from '../../../components/icon.tsx';
import { SearchField } from '../../../components/search-field.tsx';
import { StateIcon } from '../../../components/state.tsx';
import { TeamFilter } from '../../../components/team-filter.tsx';
import { TextChip } from '../../../components/text-chip.tsx';
import { locale, pairTexts } from '../../../format/formats.ts';
import type { StateName } from '../../../format/states.ts';
import { type JobFilter, mayChangeList, queryOf } from './job-filter.ts';

interface Props {
  readonly filter: JobFilter;
  readonly change: (part: Partial<JobFilter>) => void;
  /** Returns the loaded jobs, for suggestions. */
  readonly loaded: () => readonly ListedJob[];
}

/** How long to wait after the last key press before searching, in ms. */
const searchAfterMs = 120;

const states: readonly (readonly [label: string, state: StateName, part: Partial<JobFilter>])[] = [
  ['Failing', 'failed', { status: 'failed' }],
  ['Partly failing', 'partly', { status: 'partially_failed' }],
  ['Blocked', 'blocked', { work: 'blocked' }],
  ['Not done', 'notDone', { work: 'not_repeated' }],
  ['Not run yet', 'fresh', { status: 'untriggered' }],
  ['Disabled', 'disabled', { disabled: true }],
];

export const Filters = memo(function Filters({ filter, change, loaded }: Props) {
  const valuesOf = (read: (job: ListedJob) => readonly string[]) => () =>
    [...new Set(loaded().flatMap(read))].filter((value) => value !== '').sort();
  return (
    <search className="filters jobs-filters">
      <SearchBox filter={filter} change={change} />
      <StateMenu filter={filter} change={change} />
      <TeamFilter />
      <TextChip
        label="Node"
        hint="db-1"
        value={filter.node}
        set={(node) => change({ node })}
        useSuggestions={useNodeNames}
      />
      <TextChip
        label="Tag"
        hint="kind=web"
        value={filter.tag}
        set={(tag) => change({ tag })}
        useSuggestions={valuesOf(({ tags }) =>
          selectorOf(tags).selecting.flatMap(({ key, values }) => values.map((value) => `${key}=${value}`)),
        )}
      />
      <TextChip
        label="Metadata"
        hint="tier=gold"
        value={filter.metadata}
        set={(metadata) => change({ metadata })}
        useSuggestions={valuesOf(({ metadata }) => pairTexts(metadata))}
      />
    </search>
  );
});

function SearchBox({ filter, change }: Omit<Props, 'loaded'>) {
  const [text, setText] = useState(filter.search);
  const [known, setKnown] = useState(filter.search);
  if (known !== filter.search) {
    // The filter was changed by a link or the back button, so the text field has to be updated.
    setKnown(filter.search);
    setText(filter.search);
  }
  useEffect(() => {
    if (text === known) return undefined;
    const timer = setTimeout(() => {
      setKnown(text);
      change({ search: text });
    }, searchAfterMs);
    return () => clearTimeout(timer);
  });
  return (
    <SearchField label="Search jobs" placeholder="Search jobs" value={text} onChange={setText}>
      {text === '' && <kbd className="only-wide">/</kbd>}
    </SearchField>
  );
}

const useNodeNames = (): readonly string[] => (useMembers() ?? []).map(({ Name }) => Name).sort();

type StateProps = Pick<Props, 'filter' | 'change'>;

const isSet = (filter: JobFilter, { status, work, disabled }: Partial<JobFilter>): boolean =>
  filter.status === status || filter.work === work || filter.disabled === disabled;

function StateMenu({ filter, change }: StateProps) {
  const [chosen] = states.find(([, , part]) => isSet(filter, part)) ?? [];
  return (
    <MenuProvider>
      <MenuButton className={chosen === undefined ? 'chip' : 'chip set'}>
        {chosen ?? 'State'} <Icon name="down" />
      </MenuButton>
      <Menu className="menu" gutter={4} portal unmountOnHide aria-label="State">
        <MenuItem className="menu-item" onClick={() => change(noState)}>
          All states
        </MenuItem>
        {states.map(([label, state, part]) => (
          <MenuItem key={label} className="menu-item" onClick={() => change({ ...noState, ...part })}>
            <StateIcon state={state} />
            {label} <Count filter={{ ...filter, ...noState, ...part }} />
          </MenuItem>
        ))}
      </Menu>
    </MenuProvider>
  );
}

/** The jobs are only counted while the menu is open. */
function Count({ filter }: Pick<Props, 'filter'>) {
  return <span className="quiet push">{useCount(filter)?.toLocaleString(locale)}</span>;
}

/** Clears the filters that the menu of states sets. */
const noState = { status: null, disabled: null, work: null } as const;
const countEveryMs = 2_000;

/** Returns the number of matching jobs and keeps it up to date. */
function useCount(filter: JobFilter): number | undefined {
  const query = { ...queryOf({ ...filter, sort: 'id', descending: false }), _start: 0, _end: 0 };
  const concerns = (event: ServerEvent): boolean => event.topic === 'job' || mayChangeList(filter, event);
  return useLiveQuery('GET /v1/jobs', query, { concerns, restMs: countEveryMs }).answer?.total;
}

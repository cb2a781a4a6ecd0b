import { Menu, MenuButton, MenuItem, MenuProvider } from '@ariakit/react';
import { useLiveQuery } from '../../../api/live.ts';
import { Icon } from '../../../components/icon.tsx';
import { Segments } from '../../../components/segments.tsx';
import { State } from '../../../components/state.tsx';
import type { StateName } from '../../../format/states.ts';
import { countRuns, type RunSummary } from './summary.ts';
import type { Result, Scope, View, ViewChange } from './view.ts';

interface Props {
  /** Undefined while it is loading. */
  readonly summary: RunSummary | undefined;
  readonly scope: Scope;
  readonly view: View;
  readonly change: (change: ViewChange) => void;
}

/** The results that have no tab. */
const menuResults: readonly (readonly [result: Result, state: StateName, name: string])[] = [
  ['succeeded', 'succeeded', 'Succeeded'],
  ['failed', 'failed', 'Failed'],
  ['recovered', 'repaired', 'Repeated'],
  ['stopped', 'stopped', 'Stopped'],
  ['missed', 'missed', 'Missed'],
  ['skipped', 'skipped', 'Skipped'],
  ['waiting', 'waiting', 'Waiting'],
];

/** Selects which runs the table lists. */
export function ResultTabs({ summary, scope, view: { result, selected }, change }: Props) {
  const active = useLiveQuery(
    'GET /v1/executions',
    { state: 'running', _end: 1, ...scope },
    { concerns: ({ topic }) => topic === 'execution', restMs: 1_000 },
  );
  const counts = summary && countRuns(summary, selected);
  const tabs = [
    ['unsuccessful', 'Not succeeded', counts?.unsuccessful],
    ['all', 'All', counts?.all],
    ['running', 'Active', active.answer?.total ?? undefined],
  ] as const;
  const [, , chosenName] = menuResults.find(([one]) => one === result) ?? [];
  return (
    <div className="section-head">
      <h2 className="only-reader" id="runs-title">
        Runs
      </h2>
      <Segments<Result | 'unsuccessful'>
        label="Listed runs"
        options={tabs}
        value={result ?? 'unsuccessful'}
        onSelect={(tab) => change({ result: tab === 'unsuccessful' ? null : tab })}
      />
      <MenuProvider>
        <MenuButton className={chosenName === undefined ? 'chip' : 'chip set'}>
          {chosenName ?? 'Result'} <Icon name="down" />
        </MenuButton>
        <Menu className="menu" gutter={4} portal unmountOnHide aria-label="Result">
          {menuResults.map(([one, state, name]) => (
            <MenuItem key={one} className="menu-item" onClick={() => change({ result: one })}>
              <State state={state} label={name} />
            </MenuItem>
          ))}
        </Menu>
      </MenuProvider>
    </div>
  );
}

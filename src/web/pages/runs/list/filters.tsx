import { type FocusEvent, useState } from 'react';
import { useJobNames } from '../../../api/job-names.ts';
import { useMembers } from '../../../api/targets.ts';
import { Segments } from '../../../components/segments.tsx';
import { TeamFilter } from '../../../components/team-filter.tsx';
import { TextChip } from '../../../components/text-chip.tsx';
import type { Period } from '../../../components/time-axis.tsx';
import { fieldTime } from '../../../format/time-of-day.ts';
import { SearchField } from './output-search.tsx';
import type { View, ViewChange } from './view.ts';

interface Props {
  readonly view: View;
  readonly change: (change: ViewChange) => void;
}

const ranges = [
  ['day', 'Last 24 h'],
  ['night', 'Last night'],
  ['custom', 'Custom'],
] as const;

export function Filters({ view, change }: Props) {
  const { kind, period, find } = view;
  return (
    <div className={kind === 'custom' ? 'filters run-filters wraps' : 'filters run-filters'}>
      <Segments
        label="Time range"
        options={ranges}
        value={kind}
        onSelect={(one) => change({ range: one === 'custom' ? period : one })}
      />
      {kind === 'custom' && (
        <CustomRange key={`${period.fromMs} ${period.toMs}`} period={period} onChange={(range) => change({ range })} />
      )}
      <TextChip
        label="Job"
        hint="backup"
        value={view.job}
        set={(job) => change({ job })}
        useSuggestions={useJobNames}
      />
      <TextChip
        label="Node"
        hint="web-1"
        value={view.node}
        set={(node) => change({ node })}
        useSuggestions={useNodeNames}
      />
      <TeamFilter />
      <span className="push" />
      <SearchField key={find} text={find} find={(text) => change({ find: text })} />
    </div>
  );
}

const suggestedNodes = 20;

const useNodeNames = (typed: string): readonly string[] =>
  (useMembers() ?? [])
    .map(({ Name: name }) => name)
    .filter((name) => name.includes(typed))
    .slice(0, suggestedNodes);

const most = 31 * 24 * 3_600_000;

function CustomRange({ period, onChange }: { readonly period: Period; readonly onChange: (period: Period) => void }) {
  const [from, setFrom] = useState(fieldTime(period.fromMs));
  const [to, setTo] = useState(fieldTime(period.toMs));
  const given = { fromMs: Date.parse(from), toMs: Date.parse(to) };
  const length = given.toMs - given.fromMs;
  const error = length <= 0 ? 'From must be before To' : length > most ? 'At most 31 days' : '';
  const apply = (): void => {
    const isChanged = given.fromMs !== period.fromMs || given.toMs !== period.toMs;
    if (length > 0 && length <= most && isChanged) onChange(given);
  };
  /** Applies the input when the focus leaves both fields, but not when it moves from one to the other. */
  const leave = ({ currentTarget, relatedTarget }: FocusEvent): void => {
    if (currentTarget.parentElement?.contains(relatedTarget as Node | null) !== true) apply();
  };
  return (
    <span className="inline">
      <input
        className="input date"
        type="datetime-local"
        aria-label="From"
        value={from}
        onChange={({ target }) => setFrom(target.value)}
        onBlur={leave}
        onKeyDown={({ key }) => key === 'Enter' && apply()}
      />
      <span>to</span>
      <input
        className="input date"
        type="datetime-local"
        aria-label="To"
        aria-invalid={error !== ''}
        value={to}
        onChange={({ target }) => setTo(target.value)}
        onBlur={leave}
        onKeyDown={({ key }) => key === 'Enter' && apply()}
      />
      {error !== '' && (
        <span className="failed" role="alert">
          {error}
        </span>
      )}
    </span>
  );
}

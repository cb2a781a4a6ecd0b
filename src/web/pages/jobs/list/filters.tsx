import { Popover, PopoverDisclosure, PopoverProvider } from '@ariakit/react';
import { memo, type RefObject, useEffect, useId, useState } from 'react';
import type { ListedJob } from '../../../../../dist/api-types.d.ts';
import { type ServerEvent, useLiveQuery } from '../../../api/live.ts';
import { Suggestions } from '../../../components/dialog-parts.tsx';
import { Icon } from '../../../components/icon.tsx';
import { SearchField } from '../../../components/search-field.tsx';
import { State } from '../../../components/state.tsx';
import { TeamFilter } from '../../../components/team-filter.tsx';
import { locale, pairTexts } from '../../../format/formats.ts';
import type { StateName } from '../../../format/states.ts';
import { type JobFilter, mayChangeList, queryOf } from './job-filter.ts';

interface Props {
  readonly filter: JobFilter;
  readonly change: (part: Partial<JobFilter>) => void;
  readonly searchBox: RefObject<HTMLInputElement | null>;
  /** Returns the loaded jobs, for suggestions. */
  readonly loaded: () => readonly ListedJob[];
}

/** How long to wait after the last key press before searching, in ms. */
const searchAfterMs = 120;

const chips: readonly (readonly [label: string, state: StateName, part: Partial<JobFilter>])[] = [
  ['Failing', 'failed', { status: 'failed' }],
  ['Partly failing', 'partly', { status: 'partially_failed' }],
  ['Blocked', 'blocked', { work: 'blocked' }],
  ['Not done', 'unrepeated', { work: 'not_repeated' }],
  ['Not run yet', 'fresh', { status: 'untriggered' }],
  ['Disabled', 'disabled', { disabled: true }],
];

export const Filters = memo(function Filters({ filter, change, searchBox, loaded }: Props) {
  const valuesOf = (read: (job: ListedJob) => readonly string[]) => () =>
    [...new Set(loaded().flatMap(read))].filter((value) => value !== '').sort();
  return (
    <search className="filters jobs-filters">
      <SearchBox filter={filter} change={change} searchBox={searchBox} />
      <div className="chips">
        <span className="gap only-wide" />
        {chips.map(([label, state, part]) => (
          <StateChip key={label} label={label} state={state} part={part} filter={filter} change={change} />
        ))}
        <span className="gap only-wide" />
        <TeamFilter />
        <TextChip
          label="Tag"
          hint="kind=web"
          value={filter.tag}
          set={(tag) => change({ tag })}
          suggest={valuesOf(({ tags }) => pairTexts(tags).map((pair) => pair.replace(/:\d+$/, '')))}
        />
        <TextChip
          label="Metadata"
          hint="tier=gold"
          value={filter.metadata}
          set={(metadata) => change({ metadata })}
          suggest={valuesOf(({ metadata }) => pairTexts(metadata))}
        />
      </div>
    </search>
  );
});

function SearchBox({ filter, change, searchBox }: Omit<Props, 'loaded'>) {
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
    <SearchField ref={searchBox} label="Search jobs" placeholder="Name, owner or tag" value={text} onChange={setText}>
      {text === '' && <kbd className="only-wide">/</kbd>}
    </SearchField>
  );
}

interface StateChipProps extends Omit<Props, 'searchBox' | 'loaded'> {
  readonly label: string;
  readonly state: StateName;
  readonly part: Partial<JobFilter>;
}

function StateChip({ label, state, part, filter, change }: StateChipProps) {
  const count = useCount({ ...filter, ...noState, ...part });
  const [[key = 'status', value] = []] = Object.entries(part) as [keyof JobFilter, JobFilter[keyof JobFilter]][];
  const isSet = filter[key] === value;
  if (count === 0 && !isSet) return null;
  return (
    <button
      className="chip"
      type="button"
      aria-pressed={isSet}
      onClick={() => change(isSet ? { [key]: null } : { ...noState, ...part })}
    >
      <State state={state} iconOnly />
      {label} <b>{count?.toLocaleString(locale)}</b>
    </button>
  );
}

/** Clears the filters that the chips set. Only one chip can be active at a time. */
const noState = { status: null, disabled: null, work: null } as const;
const countEveryMs = 2_000;

/** Returns the number of matching jobs and keeps it up to date. */
function useCount(filter: JobFilter): number | undefined {
  const query = { ...queryOf({ ...filter, sort: 'id', descending: false }), _start: 0, _end: 0 };
  const concerns = (event: ServerEvent): boolean => event.topic === 'job' || mayChangeList(filter, event);
  return useLiveQuery('GET /v1/jobs', query, { concerns, restMs: countEveryMs }).answer?.total;
}

interface TextChipProps {
  readonly label: string;
  readonly hint: string;
  readonly value: string;
  readonly set: (value: string) => void;
  readonly suggest: () => readonly string[];
}

/** A filter for which the user enters a text. */
function TextChip({ label, hint, value, set, suggest }: TextChipProps) {
  const id = useId();
  const [isOpen, setOpen] = useState(false);
  const close = (text: string): void => {
    setOpen(false);
    set(text.trim());
  };
  return (
    <PopoverProvider open={isOpen} setOpen={setOpen} placement="bottom-start">
      <PopoverDisclosure className={value === '' ? 'chip' : 'chip set'}>
        {label}
        {value !== '' && <>: {value}</>} <Icon name="down" />
      </PopoverDisclosure>
      <Popover className="popover" gutter={4} portal unmountOnHide aria-label={`Filter by ${label.toLowerCase()}`}>
        <form action={(data) => close(String(data.get('value')))}>
          <input
            className="input"
            name="value"
            list={id}
            autoComplete="off"
            defaultValue={value}
            placeholder={hint}
            aria-label={label}
          />
          <Suggestions id={id} values={isOpen ? suggest() : []} />
          <div className="dialog-buttons">
            {value !== '' && (
              <button className="button plain" type="button" onClick={() => close('')}>
                Any {label.toLowerCase()}
              </button>
            )}
            <button className="button" type="submit">
              Filter
            </button>
          </div>
        </form>
      </Popover>
    </PopoverProvider>
  );
}

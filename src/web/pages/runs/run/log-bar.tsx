import type { RefObject } from 'react';
import { Select } from '../../../components/dialog-parts.tsx';
import { Icon } from '../../../components/icon.tsx';
import { SearchField } from '../../../components/search-field.tsx';
import { type LogTimes, timeChoices } from '../../../components/use-log-times.ts';
import { countText, locale } from '../../../format/formats.ts';
import type { Matches } from './use-matches.ts';

interface Toggle {
  readonly isOn: boolean;
  readonly toggle: () => void;
}

interface BarProps {
  readonly field: RefObject<HTMLInputElement | null>;
  readonly search: string;
  readonly setSearch: (text: string) => void;
  readonly enter: (isBack: boolean) => void;
  readonly matches: Matches;
  readonly errors: Matches;
  /** The switch for following new output. Null if the run has ended. */
  readonly follow: Toggle | null;
  readonly wrap: Toggle;
  readonly times: LogTimes;
  readonly download: { readonly href: string; readonly name: string };
}

/** Search, navigation and settings above the log. */
export function LogBar({ field, search, setSearch, enter, matches, errors, follow, wrap, times, download }: BarProps) {
  const { total, current } = matches;
  const { total: errorCount = 0 } = errors;
  const position = current === null ? '' : `${current.index.toLocaleString(locale)} of `;
  return (
    <div className="log-bar">
      <SearchField
        ref={field}
        label="Search stored output"
        placeholder="Search stored output"
        title="Searches every stored line. Type :1234 to go to a line"
        value={search}
        onChange={setSearch}
        onKeyDown={({ key, shiftKey }) => key === 'Enter' && enter(shiftKey)}
      >
        <span className="found" aria-live="polite">
          {total !== undefined && `${position}${total.toLocaleString(locale)}`}
        </span>
      </SearchField>
      <button
        className="button plain square"
        type="button"
        aria-label="Previous match"
        title="Previous match (Shift Enter)"
        disabled={!total}
        onClick={() => matches.step('before')}
      >
        <Icon name="up" />
      </button>
      <button
        className="button plain square"
        type="button"
        aria-label="Next match"
        title="Next match (Enter)"
        disabled={!total}
        onClick={() => matches.step('after')}
      >
        <Icon name="down" />
      </button>
      {errorCount > 0 && (
        <button
          className="button plain danger"
          type="button"
          title="Next error (e)"
          aria-label={`${countText(errorCount, 'error')}, go to next`}
          onClick={() => errors.step('after')}
        >
          <Icon name="failed" />
          <span>
            {errorCount.toLocaleString(locale)}
            <span className="only-wide"> {errorCount === 1 ? 'error' : 'errors'}</span>
          </span>
        </button>
      )}
      <span className="push" />
      <Select
        aria-label="Times"
        title="When each line was written"
        value={times.choice}
        options={Object.entries(timeChoices)}
        onChange={times.choose}
      />
      {follow !== null && (
        <button
          className="button plain toggle"
          type="button"
          title="Follow new output (End)"
          aria-pressed={follow.isOn}
          onClick={follow.toggle}
        >
          <Icon name="follow" />
          Follow
        </button>
      )}
      <button
        className="button plain toggle"
        type="button"
        title="Wrap long lines (w)"
        aria-label="Wrap"
        aria-pressed={wrap.isOn}
        onClick={wrap.toggle}
      >
        <Icon name="wrap" />
        <span className="only-wide">Wrap</span>
      </button>
      <a
        className="button plain square"
        href={download.href}
        download={download.name}
        aria-label="Download log"
        title="Download log"
      >
        <Icon name="download" />
      </a>
    </div>
  );
}

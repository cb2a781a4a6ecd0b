import { useMemo } from 'react';
import { locale } from '../format/formats.ts';
import { placesOf, terminalLines, textOf } from '../format/terminal-text.ts';
import { LogLine } from './log-line.tsx';
import { useLogScroll } from './use-log-scroll.ts';
import type { LoadedOutput, OutputLoader, OutputPage } from './use-output.ts';

interface Props {
  readonly output: LoadedOutput & { readonly loader: OutputLoader };
  readonly page: OutputPage;
  readonly isRunning: boolean;
  /** Formats the time that is shown next to each line number. If undefined, no times are shown. */
  readonly timeOf: ((atMs: number) => string) | undefined;
  readonly isWrapped?: boolean;
  /** The text whose occurrences are highlighted. */
  readonly search?: string;
  /** The selected search match. */
  readonly match?: { readonly line: number; readonly place: number } | null;
  /** The line to which the address of the page links. */
  readonly chosen?: number | null;
  /** Called with the line number when the user clicks on a line number. */
  readonly choose?: (line: number) => void;
  /** Called with the first and last visible line. */
  readonly seen?: (first: number, last: number) => void;
}

const noPlaces: readonly number[] = [];

/** Shows the loaded lines of an output, and loads more when the user scrolls. */
export function LogLines(props: Props) {
  const { output, page, isRunning, isWrapped = true, search = '', match, chosen, choose, seen } = props;
  // Restored outputs have no times, so their column would stay empty.
  const timeOf = isRunning || page.lines.some(({ at }) => at !== null) ? props.timeOf : undefined;
  const { isFollowed, place, loader } = output;
  const spans = useMemo(() => terminalLines(page.lines.map(({ text }) => text).join('\n')), [page.lines]);
  const looks = [!isWrapped && 'no-wrap', timeOf !== undefined && 'timed', page.last_line > 99_999 && 'many'];
  const layout = ['log code', ...looks.filter(Boolean)].join(' ');
  const { box, scrolled } = useLogScroll({ page, loader, isFollowed, place, layout, seen });
  const [first, last] = [page.lines[0]?.line ?? 1, page.lines.at(-1)?.line ?? page.last_line];
  return (
    <section className={layout} aria-label="Output" tabIndex={0} ref={box} onScroll={scrolled}>
      <ol>
        <Fold from={page.first_line} to={first - 1} load={() => loader.extend('up')} />
        {page.lines.map(({ line, at, is_error: isError = false, omitted_bytes: omitted = 0 }, index) => {
          const shown = spans[index] ?? [];
          const more = { text: ` … ${omitted.toLocaleString(locale)} more bytes`, look: 'ansi-dim' };
          return (
            <LogLine
              key={line}
              line={omitted === 0 ? shown : [...shown, more]}
              number={line}
              time={timeOf && (at === null ? '' : timeOf(Date.parse(at)))}
              isBad={isError}
              places={search === '' ? noPlaces : placesOf(search, textOf(shown))}
              length={search.length}
              place={match?.line === line ? match.place : null}
              isChosen={line === chosen}
              choose={choose}
            />
          );
        })}
        <Fold from={last + 1} to={page.last_line} load={() => loader.extend('down')} />
      </ol>
      {isRunning && isFollowed && <span className="caret" />}
    </section>
  );
}

interface FoldProps {
  readonly from: number;
  readonly to: number;
  readonly load: () => void;
}

/** A button in place of lines that aren't loaded. Clicking on it loads them. */
const Fold = ({ from, to, load }: FoldProps) =>
  to >= from && (
    <li className="fold">
      <button className="button plain" type="button" onClick={load}>
        {from === to ? 'Line' : 'Lines'} {from.toLocaleString(locale)}
        {from !== to && `–${to.toLocaleString(locale)}`}
      </button>
    </li>
  );

import type { OutputPage } from '../../../components/use-output.ts';
import { countText, locale } from '../../../format/formats.ts';
import type { Matches, VisibleLines } from './use-matches.ts';

interface OverviewProps {
  readonly page: OutputPage;
  readonly visible: VisibleLines;
  readonly errors: Matches;
  readonly matches: Matches;
}

/** Marks the visible part, errors and search matches next to the scroll bar. */
export function Overview({ page, visible: [first, last], errors, matches }: OverviewProps) {
  const count = page.last_line - page.first_line + 1;
  const pathOf = (marks: readonly number[], x: number, height: number): string =>
    marks.map((top) => `M${x} ${top}h10v${height}H${x}z`).join('');
  const words = [
    countText(count, 'line'),
    ...(errors.total ? [`${errors.total.toLocaleString(locale)} with errors`] : []),
    ...(matches.total ? [`${matches.total.toLocaleString(locale)} matches`] : []),
  ];
  return (
    <svg className="ticks" viewBox="0 0 10 100" preserveAspectRatio="none" role="img" aria-label={words.join(', ')}>
      {last - first + 1 < count && (
        <rect
          className="tick-view"
          y={((first - page.first_line) / count) * 100}
          width="10"
          height={Math.max(1, ((last - first + 1) / count) * 100)}
        />
      )}
      <path className="tick-match" d={pathOf(matches.marks, 3, 0.6)} />
      <path className="tick-error" d={pathOf(errors.marks, 0, 1.2)} />
    </svg>
  );
}

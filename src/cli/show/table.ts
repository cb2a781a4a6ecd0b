import { oncePerKey } from '../../common/caches.ts';
import { visible } from '../../encoding/visible-text.ts';
import { formatDuration } from '../../state/schedules/local-time.ts';
import type { CliHost } from '../program/types.ts';

interface StyledText {
  readonly text: string;
  readonly style?: StyleName | undefined;
}

export type Cell = string | StyledText;

/** The title of a column. Columns with numbers should be aligned to the right. */
export type Column = string | Head;

interface Head {
  readonly title: string;
  readonly align?: 'left' | 'right';
  /** What happens to the column if the terminal is too narrow: its cells move below their rows, or it may be left out. */
  readonly ifNarrow?: 'below' | 'omit';
}

/** A column with its title as the first cell. */
interface FilledColumn extends Head {
  readonly cells: readonly StyledText[];
  width: number;
}

const gap = '  ';
/** Text isn't wrapped to fewer characters than this. */
const minWrappedWidth = 20;

/**
 * Renders a table with column titles. Each row has one cell per column. Empty cells are shown as `-`. In a pipe, each
 * row is one line with all columns.
 */
export function renderTable(columns: readonly Column[], rows: readonly (readonly Cell[])[], paint: Paint): string {
  const all = columns.map((column, index): FilledColumn => {
    const head = typeof column === 'string' ? { title: column } : column;
    const cells = [{ text: head.title, style: 'bold' } as const, ...rows.map((row) => row[index] ?? '')].map(
      visibleCell,
    );
    return { ...head, cells, width: widestOf(cells.map(({ text }) => text)) };
  });
  const { width = Number.POSITIVE_INFINITY } = paint;
  const isTooWide = lineWidth(all.map((column) => column.width)) > width;
  const shown = isTooWide ? fitted(all, width) : all;
  const below = all.filter(({ ifNarrow }) => isTooWide && ifNarrow === 'below');
  const omitted = all.filter((column) => !shown.includes(column) && !below.includes(column));
  const lines = [
    ...linesOfRow(shown, 0, paint),
    ...rows.flatMap((_, at) => [...linesOfRow(shown, at + 1, paint), ...linesBelow(below, at + 1, width)]),
  ];
  if (omitted.length > 0)
    lines.push(paint('dim', `Add | cat to also see ${omitted.map(({ title }) => title).join(', ')}`));
  return `${lines.join('\n')}\n`;
}

const widestOf = (texts: readonly string[]): number =>
  texts.reduce((widest, text) => Math.max(widest, lengthOf(text)), 0);
const lineWidth = (widths: readonly number[]): number =>
  widths.reduce((sum, one) => sum + gap.length + one, -gap.length);

/** Leaves out optional columns from the right, and then narrows the widest ones. Names and IDs are never split. */
function fitted(all: readonly FilledColumn[], width: number): readonly FilledColumn[] {
  const minWidthOf = oncePerKey((column: FilledColumn) => {
    const longestWord = widestOf(column.cells.flatMap(({ text }) => text.split(' ')));
    return Math.max(longestWord, Math.min(column.width, minWrappedWidth));
  });
  let shown = all.filter(({ ifNarrow }) => ifNarrow !== 'below');
  for (const optional of all.filter(({ ifNarrow }) => ifNarrow === 'omit').reverse())
    if (lineWidth(shown.map((column) => minWidthOf(column))) > width)
      shown = shown.filter((column) => column !== optional);
  // Wrapped cells are unreadable if the terminal also wraps their lines.
  if (lineWidth(shown.map((column) => minWidthOf(column))) > width) return shown;
  for (let excess = lineWidth(shown.map((column) => column.width)) - width; excess > 0; excess -= 1) {
    const [widest] = shown.filter((column) => column.width > minWidthOf(column)).sort((a, b) => b.width - a.width);
    if (widest !== undefined) widest.width -= 1;
  }
  return shown;
}

function wrapped(text: string, width: number): readonly string[] {
  if (lengthOf(text) <= width) return [text];
  const lines: string[] = [];
  for (const word of text.split(' ')) {
    const longer = `${lines.at(-1)} ${word}`;
    if (lines.length > 0 && lengthOf(longer) <= width) lines[lines.length - 1] = longer;
    else lines.push(word);
  }
  return lines;
}

function linesOfRow(columns: readonly FilledColumn[], row: number, paint: Paint): readonly string[] {
  const texts = columns.map(({ cells, width }) => wrapped(cells[row]?.text ?? '', width));
  return Array.from({ length: Math.max(...texts.map(({ length }) => length)) }, (_, line) => {
    const parts = columns.map(({ cells, width, align }, at) =>
      pad({ text: texts[at]?.[line] ?? '', style: cells[row]?.style }, width, align === 'right', paint),
    );
    return parts.join(gap).trimEnd();
  });
}

const linesBelow = (columns: readonly FilledColumn[], row: number, width: number): readonly string[] =>
  columns
    .filter(({ cells }) => cells[row]?.text !== visible(''))
    .flatMap(({ title, cells }) => wrapped(`${title.toLowerCase()}: ${cells[row]?.text}`, width - gap.length))
    .map((line) => gap + line);

const visibleCell = (cell: Cell): StyledText =>
  typeof cell === 'string' ? { text: visible(cell) } : { ...cell, text: visible(cell.text) };

function pad({ text, style }: StyledText, width: number, isRight: boolean, paint: Paint): string {
  const blanks = ' '.repeat(width - lengthOf(text));
  const painted = style === undefined ? text : paint(style, text);
  return isRight ? blanks + painted : painted + blanks;
}

/** Splitting a text into characters is slow, and only needed if one of them takes two code units. */
const lengthOf = (text: string): number => (/[\ud800-\udbff]/.test(text) ? [...text].length : text.length);

const codes = { bold: 1, dim: 2, red: 31, green: 32, yellow: 33, cyan: 36 } as const;

export type StyleName = keyof typeof codes;

/** Adds colors to a text, or returns it unchanged. */
export interface Paint {
  (style: StyleName, text: string): string;
  /** The width into which tables must fit. Undefined if there is no limit. */
  readonly width?: number | undefined;
}

/** Colors are only used in a terminal, and if the user hasn't disabled them (no-color.org). */
export function painter({ config, terminal }: CliHost): Paint {
  const { NO_COLOR = '', TERM } = config.environment;
  const isColoured = terminal.isOutputTty && NO_COLOR === '' && TERM !== 'dumb';
  const paint: Paint = (style, text) => (isColoured && text !== '' ? `\u001b[${codes[style]}m${text}\u001b[0m` : text);
  return Object.assign(paint, { width: terminal.columns });
}

/**
 * Values that mean "no time": Go's zero time, and the value of `next` for jobs that have no schedule because they run
 * after other jobs.
 */
const noTimes: ReadonlySet<string> = new Set(['', '0001-01-01T00:00:00Z', '1970-01-01T00:00:00Z']);

const isTime = (text: string): boolean => !noTimes.has(text);

/** Formats a time as RFC 3339 with seconds. Empty if there is none. */
export const shownTime = (text: string): string => (isTime(text) ? text.replace(/\.\d+/, '') : '');

/** Returns the time between two timestamps. Empty if one of them is missing. */
export function shownDuration(from: string, to: string): string {
  if (!isTime(from) || !isTime(to)) return '';
  return formatDuration(Date.parse(to) - Date.parse(from));
}

const barWidth = 30;

/** A progress bar on stderr. It is only shown in a terminal. */
export class Progress {
  readonly #write: ((text: string) => void) | null;
  readonly #label: string;
  readonly #total: number;
  #done = 0;
  #shownPercent = -1;
  #estimate = '';

  constructor({ output, terminal }: Pick<CliHost, 'output' | 'terminal'>, label: string, total: number) {
    this.#write = terminal.isErrorTty ? (text) => output.error(text) : null;
    this.#label = label;
    this.#total = total;
    this.#draw();
  }

  get done(): number {
    return this.#done;
  }

  get total(): number {
    return this.#total;
  }

  advance(): void {
    this.#done += 1;
    this.#draw();
  }

  /** Shows this text after the bar. */
  estimate(text: string): void {
    if (text === this.#estimate) return;
    this.#estimate = text;
    this.#shownPercent = -1;
    this.#draw();
  }

  /** Removes the progress bar. */
  end(): void {
    this.#write?.('\r\u001b[K');
  }

  /** Draws the progress bar, but only if the percentage has changed. */
  #draw(): void {
    const percent = this.#total === 0 ? 100 : Math.floor((this.#done / this.#total) * 100);
    if (percent === this.#shownPercent) return;
    this.#shownPercent = percent;
    const filled = Math.floor((percent / 100) * barWidth);
    const estimate = this.#estimate === '' ? '' : `, ${this.#estimate}\u001b[K`;
    const bar = '#'.repeat(filled).padEnd(barWidth, '.');
    this.#write?.(`\r${this.#label} [${bar}] ${percent}% ${this.#done}/${this.#total}${estimate}`);
  }
}

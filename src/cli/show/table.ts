import { visible } from '../../encoding/visible-text.ts';
import { formatDuration } from '../../state/schedules/local-time.ts';
import type { CliHost } from '../program/types.ts';

interface StyledText {
  readonly text: string;
  readonly style?: StyleName | undefined;
}

export type Cell = string | StyledText;

/** The title of a column. Columns with numbers should be aligned to the right. */
export type Column = string | { readonly title: string; readonly align?: 'left' | 'right' };

const gap = '  ';

/** Renders a table with column titles. Each row has one cell per column. Empty cells are shown as `-`. */
export function renderTable(columns: readonly Column[], rows: readonly (readonly Cell[])[], paint: Paint): string {
  const heads = columns.map((column) => (typeof column === 'string' ? { title: column } : column));
  const titles = heads.map(({ title }): Cell => ({ text: title, style: 'bold' }));
  const lines = [titles, ...rows].map((row) => row.map(visibleCell));
  const widths = columns.map((_, index) =>
    lines.reduce((widest, row) => Math.max(widest, lengthOf(row[index]?.text ?? '')), 0),
  );
  return lines
    .map((row) => {
      const cells = row.map((cell, index) => pad(cell, widths[index] ?? 0, heads[index]?.align === 'right', paint));
      return `${cells.join(gap).trimEnd()}\n`;
    })
    .join('');
}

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
export type Paint = (style: StyleName, text: string) => string;

/** Colors are only used in a terminal, and if the user hasn't disabled them (no-color.org). */
export function painter({ config, terminal }: CliHost): Paint {
  const { NO_COLOR = '', TERM } = config.environment;
  const isColoured = terminal.isOutputTty && NO_COLOR === '' && TERM !== 'dumb';
  return (style, text) => (isColoured && text !== '' ? `\u001b[${codes[style]}m${text}\u001b[0m` : text);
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

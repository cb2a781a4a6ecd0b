import { countLines } from '../../common/tail-buffer.ts';
import type { TimeSliced } from '../../common/time-slices.ts';
import { toPlainText } from '../../encoding/plain-text.ts';
import { isFailureLine, possibleFailure } from './failure-line.ts';
import type { OutputMark } from './outputs.ts';

/** Number of bytes to search at once. */
const BLOCK_BYTES = 32 << 10;
/**
 * Number of blocks whose lines are counted in one time slice, and number of blocks that are searched in one time slice.
 * Both take a few milliseconds.
 */
const COUNTED_BLOCKS = 16;
const SEARCHED_BLOCKS = 2;
const NEWLINE = 0x0a;

/** A part of the output. It ends with a line break unless the line is longer than a block. */
interface Block {
  readonly start: number;
  readonly end: number;
  /** Number of line breaks before this block. */
  readonly lines: number;
  readonly startsLine: boolean;
}

/** The last part of an output, and what is known about the part before it. */
export interface OutputEnd {
  readonly bytes: Uint8Array;
  readonly droppedBytes: number;
  /** Number of line breaks in the dropped part. Null if it isn't known. */
  readonly droppedLines: number | null;
  readonly marks: readonly OutputMark[];
}

export interface OutputLine {
  readonly number: number;
  readonly bytes: Uint8Array;
  /** Number of bytes at the end of the line that were left out. */
  readonly omittedBytes: number;
  /** When the line was written, as Unix time in ms. Null if not known. */
  readonly atMs: number | null;
}

interface PageLimits {
  readonly lines: number;
  /** Maximum number of bytes on a page. A page has at least one line, even if that line is longer. */
  readonly bytes: number;
  /** Maximum number of bytes of each line. The rest is left out. */
  readonly lineBytes: number;
}

/**
 * Gives access to the lines of an output. Line numbers include the dropped lines at the beginning of the output. If
 * their number isn't known, the first stored line has the number 1.
 */
export class OutputLines {
  readonly output: OutputEnd;
  /** Number of the first line. */
  readonly first: number;
  /** Number of the last line, plus 1. */
  readonly end: number;
  readonly #blocks: readonly Block[];

  private constructor(output: OutputEnd, blocks: readonly Block[], count: number) {
    this.output = output;
    this.first = (output.droppedLines ?? 0) + 1;
    this.end = this.first + count;
    this.#blocks = blocks;
  }

  /** Counts the lines. */
  static *read(output: OutputEnd): TimeSliced<OutputLines> {
    const { bytes } = output;
    const blocks: Block[] = [];
    let lines = 0;
    let startsLine = true;
    for (let start = 0; start < bytes.length; ) {
      const limit = Math.min(start + BLOCK_BYTES, bytes.length);
      const newline = limit === bytes.length ? -1 : bytes.lastIndexOf(NEWLINE, limit - 1);
      const end = newline < start ? limit : newline + 1;
      blocks.push({ start, end, lines, startsLine });
      lines += countLines(bytes.subarray(start, end));
      startsLine = bytes[end - 1] === NEWLINE;
      start = end;
      if (blocks.length % COUNTED_BLOCKS === 0) yield;
    }
    return new OutputLines(output, blocks, startsLine ? lines : lines + 1);
  }

  /** Returns the page that starts with this line. */
  from(number: number, limits: PageLimits): readonly OutputLine[] {
    const { bytes } = this.output;
    const page: OutputLine[] = [];
    let leftBytes = limits.bytes;
    let start = this.#startOf(Math.max(number, this.first));
    for (let at = Math.max(number, this.first); at < this.end && page.length < limits.lines; at += 1) {
      const newline = bytes.indexOf(NEWLINE, start);
      const end = newline < 0 ? bytes.length : newline;
      const shown = bytes.subarray(start, Math.min(end, start + limits.lineBytes));
      if (page.length > 0 && shown.length > leftBytes) break;
      leftBytes -= shown.length;
      page.push({ number: at, bytes: shown, omittedBytes: end - start - shown.length, atMs: this.#timeOf(start) });
      start = end + 1;
    }
    return page;
  }

  /** Returns the page that ends before this line. */
  before(number: number, limits: PageLimits): readonly OutputLine[] {
    const end = Math.min(number, this.end);
    const lines = this.from(end - limits.lines, {
      ...limits,
      lines: end - Math.max(this.first, end - limits.lines),
      bytes: Number.MAX_SAFE_INTEGER,
    });
    let leftBytes = limits.bytes;
    let first = lines.length;
    while (first > 0 && (first === lines.length || leftBytes >= (lines[first - 1]?.bytes.length ?? 0))) {
      first -= 1;
      leftBytes -= lines[first]?.bytes.length ?? 0;
    }
    return lines.slice(first);
  }

  /** Calls `visit` for each line that matches, in order. */
  *search(pattern: LinePattern, visit: (match: LineMatch) => void): TimeSliced<void> {
    const decoder = new TextDecoder();
    for (const [index, { start, end, lines }] of this.#blocks.entries()) {
      const text = plainLines(decoder.decode(this.output.bytes.subarray(start, end)));
      const searched = pattern.fold(text);
      let number = this.first + lines;
      let lineStart = 0;
      for (let found = pattern.next(searched, 0); found >= 0; found = pattern.next(searched, lineStart)) {
        for (
          let next = searched.indexOf('\n', lineStart);
          next >= 0 && next < found;
          next = searched.indexOf('\n', lineStart)
        ) {
          number += 1;
          lineStart = next + 1;
        }
        const newline = searched.indexOf('\n', found);
        const count = pattern.count(searched.slice(lineStart, newline < 0 ? undefined : newline));
        const lineInBlock = number - this.first - lines;
        if (count > 0) visit({ number, count, text: () => text.split('\n')[lineInBlock] ?? '' });
        if (newline < 0) break;
        number += 1;
        lineStart = newline + 1;
      }
      if (index % SEARCHED_BLOCKS === SEARCHED_BLOCKS - 1) yield;
    }
  }

  /** Returns the position of the first byte of a line. */
  #startOf(number: number): number {
    const index = number - this.first;
    const block = this.#blocks.findLast(({ lines, startsLine }) => startsLine && lines <= index);
    let start = block?.start ?? 0;
    for (let line = block?.lines ?? 0; line < index; line += 1) start = this.output.bytes.indexOf(NEWLINE, start) + 1;
    return start;
  }

  #timeOf(start: number): number | null {
    const { marks, droppedBytes } = this.output;
    return marks.findLast(({ offset }) => offset <= droppedBytes + start)?.atMs ?? null;
  }
}

/** Removes escape sequences line by line, so that the number of lines stays the same. */
const plainLines = (text: string): string =>
  // biome-ignore lint/suspicious/noControlCharactersInRegex: it is meant to match control characters
  /[\x00-\x08\x0b-\x1f\x7f]/.test(text) ? text.split('\n').map(toPlainText).join('\n') : text;

export interface LineMatch {
  readonly number: number;
  /** How often the text occurs in the line. */
  readonly count: number;
  /** Returns the line without escape sequences. */
  readonly text: () => string;
}

/** Describes what to search for. */
export interface LinePattern {
  /** Converts text to the form in which it is searched, for example to lower case. */
  readonly fold: (text: string) => string;
  /** Returns the first position from `from` on that may match, or -1. */
  readonly next: (text: string, from: number) => number;
  /** Returns the number of matches in one line. */
  readonly count: (line: string) => number;
}

/** Returns a pattern that matches this text. It ignores case unless `isCaseSensitive` is set. */
export function textPattern(text: string, isCaseSensitive: boolean): LinePattern {
  const fold = (given: string): string => (isCaseSensitive ? given : given.toLowerCase());
  const wanted = fold(text);
  return {
    fold,
    next: (given, from) => given.indexOf(wanted, from),
    count: (line) => {
      let count = 0;
      for (let at = line.indexOf(wanted); at >= 0; at = line.indexOf(wanted, at + wanted.length)) count += 1;
      return count;
    },
  };
}

/** Finds lines that report an error. */
export const failurePattern: LinePattern = {
  fold: (text) => text,
  next: (text, from) => {
    possibleFailure.lastIndex = from;
    return possibleFailure.exec(text)?.index ?? -1;
  },
  count: (line) => (isFailureLine(line.trim()) ? 1 : 0),
};

/** `line` is the line number. `place` is the position among the matches in this line, starting at 0. */
export interface MatchPosition {
  readonly line: number;
  readonly place: number;
}

export interface Step {
  readonly from: MatchPosition;
  readonly direction: 'after' | 'before';
}

interface FoundMatch extends MatchPosition {
  /** The number of this match among all matches in the output, starting at 1. */
  readonly index: number;
}

export interface Matches {
  readonly total: number;
  /**
   * The next match in the given direction. The search continues at the other end of the output if necessary. Null if
   * nothing matches, or if no direction was given.
   */
  readonly match: FoundMatch | null;
  /** Positions of the matches, in percent of the output's lines. */
  readonly marks: readonly number[];
}

/** Counts all matches, and finds the next one. */
export function* findMatches(lines: OutputLines, pattern: LinePattern, step: Step | null): TimeSliced<Matches> {
  const marks = new Set<number>();
  let total = 0;
  let first: FoundMatch | null = null;
  let last: FoundMatch | null = null;
  let next: FoundMatch | null = null;
  let latest = { number: 0, count: 0 };
  // biome-ignore lint/complexity/noExcessiveCognitiveComplexity: split it before you add a case
  yield* lines.search(pattern, ({ number, count }) => {
    marks.add(Math.floor(((number - lines.first) / (lines.end - lines.first)) * 100));
    // A very long line is searched in several parts, so the matches in these parts are added.
    const base = latest.number === number ? latest.count : 0;
    latest = { number, count: base + count };
    const at = (place: number): FoundMatch => ({ line: number, place, index: total + place - base + 1 });
    first ??= at(base);
    last = at(base + count - 1);
    if (step !== null) {
      const { line, place } = step.from;
      const isAfter = number > line ? 0 : number === line ? place + 1 : Number.POSITIVE_INFINITY;
      const isBefore = number < line ? base + count - 1 : number === line ? Math.min(place, base + count) - 1 : -1;
      if (step.direction === 'after') {
        if (next === null && isAfter < base + count) next = at(Math.max(base, isAfter));
      } else if (isBefore >= base) next = at(isBefore);
    }
    total += count;
  });
  const match = step === null ? null : (next ?? (step.direction === 'after' ? first : last));
  return { total, match, marks: [...marks] };
}

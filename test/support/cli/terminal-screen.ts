export interface ScreenSize {
  readonly columns: number;
  readonly rows: number;
}

const escapeCharacter = '\u001b';
/** Matches a complete escape sequence at the beginning of a text: CSI, or OSC until its BEL. */
// biome-ignore lint/suspicious/noControlCharactersInRegex: escape sequences consist of control characters
const sequence = /^\u001b(?:\[(?<parameters>[\d;?]*)(?<final>[A-Za-z])|\](?<command>[^\u0007]*)\u0007)/;
const longestSequence = 200;

/**
 * Emulates the terminal features that Carillon's command line uses, to determine what the user sees. After a full line,
 * it only wraps when another character is written, as xterm does. Throws if an escape sequence is unknown.
 */
export class TerminalScreen {
  readonly #onCommand: (text: string) => void;
  #size: ScreenSize;
  #lines: string[][];
  /** The main screen, while the alternate screen is shown. */
  #mainScreen: { readonly lines: string[][]; readonly row: number; readonly column: number } | null = null;
  #row = 0;
  /** After a character was written in the last column, this is the number of columns, and the next character wraps. */
  #column = 0;
  #pending = '';
  #isCursorShown = true;
  #scrolledLines = 0;
  #colours = 0;

  /** `onCommand` is called with the text of each operating system command (OSC), which isn't visible on the screen. */
  constructor(size: ScreenSize, onCommand: (text: string) => void = () => undefined) {
    this.#size = size;
    this.#lines = emptyLines(size);
    this.#onCommand = onCommand;
  }

  /** The lines of the screen, without trailing spaces. */
  get lines(): readonly string[] {
    return this.#lines.map((line) => line.join('').trimEnd());
  }

  get text(): string {
    return this.lines.join('\n').trimEnd();
  }

  /** Whether the alternate screen is shown, which is used by editors, for example. */
  get isAlternate(): boolean {
    return this.#mainScreen !== null;
  }

  get isCursorShown(): boolean {
    return this.#isCursorShown;
  }

  /** Number of lines that have scrolled off the top of the screen. */
  get scrolledLines(): number {
    return this.#scrolledLines;
  }

  /** Number of times that a colour or another style was set. */
  get colours(): number {
    return this.#colours;
  }

  resize(size: ScreenSize): void {
    this.#size = size;
    this.#lines = resized(this.#lines, size);
    this.#row = Math.min(this.#row, size.rows - 1);
    this.#column = Math.min(this.#column, size.columns);
  }

  write(text: string): void {
    let rest = this.#pending + text;
    while (rest !== '') {
      if (!rest.startsWith(escapeCharacter)) {
        const [character = ''] = rest;
        this.#put(character);
        rest = rest.slice(character.length);
        continue;
      }
      const found = sequence.exec(rest);
      // The rest of the sequence will be in the next call.
      if (found === null && rest.length < longestSequence) break;
      if (found === null) throw new Error(`unknown escape sequence: ${JSON.stringify(rest.slice(0, 20))}`);
      const { parameters = '', final, command = '' } = found.groups ?? {};
      if (final === undefined) this.#onCommand(command);
      else this.#control(final, parameters);
      rest = rest.slice(found[0].length);
    }
    this.#pending = rest;
  }

  #put(character: string): void {
    switch (character) {
      case '\r':
        this.#column = 0;
        return;
      case '\n':
        this.#lineFeed();
        return;
      case '\u0007':
        return;
    }
    if (character < ' ') throw new Error(`unknown control character ${JSON.stringify(character)}`);
    if (this.#column === this.#size.columns) {
      this.#column = 0;
      this.#lineFeed();
    }
    const line = this.#lines[this.#row];
    if (line !== undefined) line[this.#column] = character;
    this.#column += 1;
  }

  #lineFeed(): void {
    this.#row += 1;
    if (this.#row < this.#size.rows) return;
    this.#row = this.#size.rows - 1;
    this.#lines.shift();
    this.#lines.push(emptyLine(this.#size));
    this.#scrolledLines += 1;
  }

  #control(final: string, parameters: string): void {
    switch (`${parameters}${final}`) {
      case 'H':
        [this.#row, this.#column] = [0, 0];
        return;
      case 'K':
        this.#eraseInLine();
        return;
      case 'J':
        this.#eraseInLine();
        for (let row = this.#row + 1; row < this.#size.rows; row += 1) this.#lines[row] = emptyLine(this.#size);
        return;
      case '?25l':
      case '?25h':
        this.#isCursorShown = final === 'h';
        return;
      case '?1049h':
        this.#mainScreen ??= { lines: this.#lines, row: this.#row, column: this.#column };
        this.#lines = emptyLines(this.#size);
        return;
      case '?1049l':
        this.#leaveAlternate();
        return;
      default:
        if (final !== 'm') throw new Error(`unknown escape sequence: ${parameters}${final}`);
        if (parameters !== '' && parameters !== '0') this.#colours += 1;
    }
  }

  #leaveAlternate(): void {
    if (this.#mainScreen === null) return;
    this.#lines = resized(this.#mainScreen.lines, this.#size);
    this.#row = Math.min(this.#mainScreen.row, this.#size.rows - 1);
    this.#column = Math.min(this.#mainScreen.column, this.#size.columns);
    this.#mainScreen = null;
  }

  /**
   * Erases the rest of the line. If the last column was just written, the cursor is still on it, so it is erased too.
   */
  #eraseInLine(): void {
    const line = this.#lines[this.#row];
    line?.fill(' ', Math.min(this.#column, this.#size.columns - 1));
  }
}

const emptyLine = ({ columns }: ScreenSize): string[] => Array.from({ length: columns }, () => ' ');

const emptyLines = (size: ScreenSize): string[][] => Array.from({ length: size.rows }, () => emptyLine(size));

/**
 * Cuts lines off at the right and at the bottom. Terminals do this in different ways, so tests must not depend on it.
 */
const resized = (lines: readonly (readonly string[])[], size: ScreenSize): string[][] =>
  emptyLines(size).map((empty, row) => empty.map((blank, column) => lines[row]?.[column] ?? blank));

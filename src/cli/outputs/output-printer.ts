import { withOnlyColours } from '../../encoding/plain-text.ts';
import type { CliHost } from '../program/types.ts';

const ESCAPE = '\x1b';
const RESET_COLOURS = `${ESCAPE}[0m`;
/** The beginning of an escape sequence, whose rest may be in the next piece. */
const unfinishedEscape = new RegExp(`${ESCAPE}(?:\\[[0-?]{0,64}|\\][^\\x07${ESCAPE}\\n]{0,1024})?$`);

/**
 * Prints the output of an attempt. Files and pipes get its exact bytes. A terminal only gets its text and its colours,
 * because other escape sequences could hide lines, change the clipboard or type commands.
 */
export class OutputPrinter {
  readonly #host: CliHost;
  readonly #decoder = new TextDecoder();
  #heldBack = '';
  #hasColours = false;

  constructor(host: CliHost) {
    this.#host = host;
  }

  print(piece: Uint8Array): Promise<void> {
    const { output, terminal } = this.#host;
    if (!terminal.isOutputTty) return output.outBytes(piece);
    const text = this.#heldBack + this.#decoder.decode(piece, { stream: true });
    this.#heldBack = unfinishedEscape.exec(text)?.[0] ?? '';
    const shown = withOnlyColours(text.slice(0, text.length - this.#heldBack.length));
    this.#hasColours ||= shown.includes(ESCAPE);
    return output.outBytes(Buffer.from(shown));
  }

  /** Keeps the colours of the output from applying to what the terminal shows next. */
  end(): void {
    if (this.#hasColours) this.#host.output.out(RESET_COLOURS);
    this.#hasColours = false;
  }
}

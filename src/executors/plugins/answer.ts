import { TailBuffer } from '../../common/tail-buffer.ts';
import { parseOrNull } from '../../encoding/json-object.ts';
import { pluginLimits } from './limits.ts';
import type { PluginResult } from './types.ts';

/** A message from a plugin: a part of its output, its result, or both. */
export interface PluginMessage {
  readonly output?: unknown;
  readonly output_base64?: unknown;
  readonly success?: unknown;
  readonly error?: unknown;
}

/** Collects the output and result of a plugin call. */
export class PluginResponse {
  readonly #limitBytes: number;
  #output: TailBuffer;
  #isReplaced = false;
  #droppedBytes = 0;
  readonly #onOutput: (chunk: Uint8Array) => void;
  #hasOutput = false;
  /** Output that hasn't been passed to `onOutput` yet. Small parts are combined. */
  #pieces: Uint8Array[] = [];
  #result: { readonly success: boolean; readonly error: string } | null = null;

  /** `onOutput` receives the output in parts. */
  constructor(outputLimitBytes: number, onOutput: (chunk: Uint8Array) => void) {
    this.#limitBytes = outputLimitBytes;
    this.#output = new TailBuffer(outputLimitBytes);
    this.#onOutput = onOutput;
  }

  get hasResult(): boolean {
    return this.#result !== null;
  }

  /** Processes a message from the plugin. Returns false if the message contains neither output nor a result. */
  take(message: PluginMessage): boolean {
    const { output, output_base64: encoded, success, error } = message;
    const isOutput = typeof output === 'string' || typeof encoded === 'string';
    if (typeof output === 'string') this.write(Buffer.from(output));
    if (typeof encoded === 'string') this.write(Buffer.from(encoded, 'base64'));
    if (typeof success !== 'boolean') return isOutput;
    this.#result ??= { success, error: success ? '' : reasonOf(error) };
    return true;
  }

  /** Adds output, which is passed to `onOutput` at the next `flush`. */
  write(chunk: Uint8Array): void {
    this.#hasOutput = true;
    if (chunk.length > 0) this.#pieces.push(chunk);
  }

  flush(): void {
    if (this.#pieces.length === 0) return;
    const [first = new Uint8Array(0), ...others] = this.#pieces;
    const chunk = others.length === 0 ? first : Buffer.concat(this.#pieces);
    this.#pieces = [];
    this.#output.add(chunk);
    this.#onOutput(chunk);
  }

  /**
   * Replaces all previous output. `droppedBytes` is the number of bytes that are missing at the start of the new
   * output.
   */
  replace(output: Uint8Array, droppedBytes = 0): void {
    this.#pieces = [];
    this.#hasOutput = true;
    this.#output = new TailBuffer(this.#limitBytes);
    this.#output.add(output);
    this.#isReplaced = true;
    this.#droppedBytes = droppedBytes;
  }

  written(): Pick<PluginResult, 'output' | 'droppedBytes'> {
    return { output: this.#output.bytes(), droppedBytes: this.#droppedBytes + this.#output.droppedBytes };
  }

  /** Returns the result of the call. `failure` is the error to use if the plugin didn't report a result. */
  end(failure: string): PluginResult {
    this.flush();
    const result = this.#result ?? { success: false, error: failure };
    return { ...result, ...this.written(), hasOutput: this.#hasOutput, isReplaced: this.#isReplaced };
  }
}

/** Returns the error as a single line, because it becomes the first line of the output. */
const reasonOf = (error: unknown): string => {
  const text = typeof error === 'string' ? error.replaceAll(/\s*\n\s*/g, ' ').trim() : '';
  return text === '' ? 'the plugin reported a failure without a reason' : text;
};

const newline = 0x0a;
const openingBrace = 0x7b;

/**
 * Parses what a plugin program prints. Lines that aren't valid messages are treated as output of the job, because they
 * are usually error messages.
 */
export class ResponseLines {
  readonly #answer: PluginResponse;
  #line: Uint8Array[] = [];
  #lineBytes = 0;
  #totalBytes = 0;

  constructor(answer: PluginResponse) {
    this.#answer = answer;
  }

  get totalBytes(): number {
    return this.#totalBytes;
  }

  /**
   * Processes a part of the program's output. Returns the reason why the program has to be terminated, or an empty
   * string.
   */
  add(chunk: Uint8Array): string {
    this.#totalBytes += chunk.length;
    if (this.#totalBytes > pluginLimits.pluginAnswerBytes)
      return `it wrote more than ${pluginLimits.pluginAnswerBytes} bytes`;
    let from = 0;
    for (let end = this.#endOfLine(chunk, 0); end > 0; end = this.#endOfLine(chunk, from)) {
      this.#keep(chunk.subarray(from, end));
      this.#finishLine();
      from = end;
    }
    this.#keep(chunk.subarray(from));
    this.#answer.flush();
    return '';
  }

  /** Processes the last line, which may not end with a newline. */
  end(): void {
    if (this.#lineBytes > 0) this.#finishLine();
  }

  /**
   * Returns the end of the line that starts at `from`, or 0 if the line isn't complete in this chunk. Consecutive lines
   * that can't be JSON are treated as a single line.
   */
  #endOfLine(chunk: Uint8Array, from: number): number {
    if (this.#lineBytes > 0 || chunk[from] === openingBrace) return chunk.indexOf(newline, from) + 1;
    const next = Buffer.from(chunk.buffer, chunk.byteOffset, chunk.length).indexOf('\n{', from);
    const end = next >= 0 ? next + 1 : chunk.lastIndexOf(newline) + 1;
    return end > from ? end : 0;
  }

  #keep(part: Uint8Array): void {
    if (part.length === 0) return;
    this.#line.push(part);
    this.#lineBytes += part.length;
  }

  #finishLine(): void {
    const line = this.#line.length === 1 ? (this.#line[0] ?? new Uint8Array(0)) : Buffer.concat(this.#line);
    this.#line = [];
    this.#lineBytes = 0;
    const message = line[0] === openingBrace ? parse(line) : null;
    if (message === null || !this.#answer.take(message)) this.#answer.write(line);
  }
}

function parse(line: Uint8Array): PluginMessage | null {
  const value = parseOrNull(Buffer.from(line.buffer, line.byteOffset, line.length).toString());
  return typeof value === 'object' ? value : null;
}

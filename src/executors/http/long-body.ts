import { TailBuffer } from '../../common/tail-buffer.ts';
import { encodeText } from '../../state/outputs/outputs.ts';

interface Listener {
  /** The lines of the output before the body. */
  readonly preamble: () => string;
  readonly output: (chunk: Uint8Array) => void;
}

/**
 * The end of a response body. If the output becomes too long for the result, all of it is also reported while it arrives,
 * so that the node can write it to a file.
 */
export class LongBody extends TailBuffer {
  readonly #outputLimitBytes: number;
  readonly #listener: Listener;
  #isReported = false;

  constructor(keptBytes: number, outputLimitBytes: number, listener: Listener) {
    super(keptBytes);
    this.#outputLimitBytes = outputLimitBytes;
    this.#listener = listener;
  }

  override add(chunk: Uint8Array): void {
    const { preamble, output } = this.#listener;
    if (this.#isReported) output(chunk);
    else if (Buffer.byteLength(preamble()) + this.totalBytes + chunk.length > this.#outputLimitBytes) {
      this.#isReported = true;
      output(Buffer.concat([encodeText(preamble()), this.bytes(), chunk]));
    }
    super.add(chunk);
  }
}

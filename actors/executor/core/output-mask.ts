import type { StringMap } from '../../../src/common/string-map.ts';
import { escapedForms } from '../../../src/encoding/escaped-forms.ts';
import type { AttemptEvents, AttemptHandle } from '../../../src/state/jobs/executors.ts';
import { encodeText } from '../../../src/state/outputs/outputs.ts';
import { secretLimits } from '../../../src/state/secrets/limits.ts';
import { HIDDEN } from '../../../src/state/secrets/masked-command.ts';
import type { Written } from './live-output.ts';

const STARS = encodeText(HIDDEN);
const NOTHING = new Uint8Array(0);
/**
 * The search first compares this many bytes at the beginning of a secret. Texts that are shorter than this are never
 * masked.
 */
const START_BYTES = secretLimits.minSecretCharacters;
/**
 * An error message may quote only the beginning of a secret. Such a quote is masked if it has at least this length.
 * Shorter ones reveal little, and would match too many other texts.
 */
const QUOTED_BYTES = 16;
/** The line length of the command `base64`. */
const BASE64_LINE = 76;

/**
 * The ways in which a value can appear in the Base64 encoding of a longer text. There are three, depending on the
 * position of the value. Characters that also encode neighbouring bytes are left out.
 */
function base64Forms(value: string): readonly string[] {
  const bytes = Buffer.from(value);
  return [0, 1, 2].flatMap((before) => {
    const whole = Buffer.concat([Buffer.alloc(before), bytes]).toString('base64');
    const own = whole.slice(Math.ceil((before * 8) / 6), Math.floor(((before + bytes.length) * 8) / 6));
    const lines = before > 0 ? [own] : [whole, ...(own.match(new RegExp(`.{1,${BASE64_LINE}}`, 'g')) ?? [])];
    return lines.flatMap((line) => [line, line.replaceAll('+', '-').replaceAll('/', '_')]);
  });
}

/**
 * All ways in which a secret can appear in the output. If the secret has several lines, each line is also searched for,
 * because programs often print a single line or indent them.
 */
function formsOf(value: string): readonly string[] {
  const lines = value.includes('\n') ? value.split('\n').map((line) => line.trim()) : [];
  return [...[...new Set([value, value.trim(), ...lines])].flatMap(escapedForms), ...base64Forms(value)];
}

/** The parts of a secret that remain if a code page lacks its other characters, as in `Secret?2026` for `Secret€2026`. */
export const asciiParts = (value: string): readonly string[] => value.split(/\P{ASCII}+/u);

interface Found {
  /** Length of the longest secret that begins at the searched position, or 0. */
  readonly length: number;
  /** True if a secret may begin at this position, but its end has not arrived yet. */
  readonly isCut: boolean;
}

function isAt(bytes: Uint8Array, at: number, text: Uint8Array, length: number): boolean {
  for (let index = 0; index < length; index += 1) if (bytes[at + index] !== text[index]) return false;
  return true;
}

/** Replaces secrets in the output of a job by `***`. */
export class OutputMask {
  readonly #texts: readonly Uint8Array[];
  readonly #byStart = new Map<number, Uint8Array[]>();
  /**
   * For each pair of bytes: 1 if a secret begins with them. With this table, most positions in an output can be skipped
   * quickly.
   */
  readonly #mayStart = new Uint8Array(1 << 16);

  constructor(values: readonly string[]) {
    const forms = new Set(values.flatMap(formsOf));
    this.#texts = [...forms].map(encodeText).filter((text) => text.length >= START_BYTES);
    for (const text of this.#texts) {
      const start = startOf(text, 0);
      this.#byStart.set(start, [...(this.#byStart.get(start) ?? []), text]);
      this.#mayStart[start >>> 16] = 1;
    }
  }

  /** Masks an error message or another short text, which may quote only the beginning of a long secret. */
  text(text: string): string {
    let shown = Buffer.from(this.whole(encodeText(text), { isCut: false, isOver: true }));
    for (const one of this.#texts.filter(({ length }) => length > QUOTED_BYTES)) {
      const start = one.subarray(0, QUOTED_BYTES);
      for (let at = shown.indexOf(start); at >= 0; at = shown.indexOf(start)) {
        let end = at + QUOTED_BYTES;
        while (end < shown.length && shown[end] === one[end - at]) end += 1;
        shown = Buffer.concat([shown.subarray(0, at), STARS, shown.subarray(end)]);
      }
    }
    return shown.toString();
  }

  /**
   * Masks a complete output. `isCut`: earlier output was dropped, so `output` may begin with the end of a secret.
   * `isOver`: no more output follows.
   */
  whole(output: Uint8Array, { isCut, isOver }: { readonly isCut: boolean; readonly isOver: boolean }): Uint8Array {
    const rest = isCut ? this.#restOfCut(output) : 0;
    const stream = new MaskedStream(this);
    return Buffer.concat([
      rest > 0 ? STARS : NOTHING,
      stream.write(output.subarray(rest)),
      isOver ? stream.end() : NOTHING,
    ]);
  }

  /** Returns the first position from `from` on where a secret may begin, or the length of `bytes` if there is none. */
  next(bytes: Uint8Array, from: number): number {
    const mayStart = this.#mayStart;
    const last = bytes.length - START_BYTES;
    let pair = bytes[from] ?? 0;
    let at = from;
    for (; at <= last; at += 1) {
      pair = ((pair & 0xff) << 8) | (bytes[at + 1] ?? 0);
      if (mayStart[pair] === 1) return at;
    }
    return at;
  }

  find(bytes: Uint8Array, at: number): Found {
    const left = bytes.length - at;
    const texts = left >= START_BYTES ? this.#byStart.get(startOf(bytes, at)) : this.#texts;
    let [length, isCut] = [0, false];
    for (const text of texts ?? []) {
      if (!isAt(bytes, at, text, Math.min(left, text.length))) continue;
      if (text.length > left) isCut = true;
      else length = Math.max(length, text.length);
    }
    return { length, isCut };
  }

  #restOfCut(output: Uint8Array): number {
    let longest = 0;
    for (const text of this.#texts) {
      for (let length = Math.min(text.length - 1, output.length); length > longest; length -= 1) {
        if (length >= START_BYTES && isAt(output, 0, text.subarray(text.length - length), length)) longest = length;
      }
    }
    return longest;
  }
}

const startOf = (bytes: Uint8Array, at: number): number =>
  (((bytes[at] ?? 0) << 24) | ((bytes[at + 1] ?? 0) << 16) | ((bytes[at + 2] ?? 0) << 8) | (bytes[at + 3] ?? 0)) >>> 0;

/**
 * Masks output that arrives in pieces. If the end of a piece could be the beginning of a secret, it is held back until
 * the next piece arrives.
 */
export class MaskedStream {
  readonly #mask: OutputMask;
  #held: Uint8Array = NOTHING;
  /** How many of the bytes in `#held` belong to a secret that was already replaced. */
  #hidden = 0;

  constructor(mask: OutputMask) {
    this.#mask = mask;
  }

  write(chunk: Uint8Array): Uint8Array {
    return this.#take(this.#held.length === 0 ? chunk : Buffer.concat([this.#held, chunk]), false);
  }

  end(): Uint8Array {
    return this.#take(this.#held, true);
  }

  #take(bytes: Uint8Array, isLast: boolean): Uint8Array {
    const pieces: Uint8Array[] = [];
    let hiddenTo = this.#hidden;
    let at = 0;
    for (; at < bytes.length; at += 1) {
      at = this.#mask.next(bytes, at);
      if (at === bytes.length) break;
      const { length, isCut } = this.#mask.find(bytes, at);
      if (isCut && !isLast) break;
      // If the output ends in the middle of a secret, that part is replaced too, unless it is too short to reveal much.
      const end = isCut && bytes.length - at >= START_BYTES ? bytes.length : at + length;
      if (end <= hiddenTo || end === at) continue;
      // Secrets that overlap are replaced together.
      if (at >= hiddenTo) pieces.push(bytes.subarray(hiddenTo, at), STARS);
      hiddenTo = end;
    }
    if (hiddenTo < at) pieces.push(bytes.subarray(hiddenTo, at));
    this.#held = bytes.slice(at);
    this.#hidden = Math.max(0, hiddenTo - at);
    return pieces.length === 1 ? (pieces[0] ?? NOTHING) : Buffer.concat(pieces);
  }
}

/**
 * Masks secrets in the values that a job passes to the jobs after it. If one of those jobs needs the secret, its own
 * definition must refer to it.
 */
const maskedValues = (mask: OutputMask, values: StringMap): StringMap =>
  Object.fromEntries(Object.entries(values).map(([name, value]) => [name, mask.text(value)]));

/**
 * Masks the secrets of an attempt in its output, its error message and its values, before any of these leave the
 * node.
 */
export class MaskedRun {
  readonly events: AttemptEvents;
  #mask: OutputMask;
  /** Number of bytes by which masking has shortened the output so far. */
  #savedBytes = 0;

  /** `passwords` are only recognised by their names. So they stay in values, where a wrong guess would reach other jobs. */
  constructor(secrets: readonly string[], passwords: readonly string[], events: AttemptEvents) {
    this.#mask = new OutputMask([...secrets, ...passwords]);
    let stream = new MaskedStream(this.#mask);
    const pass = (masked: Uint8Array, givenBytes: number): void => {
      this.#savedBytes += givenBytes - masked.length;
      if (masked.length > 0) events.output(masked);
    };
    this.events = {
      started: (process) => events.started?.(process),
      progress: (progress) => events.progress?.({ ...progress, waitingFor: this.#mask.text(progress.waitingFor) }),
      foundPasswords: (further) => {
        this.#mask = new OutputMask([...secrets, ...passwords, ...further]);
        stream = new MaskedStream(this.#mask);
      },
      output: (chunk) => pass(stream.write(chunk), chunk.length),
      ended: (result) => {
        pass(stream.end(), 0);
        const { error, values, measured } = result;
        events.ended({
          ...result,
          ...this.#written(result, true),
          error: this.#mask.text(error),
          ...(values === undefined ? {} : { values: maskedValues(new OutputMask(secrets), values) }),
          ...(measured?.exchange === undefined
            ? {}
            : { measured: { ...measured, exchange: this.#mask.text(measured.exchange) } }),
        });
      },
    };
  }

  handle(handle: AttemptHandle): AttemptHandle {
    const { written } = handle;
    const stop = (graceMs: number): void => handle.stop(graceMs);
    return written === undefined ? { stop } : { stop, written: () => this.#written(written.call(handle), false) };
  }

  /** Clients use positions in the masked output. So `droppedBytes` must also count masked bytes. */
  #written({ output, droppedBytes }: Written, isOver: boolean): Written {
    const masked = this.#mask.whole(output, { isCut: droppedBytes > 0, isOver });
    const savedBefore = this.#savedBytes - (output.length - masked.length);
    return { output: masked, droppedBytes: Math.max(0, droppedBytes - Math.max(0, savedBefore)) };
  }
}

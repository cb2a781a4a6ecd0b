import { assert } from '../../../../src/common/assert.ts';
import type { Instant } from '../../../../src/common/units.ts';
import { isOnlyDueFrom, type ListedJob } from '../../../../src/state/jobs/listed-job.ts';
import type { Placement } from '../../../../src/state/nodes/job-places.ts';

/**
 * Stores a text for each slot, which stands for a job. Each different text is stored and searched only once, because
 * many jobs have the same values.
 */
export class SharedTextColumn {
  /** The different texts. Other fields refer to a text by its index, which is reused when no slot has this text. */
  readonly #texts: string[] = [];
  readonly #numbers = new Map<string, number>();
  readonly #uses: number[] = [];
  readonly #free: number[] = [];
  /** For each slot, the index of its text plus one, or 0 if it has no text. */
  #textNumbers = new Int32Array(0);

  grow(capacity: number): void {
    const larger = new Int32Array(capacity);
    larger.set(this.#textNumbers);
    this.#textNumbers = larger;
  }

  set(slot: Slot, text: string): void {
    assert(slot < this.#textNumbers.length, 'the column must have space for the slot');
    const number = this.#numbers.get(text) ?? this.#add(text);
    this.#uses[number] = (this.#uses[number] ?? 0) + 1;
    const old = (this.#textNumbers[slot] ?? 0) - 1;
    this.#textNumbers[slot] = number + 1;
    if (old >= 0) this.#release(old);
  }

  #add(text: string): number {
    const number = this.#free.pop() ?? this.#texts.length;
    this.#texts[number] = text;
    this.#numbers.set(text, number);
    return number;
  }

  #release(number: number): void {
    const left = (this.#uses[number] ?? 0) - 1;
    this.#uses[number] = left;
    if (left > 0) return;
    this.#numbers.delete(this.#texts[number] ?? '');
    this.#texts[number] = '';
    this.#free.push(number);
  }

  get(slot: Slot): string {
    return this.#texts[(this.#textNumbers[slot] ?? 0) - 1] ?? '';
  }

  /** Sets `marks` to 1 for all slots with this text. */
  find(text: string, marks: Uint8Array): void {
    const number = this.#numbers.get(text);
    if (number === undefined) return;
    const wanted = new Uint8Array(this.#texts.length + 1);
    wanted[number + 1] = 1;
    this.#mark(wanted, marks);
  }

  /** Sets `marks` to 1 for all slots whose text contains `part`. */
  search(part: string, marks: Uint8Array): void {
    this.findWhere((text) => text.includes(part), marks);
  }

  /** Sets `marks` to 1 for all slots whose text meets a condition. Each different text is tested only once. */
  findWhere(isWanted: (text: string) => boolean, marks: Uint8Array): void {
    const wanted = new Uint8Array(this.#texts.length + 1);
    for (const [number, text] of this.#texts.entries()) if (isWanted(text)) wanted[number + 1] = 1;
    this.#mark(wanted, marks);
  }

  /** Counts how many of the marked slots have each text. */
  tally(marks: Uint8Array): ReadonlyMap<string, number> {
    const counts = new Uint32Array(this.#texts.length + 1);
    for (let slot = 0; slot < marks.length; slot += 1) {
      const number = this.#textNumbers[slot] ?? 0;
      if (marks[slot] === 1) counts[number] = (counts[number] ?? 0) + 1;
    }
    const found = new Map<string, number>();
    for (const [number, text] of this.#texts.entries()) {
      const count = counts[number + 1] ?? 0;
      if (count > 0) found.set(text, count);
    }
    return found;
  }

  #mark(wanted: Uint8Array, marks: Uint8Array): void {
    const numbers = this.#textNumbers;
    for (let slot = 0; slot < marks.length; slot += 1) if (wanted[numbers[slot] ?? 0] === 1) marks[slot] = 1;
  }
}

/** Maximum length of the joined string in characters: an eighth of what V8 allows. */
const MAX_JOINED_CHARACTERS = 2 ** 26;

/** The joined string is not rebuilt until it has more than this number of outdated characters. */
const MIN_OUTDATED_CHARACTERS = 64;

/** Separates the joined texts. Search terms can't contain it, so a match never extends over two texts. */
const END = '\0';

/**
 * Stores a text for each slot. At the first search, all texts are joined into one long string. Searching that string is
 * much faster than searching the text of each job.
 */
export class TextColumn {
  readonly #values: string[] = [];
  readonly #joinedMost: number;
  #characters = 0;
  #joined: JoinedTexts | null = null;

  /** If all texts together have more than `joinedMost` characters, they are not joined but searched one by one. */
  constructor(joinedMost = MAX_JOINED_CHARACTERS) {
    this.#joinedMost = joinedMost;
  }

  set(slot: Slot, value: string): boolean {
    const old = this.#values[slot];
    if (old === value) return false;
    this.#values[slot] = value;
    this.#characters += value.length + END.length - (old === undefined ? 0 : old.length + END.length);
    this.#joined?.set(slot, value);
    const isMostlyOld = (this.#joined?.length ?? 0) > 2 * this.#characters + MIN_OUTDATED_CHARACTERS;
    if (isMostlyOld || this.#characters > this.#joinedMost) this.#joined = null;
    return true;
  }

  get(slot: Slot): string {
    return this.#values[slot] ?? '';
  }

  /** Sets `marks` to 1 for all slots whose text contains `part`, which must not be empty. */
  search(part: string, marks: Uint8Array): void {
    assert(part !== '', 'the search text must not be empty');
    if (this.#characters > this.#joinedMost || part.includes(END)) {
      for (const [slot, value] of this.#values.entries()) if (value.includes(part)) marks[slot] = 1;
      return;
    }
    this.#joined ??= new JoinedTexts(this.#values);
    this.#joined.search(part, marks);
  }
}

/** A long string with all texts. If a text changes, the new one is added at the end, and the old one is ignored. */
class JoinedTexts {
  #text: string;
  /** For each text in the string, where it ends and to which slot it belongs. */
  readonly #ends: number[] = [];
  readonly #slots: Slot[] = [];
  /** For each slot, the index of its latest text in `#ends` and `#slots`. */
  readonly #pieces: number[] = [];

  constructor(values: readonly string[]) {
    this.#text = values.length === 0 ? '' : values.join(END) + END;
    let end = 0;
    for (const [slot, value] of values.entries()) {
      end += value.length + END.length;
      this.#note(slot, end);
    }
  }

  /** Number of characters, including outdated texts. */
  get length(): number {
    return this.#text.length;
  }

  set(slot: Slot, value: string): void {
    this.#text += value + END;
    this.#note(slot, this.#text.length);
  }

  #note(slot: Slot, end: number): void {
    this.#pieces[slot] = this.#slots.length;
    this.#slots.push(slot);
    this.#ends.push(end);
  }

  search(part: string, marks: Uint8Array): void {
    let piece = 0;
    for (let at = this.#text.indexOf(part); at !== -1; at = this.#text.indexOf(part, this.#endOf(piece))) {
      while (this.#endOf(piece) <= at) piece += 1;
      const slot = this.#slots[piece] ?? 0;
      if (this.#pieces[slot] === piece) marks[slot] = 1;
    }
  }

  #endOf(piece: number): number {
    return this.#ends[piece] ?? Number.POSITIVE_INFINITY;
  }
}

/** The position of a job in all columns. When the job is deleted, the slot is reused. */
export type Slot = number;

/** A time for each slot. Null is stored as NaN. */
class InstantColumn {
  #seconds = new Float64Array(0);
  #nanos = new Int32Array(0);

  grow(capacity: number): void {
    this.#seconds = grown(this.#seconds, new Float64Array(capacity));
    this.#nanos = grown(this.#nanos, new Int32Array(capacity));
  }

  /** Sets the time of a slot. Returns true if it has changed. */
  set(slot: Slot, value: Instant | null): boolean {
    const [seconds, nanos] = value ?? [Number.NaN, 0];
    if (Object.is(this.#seconds[slot], seconds) && this.#nanos[slot] === nanos) return false;
    this.#seconds[slot] = seconds;
    this.#nanos[slot] = nanos;
    return true;
  }

  get(slot: Slot): Instant | null {
    const seconds = this.#seconds[slot] ?? Number.NaN;
    return Number.isNaN(seconds) ? null : [seconds, this.#nanos[slot] ?? 0];
  }
}

class NumberColumn {
  #values = new Float64Array(0);

  grow(capacity: number): void {
    this.#values = grown(this.#values, new Float64Array(capacity));
  }

  set(slot: Slot, value: number): boolean {
    if (this.#values[slot] === value) return false;
    this.#values[slot] = value;
    return true;
  }

  get(slot: Slot): number {
    return this.#values[slot] ?? 0;
  }
}

/** A boolean for each slot, stored in one byte. */
class FlagColumn {
  #values = new Uint8Array(0);

  grow(capacity: number): void {
    this.#values = grown(this.#values, new Uint8Array(capacity));
  }

  set(slot: Slot, value: boolean): void {
    this.#values[slot] = value ? 1 : 0;
  }

  get(slot: Slot): boolean {
    return this.#values[slot] === 1;
  }

  /** Sets `marks` to 1 for all slots with this value. */
  find(value: boolean, marks: Uint8Array): void {
    const values = this.#values;
    const wanted = value ? 1 : 0;
    for (let slot = 0; slot < marks.length; slot += 1) if (values[slot] === wanted) marks[slot] = 1;
  }

  /** Sets `marks` to 0 for all slots whose value is true. */
  clear(marks: Uint8Array): void {
    const values = this.#values;
    for (let slot = 0; slot < marks.length; slot += 1) if (values[slot] === 1) marks[slot] = 0;
  }
}

type Changed = Readonly<
  Record<'displayname' | 'schedule' | 'success_count' | 'error_count' | 'last_success' | 'last_error' | 'next', boolean>
>;

/**
 * Everything by which lists of jobs can be sorted or filtered, with one column per property. This makes it possible to
 * scan 100,000 jobs in a few milliseconds.
 */
export class JobColumns {
  readonly names = new TextColumn();
  /** The names, with one character for each UTF-8 byte, so that they are sorted by their bytes. */
  readonly nameKeys = new TextColumn();
  readonly displaynames = new TextColumn();
  readonly statuses = new SharedTextColumn();
  /** The display names in lower case, for sorting. They have one character per byte, like `nameKeys`. */
  readonly displayKeys = new TextColumn();
  readonly scheduleKeys = new TextColumn();
  readonly successCounts = new NumberColumn();
  readonly errorCounts = new NumberColumn();
  readonly lastSuccesses = new InstantColumn();
  readonly lastErrors = new InstantColumn();
  readonly nexts = new InstantColumn();
  /**
   * The metadata of each job as one text in the format of `metadataPair`. This needs a tenth of the memory of a map.
   */
  readonly metadata = new SharedTextColumn();
  readonly tags = new SharedTextColumn();
  /** Only for the few jobs whose tags don't decide where they run. */
  readonly #placedBy = new Map<Slot, readonly string[]>();
  readonly owners = new SharedTextColumn();
  readonly timings = new SharedTextColumn();
  /** The commands of all jobs in lower case, for searching. */
  readonly commands = new SharedTextColumn();
  readonly disabled = new FlagColumn();
  readonly ephemeral = new FlagColumn();
  /** Whether the schedule is paused after failures. */
  readonly paused = new FlagColumn();
  readonly blocked = new FlagColumn();
  readonly failureWays = new NumberColumn();
  readonly notDone = new FlagColumn();
  readonly notDoneUntilMs = new NumberColumn();
  /** Whether the slot contains a job. */
  readonly alive = new FlagColumn();
  #capacity = 0;

  /** Stores a job in this slot. Returns for each sort order whether the job's position in it may have changed. */
  set(slot: Slot, job: ListedJob): Changed {
    if (slot >= this.#capacity) this.#grow(Math.max(1_024, this.#capacity * 2, slot + 1));
    this.names.set(slot, job.name);
    this.nameKeys.set(slot, bytesOf(job.name));
    this.displaynames.set(slot, job.displayname);
    this.statuses.set(slot, job.status);
    this.metadata.set(slot, job.metadataPairs);
    this.tags.set(slot, job.tagPairs);
    if (job.placedBy === null) this.#placedBy.delete(slot);
    else this.#placedBy.set(slot, job.placedBy);
    this.owners.set(slot, job.owner);
    this.commands.set(slot, job.command);
    this.timings.set(slot, job.timing);
    this.disabled.set(slot, job.disabled);
    this.ephemeral.set(slot, job.ephemeral);
    this.paused.set(slot, job.isPaused);
    this.blocked.set(slot, job.isBlocked);
    this.failureWays.set(slot, job.failureWays);
    this.notDone.set(slot, job.notDoneUntilMs > 0);
    this.notDoneUntilMs.set(slot, job.notDoneUntilMs);
    this.alive.set(slot, true);
    return {
      displayname: this.displayKeys.set(slot, sortKey(job.displayname)),
      schedule: this.scheduleKeys.set(slot, sortKey(job.schedule)),
      success_count: this.successCounts.set(slot, job.successCount),
      error_count: this.errorCounts.set(slot, job.errorCount),
      last_success: this.lastSuccesses.set(slot, job.lastSuccess),
      last_error: this.lastErrors.set(slot, job.lastError),
      next: this.nexts.set(slot, job.next),
    };
  }

  /** See `isOnlyDueFrom`. */
  isOnlyDueFrom(untilMs: number, slot: Slot): boolean {
    return isOnlyDueFrom(untilMs, this.timings.get(slot), (this.nexts.get(slot)?.[0] ?? 0) * 1_000);
  }

  placementOf(slot: Slot): Placement {
    return { tagPairs: this.tags.get(slot), placedBy: this.#placedBy.get(slot) ?? null };
  }

  #grow(capacity: number): void {
    this.#capacity = capacity;
    for (const column of [this.disabled, this.paused, this.blocked, this.failureWays]) column.grow(capacity);
    for (const column of [this.notDone, this.ephemeral, this.alive]) column.grow(capacity);
    for (const column of [this.statuses, this.metadata, this.tags, this.owners, this.timings, this.commands])
      column.grow(capacity);
    for (const column of [this.successCounts, this.errorCounts, this.notDoneUntilMs]) column.grow(capacity);
    for (const column of [this.lastSuccesses, this.lastErrors, this.nexts]) column.grow(capacity);
  }
}

function grown<Values extends Float64Array | Int32Array | Uint8Array>(old: Values, larger: Values): Values {
  larger.set(old);
  return larger;
}

/** The order ignores the case of ASCII letters, as Dkron's database does. */
const sortKey = (text: string): string =>
  BEYOND_ASCII.test(text) ? bytesOf(text.replace(/[A-Z]/g, (letter) => letter.toLowerCase())) : text.toLowerCase();

/**
 * Converts a text to a string with one character for each UTF-8 byte. ASCII texts are returned unchanged, because
 * copying them for many jobs would take time and memory.
 */
export const bytesOf = (text: string): string =>
  BEYOND_ASCII.test(text) ? Buffer.from(text).toString('latin1') : text;

const BEYOND_ASCII = /[^\0-\x7f]/;

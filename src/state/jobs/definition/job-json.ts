import { assertNever } from '../../../common/assert.ts';
import type { StringMap } from '../../../common/string-map.ts';
import { DECODED_BYTES, type TimeSliced } from '../../../common/time-slices.ts';
import { type Instant, instantOfMs, ZERO_INSTANT } from '../../../common/units.ts';
import { describeJsonError, type JsonKind, JsonReader, NoJson, scanDocument } from '../../../encoding/json-reader.ts';
import {
  type DecodedTime,
  decodeNullableTime,
  decodeTime,
  formatInstant,
  type ZonedInstant,
} from '../../../encoding/json-time.ts';
import { jsonMap, jsonString, jsonStringMap, jsonStrings, withProperties } from '../../../encoding/json-writer.ts';
import { goDurationOrSame } from '../../../schedule/spelled-durations.ts';
import { withRecipientKind } from '../../notifications/recipients.ts';
import { awaitedParents } from '../../runs/chains/after.ts';
import { type FieldType, keyOf, type NamedField, namedFields, type Part } from '../job-fields.ts';
import { isPausedByFailures, type JobDefinition, type JobRecord, type SubmittedJob } from '../records.ts';
import { impliesEachRun, usesLastSuccess } from './counted-days.ts';
import { shownKeys } from './defined-part.ts';
import { describeWrongValue, type WrongValue } from './wrong-values.ts';

export const limits = {
  /**
   * Maximum number of jobs in one restore. All are held in memory, since a restore is either accepted or rejected as a
   * whole.
   */
  restoreJobs: 250_000,
} as const;

/** Returns a stored job as JSON, in Dkron's format. */
export function jobJson(job: JobRecord): string {
  const awaited = awaitedParents(job);
  return withProperties(jobObject(job, job.name, '{}'), {
    waits_for:
      awaited === null
        ? undefined
        : {
            jobs: awaited.jobs,
            since: formatInstant(instantOfMs(awaited.sinceMs)),
            until: formatInstant(instantOfMs(awaited.untilMs)),
          },
    paused_after_failures: isPausedByFailures(job) ? job.failuresInRow : undefined,
    skips_next: job.skipsNext || undefined,
    waiting_deliveries: job.heldDeliveries || undefined,
  });
}

/** Returns an earlier version of a job as JSON. */
export const versionJson = (job: Omit<SubmittedJob, 'id'>): string => jobObject(job, job.name, '{}');

/** Returns only these settings of a job as JSON. Settings without a value are omitted. */
export function settingsJson(job: JobDefinition, properties: readonly (keyof JobDefinition)[]): string {
  const set = members.filter(({ property }) => properties.some((one) => one === property && job[one] !== null));
  return `{${set
    .map(({ property, start, write }) => start + write(job[property as keyof JobDefinition]))
    .join('')
    .slice(1)}}`;
}

/**
 * Returns a submitted job as JSON, to echo it in the response. Missing fields are empty or null, and times keep their
 * UTC offsets.
 */
export const draftJson = (draft: JobDraft): string => jobObject(draft, draft.id, 'null');

type Write = (value: unknown) => string;

const members = namedFields.map(({ property, key, type, unset }) => ({
  property,
  isOwn: unset !== undefined,
  start: `${property === 'id' ? '{' : ','}${jsonString(key)}:`,
  write: writerOf(type),
}));

/**
 * Writes the text directly. This takes 5 µs for a typical job, and building an object for `jsonText` takes 13 µs. So a
 * list of 100,000 jobs would take almost a second longer.
 */
function jobObject(job: Omit<SubmittedJob, 'id'> | JobDraft, id: string, noProcessors: string): string {
  const values = job as unknown as Readonly<Record<string, unknown>>;
  let json = '';
  for (const { property, isOwn, start, write } of members) {
    const value = property === 'id' ? id : values[property];
    // Unset fields that only Carillon has are omitted, since Dkron's clients don't know them.
    if (isOwn && (value === null || value === '')) continue;
    if (value !== null) json += start + write(value);
    else json += start + (property === 'processors' ? noProcessors : 'null');
  }
  return `${json}}`;
}

function writerOf(type: FieldType): Write {
  switch (type.kind) {
    case 'text':
    case 'choice':
    case 'duration':
      return (text) => jsonString(text as string);
    case 'flag':
    case 'integer':
      return String;
    case 'time':
      return (time) => timeJson(time as Instant | ZonedInstant);
    case 'texts':
      return (texts) => jsonStrings(texts as readonly string[]);
    case 'textMap':
      return (map) => jsonStringMap(map as StringMap);
    case 'textMaps':
      return (maps) => jsonMap(maps as Readonly<Record<string, StringMap | null>>, jsonStringMap);
    case 'parts':
      return partsWriter(type.parts);
    case 'partsList': {
      const write = partsWriter(type.parts);
      return (items) => `[${(items as readonly unknown[]).map(write).join(',')}]`;
    }
    default:
      return assertNever(type);
  }
}

const timeJson = (time: Instant | ZonedInstant): string =>
  'instant' in time ? `"${formatInstant(time.instant, time.offsetSeconds)}"` : `"${formatInstant(time)}"`;

/** Writes an object without its unset fields. */
function partsWriter(parts: Readonly<Record<string, Part>>): Write {
  const writers = Object.entries(parts).map(([name, { type }]) => {
    return { name, start: `${jsonString(keyOf(name))}:`, write: writerOf(type) };
  });
  return (value) => {
    const values = value as Readonly<Record<string, unknown>>;
    const written = writers.flatMap(({ name, start, write }) => {
      const part = values[name] ?? false;
      return part === false ? [] : [start + write(part)];
    });
    return `{${written.join(',')}}`;
  };
}

/**
 * Type of a field as a client sent it, before validation: integers may exceed 32 bits, times keep their UTC offsets,
 * and strings may have any value.
 */
type Sent<Value> = Value extends boolean | null
  ? Value
  : Value extends Instant
    ? ZonedInstant
    : Value extends number
      ? bigint
      : Value extends string
        ? string
        : Value extends readonly string[]
          ? readonly string[]
          : Value extends readonly (infer Item)[]
            ? readonly Sent<Item>[]
            : { -readonly [Key in keyof Value]: Sent<Value[Key]> };

/** A job exactly as a client sent it. The response to a create request echoes it. */
export type JobDraft = { -readonly [Key in keyof Omit<SubmittedJob, 'processors'>]: Sent<SubmittedJob[Key]> } & {
  processors: Readonly<Record<string, StringMap | null>> | null;
};

/**
 * A job without any fields set. As in Dkron, `concurrency` defaults to `allow` when a job is created, but to an empty
 * string when a job is restored from a file.
 */
export function emptyDraft(concurrency: string): JobDraft {
  // With a further key in the literal, the copy would be built key by key, which takes twenty times as long.
  const draft = { ...nothing };
  draft.concurrency = concurrency;
  return draft;
}

const nothing = Object.fromEntries(
  namedFields.map((field) => [field.property, emptyValue(field)]),
) as unknown as JobDraft;

function emptyValue({ type, unset }: NamedField): unknown {
  if (unset !== undefined) return null;
  switch (type.kind) {
    case 'text':
      return '';
    case 'flag':
      return false;
    case 'integer':
      return 0n;
    case 'time':
      return type.isNullable ? null : { instant: ZERO_INSTANT, offsetSeconds: 0 };
    default:
      return null;
  }
}

/** The default values of an object's fields, without the flags that are false by default. */
const emptyParts = (parts: Readonly<Record<string, Part>>): Record<string, unknown> =>
  Object.fromEntries(
    Object.entries(parts).flatMap(([name, part]) => (part.default === false ? [] : [[name, sent(part)]])),
  );

const sent = ({ default: value }: Part): unknown => (typeof value === 'number' ? BigInt(value) : value);

/** Fields whose stored form differs from the submitted one. */
const convertedFields = namedFields.filter(
  ({ type, unset }) => unset !== undefined || (type.kind !== 'text' && type.kind !== 'flag'),
);

/**
 * Converts a job that has passed `validateJob` to the form used in commands. Integers are truncated to 32 bits as in
 * Dkron, empty maps become null, and times are converted to UTC.
 */
export function submittedJob(draft: JobDraft): SubmittedJob {
  const job: Record<string, unknown> = { ...draft };
  for (const { property, type, unset } of convertedFields) {
    const value = draft[property];
    if (value === null) continue;
    const isUnset = (unset !== undefined && value === '') || (Array.isArray(value) && value.length === 0);
    job[property] = isUnset ? null : submittedValue(type, value);
  }
  const submitted = withPeriodDefaults(job as unknown as SubmittedJob);
  const { after } = submitted;
  // Dkron's clients only know a single parent, so they get the first one.
  if (after !== null) return { ...submitted, parentJob: after.jobs[0] ?? '' };
  return impliesEachRun(submitted) ? { ...submitted, latestOnly: false } : submitted;
}

const withPeriodDefaults = (job: SubmittedJob): SubmittedJob =>
  usesLastSuccess(job) ? { ...job, latestOnly: job.latestOnly ?? true, concurrency: job.concurrency || 'queue' } : job;

function submittedValue(type: FieldType, value: unknown): unknown {
  switch (type.kind) {
    case 'integer':
      return cutTo32Bits(value as bigint, type.go);
    case 'time':
      return (value as ZonedInstant).instant;
    case 'texts':
      return submittedTexts(value as readonly string[], type.of);
    case 'textMap':
      return isEmpty(value) ? null : value;
    case 'textMaps':
      return isEmpty(value) ? null : withoutNulls(value as Readonly<Record<string, StringMap | null>>);
    case 'parts':
      return submittedParts(type.parts, value as Readonly<Record<string, unknown>>);
    case 'partsList':
      return (value as readonly Readonly<Record<string, unknown>>[]).map((item) => submittedParts(type.parts, item));
    default:
      return value;
  }
}

/** Dkron stores these numbers in 32 bits and silently drops the higher bits. */
const cutTo32Bits = (value: bigint, go: 'int' | 'uint'): number =>
  Number(go === 'int' ? BigInt.asIntN(32, value) : BigInt.asUintN(32, value));

const isEmpty = (map: unknown): boolean => Object.keys(map as object).length === 0;

/**
 * Removes duplicates. If the allowed values are known, also brings the values into their order. Equivalent settings are
 * then stored identically.
 */
const submittedTexts = (given: readonly string[], of: readonly string[] | undefined): readonly string[] =>
  of === undefined ? [...new Set(given)] : of.filter((text) => given.includes(text));

function withoutNulls(maps: Readonly<Record<string, StringMap | null>>): Readonly<Record<string, StringMap>> {
  const result: Record<string, StringMap> = Object.create(null);
  for (const [name, config] of Object.entries(maps)) result[name] = config ?? {};
  return result;
}

/** Omits flags that are false. */
function submittedParts(
  parts: Readonly<Record<string, Part>>,
  given: Readonly<Record<string, unknown>>,
): Readonly<Record<string, unknown>> {
  const values: Record<string, unknown> = {};
  for (const [name, { type, isLater }] of Object.entries(parts)) {
    const value = given[name] ?? null;
    if (value !== null && type.kind !== 'flag') values[name] = submittedValue(type, value);
    else if (value === true) values[name] = true;
    else if (type.kind !== 'flag' && isLater !== true) values[name] = null;
  }
  return values;
}

/**
 * Converts a stored job back to the form in which clients send it, so that it can be validated like a submitted job.
 */
export function draftOfStored(job: Omit<SubmittedJob, 'id'>): JobDraft {
  const stored = job as unknown as Readonly<Record<string, unknown>>;
  const draft: Record<string, unknown> = {};
  for (const { property, type } of namedFields) draft[property] = sentValue(type, stored[property] ?? null);
  return { ...(draft as unknown as JobDraft), id: '' };
}

function sentValue(type: FieldType, value: unknown): unknown {
  if (value === null) return null;
  switch (type.kind) {
    case 'integer':
      return BigInt(value as number);
    case 'time':
      return { instant: value, offsetSeconds: 0 };
    case 'parts':
      return sentParts(type.parts, value as Readonly<Record<string, unknown>>);
    case 'partsList':
      return (value as readonly Readonly<Record<string, unknown>>[]).map((item) => sentParts(type.parts, item));
    default:
      return value;
  }
}

const sentParts = (
  parts: Readonly<Record<string, Part>>,
  stored: Readonly<Record<string, unknown>>,
): Readonly<Record<string, unknown>> =>
  Object.fromEntries(Object.entries(stored).map(([name, value]) => [name, sentPart(parts[name], value ?? null)]));

const sentPart = (part: Part | undefined, value: unknown): unknown =>
  part === undefined ? value : sentValue(part.type, value);

/**
 * `error` is worded like the error of Go's JSON decoder if Dkron has the same key. `explanation` is in plain words, with
 * the key, its value and an example. Undefined if `error` is already clear.
 */
export type Decoded<Value> = { readonly ok: true; readonly value: Value } | ({ readonly ok: false } & DecodeProblem);

interface DecodeProblem {
  readonly error: string;
  readonly explanation?: string | undefined;
  /** The path of the invalid value, such as `retry.interval`. */
  readonly field?: string;
}

export const explain = ({ error, explanation = error }: DecodeProblem): string => explanation;

/** `unknownKeys`: keys in the request that no job field has, unless their value is empty. */
type DecodedJob =
  | (Extract<Decoded<JobDraft>, { ok: true }> & { readonly unknownKeys: readonly string[] })
  | Extract<Decoded<JobDraft>, { ok: false }>;

/** The default of `concurrency` depends on other keys. An empty text can't stand for it, because Dkron keeps that. */
const NOT_SENT: string = '\0';

/** Parses the first JSON value of a request body as a job. Anything after it is ignored, as in Dkron. */
export function decodeJob(body: Uint8Array): DecodedJob {
  const decoder = new JobDecoder(body);
  const draft = emptyDraft(NOT_SENT);
  try {
    decoder.job(draft);
  } catch (error) {
    if (!(error instanceof NoJson)) throw error;
    const text = Buffer.from(body).toString('utf8');
    const explanation = text.trim() === '' ? 'expected a job, but the text is empty' : describeJsonError(text);
    return { ok: false, error: error.message, explanation: explanation ?? undefined };
  }
  if (draft.concurrency === NOT_SENT) draft.concurrency = usesLastSuccess(draft) ? 'queue' : 'allow';
  const decoded = decoder.decoded(draft);
  if (!decoded.ok) return decoded;
  const { notify } = draft;
  const value = notify === null ? draft : { ...draft, notify: { ...notify, to: notify.to.map(withRecipientKind) } };
  return { ...decoded, value, unknownKeys: decoder.unknownKeys };
}

/**
 * Parses a file to be restored: a JSON array of jobs, with nothing after it. Unlike for single jobs, `concurrency` has
 * no default here, as in Dkron. The keys that no job field has are added to `unknownKeys`.
 */
export function* decodeJobs(
  file: Uint8Array,
  unknownKeys?: Map<JobDraft, readonly string[]>,
): TimeSliced<Decoded<readonly JobDraft[]>> {
  const scan = yield* scanDocument(file);
  if (!scan.ok) return scan;
  const { elements } = scan;
  if (elements === null) return new JobDecoder(file).noJobs();
  if (elements.length > limits.restoreJobs) {
    return { ok: false, error: `the file has more than ${limits.restoreJobs} jobs: split it into several files` };
  }
  const drafts: JobDraft[] = [];
  let firstError: DecodeProblem | null = null;
  let pauseAt = DECODED_BYTES;
  for (const [start, end] of elements) {
    const decoder = new JobDecoder(file.subarray(start, end));
    const draft = emptyDraft('');
    decoder.listedJob(draft);
    if (decoder.finalError !== null) return { ok: false, ...decoder.finalError };
    firstError ??= decoder.firstError;
    if (firstError === null) drafts.push(draft);
    if (decoder.unknownKeys.length > 0) unknownKeys?.set(draft, decoder.unknownKeys);
    if (end < pauseAt) continue;
    yield;
    pauseAt = end + DECODED_BYTES;
  }
  return firstError === null ? { ok: true, value: drafts } : { ok: false, ...firstError };
}

/** A field as Go's error messages describe it: its path within the job (empty for the job itself) and its Go type. */
interface GoField {
  readonly field: string;
  readonly type: string;
  /** The keys within the field that lead to the value. Go's messages don't contain them. */
  readonly inner?: readonly string[];
  readonly isEntry?: boolean;
}

const MAX_INT64 = (1n << 63n) - 1n;
const MAX_UINT64 = (1n << 64n) - 1n;
const LONGEST_INTEGER = 20;

/**
 * Go compares keys with simple Unicode case folding. Apart from ASCII letters, only these two characters fold to ASCII.
 */
const foldCase = (key: string): string =>
  key
    .replace(/\u017f/g, 's')
    .replace(/\u212a/g, 'k')
    .replace(/[A-Z]/g, (letter) => letter.toLowerCase());

/** Fields by their JSON key. */
const fieldsByKey: ReadonlyMap<string, NamedField> = new Map(namedFields.map((field) => [field.key, field]));

const MAX_UNKNOWN_KEYS = 100;

class JobDecoder {
  readonly #reader: JsonReader;
  /** The error for the first value that has a wrong type. As in Go, decoding continues after such an error. */
  firstError: DecodeProblem | null = null;
  /**
   * An error at which Go's decoder would stop, such as an invalid time. This decoder still reads the rest: Go checks
   * the syntax of the whole text first, so a syntax error further on takes precedence over this error.
   */
  finalError: DecodeProblem | null = null;
  /** Keys that no job field has. */
  readonly unknownKeys: string[] = [];

  constructor(json: Uint8Array) {
    this.#reader = new JsonReader(json);
  }

  decoded<Value>(value: Value): Decoded<Value> {
    const problem = this.finalError ?? this.firstError;
    return problem === null ? { ok: true, value } : { ok: false, ...problem };
  }

  /** Called if the text isn't an array of jobs. As in Go, `null` counts as an empty list. Other values are an error. */
  noJobs(): Decoded<readonly JobDraft[]> {
    this.#expect('array', { field: '', type: '[]*dkron.Job' });
    return this.decoded([]);
  }

  listedJob(draft: JobDraft): void {
    if (this.#reader.kind() === 'null') this.finalError = { error: 'null is not a job' };
    else this.job(draft);
  }

  /**
   * Reads a JSON object into `draft`. A key matches a field exactly or, if there is no exact match, case-insensitively.
   * Unknown keys are skipped. As in Go, `null` only has an effect on fields that can be null, such as maps.
   */
  job(draft: JobDraft): void {
    if (!this.#expect('object', { field: '', type: 'dkron.Job' })) return;
    const values: Record<string, unknown> = draft;
    this.#members((key) => {
      const field = fieldsByKey.get(key) ?? fieldsByKey.get(foldCase(key));
      if (field === undefined) {
        const isEmpty = /^(?:null|""|\[\s*\]|\{\s*\})$/.test(this.#reader.raw());
        if (!isEmpty && !shownKeys.has(key) && this.unknownKeys.length < MAX_UNKNOWN_KEYS) this.unknownKeys.push(key);
      } else if (field.unset !== undefined && this.#takeNull()) values[field.property] = null;
      else values[field.property] = this.#value(field.type, field.key, values[field.property]);
    });
  }

  /** `before` is the field's current value, or null. */
  #value(type: FieldType, name: string, before: unknown): unknown {
    switch (type.kind) {
      case 'text':
      case 'choice':
        return this.#text(name, (before ?? '') as string);
      case 'duration':
        return goDurationOrSame(this.#text(name, (before ?? '') as string));
      case 'flag':
        // A flag without a value remains undecided.
        if (before === null && this.#takeNull()) return null;
        return this.#boolean(name, before === true);
      case 'integer':
        return this.#integer({ field: name, type: type.go }, (before ?? 0n) as bigint);
      case 'time':
        if (this.#takeNull()) return type.isNullable ? null : before;
        return this.#time(name, type.isNullable ? decodeNullableTime : decodeTime) ?? before;
      case 'textMap':
        return this.#stringMap({ field: name, type: type.go }, before as StringMap | null);
      case 'textMaps':
        return this.#processors(name, before as JobDraft['processors']);
      case 'texts':
        return this.#strings(name, before as readonly string[] | null);
      case 'parts':
        return this.#parts(name, before as Readonly<Record<string, unknown>> | null, type.parts);
      case 'partsList':
        return this.#partsList(name, type.parts);
      default:
        return assertNever(type);
    }
  }

  #text(field: string, before: string, place: Partial<GoField> = {}): string {
    return this.#expect('string', { field, type: 'string', ...place }) ? this.#reader.string() : before;
  }

  #boolean(field: string, before: boolean): boolean {
    return this.#expect('bool', { field, type: 'bool' }) ? this.#reader.boolean() : before;
  }

  #integer(place: GoField, before: bigint): bigint {
    if (!this.#expect('number', place)) return before;
    const text = this.#reader.raw();
    const isSigned = place.type === 'int';
    const isInteger = text.length <= LONGEST_INTEGER && (isSigned ? /^-?[0-9]+$/ : /^[0-9]+$/).test(text);
    const value = isInteger ? BigInt(text) : null;
    const [least, most] = isSigned ? [-MAX_INT64 - 1n, MAX_INT64] : [0n, MAX_UINT64];
    if (value !== null && value >= least && value <= most) return value;
    this.#wrongType(`number ${text}`, place, { wanted: 'number', found: 'number', json: text });
    return before;
  }

  #time(field: string, decode: (literal: string) => DecodedTime): ZonedInstant | null {
    const found = this.#reader.kind();
    const json = this.#reader.raw();
    const decoded = decode(json);
    if (decoded.ok) return decoded.time;
    const explanation = describeWrongValue({ path: [field], wanted: 'time', found, json });
    this.finalError ??= { error: decoded.error, explanation, field };
    return null;
  }

  #stringMap(place: GoField, before: StringMap | null): StringMap | null {
    if (this.#takeNull()) return null;
    if (!this.#expect('object', place)) return before;
    return this.#mapMembers(before, (key) => this.#text(place.field, '', { inner: [...(place.inner ?? []), key] }));
  }

  #processors(field: string, before: JobDraft['processors']): JobDraft['processors'] {
    if (this.#takeNull()) return null;
    if (!this.#expect('object', { field, type: 'map[string]plugin.Config' })) return before;
    return this.#mapMembers(before, (key) => this.#stringMap({ field, type: 'plugin.Config', inner: [key] }, null));
  }

  /**
   * If the JSON contains the same map twice, the second one is merged into the first, as in Go. `before` is the first
   * map. It was created by this decoder, so it can be modified.
   */
  #mapMembers<Value>(
    before: Readonly<Record<string, Value>> | null,
    read: (key: string) => Value,
  ): Record<string, Value> {
    const map: Record<string, Value> = before ?? Object.create(null);
    this.#members((key) => {
      map[key] = read(key);
    });
    return map;
  }

  /** Calls `visit` for each key of the next object. `visit` must read the value. */
  #members(visit: (key: string) => void): void {
    this.#reader.enter();
    for (let key = this.#reader.key(); key !== null; key = this.#reader.key()) visit(key);
  }

  #strings(field: string, before: readonly string[] | null): readonly string[] | null {
    if (this.#takeNull()) return null;
    if (!this.#expect('array', { field, type: '[]string' })) return before;
    const list: string[] = [];
    this.#reader.enter();
    while (this.#reader.element()) list.push(this.#text(field, before?.[list.length] ?? '', { isEntry: true }));
    return list;
  }

  /** Reads an object that only Carillon has, such as `retry`. Unlike in Dkron's objects, unknown keys are an error. */
  #parts(
    field: string,
    before: Readonly<Record<string, unknown>> | null,
    parts: Readonly<Record<string, Part>>,
    isEntry = false,
  ): Readonly<Record<string, unknown>> | null {
    if (!this.#expect('object', { field, type: field, isEntry })) return before;
    const values: Record<string, unknown> = { ...(before ?? emptyParts(parts)) };
    const named = new Set<string>();
    this.#members((given) => {
      if (this.#reader.kind() !== 'null') named.add(foldCase(given));
      const key = foldCase(given);
      const [name, part] = Object.entries(parts).find(([known]) => keyOf(known) === key) ?? [];
      if (name === undefined || part === undefined) {
        this.#reader.skip();
        const known = Object.keys(parts).map(keyOf).join(', ');
        this.firstError ??= {
          error: `unknown key ${JSON.stringify(given)} in ${field}; expected one of ${known}`,
          field: `${field}.${given}`,
        };
      } else if (part.default === null && this.#takeNull()) values[name] = null;
      else values[name] = this.#value(part.type, `${field}.${key}`, values[name]) ?? part.default;
    });
    for (const [name, { beside }] of Object.entries(parts))
      if (beside !== undefined && values[beside.key] && !named.has(keyOf(name))) values[name] = BigInt(beside.default);
    return values;
  }

  #partsList(field: string, parts: Readonly<Record<string, Part>>): readonly unknown[] {
    const list: unknown[] = [];
    if (!this.#expect('array', { field, type: `[]${field}` })) return list;
    this.#reader.enter();
    while (this.#reader.element()) list.push(this.#parts(field, null, parts, true) ?? emptyParts(parts));
    return list;
  }

  /**
   * Returns whether the next value has the expected type. If not, it is skipped and, unless it is `null`, recorded as
   * an error.
   */
  #expect(wanted: JsonKind, place: GoField): boolean {
    const kind = this.#reader.kind();
    if (kind === wanted) return true;
    const json = this.#reader.raw();
    if (kind !== 'null') this.#wrongType(kind, place, { wanted, found: kind, json });
    return false;
  }

  #wrongType(
    value: string,
    { field, type, inner = [], isEntry }: GoField,
    types: Pick<WrongValue, 'wanted' | 'found' | 'json'>,
  ): void {
    if (this.firstError !== null) return;
    const path = field === '' ? [] : [...field.split('.'), ...inner];
    const explanation = describeWrongValue({ path, ...types, isEntry });
    const target = field === '' ? `Go value of type ${type}` : `Go struct field Job.${field} of type ${type}`;
    const isOwn = fieldsByKey.get(path[0] ?? '')?.unset !== undefined;
    const error = isOwn ? explanation : `json: cannot unmarshal ${value} into ${target}`;
    this.firstError = { error, explanation, field: path.join('.') };
  }

  #takeNull(): boolean {
    if (this.#reader.kind() !== 'null') return false;
    this.#reader.skip();
    return true;
  }
}

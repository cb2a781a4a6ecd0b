import { assertNever } from '../../common/assert.ts';
import type { StringMap } from '../../common/string-map.ts';
import { type Instant, jobName, wallMs } from '../../common/units.ts';
import {
  FieldReader,
  type Plain,
  PlainCursor,
  plainMapOfMaps,
  plainNullable,
  plainStringMap,
} from '../../encoding/msgpack.ts';
import { added, amount, record, type Shape, text } from '../../encoding/shapes.ts';
import type { CalendarRule } from '../../schedule/calendars.ts';
import { type ClockChangeRule, clockChangeRules } from '../../schedule/zone-table.ts';
import { encodeFieldsAfter, field, fields, type RecordCodec } from '../machine/table-row.ts';
import { kubernetesTag } from '../nodes/targets.ts';
import { failureWays, failureWaysOf, reportingProcessors } from '../notifications/job-recipients.ts';
import { maskPasswords } from '../secrets/masked-command.ts';
import { runsOutsideNodes } from './executors.ts';
import { type FieldType, jobRecordOf, namedFields, type Part, settingNames, storedFields } from './job-fields.ts';
import { type ListedJob, metadataPair, timingText } from './listed-job.ts';
import {
  derivedProgress,
  type EncodedDefinition,
  isPausedByFailures,
  type JobDefinition,
  type JobRecord,
  type JobSettings,
  type Progress,
  progressFields,
  type SubmittedJob,
  serverSettings,
} from './records.ts';

const limits = {
  /** Number of characters at the start of each job's command that can be searched. They are held in memory. */
  searchedCommandCharacters: 500,
} as const;

/**
 * Encodes (`plain`) and decodes (`read`) the values of one field type. `plain` also accepts null, while `read` isn't
 * called for null. Codecs are created once per field, because jobs are read and written very often.
 */
interface Codec {
  readonly plain: (value: unknown) => Plain;
  readonly read: (reader: FieldReader) => unknown;
}

const asItIs = (value: unknown): Plain => value as Plain;

function codecOf(type: FieldType): Codec {
  switch (type.kind) {
    case 'text':
    case 'duration':
      return { plain: asItIs, read: (reader) => reader.string() };
    case 'flag':
      return { plain: (value) => value === true, read: (reader) => reader.boolean() };
    case 'integer':
      return { plain: asItIs, read: (reader) => reader.number() };
    case 'time':
      return { plain: asItIs, read: (reader) => reader.instant() };
    case 'choice':
      return { plain: asItIs, read: (reader) => reader.oneOf(type.of) };
    case 'texts':
      return {
        plain: asItIs,
        read: (reader) => reader.list((item) => (type.of === undefined ? item.string() : item.oneOf(type.of))),
      };
    case 'textMap':
      return {
        plain: (map) => plainNullable(map as StringMap | null, plainStringMap),
        read: (reader) => reader.stringMap(),
      };
    case 'textMaps':
      return {
        plain: (maps) => plainNullable(maps as Readonly<Record<string, StringMap>> | null, plainMapOfMaps),
        read: (reader) => reader.mapOfMaps(),
      };
    case 'parts':
      return partsCodec(type.parts);
    case 'partsList': {
      const { plain, read } = partsCodec(type.parts);
      return {
        plain: (items) => plainNullable(items as readonly unknown[] | null, (all) => all.map(plain)),
        read: (reader) => reader.list(read),
      };
    }
    default:
      return assertNever(type);
  }
}

/**
 * Encodes an object as a tuple. At the end of the tuple, flags that are false and newer fields that are null are
 * omitted, because older releases don't write them and the records must be identical.
 */
function partsCodec(parts: Readonly<Record<string, Part>>): Codec {
  const codecs = Object.entries(parts).map(([name, { type, isLater = false }]) => ({
    name,
    isLater,
    ...codecOf(type),
  }));
  return {
    plain: (value) => {
      if (value === null) return null;
      const values = value as Readonly<Record<string, unknown>>;
      const tuple = codecs.map(({ name, plain }) => plain(values[name] ?? null));
      const isOmitted = (part: Plain | undefined): boolean =>
        part === false || (part === null && codecs[tuple.length - 1]?.isLater === true);
      while (isOmitted(tuple.at(-1))) tuple.pop();
      return tuple;
    },
    read: (field) => {
      const reader = field.tuple('parts');
      const values: Record<string, unknown> = {};
      for (const { name, isLater, read } of codecs) {
        if (reader.remaining === 0) break;
        const value = reader.nullable(read);
        if (value !== null || !isLater) values[name] = value;
      }
      return values;
    },
  };
}

/**
 * Number of fields that are always written. Newer fields are omitted at the end while they aren't set, so that the hash
 * of the state doesn't change. Fields can only be appended, because records of all releases must remain readable.
 */
const ALWAYS_WRITTEN = 24;

const neverNull: ReadonlySet<string> = new Set(['text', 'flag', 'integer']);

const codecs = storedFields.map(({ property, type, unset }) => {
  const { plain, read } = codecOf(type);
  const isOwn = unset !== undefined;
  // For a flag that only Carillon has, `false` isn't the same as no value.
  const write = isOwn && type.kind === 'flag' ? asItIs : plain;
  return { property, isOwn, isNullable: isOwn || !neverNull.has(type.kind), plain: write, read };
});

function plainDefinition(job: JobDefinition): Plain {
  const plain = codecs.map((codec) => codec.plain(job[codec.property]));
  while (plain.length > ALWAYS_WRITTEN && plain.at(-1) === null) plain.pop();
  return plain;
}

/** Compares the stored forms, so the result is the same for a cached job and for a decoded one. */
export const isSameDefinition = (a: JobDefinition, b: JobDefinition): boolean =>
  codecs.every(
    ({ property, plain }) =>
      a[property] === b[property] || JSON.stringify(plain(a[property])) === JSON.stringify(plain(b[property])),
  );

type Unfilled = Record<string, unknown>;

/** Copying a template preserves V8's fast object layout. Adding the fields one by one would lose it. */
const templateOf = (names: readonly string[]): Unfilled => Object.fromEntries(names.map((name) => [name, null]));

const unfilledSettings = templateOf(settingNames);
const unfilledSubmission = templateOf(namedFields.map(({ property }) => property));

function readDefinition(reader: FieldReader, template: Unfilled): JobDefinition {
  const definition = { ...template };
  for (const { property, isOwn, isNullable, read } of codecs) {
    // The record may have been written by an older release that didn't have the field.
    const isMissing = isOwn && reader.remaining === 0;
    definition[property] = isMissing ? null : isNullable ? reader.nullable(read) : read(reader);
  }
  return definition as unknown as JobDefinition;
}

/** Describes a job as its definition, followed by these fields. `join` makes one object of both parts. */
function withDefinition<Others, Job extends JobDefinition & Others>(
  template: Unfilled,
  others: Shape<Others>,
  join: (definition: JobDefinition, others: Others) => Job,
): Shape<Job> {
  return {
    write: (job, here) => [plainDefinition(job), ...(others.write(job, here) as readonly Plain[])],
    read: (plain, here) => {
      const reader = new FieldReader(plain, 'job');
      return join(readDefinition(reader.tuple('definition'), template), others.read(reader.rest(), here));
    },
  };
}

const all = { ...serverSettings, ...progressFields };

/**
 * Fields that the server computes. If clients send values for them, these are merged with the stored ones, as in Dkron.
 */
const { successCount, errorCount, lastSuccess, lastError, status, next, dependentJobs } = all;
const computed = { successCount, errorCount, lastSuccess, lastError, status, next, dependentJobs };

export const submittedJob: Shape<SubmittedJob> = withDefinition(
  unfilledSubmission,
  record({ ...computed, id: text() }),
  (job, others) => Object.assign(job, others),
);

const settingsOfServer = record(serverSettings);
const wholeSettings = fields(
  withDefinition(unfilledSettings, settingsOfServer, (job, others): JobSettings => Object.assign(job, others)),
);

/** The record of a job: its definition, followed by the server's settings. */
export const jobSettings: RecordCodec<JobSettings & EncodedDefinition> = {
  decode: wholeSettings.decode,
  encode: (job) =>
    job.encodedDefinition === undefined
      ? wholeSettings.encode(job)
      : encodeFieldsAfter(job.encodedDefinition, settingsOfServer.write(job, '') as readonly Plain[]),
};

const addedCount = added(amount(), () => 0);

/** A job together with its progress, as backups contain it. */
export const jobWithProgress: Shape<JobRecord> = withDefinition(
  unfilledSettings,
  record({
    ...computed,
    scheduleRevision: all.scheduleRevision,
    effectiveFromMs: all.effectiveFromMs,
    anchorMs: all.anchorMs,
    highWaterMs: all.highWaterMs,
    openRuns: all.openRuns,
    attemptsKept: all.attemptsKept,
    attemptsRunning: all.attemptsRunning,
    notesKept: all.notesKept,
    quarantine: all.quarantine,
    runsWaiting: addedCount,
    attemptsWaiting: addedCount,
    attemptsWaitingForNode: addedCount,
    recordedAhead: added(all.recordedAhead, () => []),
    attemptsWaitingForPool: addedCount,
    parentEnds: all.parentEnds,
    failuresInRow: addedCount,
    movedUntilMs: added(all.movedUntilMs, () => wallMs(0)),
    skipsNext: added(all.skipsNext, () => false),
  }),
  (job, others) => jobRecordOf(job, others, { ...others, ...derivedProgress }),
);

export const { encode: encodeJob, decode: decodeJob } = field(jobWithProgress);

/** Number of definition fields up to and including `expiresAt`. */
const FIELDS_TO_EXPIRY = 18;
const positions = new Map(storedFields.map(({ property }, at) => [property, at]));
const KEPT_BYTES = 256;
const KEPT_PAIRS = 1_024;

/** Decodes only the fields that lists need. This takes a third of the time that decoding the whole record takes. */
export function decodeListedJob(bytes: Uint8Array, progress: Progress): ListedJob {
  const cursor = new PlainCursor(bytes);
  // The record begins with its version, which is skipped, followed by the definition.
  cursor.tuple();
  cursor.skip(1);
  const count = cursor.tuple();
  const name = jobName(cursor.string());
  const displayname = cursor.string();
  const timezone = cursor.string();
  const schedule = cursor.string();
  const owner = cursor.string();
  const hasOwnerEmail = cursor.string() !== '';
  const disabled = cursor.boolean();
  const ownTagPairs = pairsOf(cursor.raw());
  const metadataPairs = pairsOf(cursor.raw());
  cursor.skip(1);
  const parentJob = cursor.string();
  const hasReporter = hasReportingProcessor(cursor);
  cursor.skip(1);
  const executor = cursor.string();
  const { command, executorConfig } = readCommand(cursor);
  const isOutside = runsOutsideNodes({ executor, executorConfig });
  const tagPairs = isOutside ? ownTagPairs + metadataPair(kubernetesTag, 'on') : ownTagPairs;
  const ephemeral = cursor.boolean();
  const startsAt = readNullableInstant(cursor);
  const expiresAt = readNullableInstant(cursor);
  const moveTo = laterFields(cursor, count);
  const notify = moveTo('notify') ? readNotify(cursor) : null;
  const followsParent = moveTo('placement') && cursor.string() === 'parent';
  const clockChange = moveTo('clockChange') ? clockChangeOf(cursor.string()) : null;
  const calendars = moveTo('calendars') ? readCalendars(cursor) : null;
  const followed = followsParent ? (moveTo('after') ? readFollowedParents(cursor) : [parentJob]) : null;
  const pauseAfterFailures = moveTo('pauseAfterFailures') ? cursor.number() : null;
  const isHeartbeat = moveTo('heartbeat');
  if (isHeartbeat) cursor.skip(1);
  const placedBy = isHeartbeat ? [] : followed;
  const latestOnly = moveTo('latestOnly') ? cursor.boolean() : null;
  const hours = moveTo('hours') ? cursor.string() : null;
  const { successCount, errorCount, lastSuccess, lastError, status, next, failuresInRow, anchorMs } = progress;
  const timing = timingText({
    parentJob,
    timezone,
    schedule,
    startsAt,
    expiresAt,
    anchorMs,
    clockChange,
    calendars,
    hours,
    latestOnly,
  });
  // Lists all fields, because object spread makes reading all jobs 10 % slower.
  return {
    name,
    displayname,
    schedule,
    owner,
    disabled,
    ephemeral,
    tagPairs,
    placedBy,
    metadataPairs,
    timing,
    isPaused: isPausedByFailures({ pauseAfterFailures, failuresInRow }),
    isBlocked: progress.blocked !== null,
    failureWays: disabled || hasReporter ? failureWays.direct : failureWaysOf(hasOwnerEmail, notify),
    notDoneUntilMs: progress.notDone?.expiresMs ?? 0,
    command,
    successCount,
    errorCount,
    lastSuccess,
    lastError,
    status,
    next,
  };
}

/**
 * Returns a function that moves the cursor forward to a field after `expiresAt`. If it returns true, the field has a
 * value, which must be read before the next call. `count`: the number of stored fields.
 */
function laterFields(cursor: PlainCursor, count: number): (property: keyof JobDefinition) => boolean {
  let next = FIELDS_TO_EXPIRY;
  return (property) => {
    const position = positions.get(property) ?? count;
    if (position >= count) return false;
    cursor.skip(position - next);
    next = position + 1;
    return !cursor.isNull();
  };
}

/** Reads `after`. A step follows the first of its parents or, with `when: any`, the one that has started it. */
function readFollowedParents(cursor: PlainCursor): readonly string[] {
  const parts = cursor.tuple();
  const [jobs, when] = [readTexts(cursor), cursor.string()];
  cursor.skip(parts - 2);
  return when === 'any' ? jobs : jobs.slice(0, 1);
}

const clockChangeOf = (text: string): ClockChangeRule | null => clockChangeRules.find((rule) => rule === text) ?? null;

const readTexts = (cursor: PlainCursor): string[] => Array.from({ length: cursor.tuple() }, () => cursor.string());

function readNotify(cursor: PlainCursor): Record<'on' | 'to', readonly string[]> {
  const parts = cursor.tuple();
  const notify = { on: readTexts(cursor), to: readTexts(cursor) };
  cursor.skip(parts - 2);
  return notify;
}

function hasReportingProcessor(cursor: PlainCursor): boolean {
  if (cursor.isNull()) return false;
  let isFound = false;
  for (let left = cursor.tuple(); left > 0; left -= 2) {
    if (reportingProcessors.includes(cursor.string())) isFound = true;
    cursor.skip(1);
  }
  return isFound;
}

function readCalendars(cursor: PlainCursor): CalendarRule {
  cursor.tuple();
  return { except: readTexts(cursor), only: readTexts(cursor) };
}

/**
 * Returns the job's command for searching, in lower case and truncated. Only jobs that run programs have one. Also
 * returns the settings that `runsOutsideNodes` needs.
 */
function readCommand(cursor: PlainCursor): { readonly command: string; readonly executorConfig: StringMap | null } {
  let command = '';
  let executorConfig: StringMap | null = null;
  if (cursor.isNull()) return { command, executorConfig };
  for (let left = cursor.tuple(); left > 0; left -= 2) {
    const key = cursor.string();
    if (key === 'command') command = searchedCommand(cursor.string());
    else if (key === 'image' || key === 'template') executorConfig = { image: cursor.string() };
    else cursor.skip(1);
  }
  return { command, executorConfig };
}

/** Whoever could search for a password could find it out letter by letter. Twice the length includes one that is cut. */
export const searchedCommand = (command: string): string =>
  maskPasswords(command.slice(0, 2 * limits.searchedCommandCharacters))
    .slice(0, limits.searchedCommandCharacters)
    .toLowerCase();

/** Caches decoded metadata, because many jobs have the same metadata. */
const knownPairs = new Map<string, string>();

function pairsOf(metadata: string): string {
  const known = knownPairs.get(metadata);
  if (known !== undefined) return known;
  const cursor = new PlainCursor(Buffer.from(metadata, 'latin1'));
  let pairs = '';
  if (!cursor.isNull()) {
    for (let left = cursor.tuple(); left > 0; left -= 2) pairs += metadataPair(cursor.string(), cursor.string());
  }
  if (metadata.length > KEPT_BYTES) return pairs;
  if (knownPairs.size >= KEPT_PAIRS) knownPairs.clear();
  knownPairs.set(metadata, pairs);
  return pairs;
}

const readNullableInstant = (cursor: PlainCursor): Instant | null => (cursor.isNull() ? null : readInstant(cursor));

function readInstant(cursor: PlainCursor): Instant {
  cursor.tuple();
  return [cursor.number(), cursor.number()];
}

/** Reads only the time of the next run from a progress record, in seconds. */
export function nextSecondOf(progress: Uint8Array): number {
  const cursor = new PlainCursor(progress);
  cursor.tuple();
  cursor.skip(1);
  return readInstant(cursor)[0];
}

import { assertNever } from '../../common/assert.ts';
import type { LogIndex } from '../../common/units.ts';
import type { Change } from './changes.ts';

export const limits = {
  /** Maximum number of changes in one serialised event message. */
  changesPerText: 128,
} as const;

/** An integer that exceeds the precision of JSON numbers: a stamp, or a time in nanoseconds. */
export type Digits = string;

/** A state change in the compact form that subscribers receive. */
export type EncodedChange = ReturnType<typeof encode>;

/**
 * State changes as JSON text. The text takes a third of the time and memory of structured objects, and only actors that
 * need the changes parse it.
 */
export interface EncodedChanges {
  /** Index of the log entry that caused the changes. */
  readonly index: LogIndex;
  /** Position of the first of these changes among all changes of the log entry, starting at 1. */
  readonly ordinal: number;
  readonly count: number;
  /** The changes, as a JSON array of `EncodedChange`. */
  readonly text: string;
}

const internalChanges = [
  'agentChanged',
  'allowListSet',
  'bulkChangeBegan',
  'problemChanged',
  'jobEvent',
  'poolFreed',
  'untaggedSet',
  'timezoneSet',
  'rolledBack',
  'duePassed',
  'attemptDetached',
  'workSetAside',
] as const;
type ObservedChange = Exclude<Change, { type: (typeof internalChanges)[number] }>;

const isObserved = (change: Change): change is ObservedChange =>
  change.type === 'workOpened' ? change.isAnnounced !== true : !internalChanges.some((type) => type === change.type);

/**
 * Marks where the changes of one log entry end, in a list that contains the changes of several entries. `end` is the
 * position after the last change of the entry.
 */
export interface EntryEnd {
  readonly index: LogIndex;
  readonly end: number;
}

/**
 * Splits changes into batches and serialises each batch, so that a reader only has to parse the batches it needs.
 * Changes that only the scheduler and the dispatcher use are left out. The changes of each log entry are numbered
 * separately. So a change has the same number on all servers, even if each server applies a different number of entries
 * at a time.
 */
export function encodeChanges(all: readonly Change[], entries: readonly EntryEnd[]): EncodedChanges[] {
  const batches: EncodedChanges[] = [];
  let begin = 0;
  for (const { index, end } of entries) {
    const changes = all.slice(begin, end).filter(isObserved);
    for (let start = 0; start < changes.length; start += limits.changesPerText) {
      const batch = changes.slice(start, start + limits.changesPerText);
      const text = JSON.stringify(batch.map(encode));
      batches.push({ index, ordinal: start + 1, count: batch.length, text });
    }
    begin = end;
  }
  return batches;
}

/** Parses the output of `encodeChanges`. Both functions must be from the same release. */
export const decodeChanges = ({ text }: EncodedChanges): readonly EncodedChange[] =>
  JSON.parse(text) as readonly EncodedChange[];

const digits = (value: bigint): Digits => String(value);

function encode(change: ObservedChange) {
  switch (change.type) {
    case 'jobSet':
      return [change.type, change.schedule.name, change.how, change.quarantine] as const;
    case 'jobDeleted':
      return [change.type, change.name] as const;
    case 'jobRenamed':
      return [change.type, change.name, change.to] as const;
    case 'workOpened': {
      const { job, runStamp, attempt, reason, dueAtMs, waits } = change.work;
      return [change.type, job, digits(runStamp), attempt, reason, dueAtMs, waits?.for ?? null] as const;
    }
    case 'attemptOpened': {
      const { id, job, runStamp, node, attempt, cause, scheduledAtMs } = change.start;
      return [change.type, job, id, digits(runStamp), node, attempt, cause, scheduledAtMs] as const;
    }
    case 'attemptEnded': {
      const { type, job, id, runStamp, node, attempt, outcome, startedAtNs, finishedAtNs, outputBytes } = change;
      return [
        type,
        job,
        id,
        digits(runStamp),
        node,
        attempt,
        outcome,
        digits(startedAtNs),
        digits(finishedAtNs),
        outputBytes,
      ] as const;
    }
    case 'attemptStopping':
      return [change.type, change.job, change.id, digits(change.runStamp), change.reason] as const;
    case 'attemptWaiting':
      return [change.type, change.job, change.id, digits(change.runStamp), change.reason] as const;
    case 'attemptDropped':
      return [change.type, change.job, change.id] as const;
    case 'launchBegan':
      return [
        change.type,
        change.job,
        digits(change.runStamp),
        change.cause,
        change.scheduledAtMs,
        change.planKey ?? null,
      ] as const;
    case 'launchEnded':
      return [
        change.type,
        change.job,
        digits(change.runStamp),
        change.status,
        change.result,
        change.isCorrection === true,
        change.planKey ?? null,
      ] as const;
    case 'launchNoted': {
      // The IDs of runs exceed the precision of JSON numbers.
      const { startedBy: _, ...note } = change.note;
      return [change.type, note.job, note, change.planKey ?? null] as const;
    }
    case 'parentEnded':
      return [change.type, change.job, change.parent, digits(change.runStamp), change.status] as const;
    case 'audited':
      return [change.type, change.record] as const;
    case 'cordonSet':
      return [change.type, change.node, change.value] as const;
    case 'pauseChanged':
      return [change.type, change.how, change.pause] as const;
    default:
      return assertNever(change);
  }
}

/**
 * Identifies an event, written as `<log index>.<ordinal>`. A state change has the same id on all servers. On each
 * server ids only increase, even after a restart.
 */
export interface EventId {
  readonly index: number;
  readonly ordinal: number;
}

export const compareIds = (a: EventId, b: EventId): number =>
  a.index === b.index ? a.ordinal - b.ordinal : a.index - b.index;

export const formatId = ({ index, ordinal }: EventId): string => `${index}.${ordinal}`;

/** Parses an event id. Returns null if the text isn't valid. */
export function parseId(text: string): EventId | null {
  const [, index, ordinal] = /^([0-9]{1,16})\.([0-9]{1,16})$/.exec(text) ?? [];
  const id = { index: Number(index), ordinal: Number(ordinal) };
  return Number.isSafeInteger(id.index) && Number.isSafeInteger(id.ordinal) ? id : null;
}

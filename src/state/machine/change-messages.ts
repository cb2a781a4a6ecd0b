import { assertNever } from '../../common/assert.ts';
import type { ExecutionId, JobName, LogIndex, NodeName, WallMs } from '../../common/units.ts';
import type { AuditRecord } from '../access/records.ts';
import type { JobStatus } from '../jobs/records.ts';
import type { Cordon } from '../nodes/records.ts';
import type { SchedulePause } from '../pauses/records.ts';
import type { Cause, ExecutionState, RunNote, RunResult, StopReason, UnplacedWork } from '../runs/records.ts';
import type { Change, JobChange } from './changes.ts';

export const limits = {
  /** Maximum number of changes in one serialised event message. */
  changesPerText: 128,
} as const;

/** An integer that exceeds the precision of JSON numbers: a stamp, or a time in nanoseconds. */
export type Digits = string;

type RunWait = NonNullable<UnplacedWork['waits']>['for'];

/** A state change in the compact form that subscribers receive. */
export type EncodedChange =
  | readonly ['jobSet', job: JobName, how: JobChange, quarantine: string | null]
  | readonly ['jobDeleted', job: JobName]
  | readonly ['jobRenamed', job: JobName, to: JobName]
  | readonly [
      'workOpened',
      job: JobName,
      runStamp: Digits,
      attempt: number,
      reason: UnplacedWork['reason'],
      dueAtMs: WallMs,
      waitsFor: RunWait | null,
    ]
  | readonly [
      'executionOpened',
      job: JobName,
      id: ExecutionId,
      runStamp: Digits,
      node: NodeName,
      attempt: number,
      cause: Cause,
      scheduledAtMs: WallMs,
    ]
  | readonly [
      'executionEnded',
      job: JobName,
      id: ExecutionId,
      runStamp: Digits,
      node: NodeName,
      attempt: number,
      outcome: Exclude<ExecutionState, 'running'>,
      startedAtNs: Digits,
      finishedAtNs: Digits,
      outputBytes: number,
    ]
  | readonly ['executionStopping', job: JobName, id: ExecutionId, runStamp: Digits, reason: StopReason]
  | readonly ['executionWaiting', job: JobName, id: ExecutionId, runStamp: Digits, reason: string]
  | readonly ['executionDropped', job: JobName, id: ExecutionId]
  | readonly ['launchBegan', job: JobName, runStamp: Digits, cause: Cause, scheduledAtMs: WallMs]
  | readonly [
      'launchEnded',
      job: JobName,
      runStamp: Digits,
      status: JobStatus,
      result: RunResult | null,
      isCorrection: boolean,
    ]
  | readonly ['launchNoted', job: JobName, note: Omit<RunNote, 'startedBy'>]
  | readonly ['parentEnded', job: JobName, parent: JobName, runStamp: Digits, status: JobStatus]
  | readonly ['audited', record: AuditRecord]
  | readonly ['cordonSet', node: NodeName, value: Cordon | null]
  | readonly ['pauseChanged', how: 'began' | 'ended', pause: SchedulePause];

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
  'bulkChangeBegan',
  'problemChanged',
  'poolFreed',
  'untaggedSet',
  'timezoneSet',
  'rolledBack',
] as const;
type ObservedChange = Exclude<Change, { type: (typeof internalChanges)[number] }>;

const isObserved = (change: Change): change is ObservedChange => !internalChanges.some((type) => type === change.type);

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

function encode(change: ObservedChange): EncodedChange {
  switch (change.type) {
    case 'jobSet':
      return [change.type, change.schedule.name, change.how, change.quarantine];
    case 'jobDeleted':
      return [change.type, change.name];
    case 'jobRenamed':
      return [change.type, change.name, change.to];
    case 'workOpened': {
      const { job, runStamp, attempt, reason, dueAtMs, waits } = change.work;
      return [change.type, job, `${runStamp}`, attempt, reason, dueAtMs, waits?.for ?? null];
    }
    case 'executionOpened': {
      const { id, job, runStamp, node, attempt, cause, scheduledAtMs } = change.start;
      return [change.type, job, id, `${runStamp}`, node, attempt, cause, scheduledAtMs];
    }
    case 'executionEnded': {
      const { type, job, id, runStamp, node, attempt, outcome, startedAtNs, finishedAtNs, outputBytes } = change;
      return [type, job, id, `${runStamp}`, node, attempt, outcome, `${startedAtNs}`, `${finishedAtNs}`, outputBytes];
    }
    case 'executionStopping':
      return [change.type, change.job, change.id, `${change.runStamp}`, change.reason];
    case 'executionWaiting':
      return [change.type, change.job, change.id, `${change.runStamp}`, change.reason];
    case 'executionDropped':
      return [change.type, change.job, change.id];
    case 'launchBegan':
      return [change.type, change.job, `${change.runStamp}`, change.cause, change.scheduledAtMs];
    case 'launchEnded':
      return [
        change.type,
        change.job,
        `${change.runStamp}`,
        change.status,
        change.result,
        change.isCorrection === true,
      ];
    case 'launchNoted': {
      // The IDs of runs exceed the precision of JSON numbers.
      const { startedBy: _, ...note } = change.note;
      return [change.type, note.job, note];
    }
    case 'parentEnded':
      return [change.type, change.job, change.parent, `${change.runStamp}`, change.status];
    case 'audited':
      return [change.type, change.record];
    case 'cordonSet':
      return [change.type, change.node, change.value];
    case 'pauseChanged':
      return [change.type, change.how, change.pause];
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

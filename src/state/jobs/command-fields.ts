import type { PlainCursor } from '../../encoding/msgpack.ts';
import { amount, flag, later, listOf, nullable, oneOf, record, type Static, text } from '../../encoding/shapes.ts';
import { job, next, wallMs } from '../machine/command-fields.ts';
import { oldestLevel, release014Level } from '../machine/command-levels.ts';
import { problemRange } from '../problems/records.ts';
import { editEffects } from '../schedules/edit-effects.ts';
import { moveEffects } from '../schedules/records.ts';
import { submittedJob } from './job-codec.ts';
import { hasNewerFeatures } from './newer-features.ts';
import type { EncodedDefinition, SubmittedJob } from './records.ts';

/**
 * Checksum of the job definition that the client has read. If the job has changed since, the command is refused.
 * Undefined if the client didn't request this check, or if some servers are too old for it.
 */
const replaces = later(amount());

/** The permanent ID of a deleted job that is restored. */
const jobId = later(text());

/** The secret in the URL of that job. Deleted jobs only keep it when all servers can read this field. */
const url = later(text());

/** Set if the definition comes from a file of `apply`. */
const isApplied = later(flag);

/** Set if the edit would repeat or drop a run that counts. */
const effects = later(editEffects);

export const setJobFields = record({
  nowMs: wallMs,
  job: submittedJob,
  next,
  replaces,
  jobId,
  url,
  isApplied,
  effects,
});
export type SetJob = Static<typeof setJobFields> & EncodedDefinition;

/** Returns the bytes of the job's definition. The cursor must be at the fields of a `setJob` command. */
export function findEncodedDefinition(cursor: PlainCursor): Uint8Array {
  cursor.tuple();
  cursor.skip(1);
  cursor.tuple();
  return cursor.encoded();
}

export const deleteJobFields = record({
  name: job,
  /** Whether running attempts are stopped, or continue and remain listed. If undefined, they are no longer tracked. */
  running: later(oneOf('kept', 'stopped')),
  /** Set by `apply --prune`. */
  isPruned: later(flag),
  /** Set if an earlier command has begun to delete the job's instances. */
  isContinued: later(flag),
});
export type DeleteJob = Static<typeof deleteJobFields>;

export const deleteAttemptsFields = record({
  name: job,
  /** The instances of this step. Undefined for all. */
  instances: later(listOf(job)),
  /** Set after the first step, which has also deleted the history of the job itself. */
  isContinued: later(flag),
  /** The problems from which this step removes the job's outputs. If it is undefined, the first step does so for all. */
  problems: later(problemRange),
});
export type DeleteAttempts = Static<typeof deleteAttemptsFields>;

export const setDisabledFields = record({ nowMs: wallMs, name: job, disabled: flag, next, replaces });
export type SetDisabled = Static<typeof setDisabledFields>;

const bulkChangeItem = record({
  job,
  next,
  /** For `change` and `revert`: the new definition, and the checksum of the one that it replaces. */
  definition: later(submittedJob),
  replaces,
  /** Why the job can't be changed. */
  problem: later(text()),
  /** Only if the new definition moves the job to another time. */
  move: later(moveEffects),
  effects,
});
export type BulkChangeItem = Static<typeof bulkChangeItem>;

export const continueBulkChangeFields = record({
  id: text(),
  /**
   * The bulk change's `handledTo` when this command was created. If it has changed since, the command is ignored,
   * because its jobs were already handled.
   */
  after: text(),
  /** The last job that this command handles. Null if the command completes the bulk change. */
  handledTo: nullable(text()),
  nowMs: wallMs,
  items: listOf(bulkChangeItem),
});
export type ContinueBulkChange = Static<typeof continueBulkChangeFields>;

/** Returns the command level that servers need to read this job. */
export const jobLevel = (submitted: SubmittedJob): number =>
  hasNewerFeatures(submitted) ? release014Level : oldestLevel;

export const bulkChangeItemLevel = ({ definition }: BulkChangeItem): number =>
  definition === undefined ? oldestLevel : jobLevel(definition);

import type { JobName } from '../../common/units.ts';
import { flag, record, type Static, text } from '../../encoding/shapes.ts';
import { fields, type RecordCodec } from '../machine/table-row.ts';

/* What `apply` knows about a job that it has saved, or found unchanged. It only prunes and enables what is its own. */

export const appliedJob = record({
  /** Whether somebody else has saved the latest definition. */
  isEdited: flag,
  /** Whether the job is disabled because its file says so. */
  disables: flag,
});
export type AppliedJob = Static<typeof appliedJob>;

export const justApplied: AppliedJob = { isEdited: false, disables: false };

export const isJustApplied = ({ isEdited, disables }: AppliedJob): boolean => !isEdited && !disables;

/** How the API shows such a record: whether the file of the job has disabled it. */
export const appliedMarks = ['enabled', 'disabled'] as const;
export type AppliedMark = (typeof appliedMarks)[number];

export const markOf = (disables: boolean): AppliedMark => (disables ? 'disabled' : 'enabled');

const withFlags = fields(appliedJob);

/** The most common record is empty. */
export const appliedJobCodec: RecordCodec<AppliedJob> = {
  encode: (applied) => (isJustApplied(applied) ? new Uint8Array(0) : withFlags.encode(applied)),
  decode: (bytes) => (bytes.length === 0 ? justApplied : withFlags.decode(bytes)),
};

/** A job as it stands in a file. */
export const filedJob = record({ name: text<JobName>(), disabled: flag });
export type FiledJob = Static<typeof filedJob>;

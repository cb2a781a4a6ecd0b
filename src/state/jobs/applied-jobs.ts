import type { JobName } from '../../common/units.ts';
import { flag, record, type Static, text } from '../../encoding/shapes.ts';
import { isUpgradingFrom013 } from '../machine/command-levels.ts';
import type { Ledger } from '../machine/ledger.ts';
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

/** Records who has saved a job. `hasDisabled`: whether this save has disabled it. */
export function noteSave(ledger: Ledger, name: JobName, isApplied: boolean, hasDisabled: boolean): void {
  const table = ledger.overlay.table('appliedJobs');
  const before = table.get(name);
  if (isUpgradingFrom013(ledger)) {
    if (isApplied) table.put(name, justApplied);
    else if (before !== undefined) table.delete(name);
  } else if (isApplied) table.put(name, { isEdited: false, disables: hasDisabled || before?.disables === true });
  else if (before?.isEdited === false) table.put(name, { ...before, isEdited: true });
}

/** Whoever disables the job after this decides when it is enabled again. */
export function noteEnabled({ overlay }: Ledger, name: JobName): void {
  const table = overlay.table('appliedJobs');
  const before = table.get(name);
  if (before?.disables === true) table.put(name, { ...before, disables: false });
}

export function noteFiledJobs(ledger: Ledger, jobs: readonly FiledJob[]): void {
  const table = ledger.overlay.table('appliedJobs');
  for (const { name, disabled } of jobs) {
    const job = ledger.job(name);
    if (job === undefined) continue;
    table.put(name, { isEdited: table.get(name)?.isEdited ?? true, disables: disabled && job.disabled });
  }
}

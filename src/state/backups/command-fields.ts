import type { Stamp } from '../../common/units.ts';
import {
  bytes,
  count,
  flag,
  later,
  listOf,
  long,
  nullable,
  record,
  type Shape,
  type Static,
  tagged,
  text,
} from '../../encoding/shapes.ts';
import { calendarRecord } from '../calendars/records.ts';
import { previousAttempt, previousNote, previousRun } from '../conversion/previous-records.ts';
import { jobLevel } from '../jobs/command-fields.ts';
import { submittedJob } from '../jobs/job-codec.ts';
import { wallMs } from '../machine/command-fields.ts';
import { oldestLevel, release014Level } from '../machine/command-levels.ts';
import type { RecordCodec } from '../machine/table-row.ts';
import { outboundRecord } from '../nodes/records.ts';
import { backedUpWork } from '../runs/not-done/saved-records.ts';
import { secretRecord } from '../secrets/records.ts';
import {
  backedUpAudit,
  backedUpChanges,
  backedUpDelivery,
  backedUpPool,
  backedUpSettings,
  jobAttachments,
  restoreGap,
} from './records.ts';

const stored = <Value>({ encode, decode }: RecordCodec<Value>): Shape<Value> => ({
  write: encode,
  read: (plain, here) => decode(bytes.read(plain, here)),
});

const { urlSecret, days, health, isApplied, applied, ...earlierAttachments } = jobAttachments;

/** A record from a backup. Attempts in a backup are always finished. Codes must never be changed or reused. */
export const importItem = tagged({
  job: [
    1,
    record({
      job: submittedJob,
      effectiveFromMs: wallMs,
      anchorMs: wallMs,
      highWaterMs: wallMs,
      quarantine: nullable(text()),
      ...earlierAttachments,
      /** Undefined if it is 0. */
      failuresInRow: later(count()),
      skipsNext: later(flag),
      urlSecret,
      days,
      health,
      isApplied,
      applied,
    }),
  ],
  execution: [2, record({ record: stored(previousAttempt), output: bytes })],
  /** Only in the backups of release 0.6 and earlier. */
  note: [3, record({ stamp: long<Stamp>(), note: stored(previousNote) })],
  /** Pools, calendars and secrets are restored before the jobs that use them. */
  pool: [4, backedUpPool],
  calendar: [5, calendarRecord],
  /** Cluster settings. They are only restored if they aren't configured in this cluster. */
  settings: [6, backedUpSettings],
  /** Existing secrets are not changed. */
  secret: [7, secretRecord],
  /** A run without its attempts, which come before it. */
  run: [8, record({ run: stored(previousRun) })],
  outbound: [9, record({ record: outboundRecord })],
  work: [10, backedUpWork],
  delivery: [11, backedUpDelivery],
  gap: [12, restoreGap],
  audit: [20, backedUpAudit],
  changes: [21, backedUpChanges],
});
export type ImportItem = Static<typeof importItem>;

export const importFields = record({
  nowMs: wallMs,
  /** The last stamp (unique ID of a run) that was used in the cluster of the backup. */
  lastStamp: long<Stamp>(),
  /** The records in the order of the backup: parents before their children, and jobs before their history. */
  items: listOf(importItem),
  /** Whether the backup contains the lists of work that is not done, so that they aren't derived from its runs. */
  hasLists: later(flag),
  /** Whether the jobs of the backup say if they work, so that this isn't derived from their runs either. */
  hasHealth: later(flag),
  /** Whether the jobs of the backup were saved under the defaults of a release before 0.14. */
  hasEarlierDefaults: later(flag),
});
export type Import = Static<typeof importFields>;

export function importLevel(item: ImportItem): number {
  if (item.type === 'audit' || item.type === 'changes') return release014Level;
  if (item.type === 'settings' && item.allowLists !== undefined) return release014Level;
  if (item.type !== 'job') return oldestLevel;
  return item.applied === undefined ? jobLevel(item.job) : release014Level;
}

/** What all batches of a restore have in common. */
export type ImportSource = Pick<Import, 'lastStamp' | 'hasLists' | 'hasHealth' | 'hasEarlierDefaults'>;

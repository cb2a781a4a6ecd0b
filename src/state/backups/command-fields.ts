import type { Stamp } from '../../common/units.ts';
import {
  bytes,
  count,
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
import { jobLevel, submittedJob } from '../jobs/command-fields.ts';
import { wallMs } from '../machine/command-fields.ts';
import { oldestLevel, release05Level, release06Level, release07Level } from '../machine/command-levels.ts';
import { tables } from '../machine/tables.ts';
import { levelOfDetails } from '../runs/execution-result.ts';
import type { ExecutionRecord, RunNote, StartedBy } from '../runs/records.ts';
import { secretRecord } from '../secrets/records.ts';
import { backedUpSettings, jobAttachments } from './records.ts';

const storedExecution: Shape<ExecutionRecord> = {
  write: (value) => tables.executions.encode(value),
  read: (plain, here) => tables.executions.decode(bytes.read(plain, here)),
};
const storedNote: Shape<RunNote> = {
  write: (value) => tables.notes.encode(value),
  read: (plain, here) => tables.notes.decode(bytes.read(plain, here)),
};

/** A record from a backup. Executions in a backup are always finished. Codes must never be changed or reused. */
export const importItem = tagged({
  job: [
    1,
    record({
      job: submittedJob,
      effectiveFromMs: wallMs,
      anchorMs: wallMs,
      highWaterMs: wallMs,
      quarantine: nullable(text()),
      ...jobAttachments,
      /** Undefined if it is 0. */
      failuresInRow: later(count()),
    }),
  ],
  execution: [2, record({ record: storedExecution, output: bytes })],
  note: [3, record({ stamp: long<Stamp>(), note: storedNote })],
  /** Pools, calendars and secrets are restored before the jobs that use them. */
  pool: [4, record({ name: text(), size: count() })],
  calendar: [5, calendarRecord],
  /** Cluster settings. They are only restored if they aren't configured in this cluster. */
  settings: [6, backedUpSettings],
  /** Existing secrets are not changed. */
  secret: [7, secretRecord],
});
export type ImportItem = Static<typeof importItem>;

export const importFields = record({
  nowMs: wallMs,
  /** The last stamp (unique ID of a run) that was used in the cluster of the backup. */
  lastStamp: long<Stamp>(),
  /** The records in the order of the backup: parents before their children, and jobs before their history. */
  items: listOf(importItem),
});
export type Import = Static<typeof importFields>;

function starterLevel(startedBy: StartedBy | undefined): number {
  if (startedBy === undefined) return oldestLevel;
  return startedBy.how === 'failed_nodes' ? release06Level : release05Level;
}

export function importLevel(item: ImportItem): number {
  switch (item.type) {
    case 'job':
      return (item.plannedRuns ?? item.dueInPauses ?? item.failuresInRow) === undefined
        ? jobLevel(item.job)
        : release07Level;
    case 'execution': {
      const { stoppedBy, nodeCounts, startedBy } = item.record;
      if (stoppedBy !== undefined || nodeCounts !== undefined) return release06Level;
      return Math.max(levelOfDetails(item.record), starterLevel(startedBy));
    }
    case 'note':
      return item.note.runStamp === undefined ? starterLevel(item.note.startedBy) : release06Level;
    case 'settings':
      if ((item.pauses ?? item.cordons ?? item.acknowledgements ?? item.formerNames) !== undefined)
        return release07Level;
      return item.runSummaries === undefined && item.variables === undefined ? oldestLevel : release06Level;
    default:
      return oldestLevel;
  }
}

import { assertNever } from '../../common/assert.ts';
import { type JobName, type LogIndex, type WallMs, wallMs } from '../../common/units.ts';
import { applySetJob, jobSchedule, putAndNotify } from '../jobs/apply-job.ts';
import type { Change } from '../machine/changes.ts';
import { release06Level } from '../machine/command-levels.ts';
import type { CommandResult, ImportRefusal } from '../machine/command-results.ts';
import type { Ledger } from '../machine/ledger.ts';
import { recordPastRun } from '../runs/history/past-results.ts';
import { dropSurplus } from '../runs/history/retention.ts';
import { isManualRunReason } from '../runs/note-reasons.ts';
import { groupRuns } from '../runs/runs.ts';
import { changeTimezone, setUntagged } from '../settings/apply-settings.ts';
import type { Import, ImportItem } from './command-fields.ts';

type Item<Type extends ImportItem['type']> = Extract<ImportItem, { type: Type }>;

/** Restores a part of a backup. Existing history isn't changed, so the same part can be restored twice. */
export function applyImport(ledger: Ledger, command: Import, out: Change[], index: LogIndex): CommandResult {
  ledger.raiseLastStamp(command.lastStamp);
  const refusals: ImportRefusal[] = [];
  const longer = new Set<JobName>();
  for (const item of command.items) {
    switch (item.type) {
      case 'job': {
        const refusal = importJob(ledger, index, command.nowMs, item, out);
        if (refusal !== null) refusals.push(refusal);
        break;
      }
      case 'execution':
        if (importExecution(ledger, item)) {
          longer.add(item.record.job);
          recordPastRun(ledger, groupRuns(ledger.executionsOf(item.record))[0], command.nowMs);
        }
        break;
      case 'note':
        importNote(ledger, item);
        break;
      case 'pool':
        ledger.pools.setSize(item.name, item.size);
        break;
      case 'calendar':
        ledger.calendars.set(item.name, item.days);
        break;
      case 'secret':
        if (ledger.secrets.get(item.name) === undefined)
          ledger.secrets.put({ name: item.name, sealed: item.sealed, changedAtMs: item.changedAtMs });
        break;
      case 'settings':
        if (ledger.untagged === null) setUntagged(ledger, item.untagged, out);
        if (item.timezone !== undefined && ledger.timezone?.isChosen !== true)
          changeTimezone(ledger, index, item.timezone, command.nowMs, out);
        ledger.access.restore(item);
        break;
      default:
        assertNever(item);
    }
  }
  // Makes the scheduler check the retention of these jobs again, since their history has grown.
  for (const name of longer) {
    const job = ledger.job(name);
    if (job === undefined || job.retention === null) continue;
    out.push({ type: 'jobSet', schedule: jobSchedule(job), how: 'updated', quarantine: job.quarantine });
  }
  return { type: 'imported', refusals };
}

/**
 * Restores a job. If it already exists, both are merged as if a client had submitted the job. A new job is only due
 * from now on, because the backup doesn't show what has been launched since. The intervals of `@every` are not shifted
 * (guarantee P8).
 */
function importJob(
  ledger: Ledger,
  index: LogIndex,
  nowMs: WallMs,
  item: Item<'job'>,
  out: Change[],
): ImportRefusal | null {
  const { job, anchorMs, highWaterMs, quarantine } = item;
  const existed = ledger.job(job.name) !== undefined;
  const changes: Change[] = [];
  // Earlier releases don't restore this.
  const { id, firstName } = ledger.hasRules(release06Level) ? item : {};
  const identity = id === undefined ? {} : { jobId: id };
  const result = applySetJob(ledger, { nowMs, job, next: job.next, ...identity }, changes, index);
  if (result.type === 'refused') return { job: job.name, code: result.code, message: result.message };
  const stored = ledger.job(job.name);
  if (existed || stored === undefined) {
    out.push(...changes);
    return null;
  }
  if (firstName !== undefined) ledger.overlay.table('firstNames').put(job.name, firstName);
  const effectiveFromMs = wallMs(Math.max(item.effectiveFromMs, nowMs));
  const restored = { ...stored, next: job.next, effectiveFromMs, anchorMs, highWaterMs, quarantine };
  // `changes` contains the new job without its restored times, so it is discarded, and the restored job is reported.
  putAndNotify(ledger, restored, 'created', out);
  return null;
}

/** Restores an execution. Returns false if it is ignored, for example because its job doesn't exist. */
function importExecution(ledger: Ledger, { record, output }: Item<'execution'>): boolean {
  const job = ledger.job(record.job);
  if (job === undefined || record.outcome === 'running') return false;
  if (ledger.execution(record.job, record.stamp, record.node) !== undefined) return false;
  ledger.restoreExecution({ ...record, outputBytes: output.length }, output);
  const { name, executionsRunning, retention } = job;
  const executionsKept = job.executionsKept + 1;
  const dropped = dropSurplus(ledger, name, { executionsKept, executionsRunning, retention });
  ledger.putJob({ ...job, executionsKept: executionsKept - dropped });
  return true;
}

function importNote(ledger: Ledger, { note, stamp }: Item<'note'>): void {
  const job = ledger.job(note.job);
  if (job === undefined) return;
  ledger.putJob({ ...job, notesKept: ledger.restoreNote(note, stamp, job.notesKept) });
  if (!isManualRunReason(note.reason) && !ledger.outcomes.knownTimes(note.job)(note.toMs)) ledger.outcomes.noted(note);
}

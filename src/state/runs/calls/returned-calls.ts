import { executionId, type WallNs, wallMsOf, wallNs } from '../../../common/units.ts';
import type { Change } from '../../machine/changes.ts';
import type { Ledger } from '../../machine/ledger.ts';
import { openUnplacedWork } from '../attempts/open-attempt.ts';
import { hasHadLastAttempt } from '../planned/plan-events.ts';
import type { ExecutionRecord, UnplacedWork } from '../records.ts';
import { repeatedBy } from '../waiting/drop-work.ts';
import { calledHost } from './called-hosts.ts';
import { hostOf } from './hosts.ts';

/**
 * Lets an attempt wait again whose node hasn't sent the call. It leaves no record, and uses up no retry. Returns false if
 * it must end instead, because somebody has stopped it or deleted its job.
 */
export function waitAgain(ledger: Ledger, record: ExecutionRecord, nowNs: WallNs, out: Change[]): boolean {
  const { job: name, node, runStamp, attempt, scheduledAtMs, cause, repeats } = record;
  const job = ledger.job(name);
  if (job === undefined || record.stop !== null || record.isSurplus === true) return false;
  if (hasHadLastAttempt(ledger.runs, ledger.runs.get(record))) return false;
  ledger.runs.deleteExecution(record);
  const counted = ledger.changeProgress(job, {
    executionsKept: job.executionsKept - 1,
    executionsRunning: job.executionsRunning - 1,
  });
  out.push({ type: 'executionDropped', id: executionId(record.stamp, node), job: name, isReturned: true });
  // It was at the front of its queue, and returns there.
  const sinceMs = wallMsOf(wallNs(record.stamp));
  const work: UnplacedWork = {
    // The node still knows the old stamp, and would take a second start for a repetition of the first one.
    stamp: ledger.allotStamp(nowNs),
    job: name,
    runStamp,
    attempt,
    scheduledAtMs,
    cause,
    reason: reasonOf(ledger, record),
    dueAtMs: wallMsOf(nowNs),
    node,
    waits: { for: 'connection', sinceMs, name: calledHost(ledger.reads, hostOf(job), record) ?? '' },
    ...(repeats && { repeats }),
  };
  openUnplacedWork(ledger, work, counted, out);
  return true;
}

function reasonOf(ledger: Ledger, record: ExecutionRecord): UnplacedWork['reason'] {
  if (record.attempt === 1) return record.cause === 'parent' ? 'child' : 'start';
  return repeatedBy(ledger, record)?.state.result === 'lost' ? 'rerun' : 'retry';
}

import { attemptIdOf, type WallNs, wallMsOf, wallNs } from '../../../common/units.ts';
import type { JobRecord } from '../../jobs/records.ts';
import type { Change } from '../../machine/changes.ts';
import type { Ledger } from '../../machine/ledger.ts';
import { openUnplacedWork } from '../attempts/open-attempt.ts';
import { calledHost } from '../calls/called-hosts.ts';
import { hostOf } from '../calls/hosts.ts';
import { hasHadLastAttempt } from '../planned/plan-events.ts';
import type { AttemptRecord, UnplacedWork, WorkWait } from '../records.ts';
import { repeatedBy } from './drop-work.ts';

/**
 * Lets an attempt wait again that hasn't begun: for a connection if its node has returned the call, and for a node if the
 * leader could never send the start. It leaves no record, and uses up no retry. Returns false if it must end instead,
 * because somebody has stopped it or deleted its job.
 */
export function waitAgain(
  ledger: Ledger,
  record: AttemptRecord,
  awaited: 'connection' | 'node',
  nowNs: WallNs,
  out: Change[],
): boolean {
  const { job: name, node, runStamp, attempt, scheduledAtMs, cause, repeats } = record;
  const job = ledger.job(name);
  if (job === undefined || record.stop !== null || record.isSurplus === true) return false;
  if (hasHadLastAttempt(ledger.runs, ledger.runs.get(record))) return false;
  ledger.runs.deleteAttempt(record);
  const counted = ledger.changeProgress(job, {
    attemptsKept: job.attemptsKept - 1,
    attemptsRunning: job.attemptsRunning - 1,
  });
  out.push({ type: 'attemptDropped', id: attemptIdOf(record.stamp, node), job: name, isReturned: true });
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
    waits: awaited === 'connection' ? connectionWaitOf(ledger, job, record) : null,
    ...(repeats && { repeats }),
  };
  openUnplacedWork(ledger, work, counted, out);
  return true;
}

function connectionWaitOf(ledger: Ledger, job: JobRecord, record: AttemptRecord): WorkWait {
  // The call was at the front of its queue, and returns there.
  const sinceMs = wallMsOf(wallNs(record.stamp));
  return { for: 'connection', sinceMs, name: calledHost(ledger.reads, hostOf(job), record) ?? '' };
}

function reasonOf(ledger: Ledger, record: AttemptRecord): UnplacedWork['reason'] {
  if (record.attempt === 1) return record.cause === 'parent' ? 'child' : 'start';
  return repeatedBy(ledger, record)?.state.result === 'lost' ? 'rerun' : 'retry';
}

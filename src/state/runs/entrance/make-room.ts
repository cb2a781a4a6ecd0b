import type { Stamp, WallNs } from '../../../common/units.ts';
import { wallMsOf } from '../../../common/units.ts';
import { requestStop } from '../../jobs/apply-job.ts';
import type { JobRecord } from '../../jobs/records.ts';
import type { Change } from '../../machine/changes.ts';
import { isUpgradingFrom013 } from '../../machine/command-levels.ts';
import type { Ledger } from '../../machine/ledger.ts';
import { forgetEndedPauses } from '../../pauses/earlier-runs.ts';
import { skipWaitingRuns } from '../../pauses/waiting-runs.ts';
import { findIdleRuns, giveUpPart } from '../absences/absent-parts.ts';
import { isExclusive, isFirstAttempt } from '../launch/launch-rules.ts';
import { forDueTime, isBelated } from '../launch/purposes.ts';
import { wakeReplacedRuns } from '../planned/sleeping-retries.ts';
import { because } from '../reasons/reasons.ts';
import type { Run, RunRef, UnplacedWork } from '../records.ts';
import { withStop } from '../results/run-results.ts';
import { isEarlier } from '../storage/attempt-reads.ts';
import { hasTurns } from '../turns/join-line.ts';
import { dropWork, markRetryCancelled, repeatedBy, waitingWorkOf, withMissed } from '../waiting/drop-work.ts';
import { releaseAfterPause } from './release.ts';
import type { StartRequest } from './requests.ts';
import { alwaysGetsPlace, appliesTo, roomRules, startRules, takesTurns } from './rules.ts';

/** Removes the runs that a new one makes unnecessary. Yields each of them, and the caller must settle it at once. */
export function* makeRoom(ledger: Ledger, job: JobRecord, request: StartRequest, out: Change[]): Generator<RunRef> {
  const { origin, run } = request;
  if (origin.type === 'schedule' && ledger.pauses.all.length > 0) {
    // The job runs now, so it doesn't have to run again because of a pause that has just ended.
    const ended = ledger.pauses.endedFor(job.name, run.scheduledAtMs);
    for (const pause of ended) yield* skipWaitingRuns(ledger, job, pause, run.nowNs, out);
    forgetEndedPauses(ledger, job, run.scheduledAtMs, forDueTime(run.scheduledAtMs), out);
    // These pauses no longer know of the job, so their end wouldn't release its work.
    if (ended.length > 0 && hasTurns(ledger)) releaseAfterPause(ledger, job.name, out);
  }
  if (job.openRuns > 0 && isExclusive(job) && run.awaits === undefined && appliesTo(startRules.forbid, origin.type))
    yield* endIdleRuns(ledger, job, run.nowNs, out);
  const replaces = job.concurrency === 'replace' && appliesTo(roomRules.replace, origin.type) && !takesTurns(job, run);
  if (replaces) wakeReplacedRuns(ledger, job);
  const current = replaces ? ledger.job(job.name) : undefined;
  if (current !== undefined && current.openRuns > 0) yield* replaceOpenRuns(ledger, current, run.nowNs, out);
}

/** If runs must not overlap, an absent node only joins the latest one. */
function* endIdleRuns(ledger: Ledger, job: JobRecord, nowNs: WallNs, out: Change[]): Generator<RunRef> {
  for (const part of findIdleRuns(ledger, job, wallMsOf(nowNs)).flat()) {
    if (!giveUpPart(ledger, job, part)) dropWork(ledger, part, because('no_targets', job.name), nowNs, out);
    yield part;
  }
}

/** Stops all running attempts of a job, and drops its waiting attempts, unless they are held or wait for their turn. */
function* replaceOpenRuns(ledger: Ledger, job: JobRecord, nowNs: WallNs, out: Change[]): Generator<RunRef> {
  const attempts = ledger.runs.openRunsOf(job).flatMap((run) => ledger.runs.attemptsOfRun(run));
  for (const record of attempts.sort((a, b) => (isEarlier(a, b) ? -1 : 1))) {
    if (record.state.result === 'running') requestStop(ledger, record, 'replaced', out);
  }
  const waiting: UnplacedWork[] = [];
  ledger.visitWork(job.name, (work) => waiting.push(work) > 0);
  const isKept = ({ awaits, waits }: UnplacedWork): boolean =>
    awaits !== undefined || (waits?.for === 'queue' && !isUpgradingFrom013(ledger));
  for (const work of waiting.filter((one) => !isKept(one))) {
    const before = repeatedBy(ledger, work);
    if (before !== undefined) markRetryCancelled(ledger, before, 'replaced');
    const leftOut = isFirstAttempt(work.reason) ? [work] : [];
    ledger.runs.change(work, (run) => withMissed(withStop(run, 'replaced'), leftOut));
    dropWork(ledger, work, isFirstAttempt(work.reason) ? because('replaced') : null, nowNs, out);
    yield work;
  }
}

/**
 * If a new delivery or cycle has overfilled the queue, the oldest one gives way, so that the last push is always deployed.
 * Returns its run, which the caller must settle.
 */
export function dropSurplusOfQueue(
  ledger: Ledger,
  { origin, run }: StartRequest,
  latest: Stamp,
  out: Change[],
): RunRef | null {
  if ((origin.type !== 'delivery' && origin.type !== 'parents') || !alwaysGetsPlace(run)) return null;
  const job = ledger.job(run.job);
  if (job?.concurrency !== 'queue' || job.runsWaiting <= (job.queueLimit ?? 1) || takesTurns(job, run)) return null;
  const oldest = waitingWorkOf(ledger, job.name).find(
    (work) => work.waits?.for === 'queue' && work.runStamp !== latest && givesWay(ledger.runs.open(work)),
  );
  if (oldest === undefined) return null;
  dropWork(ledger, oldest, because(origin.type === 'delivery' ? 'later_delivery' : 'later_cycle'), run.nowNs, out);
  return oldest;
}

function givesWay(run: Run | undefined): boolean {
  if (run?.cause !== 'parent') return run?.startedBy?.how === 'webhook';
  return !isBelated(run.purpose);
}

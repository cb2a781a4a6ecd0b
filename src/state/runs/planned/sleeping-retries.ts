import { assert } from '../../../common/assert.ts';
import { stamp } from '../../../common/units.ts';
import type { JobRecord } from '../../jobs/records.ts';
import type { Change } from '../../machine/changes.ts';
import type { Ledger } from '../../machine/ledger.ts';
import { dispatchedWork } from '../attempts/open-attempt.ts';
import { maxProtectedSleepers } from '../history/retention.ts';
import { isFirstAttempt } from '../launch/launch-rules.ts';
import type { Run, RunRef, UnplacedWork } from '../records.ts';
import { findSleeper, planOfRun } from './find-plan.ts';
import { countSleepers } from './plan-counts.ts';
import { sleepingAttempts } from './plan-lists.ts';
import { withTries } from './plan-tries.ts';
import { asOwnRecord, type Plan, type PlannedRecord, sleepingAttemptOf } from './planned-record.ts';

/*
 * The retry of a planned run sleeps in the run's own record, so that a million of them cost the dispatcher nothing. The run
 * isn't open then. Its failed attempts stay in the history of its job, until retention deletes them.
 */

/** Returns the planned run of this work, if it does nothing else than wait for it. */
export function planOnlyAwaiting(ledger: Ledger, work: UnplacedWork): Plan | undefined {
  const run = ledger.runs.open(work);
  return run?.pending === 1 && run.succeeded + run.failed === 0 ? planOfRun(ledger.runs.reads, run) : undefined;
}

/** Gives an open run its own record again. */
export function setAside(ledger: Ledger, plan: Plan, work: UnplacedWork, out: Change[]): void {
  const { run } = plan;
  const { runs } = ledger;
  const job = ledger.job(run.job);
  if (job === undefined) return;
  const own = isFirstAttempt(work.reason) ? beforeEntrance(run) : asSleeper(withTries(ledger, run), work);
  const { retry } = own.plan;
  // A user may have deleted the failed attempts while the retry was waiting.
  const hasAttempts = run.attempts.length > 0 || run.more !== undefined;
  if (retry === undefined || !hasAttempts) runs.takeOpen(run);
  else runs.change(run, (stored) => ({ ...stored, plan: { ...run.plan, retry, startsAtMs: work.dueAtMs } }));
  const oldest = job.openRuns > 1 ? runs.firstOpenRun(job.name, job.oldestOpenRun) : undefined;
  ledger.changeProgress(job, { openRuns: job.openRuns - 1, oldestOpenRun: oldest?.runStamp ?? stamp(0n) });
  ledger.deleteWork(work);
  runs.plans.change(plan, retry === undefined ? 'plan' : 'retry', own);
  out.push({ type: 'workSetAside', stamp: work.stamp });
}

const beforeEntrance = ({ purpose: _, ...run }: PlannedRecord): PlannedRecord => ({
  ...run,
  runStamp: stamp(0n),
  pending: 0,
});

function asSleeper(run: PlannedRecord, work: UnplacedWork): PlannedRecord {
  const { stamp, attempt, node, repeats, dueAtMs } = work;
  const retry = {
    stamp,
    attempt,
    reason: work.reason === 'rerun' ? work.reason : 'retry',
    node,
    ...(repeats && { repeats }),
  } as const;
  return asOwnRecord({ ...run, plan: { ...run.plan, startsAtMs: dueAtMs, retry } });
}

/** Returns a sleeping run to the open runs of its job, with its waiting attempt. */
export function reopenSleeper(ledger: Ledger, own: Plan, out: Change[]): UnplacedWork {
  const work = sleepingAttemptOf(own.run);
  const job = ledger.job(own.run.job);
  assert(work !== undefined && job !== undefined, 'only a sleeping run of an existing job can be woken');
  const { retry: _retry, isApart: _isApart, state: _state, ...plan } = own.run.plan;
  const { runStamp } = work;
  const { attempts = [], more } = ledger.runs.get(own.run) ?? {};
  const run = { ...own.run, plan, attempts, ...(more && { more }) };
  ledger.runs.put(run);
  ledger.runs.plans.change(own, 'retry', run, 'job');
  const isOldest = job.openRuns === 0 || runStamp < job.oldestOpenRun;
  const counted = ledger.changeProgress(job, {
    openRuns: job.openRuns + 1,
    ...(isOldest && { oldestOpenRun: runStamp }),
  });
  ledger.putWork(work);
  out.push({ type: 'workOpened', ...dispatchedWork(work, counted, run, ledger.timezone), isAnnounced: true });
  return work;
}

/** Returns an open run of any kind. A planned run that sleeps as its own record is opened first. */
export function wakeRun(ledger: Ledger, ref: RunRef, out: Change[] = []): Run | undefined {
  const sleeper = findSleeper(ledger.runs.reads, ref.runStamp);
  if (sleeper?.run.job === ref.job) reopenSleeper(ledger, sleeper, out);
  return ledger.runs.open(ref);
}

/** Opens the sleeping runs of a job that a newer run replaces. A backlog is left alone, because one command can't end it. */
export function wakeReplacedRuns(ledger: Ledger, job: JobRecord): void {
  const { reads } = ledger.runs;
  if (countSleepers(reads, job.name) > maxProtectedSleepers(job)) return;
  for (const retry of [...sleepingAttempts(reads, job.name)]) wakeRun(ledger, retry);
}

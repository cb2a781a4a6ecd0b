import { type JobName, type WallMs, type WallNs, wallMsOf } from '../../../common/units.ts';
import type { Change } from '../../machine/changes.ts';
import { type CommandResult, DONE, refused } from '../../machine/command-results.ts';
import { timeKey } from '../../machine/keys.ts';
import type { Ledger } from '../../machine/ledger.ts';
import type { TableReader } from '../../machine/overlay.ts';
import { dispatchedWork } from '../attempts/open-attempt.ts';
import { isFirstAttempt } from '../launch/launch-rules.ts';
import { planKeyOf } from '../launch/purposes.ts';
import { keyOfRun, type UnplacedWork } from '../records.ts';
import { planOfKey, readOwn } from './find-plan.ts';
import { addToSweep } from './plan-holds.ts';
import { parseListKey, planLists } from './plan-keys.ts';
import type { Plan } from './planned-record.ts';
import type { PlanSweep } from './records.ts';

/* After an outage, the retries of planned runs may sleep for hours. A person can make them due at once. */

/** Without `key`, all of the job. */
export function applyHurryRetries(
  ledger: Ledger,
  { job: name, key, nowNs }: { readonly job: JobName; readonly key?: string | undefined; readonly nowNs: WallNs },
  out: Change[],
): CommandResult {
  const job = ledger.job(name);
  if (job === undefined) return refused('job_not_found', `there is no job ${name}`);
  const { reads } = ledger.runs;
  const atMs = wallMsOf(nowNs);
  for (const retry of openRetriesOf(reads, ledger.workOf(name), key).filter(({ dueAtMs }) => dueAtMs > atMs)) {
    const work = { ...retry, dueAtMs: atMs };
    ledger.putWork(work);
    const dispatched = dispatchedWork(work, job, ledger.runs.open(work), ledger.timezone);
    if (work.isHeld !== true) out.push({ type: 'workOpened', ...dispatched, isAnnounced: true });
  }
  const after = planLists.asleepOf(ledger.idOf(name)) + timeKey(atMs + 1);
  if (key === undefined) addToSweep(ledger, name, { wakes: { after, atMs, stamp: ledger.allotStamp(nowNs) } });
  else hurrySleeper(ledger, planOfKey(reads, name, key), atMs);
  return DONE;
}

/** Returns the retries of planned runs that stay open while they sleep: those of repetitions, and of runs on several nodes. */
export function openRetriesOf(
  reads: Pick<TableReader, 'get'>,
  work: readonly UnplacedWork[],
  key?: string,
): readonly UnplacedWork[] {
  return work.filter(({ job, runStamp, reason, waits }) => {
    const run = isFirstAttempt(reason) || waits !== null ? undefined : reads.get('runs', keyOfRun(job, runStamp));
    const own = run && planKeyOf(run);
    return own !== undefined && (key === undefined || own === key);
  });
}

function hurrySleeper(ledger: Ledger, sleeper: Plan | undefined, atMs: WallMs): void {
  if (sleeper?.home !== 'own' || sleeper.state !== 'retrying' || sleeper.run.plan.startsAtMs <= atMs) return;
  const { run } = sleeper;
  ledger.runs.plans.change(sleeper, 'retry', { ...run, plan: { ...run.plan, startsAtMs: atMs } });
  ledger.runs.change(run, (failed) => ({ ...failed, plan: { ...(failed.plan ?? run.plan), startsAtMs: atMs } }));
}

/** Does a step of the sweep. A retry that has failed again since the request keeps its pause, or it would use up all others. */
export function hurryNextSleepers(
  ledger: Ledger,
  jobId: string,
  { after, atMs, stamp }: NonNullable<PlanSweep['wakes']>,
  most: number,
) {
  const { reads } = ledger.runs;
  const keys: string[] = [];
  reads.scan('planIndex', planLists.asleepOf(jobId), (key) => keys.push(key) < most, `${after}\0`);
  for (const key of keys) {
    const sleeper = readOwn(reads, parseListKey(key));
    if ((sleeper?.run.plan.retry?.stamp ?? stamp) < stamp) hurrySleeper(ledger, sleeper, atMs);
  }
  return { after: keys.at(-1) ?? after, examined: keys.length };
}

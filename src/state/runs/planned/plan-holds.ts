import type { JobName, WallMs } from '../../../common/units.ts';
import { type NodeName, wallMsOf } from '../../../common/units.ts';
import { type SelectableJob, selectsJob } from '../../jobs/job-selector.ts';
import type { JobRecord } from '../../jobs/records.ts';
import type { Ledger } from '../../machine/ledger.ts';
import type { TableReader } from '../../machine/overlay.ts';
import { dropsPlanned, type SchedulePause } from '../../pauses/records.ts';
import { isFirstAttempt } from '../launch/launch-rules.ts';
import { isEarlierWork, planKeyOf } from '../launch/purposes.ts';
import { type Lists, shortLists } from '../not-done/not-done-reads.ts';
import { beforeTime } from '../not-done/undone-plans.ts';
import { because, type Reason } from '../reasons/reasons.ts';
import type { Run, UnplacedWork, WorkRef } from '../records.ts';
import { countUpcoming, hasDuePlans } from './plan-lists.ts';
import { isPlanned, type PlannedRecord, type PlanRef } from './planned-record.ts';
import type { GivenUpRuns, PlanSweep } from './records.ts';

/*
 * What keeps the planned runs of a job from starting: a pause that holds them, or a sweep. A sweep lets an action on a
 * million runs take effect at once, because none of them starts until `sweep-plans.ts` has gone through them.
 */

type Reads = Pick<TableReader, 'get'>;

/** A pause holds until its end is applied, because that may give up the runs. */
export const holdsPlansOf = (pause: SchedulePause, job: SelectableJob): boolean =>
  pause.holdsPlanned === true && !pause.isEnded && selectsJob(pause.selector, job);

export const isSweepPending = (reads: Reads, job: JobName): boolean =>
  reads.get('planSweeps', reads.get('jobIds', job) ?? '')?.action === 'release';

/** Returns when the planned runs of a job were last released. 0 if they were never held, and infinity while they are. */
export function heldUntilMs(reads: Reads, { jobId }: Pick<PlanRef, 'jobId'>): number {
  const hold = reads.get('planHolds', jobId);
  return hold === undefined ? 0 : (hold.releasedMs ?? Number.POSITIVE_INFINITY);
}

/** Runs that were held all start afterwards, whatever `latest_only` says. */
export const wasHeld = (reads: Reads, run: Run): boolean =>
  isPlanned(run) && run.scheduledAtMs <= heldUntilMs(reads, run.plan);

/** Called before a planned run starts. Returns whether it must wait, and then remembers to release the job. */
export function holdPlans(ledger: Ledger, job: JobRecord): boolean {
  const { reads } = ledger.runs;
  if (!ledger.pauses.all.some((pause) => holdsPlansOf(pause, job)) && !isSweepPending(reads, job.name)) return false;
  const jobId = ledger.idOf(job.name);
  if (reads.get('planHolds', jobId)?.releasedMs !== null)
    ledger.overlay.table('planHolds').put(jobId, { job: job.name, releasedMs: null });
  return true;
}

/** Whether a hold applies to a waiting attempt. A run that has started goes on to its other nodes. */
export function canHoldAttempt(ledger: Ledger, run: Run | undefined, work: UnplacedWork): boolean {
  if (run === undefined) return false;
  const isRepetition = planKeyOf(run) !== undefined;
  return (
    (isPlanned(run) || isRepetition) && (!isFirstAttempt(work.reason) || ledger.runs.attemptsOfRun(run).length === 0)
  );
}

/** The same as `holdPlans` for an attempt of an open run. It gives up its place, and the dispatcher forgets it. */
export function holdPlannedAttempt(ledger: Ledger, job: JobRecord, work: UnplacedWork): boolean {
  if (work.cause !== 'manual' || !canHoldAttempt(ledger, ledger.runs.open(work), work) || !holdPlans(ledger, job))
    return false;
  ledger.putWork({ ...work, waits: null, isHeld: true });
  return true;
}

/** Begins a sweep that ends some runs as not done, and then lets the others start. */
export function releasePlans(ledger: Ledger, job: JobName, given?: GivenUpRuns): void {
  const jobId = ledger.idOf(job);
  const known = ledger.runs.reads.get('planSweeps', jobId);
  const earlier = known?.givesUp;
  const givesUp =
    given === undefined
      ? earlier
      : {
          reason: given.reason,
          dueUntilMs: Math.max(given.dueUntilMs, earlier?.dueUntilMs ?? 0),
          retriesUntilMs: Math.max(given.retriesUntilMs, earlier?.retriesUntilMs ?? 0),
        };
  ledger.overlay
    .table('planSweeps')
    .put(jobId, { ...known, job, action: 'release', steps: 0, ...(givesUp && { givesUp }) });
  ledger.runs.plans.isSweeping = true;
}

/** Begins a sweep that holds no runs back, or gives the job's current sweep more to do. */
export function addToSweep(ledger: Ledger, job: JobName, task: Partial<PlanSweep>): void {
  const sweeps = ledger.overlay.table('planSweeps');
  const jobId = ledger.idOf(job);
  sweeps.put(jobId, { job, action: 'unlist', steps: 0, ...sweeps.get(jobId), ...task });
  ledger.runs.plans.isSweeping = true;
}

/** Ends the runs of a job that aren't open, and are due or sleep before a retry. Those for later stay. */
export function stopDuePlans(ledger: Ledger, job: JobName, nowMs: WallMs): void {
  if (!hasDuePlans(ledger.runs.reads, job, nowMs)) return;
  const reason = because('run_stopped', ledger.requester);
  releasePlans(ledger, job, { reason, dueUntilMs: nowMs, retriesUntilMs: Number.MAX_SAFE_INTEGER });
}

/** Called when a pause has ended. */
export function releasePlansOfPause(ledger: Ledger, pause: SchedulePause): void {
  if (pause.holdsPlanned !== true) return;
  const { reads } = ledger.runs;
  const { untilMs } = pause;
  const names = new Set<JobName>();
  reads.scan('planHolds', '', (_, { job, releasedMs }) => {
    if (releasedMs === null) names.add(job);
    return true;
  });
  // If no server was running, the runs of the pause haven't been held yet.
  for (const [first] of countUpcoming(reads, null)) if (first.scheduledAtMs < untilMs) names.add(first.job);
  const skipped = { reason: because('paused', pause.reason), dueUntilMs: untilMs - 1, retriesUntilMs: untilMs - 1 };
  for (const job of [...names].flatMap((name) => ledger.job(name) ?? [])) {
    if (!selectsJob(pause.selector, job) || ledger.pauses.all.some((other) => holdsPlansOf(other, job))) continue;
    releasePlans(ledger, job.name, dropsPlanned(pause) ? skipped : undefined);
  }
}

/** Called when a job was edited or renamed, after which its pause may no longer select it. */
export function reviewPlanHold(ledger: Ledger, name: JobName): void {
  const job = ledger.job(name);
  const isHeld = ledger.runs.reads.get('planHolds', ledger.idOf(name))?.releasedMs === null;
  if (job !== undefined && isHeld && !holdPlans(ledger, job)) releasePlans(ledger, name);
}

/** Called for a run whose job is missing. It may have outlived the erasure, or stem from a release that erased nothing. */
export function checkDeletion(ledger: Ledger, { job, plan }: PlannedRecord): void {
  ledger.changes.mayBeFinal(job, plan.jobId);
}

/** If many planned runs are not done, begins a sweep that removes those before some work. Returns the lists that it leaves to the caller. */
export function unlistPlansInSteps(
  ledger: Ledger,
  job: JobName,
  work: WorkRef,
  reason: Reason | null,
  doneOn: () => readonly NodeName[] | null = () => null,
): Lists {
  const lists = shortLists(ledger.runs.reads, job);
  if (lists === 'all') return lists;
  const known = ledger.runs.reads.get('planSweeps', ledger.idOf(job));
  const { forMs, id } =
    known?.unlists !== undefined && isEarlierWork(work, known.unlists.before) ? known.unlists.before : work;
  const sinceMs = Math.max(ledger.nowMs, wallMsOf(ledger.lastStampNs));
  const unlists = { after: beforeTime(0), before: { forMs, id }, sinceMs, reason, doneOn: doneOn() };
  addToSweep(ledger, job, { unlists });
  return lists;
}

/** The same for a node that was removed, which these runs must no longer name. */
export function forgetNodeInSteps(ledger: Ledger, job: JobName, node: NodeName): Lists {
  const lists = shortLists(ledger.runs.reads, job);
  if (lists === 'all') return lists;
  const known = ledger.runs.reads.get('planSweeps', ledger.idOf(job));
  const nodes = [...(known?.forgets?.nodes ?? []), node];
  const sinceMs = Math.max(ledger.nowMs, wallMsOf(ledger.lastStampNs));
  const forgets = { nodes, after: beforeTime(0), sinceMs };
  addToSweep(ledger, job, { forgets });
  return lists;
}

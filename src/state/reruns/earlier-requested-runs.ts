import { instantOfMs, type JobName, type WallNs, wallMsOf } from '../../common/units.ts';
import { formatInstant } from '../../encoding/json-time.ts';
import type { JobRecord } from '../jobs/records.ts';
import type { Change } from '../machine/changes.ts';
import { release05Level, release06Level } from '../machine/command-levels.ts';
import type { Ledger } from '../machine/ledger.ts';
import { openUnplacedRun } from '../runs/begin-launch.ts';
import { isExclusive, isFirstAttempt, recordSkippedRun } from '../runs/launch-rules.ts';
import { manualRunWords } from '../runs/note-reasons.ts';
import { jobDeletedReason, plannedPrefix, plannedRunKey, storeFailedPlan } from '../runs/planned-runs.ts';
import type { OpenRun, PlannedRun, RunInput, RunRef, UnplacedWork } from '../runs/records.ts';
import type { StartBackfill } from './command-fields.ts';
import { rerunLimits } from './limits.ts';
import type { Backfill, PlannedStep } from './records.ts';

/*
 * Releases before 0.6 store backfills, and planned runs that could not start, in separate tables, and they don't store
 * the progress of the runs after a pause. While a cluster has servers of these releases, all servers must apply such runs
 * in the same way, as the functions in this file do. When the cluster adopts the rules of this release,
 * `convertRequestedRuns` turns the records into reruns. When `oldestLevel` is `release06Level`, only that function is
 * still needed.
 */

const tableOf = ({ overlay }: Ledger) => overlay.table('backfills');

/** Stores the backfill, or deletes it if all its runs have finished. */
function put(ledger: Ledger, backfill: Backfill): void {
  if (backfill.left.length + backfill.open.length > 0) tableOf(ledger).put(backfill.job, backfill);
  else tableOf(ledger).delete(backfill.job);
}

const withoutRest = ({ ownParams: _, ...backfill }: Backfill): Backfill => ({
  ...backfill,
  total: backfill.total - backfill.left.length,
  left: [],
});

export const earlierBackfillOf = (ledger: Ledger, job: JobName): Backfill | undefined =>
  ledger.hasRules(release06Level) ? undefined : tableOf(ledger).get(job);

/** `input`: the input that all runs have in common, with default parameters. */
export function beginEarlierBackfill(
  ledger: Ledger,
  { name, nowNs, dueTimes, atOnce, ownParams }: StartBackfill,
  input: RunInput,
  out: Change[],
): void {
  const who = ledger.hasRules(release05Level) ? ledger.requester : '';
  const own = ownParams === undefined ? {} : { ownParams };
  put(ledger, { job: name, total: dueTimes.length, left: dueTimes, open: [], input, ...own, who });
  for (let opened = 0; opened < atOnce; opened += 1) openNextEarlierRun(ledger, name, nowNs, out);
}

/** Cancels the rest of a backfill. Returns false if there is none. */
export function stopEarlierBackfill(ledger: Ledger, job: JobName): boolean {
  const backfill = earlierBackfillOf(ledger, job);
  if (backfill === undefined || backfill.left.length === 0) return false;
  put(ledger, withoutRest(backfill));
  return true;
}

/** Called when a run has ended. Starts the next run of the job's backfill. */
export function continueEarlierBackfill(
  ledger: Ledger,
  job: JobRecord,
  run: OpenRun,
  nowNs: WallNs,
  out: Change[],
): void {
  if (ledger.hasRules(release06Level)) return;
  const isOfBackfill = run.cause === 'manual' && endEarlierRun(ledger, run, nowNs, out);
  if (isOfBackfill || isExclusive(job)) openNextEarlierRun(ledger, job.name, nowNs, out);
}

/**
 * Returns whether the run belongs to a backfill, and has taken place. If it could not take place, the rest of the
 * backfill is cancelled.
 */
function endEarlierRun(
  ledger: Ledger,
  { job, runStamp, succeeded, failed }: OpenRun,
  nowNs: WallNs,
  out: Change[],
): boolean {
  const backfill = earlierBackfillOf(ledger, job);
  if (backfill === undefined || !backfill.open.includes(runStamp)) return false;
  const ended = { ...backfill, open: backfill.open.filter((other) => other !== runStamp) };
  const hasRun = succeeded + failed > 0;
  put(ledger, hasRun ? ended : withoutRest(ended));
  if (!hasRun && ended.left.length > 0)
    recordSkippedRun(ledger, job, wallMsOf(nowNs), restLeftOut(ended.left.length), out, 'manual');
  return hasRun;
}

/** Why the remaining runs of a backfill are cancelled. */
export const restLeftOut = (count: number): string =>
  `${manualRunWords}: ${count} more past due times were left out, since one could not run`;

/** Starts the next run, unless the backfill has to wait for another run of its job. */
export function openNextEarlierRun(ledger: Ledger, name: JobName, nowNs: WallNs, out: Change[]): void {
  const backfill = earlierBackfillOf(ledger, name);
  const job = ledger.job(name);
  const [scheduledAtMs, ...left] = backfill?.left ?? [];
  if (backfill === undefined || job === undefined || scheduledAtMs === undefined) return;
  if (isExclusive(job) && (job.openRuns > 0 || ledger.pauses.endedFor(name, wallMsOf(nowNs)).length > 0)) return;
  const { ownParams, ...others } = backfill;
  const [own = {}, ...ownLeft] = ownParams ?? [];
  const input = { ...backfill.input, params: { ...backfill.input.params, ...own } };
  const startedBy = { how: 'backfill', who: backfill.who } as const;
  const times = { scheduledAtMs, stampAtNs: nowNs, nowNs };
  const runStamp = openUnplacedRun(ledger, { job: name, cause: 'manual', ...times, input, startedBy }, null, out);
  const next = { ...others, left, ...(ownParams === undefined ? {} : { ownParams: ownLeft }) };
  if (runStamp !== null) put(ledger, { ...next, open: [...backfill.open, runStamp] });
}

export const isOfEarlierBackfill = (ledger: Ledger, { job, runStamp }: RunRef): boolean =>
  earlierBackfillOf(ledger, job)?.open.includes(runStamp) === true;

/** Returns a planned run that is due, as `startRequestedRun` needs it. */
export const requestOfEarlierPlan = ({ atMs, id, by, job, input }: PlannedRun) => ({
  job,
  scheduledAtMs: atMs,
  input: input ?? undefined,
  plan: { atMs, id, by },
  startedBy: { how: 'plan', who: by } as const,
  waitsForOthers: false,
});

/** Called when a planned run can't start. */
export function earlierPlanFailed(
  ledger: Ledger,
  run: PlannedRun,
  failure: string,
  nowNs: WallNs,
  out: Change[],
): void {
  storeEarlierFailedPlan(ledger, { ...run, failure });
  const reason = `${manualRunWords}, planned for ${formatInstant(instantOfMs(run.atMs))}: ${failure}`;
  recordSkippedRun(ledger, run.job, wallMsOf(nowNs), reason, out, 'manual');
}

/** Earlier releases don't store to which of several jobs with the same name a planned run belongs. */
export function withJobId(ledger: Ledger, run: PlannedRun): PlannedRun {
  const jobId = ledger.hasRules(release06Level) ? ledger.overlay.table('jobIds').get(run.job) : undefined;
  return jobId === undefined ? run : { ...run, jobId };
}

const failedPrefix = 'failed\0';

/** Stores a planned run that could not start, and deletes the oldest ones if there are too many. */
function storeEarlierFailedPlan({ overlay }: Ledger, run: PlannedRun): void {
  const runs = overlay.table('plannedRuns');
  const failed: string[] = [];
  runs.visit(failedPrefix, (key) => failed.push(key) > 0);
  for (const key of failed.slice(0, Math.max(0, failed.length + 1 - rerunLimits.finishedPlannedRuns))) runs.delete(key);
  runs.put(plannedRunKey(run, failedPrefix), run);
}

/**
 * Called before a waiting attempt is dropped. If it belongs to a planned run that has not started on any node, the run
 * is listed with the reason.
 */
export function listIfPlanned(ledger: Ledger, { job, runStamp, reason }: UnplacedWork, failure: string): void {
  const run = ledger.openRun(job, runStamp);
  if (run?.plan === undefined || !isFirstAttempt(reason) || ledger.hasRules(release06Level)) return;
  const hasStarted = run.pending > 1 || run.succeeded + run.failed > 0;
  if (!hasStarted) storeEarlierFailedPlan(ledger, { ...run.plan, job, input: run.input ?? null, failure });
}

/** Called when a job can't run after a pause. */
export function earlierRunAfterPauseFailed(
  ledger: Ledger,
  { job, scheduledAtMs }: PlannedStep,
  reason: string,
  nowNs: WallNs,
  out: Change[],
): void {
  const isQueueFull = reason.startsWith('as many launches wait');
  recordSkippedRun(ledger, job, isQueueFull ? scheduledAtMs : wallMsOf(nowNs), reason, out, 'manual');
}

/** Called when the cluster adopts the rules of release 0.6. */
export function convertRequestedRuns(ledger: Ledger): void {
  if (!ledger.hasRules(release06Level)) return;
  const plans = ledger.overlay.table('plannedRuns');
  plans.visit(failedPrefix, (key, run) => {
    plans.delete(key);
    storeFailedPlan(ledger.reruns, run, ledger.lastStampNs);
    return true;
  });
  plans.visit(plannedPrefix, (key, run) => {
    if (ledger.job(run.job) !== undefined) {
      plans.put(key, withJobId(ledger, run));
      return true;
    }
    plans.delete(key);
    storeFailedPlan(ledger.reruns, { ...run, failure: jobDeletedReason }, ledger.lastStampNs);
    return true;
  });
  const backfills: Backfill[] = [];
  tableOf(ledger).visit('', (_, backfill) => backfills.push(backfill) > 0);
  for (const backfill of backfills) convertBackfill(ledger, backfill);
}

function convertBackfill(ledger: Ledger, { job, total, left, open, input, ownParams = [], who }: Backfill): void {
  const nowNs = ledger.lastStampNs;
  const launches = open.flatMap((runStamp) => ledger.openRun(job, runStamp) ?? []);
  const waiting = left.map((atMs, at) => ({ atMs, own: ownParams[at] }));
  const steps = [...launches.map(({ scheduledAtMs: atMs }) => ({ atMs, own: undefined })), ...waiting].map(
    ({ atMs, own }): PlannedStep => ({
      job,
      scheduledAtMs: atMs,
      cause: null,
      after: [],
      ...(own === undefined ? {} : { input: { params: own } }),
    }),
  );
  const first = total - steps.length;
  const given = { kind: 'backfill', who, atOnce: Math.max(1, launches.length), input } as const;
  const begun = launches.map(({ runStamp }) => runStamp);
  const backfill = ledger.reruns.begin({ ...given, total, succeeded: first }, steps, nowNs, begun);
  for (const [at, launch] of launches.entries())
    ledger.putOpenRun({ ...launch, rerun: { rerun: backfill.id, step: first + at } });
  tableOf(ledger).delete(job);
}

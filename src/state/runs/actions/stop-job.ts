import { type JobName, type Stamp, type WallMs, type WallNs, wallMsOf } from '../../../common/units.ts';
import { flag, later, listOf, long, oneOf, record, type Static, text } from '../../../encoding/shapes.ts';
import { giveUpDeliveries } from '../../inbound/release-deliveries.ts';
import type { Change } from '../../machine/changes.ts';
import { type CommandResult, DONE } from '../../machine/command-results.ts';
import type { Ledger } from '../../machine/ledger.ts';
import { skipRunAfterPause } from '../../pauses/apply-pause.ts';
import type { PausedJob } from '../../pauses/records.ts';
import { cancelRunAfterPause } from '../../pauses/run-after-pause.ts';
import { stopStepsOf } from '../../reruns/apply-rerun.ts';
import { forDueTime, withoutRepair } from '../launch/purposes.ts';
import { stopDuePlans } from '../planned/plan-holds.ts';
import { wakeRun } from '../planned/sleeping-retries.ts';
import { owed } from '../reasons/reason-rows.ts';
import { because } from '../reasons/reasons.ts';
import type { UnplacedWork } from '../records.ts';
import { concludeAbsence, isNeededAfterStop } from '../results/conclude-run.ts';
import { stopRun } from './apply-stop.ts';

const stopItem = record({
  job: text<JobName>(),
  /**
   * `given`: only the runs in `runStamps`. `runs`: also all others that are open, and the planned runs that are due or sleep.
   * `due`: also the work that waits without a run.
   */
  scope: oneOf('given', 'runs', 'due'),
  runStamps: listOf(long<Stamp>()),
});
export type StopItem = Static<typeof stopItem>;

export const stopJobFields = record({
  nowNs: long<WallNs>(),
  name: text<JobName>(),
  /** The job, or some of its instances. */
  items: listOf(stopItem),
  /** Set if an earlier command of the same request has stopped other instances. */
  isContinued: later(flag),
});

/** Stops runs with one command, so that the end of one of them can't make room for another. */
export function applyStopJob(
  ledger: Ledger,
  { items, nowNs }: Static<typeof stopJobFields>,
  out: Change[],
): CommandResult {
  const current = items.map((item) => ledger.renamed(item) ?? item);
  for (const item of current) {
    stopRuns(ledger, item, nowNs, out);
    if (item.scope !== 'given') stopDuePlans(ledger, item.job, wallMsOf(nowNs));
    if (item.scope === 'due') stopHeldWork(ledger, item.job, nowNs, out);
  }
  const emptied = current.filter(({ scope }) => scope === 'due').map(({ job }) => job);
  stopStepsOf(ledger, new Set(emptied), nowNs, out);
  return DONE;
}

function stopRuns(ledger: Ledger, { job: name, scope, runStamps }: StopItem, nowNs: WallNs, out: Change[]): void {
  for (const runStamp of runStamps) wakeRun(ledger, { job: name, runStamp });
  const job = ledger.job(name);
  const open = scope === 'given' || job === undefined ? [] : ledger.runs.openRunsOf(job);
  const stamps = [...runStamps, ...open.map(({ runStamp }) => runStamp)];
  const workByRun = new Map<Stamp, UnplacedWork[]>(stamps.map((runStamp) => [runStamp, []]));
  for (const work of ledger.workOf(name)) workByRun.get(work.runStamp)?.push(work);
  for (const [runStamp, work] of workByRun) {
    // A run that has ended as lost may still be running on a node that has returned.
    const run = ledger.runs.get({ job: name, runStamp });
    if (run !== undefined) stopRun(ledger, run, work, nowNs, out);
  }
}

function stopHeldWork(ledger: Ledger, name: JobName, nowNs: WallNs, out: Change[]): void {
  const reason = because('run_stopped', ledger.requester);
  giveUpDeliveries(ledger, name, reason, nowNs, out);
  for (const pause of ledger.pauses.all) {
    const paused = ledger.pauses.pausedJob(pause, name);
    if (paused?.isOwed === true) stopRunAfterPause(ledger, name, paused, wallMsOf(nowNs), out);
  }
}

function stopRunAfterPause(ledger: Ledger, name: JobName, paused: PausedJob, nowMs: WallMs, out: Change[]): void {
  const job = ledger.job(name);
  const { dueMs: atMs, purpose = forDueTime(atMs), follows } = paused;
  if (job === undefined || !isNeededAfterStop(ledger, job, purpose)) {
    skipRunAfterPause(ledger, name, purpose, nowMs, out);
    return;
  }
  cancelRunAfterPause(ledger, name, purpose);
  const work = {
    job: name,
    purpose: withoutRepair(purpose),
    atMs,
    ...(follows && { follows }),
  };
  concludeAbsence(ledger, { ...work, recordedMs: nowMs, reason: owed(because('run_stopped', ledger.requester)) }, out);
}

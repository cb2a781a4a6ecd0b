import { oncePerKey } from '../../common/caches.ts';
import { type JobName, jobName, type WallNs, wallMsOf } from '../../common/units.ts';
import type { Change } from '../machine/changes.ts';
import type { Ledger } from '../machine/ledger.ts';
import { enterRun } from '../runs/entrance/enter-run.ts';
import type { NotDoneRun } from '../runs/not-done/records.ts';
import { visitUndonePlans } from '../runs/not-done/undone-plans.ts';
import { firstPlanDueMs } from '../runs/planned/plan-counts.ts';
import { because } from '../runs/reasons/reasons.ts';
import type { StartRerun } from './command-fields.ts';
import { rerunLimits } from './limits.ts';
import { stepOfListed } from './listed-step.ts';
import type { FurtherRuns, Rerun, RerunStep } from './records.ts';
import { requestOfStep } from './step-requests.ts';

/*
 * A job can have a million planned runs that are not done. A rerun has steps for the first ones, and takes the further
 * runs from the job's list when there is room for them. So neither its plan nor its records grow with their number.
 */

/** If this many runs of a job in a row can't start, the others won't either. They stay in the list. */
const REFUSALS_PER_COMMAND = 500;

const countRuns = (lists: readonly FurtherRuns[]): number => lists.reduce((sum, { runs }) => sum + runs, 0);

export const withFurtherRuns = (rerun: Rerun, { lists, atOnce }: NonNullable<StartRerun['further']>): Rerun => ({
  ...rerun,
  total: rerun.total + countRuns(lists),
  further: { lists, atOnce, first: rerun.total, next: rerun.total },
});

export const jobOfList = ({ reruns }: Ledger, rerun: Rerun, { step }: FurtherRuns): JobName =>
  reruns.step(rerun, step)?.planned.job ?? jobName('');

/** Counts the remaining runs of these lists as cancelled. */
export function withoutLists(rerun: Rerun, ended: readonly FurtherRuns[]): Rerun {
  if (rerun.further === undefined) return rerun;
  const lists = rerun.further.lists.filter((list) => !ended.includes(list));
  return { ...rerun, cancelled: rerun.cancelled + countRuns(ended), further: { ...rerun.further, lists } };
}

/** Starts further runs while there is room, and returns the rerun with its new counters. */
export function startFurtherRuns(ledger: Ledger, before: Rerun, nowNs: WallNs, out: Change[]): Rerun {
  let rerun = before;
  let refusals = 0;
  // Repeating yesterday's reminders must not make today's late.
  const hasDueRuns = oncePerKey((jobId: string) => firstPlanDueMs(ledger.runs.reads, jobId) <= wallMsOf(nowNs));
  for (;;) {
    const { further, running, retrying = 0 } = rerun;
    const list = further?.lists[0];
    if (further === undefined || list === undefined || running - retrying >= further.atOnce) return rerun;
    if (running - retrying >= rerunLimits.concurrentRerunSteps && hasDueRuns(list.jobId)) return rerun;
    // The end of a running step continues the rerun.
    if (refusals >= REFUSALS_PER_COMMAND && running > 0) return rerun;
    const listed = refusals < REFUSALS_PER_COMMAND ? nextListed(ledger, rerun, list) : undefined;
    if (listed === undefined) {
      rerun = withoutLists(rerun, [list]);
      refusals = 0;
      continue;
    }
    const step = beginStep(ledger, rerun, { listed, at: further.next, nowNs }, out);
    if (step === 'waits') return rerun;
    ledger.reruns.putStep(rerun, further.next, step);
    const isRefused = step.state === 'cancelled';
    const { forMs, id } = listed.purpose;
    const rest = { ...list, after: { forMs, id }, runs: Math.max(0, list.runs - 1) };
    refusals += Number(isRefused);
    rerun = {
      ...rerun,
      // A run for one of these times may have failed since the plan was made.
      total: rerun.total + Number(list.runs === 0),
      running: running + Number(!isRefused),
      cancelled: rerun.cancelled + Number(isRefused),
      further: { ...further, lists: further.lists.with(0, rest), next: further.next + 1 },
    };
  }
}

/** Undefined at the end of the list, and if its job was deleted. */
function nextListed(ledger: Ledger, rerun: Rerun, list: FurtherRuns): NotDoneRun | undefined {
  const job = jobOfList(ledger, rerun, list);
  if (ledger.idOf(job) !== list.jobId) return undefined;
  let next: NotDoneRun | undefined;
  visitUndonePlans(ledger.runs.reads, job, list.after, (listed) => {
    if (list.running.includes(listed.purpose.id)) return true;
    if (listed.purpose.forMs <= list.untilMs) next = listed;
    return false;
  });
  return next;
}

interface Turn {
  readonly listed: NotDoneRun;
  readonly at: number;
  readonly nowNs: WallNs;
}

function beginStep(ledger: Ledger, rerun: Rerun, { listed, at, nowNs }: Turn, out: Change[]): RerunStep | 'waits' {
  const planned = { ...stepOfListed(listed), after: [] };
  const cancelled = { planned, state: 'cancelled', runStamp: null, endedAtMs: wallMsOf(nowNs) } as const;
  // Only a plan checks the parents of a blocked run, and whether its requester may choose the command or the node.
  const { command, env, node } = planned.input ?? {};
  if (listed.state === 'blocked' || (command ?? env ?? node) !== undefined)
    return { ...cancelled, reason: because('needs_own_plan') };
  const fate = enterRun(ledger, requestOfStep(ledger, rerun, at, planned, nowNs), out);
  if (fate.type === 'waits') return 'waits';
  if (fate.type === 'starts' || fate.type === 'queued')
    return { planned, state: 'running', runStamp: fate.runStamp, endedAtMs: null };
  return { ...cancelled, reason: fate.reason };
}

import type { TimeSliced } from '../../common/time-slices.ts';
import { type JobName, type WallMs, wallNsOf } from '../../common/units.ts';
import type { JobRecord } from '../jobs/records.ts';
import { Ledger } from '../machine/ledger.ts';
import type { TableReader } from '../machine/overlay.ts';
import { awaitsAll, childrenOf } from '../runs/chains/after.ts';
import { type ChildStart, inherited, parentBegan, passOn } from '../runs/chains/apply-after.ts';
import { followsRepetition } from '../runs/chains/later-steps.ts';
import { findObstacle } from '../runs/entrance/rules.ts';
import { withoutRepair } from '../runs/launch/purposes.ts';
import { findNotDone } from '../runs/not-done/not-done-reads.ts';
import type { RunPurpose } from '../runs/records.ts';
import { requestOfChild } from '../runs/results/close-run.ts';
import { followersIn, followsSuccess } from './followers.ts';
import type { Planner, RerunPlan } from './plan.ts';

/*
 * Predicts the runs that follow the steps of a plan if everything succeeds. For joins, the real rules decide, on a ledger
 * whose changes are never stored.
 */

export interface CausedRun {
  readonly job: JobName;
  readonly purpose: RunPurpose;
  /** Whether it only starts when its pause has ended. */
  readonly awaitsPause: boolean;
}

type Success = Pick<CausedRun, 'job' | 'purpose'>;

/** Number of runs to follow in one time slice. A join reads all of its cycles, so it ends the slice. */
const RUNS_PER_SLICE = 200;

export function* findCausedRuns(
  { state, nowMs }: { readonly state: TableReader; readonly nowMs: WallMs },
  { steps }: Pick<RerunPlan, 'steps'>,
  passesPauseOf: Planner['passesPauseOf'],
): TimeSliced<readonly CausedRun[]> {
  const ledger = new Ledger(state);
  const followersOf = followersIn(ledger.reads);
  const caused: CausedRun[] = [];
  // The list grows while it is iterated.
  const successes: Success[] = steps.flatMap(({ job, purpose }) => (purpose === undefined ? [] : { job, purpose }));
  for (const [at, { job, purpose }] of successes.entries()) {
    if (at % RUNS_PER_SLICE === RUNS_PER_SLICE - 1) yield;
    const parent = ledger.job(job);
    if (parent === undefined || parent.dependentJobs === null) continue;
    // If the children have already run, only the parts that they still owe follow.
    const starts =
      findNotDone(ledger.reads, parent, purpose)?.wasDone === true
        ? followersOf(parent, purpose).flatMap(({ blocked }) => (blocked ? { ...blocked, follows: [] } : []))
        : yield* startsAfter(ledger, parent, purpose, nowMs);
    const runs = starts.flatMap((start) => admit(ledger, start, passesPauseOf(start.job), nowMs) ?? []);
    caused.push(...runs);
    successes.push(...runs);
  }
  return caused;
}

function* startsAfter(
  ledger: Ledger,
  parent: JobRecord,
  work: RunPurpose,
  nowMs: WallMs,
): TimeSliced<readonly ChildStart[]> {
  const children = childrenOf(ledger, parent);
  // Most chains have no joins, and can have far more runs than joins have cycles.
  if (!hasLaterJoin(ledger, children)) {
    const purpose = withoutRepair(inherited(ledger, parent, work, children.length > 1));
    return children.filter(followsSuccess).map(({ name }) => ({ job: name, purpose, follows: [] }));
  }
  parentBegan(ledger, parent, work, nowMs);
  const runStamp = ledger.allotStamp(wallNsOf(nowMs));
  const starts = passOn(ledger, parent, { purpose: work, outcome: 'success', runStamp, endedAtMs: nowMs }, []);
  yield;
  return starts;
}

function hasLaterJoin(ledger: Ledger, children: readonly JobRecord[]): boolean {
  // The map grows while it is iterated.
  const later = new Map(children.map((job) => [job.name, job]));
  for (const job of later.values()) {
    if (awaitsAll(job)) return true;
    for (const child of childrenOf(ledger, job)) later.set(child.name, child);
  }
  return false;
}

/** Null if the child won't run, for example because it is disabled, or its pause skips the run. */
function admit(ledger: Ledger, start: ChildStart, passesPause: boolean, nowMs: WallMs): CausedRun | null {
  const job = ledger.job(start.job);
  if (job === undefined || !followsRepetition(job, start.purpose)) return null;
  const { origin, run } = requestOfChild(start, wallNsOf(nowMs));
  const obstacle = findObstacle(ledger, job, { origin, run: { ...run, ignoresPauses: passesPause } });
  const pauses = obstacle?.type === 'hold' ? obstacle.pauses : [];
  const awaitsPause = pauses.some(({ onResume }) => onResume === 'run-once');
  if (obstacle?.type === 'reason' || (pauses.length > 0 && !awaitsPause)) return null;
  return { job: job.name, purpose: start.purpose, awaitsPause };
}

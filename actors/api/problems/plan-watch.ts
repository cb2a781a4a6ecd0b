import type { TimeSliced } from '../../../src/common/time-slices.ts';
import type { JobName, WallMs } from '../../../src/common/units.ts';
import type { JobRecord } from '../../../src/state/jobs/records.ts';
import type { StateReads } from '../../../src/state/machine/state-reader.ts';
import { includesPlans } from '../../../src/state/problems/not-done-work.ts';
import {
  countOwnUndone,
  currentStreak,
  limits,
  mayHavePlanProblem,
} from '../../../src/state/problems/plan-problems.ts';
import type { PlanFinding, PlanFlow } from '../../../src/state/problems/records.ts';
import { undoneTotalsOf } from '../../../src/state/runs/not-done/undone-plans.ts';
import { type PlanBacklog, readPlanBacklogs } from '../../../src/state/runs/planned/plan-backlogs.ts';
import type { UnplacedWork } from '../../../src/state/runs/records.ts';
import type { Services } from '../server/services.ts';
import type { ProblemWithJobs } from './open-problems.ts';

/** After an outage of the servers, or if a run was planned for a past time, it is late, but usually starts within this time. */
const CONFIRM_MS = 10_000;

/** Finds the jobs whose planned runs have become overdue or all fail, and those for which that is over. */
export class PlanWatch {
  #backlogs: ReadonlyMap<JobName, PlanBacklog> = new Map();
  #overdueSinceMs: ReadonlyMap<JobName, WallMs> = new Map();

  *findChanges(
    { state, rules }: Pick<Services, 'state' | 'rules'>,
    stored: readonly ProblemWithJobs[],
    work: readonly UnplacedWork[],
    nowMs: WallMs,
  ): TimeSliced<readonly PlanFinding[]> {
    this.#backlogs = yield* readPlanBacklogs(state, rules, work, nowMs);
    const overdue = [...this.#backlogs].filter(
      ([, { dueSinceMs }]) => nowMs - (dueSinceMs ?? nowMs) >= limits.stuckPlansMs,
    );
    this.#overdueSinceMs = new Map(overdue.map(([job]) => [job, this.#overdueSinceMs.get(job) ?? nowMs]));
    const parts = stored.flatMap(({ problem, jobs }) => (includesPlans(problem) ? jobs : []));
    const known = new Map(parts.map(({ job, plans }) => [job, plans]));
    return [...new Set([...known.keys(), ...this.#backlogs.keys()])].flatMap((name) => {
      const job = state.job(name);
      if (job === undefined || !mayHavePlanProblem(job)) return [];
      const { flow = 'moving', notDone = 0 } = known.get(name) ?? {};
      const found = this.#examine(state, job, flow, nowMs);
      // An upgrade or an undo can bring runs that are not done, but opens no problem. A finding then does.
      return found.flow === flow && notDone === countOwnUndone(undoneTotalsOf(state, name)) ? [] : found;
    });
  }

  #examine(state: StateReads, job: JobRecord, before: PlanFlow, nowMs: WallMs): PlanFinding {
    const { waiting = 0, dueSinceMs = null } = this.#backlogs.get(job.name) ?? {};
    const about = { job: job.name, waiting };
    const isActive = waiting + job.attemptsRunning > 0;
    const failures = isActive ? state.get('planFailures', state.get('jobIds', job.name) ?? '') : undefined;
    const streak = failures && currentStreak(failures, job);
    // A streak that has ended long ago says nothing about a run that has just become due.
    const isCurrent = streak?.isOutage === true || nowMs - (streak?.lastMs ?? 0) <= limits.stuckPlansMs + CONFIRM_MS;
    if (streak?.hasOtherKeys === true && isCurrent && nowMs - streak.sinceMs >= limits.stuckPlansMs)
      return { ...about, flow: 'failing', sinceMs: streak.sinceMs };
    const seenMs = this.#overdueSinceMs.get(job.name);
    const isOverdue = seenMs !== undefined && (before !== 'moving' || Math.abs(nowMs - seenMs) >= CONFIRM_MS);
    return { ...about, flow: isOverdue ? 'overdue' : 'moving', sinceMs: dueSinceMs ?? nowMs };
  }
}

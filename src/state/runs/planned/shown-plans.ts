import type { JobName } from '../../../common/units.ts';
import type { JobRules } from '../../jobs/definition/job-rules.ts';
import type { StateReads } from '../../machine/state-reader.ts';
import { StoredOutcomes } from '../history/stored-outcomes.ts';
import { findNotDone } from '../not-done/not-done-reads.ts';
import { keyOfRun, type Run } from '../records.ts';
import { isFailedResult, lastAttempts } from '../results/run-results.ts';
import { findPlan, firstKeys, planOfKey } from './find-plan.ts';
import { repeatedOfJob } from './plan-keys.ts';
import type { PlanState } from './plan-state.ts';
import { triesOf, triesOfRepetition } from './plan-tries.ts';
import { hasBegun, isApart, type PlannedRecord, usualStateOf, workOfPlan } from './planned-record.ts';
import type { RunPlan, Tries } from './records.ts';

/* What users see of a planned run that a rerun has repeated. */

interface Sources {
  readonly state: StateReads;
  readonly rules: JobRules;
}

/** Whether somebody has repeated or dismissed a run that could not start. */
export function isDealtWith({ state, rules }: Sources, run: PlannedRecord): boolean {
  if (run.plan.settledMs !== undefined) return true;
  if (planOfKey(state, run.job, run.plan.id)?.state !== 'settled') return false;
  return new StoredOutcomes(state, run.job, rules).settlementOf(run.scheduledAtMs) !== undefined;
}

/** Returns the run with the ID and the end of its latest rerun, whose output has the current error. */
export function withLatestTry(state: StateReads, run: PlannedRecord): PlannedRecord {
  const { reason: _, ...withoutReason } = run;
  const repetition = openRepetitionOf(state, run);
  if (repetition !== undefined) return { ...withoutReason, runStamp: repetition.runStamp, result: null };
  const job = isFailedResult(run.result) ? state.job(run.job) : undefined;
  const listed = job && findNotDone(state, job, workOfPlan(run));
  if (listed?.runStamp !== undefined && listed.runStamp !== run.runStamp)
    return { ...run, runStamp: listed.runStamp, endedAtMs: listed.recordedMs };
  return run.plan.doneBy === undefined ? run : { ...run, runStamp: run.plan.doneBy };
}

/** The field outlives a repetition that was deleted with its job, or that a backup doesn't contain. */
export function openRepetitionOf(state: StateReads, { job, plan }: PlannedRecord): Run | undefined {
  const run = plan.repetition && state.get('runs', keyOfRun(job, plan.repetition.runStamp));
  return run?.result === null ? run : undefined;
}

export function isAnyKeyRepeated(state: StateReads, job: JobName): boolean {
  const list = repeatedOfJob(state.get('jobIds', job) ?? '');
  const [entry] = firstKeys(state, 'planIndex', list, 1);
  const run = entry === undefined ? undefined : findPlan(state, job, entry.slice(list.length));
  return run !== undefined && openRepetitionOf(state, run) !== undefined;
}

/** A run's own record has its state. While the run is open, the index has it. */
export function phaseOf(state: StateReads, run: PlannedRecord): PlanState {
  const repetition = openRepetitionOf(state, run);
  if (repetition !== undefined) return phaseOfRepetition(state, repetition, run.plan);
  if (isApart(run) || !hasBegun(run)) return run.plan.state ?? usualStateOf(run);
  return planOfKey(state, run.job, run.plan.id)?.state ?? usualStateOf(run);
}

function phaseOfRepetition(state: StateReads, repetition: Run, plan: RunPlan): PlanState {
  const attempts = state.attemptsByRun(repetition);
  if (attempts.some((attempt) => attempt.state.result === 'running')) return 'running';
  const hasFailed = plan.repetition?.tries !== undefined;
  return hasFailed || lastAttempts(attempts).length > repetition.succeeded + repetition.failed ? 'retrying' : 'queued';
}

/** Returns the attempts of the run or, once a rerun has started it again, of that repetition. */
export function shownTries(state: StateReads, run: PlannedRecord): Tries | undefined {
  const attempts = hasBegun(run) ? state.attemptsByRun(run) : [];
  const isRepeated = openRepetitionOf(state, run) !== undefined;
  return isRepeated ? triesOfRepetition(attempts, run.plan) : triesOf(attempts, run.plan.tries);
}

/** Returns who has cancelled, stopped or dismissed a run. Undefined if nobody has. */
export function enderOf({ plan, reason, result }: PlannedRecord): string | undefined {
  if (result === null || result === 'succeeded') return undefined;
  if (reason?.code === 'cancelled') return reason.values[0];
  return plan.endedBy ?? (reason?.code === 'run_stopped' ? reason.values[0] : undefined);
}

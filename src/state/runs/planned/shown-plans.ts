import type { JobRules } from '../../jobs/definition/job-rules.ts';
import type { StateReads } from '../../machine/state-reader.ts';
import { StoredOutcomes } from '../history/stored-outcomes.ts';
import { isFailedResult } from '../results/run-results.ts';
import { findUnrepeated } from '../unrepeated/unrepeated-reads.ts';
import { planOfKey } from './find-plan.ts';
import type { PlanState } from './plan-state.ts';
import { hasBegun, isApart, type PlannedRecord, usualStateOf, workOfPlan } from './planned-record.ts';

/* What users see of a planned run that a rerun has repeated. */

interface Sources {
  readonly state: StateReads;
  readonly rules: JobRules;
}

/** Whether a rerun has done the work of a run whose record is from a release before 0.11, and doesn't say so. */
function isRepaired({ state, rules }: Sources, run: PlannedRecord): boolean {
  const { job, result, scheduledAtMs, runStamp, plan } = run;
  if (isApart(run) || plan.settledMs !== undefined || !(isFailedResult(result) || result === 'missed')) return false;
  if (planOfKey(state, job, plan.id)?.state !== 'settled') return false;
  return new StoredOutcomes(state, job, rules).isRepeated(scheduledAtMs, runStamp || undefined);
}

/** Whether somebody has repeated or dismissed a run that could not start. */
export function isDealtWith(sources: Sources, run: PlannedRecord): boolean {
  const { state, rules } = sources;
  if (run.plan.settledMs !== undefined) return true;
  if (planOfKey(state, run.job, run.plan.id)?.state !== 'settled') return false;
  return (
    isRepaired(sources, run) || new StoredOutcomes(state, run.job, rules).settlementOf(run.scheduledAtMs) !== undefined
  );
}

/** Returns the run with the ID and the end of its latest rerun, whose output has the current error. */
export function withLatestTry(sources: Sources, run: PlannedRecord): PlannedRecord {
  const { reason: _, ...withoutReason } = run;
  if (isRepaired(sources, run)) return { ...withoutReason, result: 'succeeded' };
  const job = isFailedResult(run.result) ? sources.state.job(run.job) : undefined;
  const listed = job && findUnrepeated(sources.state, job, workOfPlan(run));
  if (listed?.runStamp !== undefined && listed.runStamp !== run.runStamp)
    return { ...run, runStamp: listed.runStamp, endedAtMs: listed.recordedMs };
  return run.plan.doneBy === undefined ? run : { ...run, runStamp: run.plan.doneBy };
}

/** A run's own record has its state. While the run is open, the index has it. */
export function phaseOf(state: StateReads, run: PlannedRecord): PlanState {
  if (isApart(run) || !hasBegun(run)) return run.plan.state ?? usualStateOf(run);
  return planOfKey(state, run.job, run.plan.id)?.state ?? usualStateOf(run);
}

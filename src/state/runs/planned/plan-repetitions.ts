import type { Ledger } from '../../machine/ledger.ts';
import { planKeyOf } from '../launch/purposes.ts';
import type { Run } from '../records.ts';
import { planOfKey } from './find-plan.ts';
import { isEndedState } from './plan-state.ts';
import { stopperOf, triesOfRepetition } from './plan-tries.ts';
import type { Plan } from './planned-record.ts';
import type { RunPlan } from './records.ts';

/*
 * A rerun repeats a planned run as another run of its job. The work stays listed until that run has succeeded, so the key
 * keeps its state. But its record leads to the repetition, and gets its attempts.
 */

export function repetitionBegan(ledger: Ledger, run: Run): void {
  const repeated = findRepeated(ledger, run);
  if (repeated !== undefined)
    annotate(ledger, repeated, { ...repeated.run.plan, repetition: { runStamp: run.runStamp } });
}

/** Called before the retry of a run on one node, because retention may delete the failed attempt in the meantime. */
export function repetitionRetries(ledger: Ledger, run: Run): void {
  const repeated = run.pending + run.succeeded + run.failed === 1 ? findRepeated(ledger, run) : undefined;
  if (repeated?.run.plan.repetition?.runStamp !== run.runStamp) return;
  const { plan } = repeated.run;
  const tries = triesOfRepetition(ledger.runs.attemptsOfRun(run), plan);
  annotate(ledger, repeated, { ...plan, repetition: { runStamp: run.runStamp, ...(tries && { tries }) } });
}

export function repetitionEnded(ledger: Ledger, run: Run): void {
  const repeated = findRepeated(ledger, run);
  if (repeated?.run.plan.repetition?.runStamp !== run.runStamp) return;
  const attempts = ledger.runs.attemptsOfRun(run);
  const tries = triesOfRepetition(attempts, repeated.run.plan);
  const { repetition: _repetition, endedBy: _endedBy, ...plan } = repeated.run.plan;
  const endedBy = stopperOf(ledger, run, attempts);
  annotate(ledger, repeated, { ...plan, ...(tries && { tries }), ...(endedBy !== undefined && { endedBy }) });
}

function findRepeated(ledger: Ledger, run: Run): Plan | undefined {
  const key = run.plan === undefined ? planKeyOf(run) : undefined;
  const plan = key === undefined ? undefined : planOfKey(ledger.runs.reads, run.job, key);
  const isRepeated = plan?.home === 'own' && isEndedState(plan.state) && plan.run.scheduledAtMs === run.purpose?.forMs;
  return isRepeated ? plan : undefined;
}

function annotate(ledger: Ledger, repeated: Plan, plan: RunPlan): void {
  ledger.runs.plans.change(repeated, 'annotate', { ...repeated.run, plan });
}

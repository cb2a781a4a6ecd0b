import type { Ledger } from '../../machine/ledger.ts';
import type { AttemptRecord, Run } from '../records.ts';
import { hasSucceeded } from '../results/run-results.ts';
import type { RunPlan, Tries } from './records.ts';

/* The key of a planned run outlives its attempts, so its record says how many there were, and how the last one failed. */

/** `known`: what the record says so far. Retention may have deleted some of the attempts. */
export function triesOf(attempts: readonly AttemptRecord[], known: Tries | undefined): Tries | undefined {
  if (attempts.length === 0) return known;
  const count = attempts.reduce((most, { attempt }) => Math.max(most, attempt), known?.count ?? 0);
  const ending = attempts.findLast((one) => one.state.result !== 'running' && !hasSucceeded(one))?.ending;
  const failure =
    ending == null
      ? known?.failure
      : { code: ending.code, value: ending.value, error: ending.error, line: ending.line };
  return { count, ...(failure && { failure }) };
}

/** A repetition counts its attempts anew. The earlier failure stays until it has one of its own. */
export function triesOfRepetition(attempts: readonly AttemptRecord[], plan: RunPlan): Tries | undefined {
  const own = plan.repetition?.tries;
  if (attempts.length === 0) return own ?? plan.tries;
  return triesOf(attempts, own ?? { ...plan.tries, count: 0 });
}

/** Undefined unless a person has stopped the run. */
export function stopperOf({ requester }: Ledger, run: Run, attempts: readonly AttemptRecord[]): string | undefined {
  if (run.reason?.code === 'run_stopped') return run.reason.values[0];
  if (run.stop !== 'request' || run.result === 'succeeded') return undefined;
  return attempts.findLast(({ stoppedBy }) => stoppedBy !== undefined)?.stoppedBy ?? requester;
}

/** Called before a run ends or sleeps. Other runs than planned ones stay as they are. */
export function withTries<Some extends Run>(ledger: Ledger, run: Some): Some {
  const { plan } = run;
  if (plan === undefined) return run;
  const attempts = ledger.runs.attemptsOfRun(run);
  const tries = triesOf(attempts, plan.tries);
  const endedBy = plan.endedBy ?? stopperOf(ledger, run, attempts);
  return { ...run, plan: { ...plan, ...(tries && { tries }), ...(endedBy !== undefined && { endedBy }) } };
}

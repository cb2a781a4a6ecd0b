import { release013Level } from '../../machine/command-levels.ts';
import type { Ledger } from '../../machine/ledger.ts';
import type { ExecutionRecord, Run } from '../records.ts';
import { hasSucceeded } from '../results/run-results.ts';
import type { RunPlan } from './records.ts';

/* The key of a planned run outlives its attempts, so its record says how many there were, and how the last one failed. */

type Tries = NonNullable<RunPlan['tries']>;

/** `known`: what the record says so far. Retention may have deleted some of the attempts. */
export function triesOf(attempts: readonly ExecutionRecord[], known: Tries | undefined): Tries | undefined {
  if (attempts.length === 0) return known;
  const count = attempts.reduce((most, { attempt }) => Math.max(most, attempt), known?.count ?? 0);
  const ending = attempts.findLast((one) => one.state.result !== 'running' && !hasSucceeded(one))?.ending;
  const failure =
    ending == null
      ? known?.failure
      : { code: ending.code, value: ending.value, error: ending.error, line: ending.line };
  return { count, ...(failure && { failure }) };
}

/** Called before a run ends or sleeps. Other runs than planned ones stay as they are. */
export function withTries<Some extends Run>(ledger: Ledger, run: Some): Some {
  const { plan } = run;
  if (plan === undefined || !ledger.hasRules(release013Level)) return run;
  const tries = triesOf(ledger.runs.executionsOf(run), plan.tries);
  return tries === undefined ? run : { ...run, plan: { ...plan, tries } };
}

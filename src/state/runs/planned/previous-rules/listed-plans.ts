import type { Ledger } from '../../../machine/ledger.ts';
import { readOwn } from '../find-plan.ts';
import { parseListKey, planLists } from '../plan-keys.ts';
import { hasBegun, type Plan } from '../planned-record.ts';

/** Visits the queued runs of a job that aren't open, oldest first, until `visit` returns false. */
export function visitQueued({ runs: { reads } }: Ledger, jobId: string, visit: (plan: Plan) => boolean): void {
  reads.scan('planIndex', planLists.waiting(jobId), (key) => {
    const plan = readOwn(reads, parseListKey(key));
    return plan === undefined || visit(plan);
  });
}

export function handBackToScheduler(ledger: Ledger, jobId: string, limit: number): void {
  let left = limit;
  visitQueued(ledger, jobId, (plan) => {
    ledger.runs.plans.change(plan, hasBegun(plan.run) ? 'retry' : 'plan', plan.run);
    left -= 1;
    return left > 0;
  });
}

import type { JobName, NodeName, WallMs } from '../../common/units.ts';
import { instanceName } from '../jobs/instances/names.ts';
import type { JobRecord } from '../jobs/records.ts';
import { isUpgradingFrom013 } from '../machine/command-levels.ts';
import type { Ledger } from '../machine/ledger.ts';
import { countingNodes, isFailing, limits } from '../runs/node-rows/spread.ts';
import type { Run } from '../runs/records.ts';
import { groupOf, kindOf } from './causes.ts';
import { clearedAt, type ProblemLedger, withEvent } from './problem-ledger.ts';
import type { JobInProblem } from './problem-reads.ts';
import { recordTrouble } from './record-trouble.ts';
import { type Trouble, troubleOfFailure, withClosing } from './run-troubles.ts';

/* A job on many nodes has one problem for all its errors. The rows of its nodes say when that gets worse, and when it ends. */

export const failureProblemOf = (problems: ProblemLedger, job: JobName): JobInProblem | undefined =>
  problems.ofJob(job).find(({ problem, affected }) => kindOf(problem.cause) === 'failure' && affected.awaits !== null);

/** Whether a node that didn't take part in the latest run still fails. Going offline is no recovery. */
export const hasFailingNode = ({ nodeRows, problems }: Ledger, job: JobName): boolean =>
  nodeRows.counting(job) > 0 && failureProblemOf(problems, job) !== undefined;

/** Returns the trouble of a failed run, filed under the error that its job has on most nodes. */
export function troubleOnNodes(ledger: Ledger, job: JobName, run: Run, isInterim = false): Trouble {
  const { runs, nodeRows } = ledger;
  const totals = nodeRows.totals(job);
  const cause = totals?.filed?.cause;
  const plain = troubleOfFailure(runs, run, cause, job);
  const trouble = isUpgradingFrom013(ledger) ? plain : withClosing(plain, run);
  if (totals === undefined || cause === undefined || kindOf(trouble.cause) !== 'failure') return trouble;
  const { failing, worseMs } = totals;
  const nodes = Math.max(totals.nodes, run.pending + run.succeeded + run.failed);
  const spread = { nodes, failing, counting: countingNodes(totals), worseMs, cause, ...(isInterim && { isInterim }) };
  return { ...trouble, cause, evidence: { ...trouble.evidence, spread } };
}

/** Reviews the rows of a job after they have changed. If its trouble has got worse, that ends its acknowledgements. */
export function reviewRows({ nodeRows, problems }: Ledger, job: JobName, nowMs: WallMs): boolean {
  if (!nodeRows.review(job, nowMs)) return false;
  const problem = failureProblemOf(problems, job)?.problem;
  const ended = problem?.acknowledgements.findLast(({ prefix, jobs }) => job.startsWith(prefix) && jobs > 0);
  if (problem === undefined || ended === undefined) return true;
  const acknowledgements = problem.acknowledgements.filter(({ prefix }) => !job.startsWith(prefix));
  problems.put(
    withEvent({ ...problem, acknowledgements }, { type: 'worsened', atMs: nowMs, prefix: ended.prefix }),
    nowMs,
  );
  return true;
}

/** Called before the ends of runs are examined. A run that hangs on one node must not hide that it has failed on many. */
export function reviewChangedRows(ledger: Ledger, nowMs: WallMs): void {
  for (const [name, changing] of ledger.nodeRows.changed()) {
    const isWorse = reviewRows(ledger, name, nowMs);
    const job = ledger.job(name);
    const run = changing && ledger.runs.open(changing);
    if (!isWorse || job === undefined || run === undefined || !isWorthInterimNews(ledger, job, run)) continue;
    const result = run.failed < (changing?.nodes ?? 0) ? 'partially_failed' : 'failed';
    recordTrouble(ledger.problems, job, troubleOnNodes(ledger, name, { ...run, result }, true), nowMs);
  }
}

/** The few failures that most runs on many nodes have can wait for the end of the run. */
function isWorthInterimNews({ nodeRows, problems }: Ledger, { name, disabled }: JobRecord, run: Run): boolean {
  const isKnown = failureProblemOf(problems, name) !== undefined;
  return (
    !disabled && (run.ownFailures ?? 0) > limits.minAddedNodes && (isKnown || nodeRows.totals(name)?.isWide === true)
  );
}

/**
 * Called when nodes have recovered or are gone. If no node has the error of the job's problem any more, the problem shows a
 * remaining failure instead. That is no news, so nobody is told. A problem that other jobs share keeps its error.
 */
export function showRemainingFailure(ledger: Ledger, name: JobName, nowMs: WallMs): void {
  const { nodeRows, problems, runs } = ledger;
  const known = failureProblemOf(problems, name);
  const cause = known && nodeRows.totals(name)?.filed?.cause;
  if (known === undefined || cause === undefined || known.problem.jobs > 1) return;
  const { problem, affected } = known;
  if (affected.latest?.spread === undefined || groupOf(problem.cause) === groupOf(cause)) return;
  const failing = nodeRows.rows(name).filter(isFailing);
  const row = failing.find(({ lastFailure }) => lastFailure !== null && groupOf(lastFailure.cause) === groupOf(cause));
  if (row?.lastFailure == null) return;
  const owner = ledger.job(name)?.perNode === true ? instanceName(name, row.node) : name;
  const attempt = runs.attempt(owner, row.lastFailure.stamp, row.node);
  const run = attempt && runs.get(attempt);
  if (run === undefined) return;
  const latest = { ...affected.latest, ...troubleOnNodes(ledger, name, run).evidence };
  problems.put({ ...problem, cause }, nowMs);
  problems.relieve(problem.id, { ...affected, latest }, clearedAt(nowMs));
}

/** Deletes the rows of nodes that were removed or no longer match. If nothing else fails, the problem ends without a recovery. */
export function dropRows(ledger: Ledger, name: JobName, nodes: readonly NodeName[], nowMs: WallMs): void {
  const { nodeRows } = ledger;
  const dropped = nodes.filter((node) => nodeRows.delete(name, node));
  reviewRows(ledger, name, nowMs);
  if (dropped.length === 0) return;
  showRemainingFailure(ledger, name, nowMs);
  endFailureProblem(ledger, name, nowMs);
}

/** Does nothing while the job or one of its nodes still fails. */
export function endFailureProblem(ledger: Ledger, name: JobName, nowMs: WallMs): void {
  const { nodeRows, problems } = ledger;
  const known = failureProblemOf(problems, name);
  const job = ledger.job(name);
  if (known === undefined || nodeRows.counting(name) > 0 || (job?.failure != null && job.perNode !== true)) return;
  problems.relieve(known.problem.id, { ...known.affected, awaits: null }, clearedAt(nowMs));
}

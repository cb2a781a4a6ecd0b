import { type JobName, type WallMs, ZERO_INSTANT } from '../../../common/units.ts';
import { amount, count, instant, nullable, record, type Static, text } from '../../../encoding/shapes.ts';
import type { Change } from '../../machine/changes.ts';
import type { Ledger } from '../../machine/ledger.ts';
import { recordAbsence, skippedAt } from '../../runs/absences/absences.ts';
import { because } from '../../runs/reasons/reasons.ts';
import { recordDecision, recordOmission } from '../../runs/verdict/decisions.ts';
import { chainFrom } from './instance-reads.ts';

/** Due times of a job with `per_node` at which no node matched, so that no instance could miss them. */
export const missWithoutNodes = record({
  nowMs: amount<WallMs>(),
  job: text<JobName>(),
  fromMs: amount<WallMs>(),
  toMs: amount<WallMs>(),
  count: count(),
  next: nullable(instant),
});

/** People are told, as for any job without a node. Nothing is listed, because no node owes the work. */
export function applyMissWithoutNodes(
  ledger: Ledger,
  { job: name, fromMs, toMs, count, next }: Static<typeof missWithoutNodes>,
  out: Change[],
): void {
  const job = ledger.job(name);
  if (job?.perNode !== true || job.disabled || ledger.nodeRows.totals(name) !== undefined) return;
  if (fromMs <= Math.max(job.highWaterMs, job.effectiveFromMs)) return;
  ledger.changeProgress(job, { highWaterMs: toMs, next: next ?? ZERO_INSTANT, skipsNext: false });
  const [pause] = ledger.pauses.covering(job, toMs);
  const skip = job.skipsNext && count === 1 ? because('skipped_by_user') : undefined;
  const choice = pause === undefined ? skip : because('paused', pause.reason);
  recordAbsence(ledger, { ...skippedAt(name, toMs, choice ?? because('no_targets', name)), fromMs, count }, out);
  for (const step of chainFrom(ledger, job))
    if (choice === undefined) recordDecision(ledger, step.name, 'unmatched', { forMs: toMs });
    else recordOmission(ledger, step.name, choice, { forMs: toMs });
}

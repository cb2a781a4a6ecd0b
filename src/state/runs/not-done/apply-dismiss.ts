import type { JobName, WallMs } from '../../../common/units.ts';
import { type CommandResult, DONE } from '../../machine/command-results.ts';
import type { Ledger } from '../../machine/ledger.ts';
import { endMissesOf } from '../../problems/apply-findings.ts';
import { awaitsAll } from '../chains/after.ts';
import { dropBlockedCycle } from '../chains/apply-after.ts';
import type { Dismiss } from '../command-fields.ts';
import { because } from '../reasons/reasons.ts';
import type { WorkRef } from '../records.ts';
import { dropCounted } from './not-done-ledger.ts';
import { findNotDone } from './not-done-reads.ts';
import { settle } from './settle-work.ts';

const textOf = ({ forMs, id }: WorkRef): string => `${forMs} ${id}`;

/** Removes work that nobody needs from the list. Work that is no longer listed is ignored. */
export function applyDismiss(ledger: Ledger, { items, nowMs }: Dismiss): CommandResult {
  for (const { job, works, includesCounted } of items) {
    const name = ledger.currentName(job);
    dismiss(ledger, name, works, nowMs);
    if (includesCounted) dropCounted(ledger, name, Number.POSITIVE_INFINITY);
    if (ledger.job(name)?.notDone === null) endMissesOf(ledger, name, nowMs);
  }
  return DONE;
}

function dismiss(ledger: Ledger, name: JobName, works: readonly WorkRef[], nowMs: WallMs): void {
  const job = ledger.job(name);
  if (job?.notDone == null) return;
  const chosen = [...new Map(works.map((work) => [textOf(work), work])).values()];
  const runs = chosen
    .flatMap((work) => findNotDone(ledger.runs.reads, job, work) ?? [])
    .sort((a, b) => a.atMs - b.atMs);
  settle(ledger, name, runs, because('dismissed', ledger.requester));
  if (!awaitsAll(job)) return;
  for (const { purpose, state } of runs) if (state === 'blocked') dropBlockedCycle(ledger, job, purpose, nowMs);
}

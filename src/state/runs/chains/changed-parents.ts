import type { JobDefinition, JobRecord } from '../../jobs/records.ts';
import type { Ledger } from '../../machine/ledger.ts';
import { awaitsAll, parentsOf } from './after.ts';
import { cycleKey, readCycles } from './cycle-reads.ts';
import { forgetCycles } from './stored-cycles.ts';

/** Called before a job gets other parents. The results of the remaining ones stay, at their new positions. */
export function keepRemainingResults(ledger: Ledger, stored: JobRecord, job: JobDefinition): void {
  const cycles = readCycles(ledger.runs.reads, stored.name);
  forgetCycles(ledger, stored.name);
  const [before, parents] = [parentsOf(stored), parentsOf(job)];
  const waitsForSame = (awaitsAll(job) || parents.length === 1) && (job.after?.on ?? 'success') === stored.after?.on;
  if (!waitsForSame) return;
  for (const cycle of cycles) {
    const moved = cycle.results.map((result) => ({ ...result, parent: parents.indexOf(before[result.parent] ?? '') }));
    const results = moved.filter(({ parent }) => parent >= 0).sort((a, b) => a.parent - b.parent);
    // A result that has served a cycle must not start the job again.
    if (results.length === 0 || (cycle.isUsed && !awaitsAll(job))) continue;
    ledger.overlay.table('cycles').put(cycleKey(stored.name, cycle.ordinal), { ...cycle, results, isChanged: true });
  }
  ledger.changedJoins.add(stored.name);
}

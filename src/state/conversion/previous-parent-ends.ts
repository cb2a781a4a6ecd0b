import { wallMsOf } from '../../common/units.ts';
import type { JobRecord, Progress } from '../jobs/records.ts';
import type { Ledger } from '../machine/ledger.ts';
import { childrenOf, parentsOf } from '../runs/chains/after.ts';
import { inherited } from '../runs/chains/apply-after.ts';
import { OpenCycles } from '../runs/chains/open-cycles.ts';
import { forRequest, purposeOf } from '../runs/launch/purposes.ts';
import type { ParentEnd, RunPurpose } from '../runs/records.ts';

/* Releases before 0.8 store the results with which a child waits for its other parents in the record of the child. */

/**
 * Whether two parent runs can trigger a job together. They can't if they originate from different runs of the same
 * ancestor.
 */
const hasCompatibleOrigins = ({ origins }: ParentEnd, other: ParentEnd): boolean =>
  origins.every(({ job, runStamp }) => other.origins.every((one) => one.job !== job || one.runStamp === runStamp));

export function waitsForOfEnds({ after, parentEnds }: JobRecord): Progress['waitsFor'] {
  const latest = parentEnds.at(-1);
  if (after === null || latest === undefined) return null;
  const ended = parentEnds.filter((end) => hasCompatibleOrigins(latest, end));
  const parents = after.jobs.flatMap((name, at) => (ended.some(({ job }) => job === name) ? [] : at));
  return { parents, sinceMs: latest.endedAtMs };
}

function purposeOfEnd(ledger: Ledger, end: ParentEnd): RunPurpose {
  const [job, run] = [ledger.job(end.job), ledger.runs.get(end)];
  const purpose = (run && purposeOf(run)) ?? forRequest(end.endedAtMs, end.runStamp);
  return job === undefined ? purpose : inherited(ledger, job, purpose, childrenOf(ledger, job).length > 1);
}

/** Called when the cluster adopts the newer rules. The results that wait for other parents become cycles. */
export function convertParentEnds(ledger: Ledger): void {
  const waiting: string[] = [];
  if (ledger.followers > 0)
    ledger.overlay
      .table('progress')
      .visit('', (name, { parentEnds }) => parentEnds.length === 0 || waiting.push(name) > 0);
  for (const child of waiting.flatMap((name) => ledger.job(name) ?? [])) {
    ledger.changeProgress(child, { parentEnds: [] });
    const cycles = new OpenCycles(ledger, child);
    for (const end of child.parentEnds) {
      const { job, status: outcome, runStamp, endedAtMs } = end;
      cycles.add({
        parent: parentsOf(child).indexOf(job),
        purpose: purposeOfEnd(ledger, end),
        outcome,
        runStamp,
        endedAtMs,
      });
    }
    cycles.save(wallMsOf(ledger.lastStampNs));
  }
}

import { type JobName, wallMsOf } from '../../common/units.ts';
import { listOf, record, type Static, text } from '../../encoding/shapes.ts';
import type { Store } from '../../store/port.ts';
import { progressFields } from '../jobs/records.ts';
import { keyText } from '../machine/keys.ts';
import type { Ledger } from '../machine/ledger.ts';
import { field, openFields, withoutChecksum } from '../machine/table-row.ts';
import { tables } from '../machine/tables.ts';
import { childrenOf, parentsOf } from '../runs/chains/after.ts';
import { inherited } from '../runs/chains/apply-after.ts';
import { OpenCycles } from '../runs/chains/open-cycles.ts';
import { forRequest, purposeOf } from '../runs/launch/purposes.ts';
import { type ParentEnd, parentEnd, type RunPurpose } from '../runs/records.ts';
import { previousTables } from './previous-records.ts';

/* Releases before 0.8 store the results with which a child waits for its other parents in the record of the child. */

const waitingChild = record({ name: text<JobName>(), ends: listOf(parentEnd) });
const waitingChildren = field(listOf(waitingChild));

/** The positions of these results in the progress of release 0.7, and in the jobs of earlier releases. */
const POSITION_IN_PROGRESS = Object.keys(progressFields).indexOf('parentEnds');
const POSITION_IN_JOB = 22;

/** Collects these results, because a record loses them when the conversion rewrites it. */
export function collectParentEnds(store: Store): Uint8Array {
  const children: Static<typeof waitingChild>[] = [];
  const collect = (code: number, endsIn: (bytes: Uint8Array) => unknown): void =>
    store.range({ from: Uint8Array.of(code), to: Uint8Array.of(code + 1) }, (key, bytes) => {
      const child = waitingChild.read([keyText(key), endsIn(bytes) ?? []], '');
      if (child.ends.length > 0) children.push(child);
      return true;
    });
  collect(tables.progress.code, (bytes) => openFields(withoutChecksum(bytes), 'progress').rest()[POSITION_IN_PROGRESS]);
  collect(previousTables.job.code, (bytes) => openFields(bytes, 'job').tuple('job').rest()[POSITION_IN_JOB]);
  return waitingChildren.encode(children);
}

function purposeOfEnd(ledger: Ledger, end: ParentEnd): RunPurpose {
  const [job, run] = [ledger.job(end.job), ledger.runs.get(end)];
  const purpose = (run && purposeOf(run)) ?? forRequest(end.endedAtMs, end.runStamp);
  return job === undefined ? purpose : inherited(ledger, job, purpose, childrenOf(ledger, job).length > 1);
}

/** Turns the collected results into cycles. */
export function convertParentEnds(ledger: Ledger, collected: Uint8Array): void {
  for (const { name, ends } of waitingChildren.decode(collected)) {
    const child = ledger.job(name);
    if (child === undefined) continue;
    const cycles = new OpenCycles(ledger, child);
    for (const end of ends) {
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

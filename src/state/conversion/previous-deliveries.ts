import { type JobName, jobName, stamp, wallMsOf, wallNs } from '../../common/units.ts';
import type { Store, StoreWrite } from '../../store/port.ts';
import { stateOfWork, writeDelivery } from '../inbound/deliveries.ts';
import { keyText } from '../machine/keys.ts';
import type { Ledger } from '../machine/ledger.ts';
import { forRequest } from '../runs/launch/purposes.ts';
import { notDoneRuns } from '../runs/not-done/not-done-reads.ts';
import { limits } from './conversion-step.ts';
import { type PreviousDelivery, previousTables } from './previous-records.ts';

/** Moves the next lists of deliveries that release 0.8 has stored to the current tables. Returns the deletions of the lists. */
export function convertDeliveries(store: Store, ledger: Ledger): readonly StoreWrite[] {
  const { code, decode } = previousTables.deliveries;
  const lists: (readonly [key: Uint8Array, deliveries: readonly PreviousDelivery[]])[] = [];
  const range = { from: Uint8Array.of(code), to: Uint8Array.of(code + 1), limit: limits.jobsPerStep };
  store.range(range, (key, bytes) => {
    lists.push([key.slice(), decode(bytes)]);
    return true;
  });
  for (const [key, deliveries] of lists) addDeliveries(ledger, jobName(keyText(key)), deliveries);
  return lists.map(([key]) => ({ key, value: null }));
}

function addDeliveries(ledger: Ledger, job: JobName, deliveries: readonly PreviousDelivery[]): void {
  if (ledger.job(job) === undefined) return;
  const { runs } = ledger;
  const listed = new Map(
    notDoneRuns(runs.reads, job, 'limited').map(({ input, purpose }) => [input?.delivery, purpose]),
  );
  for (const delivery of deliveries) {
    const { runStamp } = delivery;
    const ownStamp = stamp(BigInt(delivery.id));
    const stored = listed.get(delivery.id) ?? runs.get({ job, runStamp })?.purpose;
    const { forMs, id } = stored ?? forRequest(wallMsOf(wallNs(ownStamp)), ownStamp);
    const work = { forMs, id };
    writeDelivery(ledger, job, undefined, { ...delivery, work, state: stateOfWork(ledger, job, { work, runStamp }) });
  }
}

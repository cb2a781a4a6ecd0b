import type { StopOrder } from './guard.ts';
import { stopLeftJobs } from './left-jobs.ts';
import { readJournal } from './open-journal.ts';

/**
 * The guard runs this script to stop the attempts that need a lease, because the node was killed or is frozen. If the
 * node was restarted after `epoch`, its new process is responsible for them.
 */
async function stopLeasedJobs(order: StopOrder): Promise<void> {
  const { epoch, entries } = await readJournal(order.dataDirectory);
  const leased = entries.filter(({ end, needsLease }) => end === null && needsLease === true);
  if (epoch === order.epoch) await stopLeftJobs(leased, order);
}

void stopLeasedJobs(JSON.parse(process.argv[2] ?? '') as StopOrder).then(() => process.exit(0));

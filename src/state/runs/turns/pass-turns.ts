import { type JobName, type NodeName, wallNsOf } from '../../../common/units.ts';
import { releaseDeliveries } from '../../inbound/release-deliveries.ts';
import type { JobRecord } from '../../jobs/records.ts';
import type { Change } from '../../machine/changes.ts';
import type { Ledger } from '../../machine/ledger.ts';
import { continueReruns } from '../../reruns/apply-rerun.ts';
import { openUnplacedWork } from '../attempts/open-attempt.ts';
import { isExclusive } from '../launch/launch-rules.ts';
import { isEarlierWork, purposeOf } from '../launch/purposes.ts';
import type { Run, UnplacedWork } from '../records.ts';
import { hasAnyAttempt, withoutHold } from '../timing/held-work.ts';
import { countActiveRuns } from '../waiting/hold-work.ts';
import { candidateOf, groupByRun, Line } from './line.ts';

/** Called after each command. Open runs, held deliveries and the steps of reruns all ask the line whether it is their turn. */
export function passTurns(ledger: Ledger, out: Change[]): void {
  for (let names = ledger.turns.take(); names.length > 0; names = ledger.turns.take()) {
    const nowNs = wallNsOf(ledger.nowMs);
    for (const name of names) {
      wakeNextRuns(ledger, name, out);
      releaseDeliveries(ledger, name, nowNs, out);
      ledger.reruns.jobChanged(name, nowNs);
    }
    continueReruns(ledger, out);
  }
}

interface Waiting {
  readonly run: Run;
  readonly works: readonly UnplacedWork[];
}

function wakeNextRuns(ledger: Ledger, name: JobName, out: Change[]): void {
  const job = ledger.job(name);
  if (job === undefined || job.openRuns === 0) return;
  const line = new Line(ledger);
  /** Whoever comes after a run that has to wait has to wait too. Undefined stands for whole runs. */
  const stuck = new Set<NodeName | undefined>();
  for (const { run, works } of waitingInOrder(ledger, job)) {
    const isNext = (work: UnplacedWork): boolean => {
      if (run.turn === undefined) return true;
      const candidate = candidateOf(job, run, run.turn, work);
      if (!stuck.has(candidate.node) && line.isTurnOf(candidate)) return true;
      stuck.add(candidate.node);
      return false;
    };
    const next = works.filter(isNext);
    if (next.length === 0) ledger.reruns.releasePlace(run, wallNsOf(ledger.nowMs), 'shared');
    else if (ledger.reruns.takePlace(run)) wake(ledger, run, next, out);
  }
}

function waitingInOrder(ledger: Ledger, job: JobRecord): readonly Waiting[] {
  const byRun = groupByRun(ledger.workOf(job.name).filter(({ awaits }) => awaits === 'turn'));
  const waiting = [...byRun].flatMap(([runStamp, works]) => {
    const run = ledger.runs.open({ job: job.name, runStamp });
    return run === undefined ? [] : { run, works, work: purposeOf(run) ?? { forMs: run.scheduledAtMs, id: '' } };
  });
  waiting.sort((a, b) => Number(isEarlierWork(b.work, a.work)) - Number(isEarlierWork(a.work, b.work)));
  return job.latestOnly === true ? waiting.reverse() : waiting;
}

/** The dispatcher then looks at the hours and the nodes again, and its command passes the rules for a release. */
function wake(ledger: Ledger, run: Run, works: readonly UnplacedWork[], out: Change[]): void {
  const job = ledger.job(run.job);
  if (job === undefined) return;
  const { nowMs } = ledger;
  const overlaps = isExclusive(job) && !hasAnyAttempt(run) && countActiveRuns(ledger, job) > 0;
  for (const work of works) {
    const woken = { ...withoutHold(work), dueAtMs: nowMs };
    // The parts of a run can't join the queue of their job one by one, so they stay held until they have their nodes.
    const queued: UnplacedWork =
      run.pending === 1 ? { ...woken, waits: { for: 'queue', sinceMs: nowMs } } : { ...woken, awaits: 'node' };
    openUnplacedWork(ledger, overlaps ? queued : woken, job, out);
  }
}

import { assertNever } from '../../../common/assert.ts';
import { type JobName, wallNsOf } from '../../../common/units.ts';
import type { JobRecord } from '../../jobs/records.ts';
import type { Change } from '../../machine/changes.ts';
import type { Ledger } from '../../machine/ledger.ts';
import { awaitEndOfPause } from '../../pauses/pause-rules.ts';
import { giveUpPart } from '../absences/absent-parts.ts';
import { openUnplacedWork } from '../attempts/open-attempt.ts';
import { isFirstAttempt } from '../launch/launch-rules.ts';
import type { Run, UnplacedWork } from '../records.ts';
import { hasAnyAttempt } from '../timing/held-work.ts';
import { dropWork, waitingWorkOf } from '../waiting/drop-work.ts';
import { currentInput } from './given-params.ts';
import { findObstacleAtRelease } from './rules.ts';

interface Waiting {
  readonly job: JobRecord;
  readonly run: Run;
  readonly work: UnplacedWork;
}

/**
 * Held work passes the table of rules again before it gets its nodes. Returns false if it was dropped or goes on waiting; the
 * caller must then settle its run.
 */
export function release(ledger: Ledger, { job, run, work }: Waiting, out: Change[]): boolean {
  const { turn } = run;
  const hasBegun = hasAnyAttempt(run);
  if (turn === undefined || !isFirstAttempt(work.reason) || (hasBegun && work.isPart !== true)) return true;
  const obstacle = findObstacleAtRelease(ledger, job, { run, work, turn });
  if (obstacle === null) {
    if (!ledger.reruns.takePlace(run)) return hold(ledger, { job, run, work }, 'turn', out);
    const checked = hasBegun ? undefined : currentInput(ledger, job, run);
    if (checked?.ok === true && checked.input !== undefined) {
      const { input } = checked;
      ledger.runs.change(run, (open) => ({ ...open, input }));
    }
    return true;
  }
  const nowNs = wallNsOf(ledger.nowMs);
  if (obstacle.type !== 'reason') ledger.reruns.releasePlace(run, nowNs, 'shared');
  switch (obstacle.type) {
    case 'reason':
      if (!giveUpPart(ledger, job, work)) dropWork(ledger, work, obstacle.reason, nowNs, out);
      return false;
    case 'hold':
      awaitEndOfPause(ledger, job.name, obstacle.pauses);
      return hold(ledger, { job, run, work }, 'pause', out);
    case 'turn':
      return hold(ledger, { job, run, work }, 'turn', out);
    default:
      return assertNever(obstacle);
  }
}

function hold(ledger: Ledger, { job, work }: Waiting, awaits: 'turn' | 'pause', out: Change[]): false {
  openUnplacedWork(ledger, { ...work, awaits, waits: null }, job, out);
  return false;
}

/**
 * Called at the end of a pause. The work that it has held takes turns, and then passes the rules once more. The dispatcher
 * learns again of the parts that have waited through it.
 */
export function releaseAfterPause(ledger: Ledger, name: JobName, out: Change[]): void {
  const job = ledger.job(name);
  if (job === undefined || job.openRuns === 0) return;
  for (const work of waitingWorkOf(ledger, name))
    if (work.isPart === true && work.waits === null) openUnplacedWork(ledger, work, job, out);
  for (const work of ledger.workOf(name))
    if (work.awaits === 'pause') openUnplacedWork(ledger, { ...work, awaits: 'turn' }, job, out);
}

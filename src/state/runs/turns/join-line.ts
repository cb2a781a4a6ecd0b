import { type WallMs, wallMsOf } from '../../../common/units.ts';
import type { JobRecord } from '../../jobs/records.ts';
import { isUpgradingFrom013 } from '../../machine/command-levels.ts';
import type { Ledger } from '../../machine/ledger.ts';
import { activePauses } from '../../pauses/pause-rules.ts';
import { scheduleLimits } from '../../schedules/limits.ts';
import type { StartRequest } from '../entrance/requests.ts';
import { isDueStart, isFirstAttempt } from '../launch/launch-rules.ts';
import { isBelated, planKeyOf } from '../launch/purposes.ts';
import type { Run, Turn, UnplacedWork } from '../records.ts';
import { hasAnyAttempt, requestedMsOf } from '../timing/held-work.ts';

/* Which runs take turns: those that have been held, are late or belong to a rerun, and the steps that follow them. */

export const hasTurns = (ledger: Ledger): boolean => !isUpgradingFrom013(ledger);

/** A step counts as requested together with its chain. */
const singleTurn = ({ purpose, scheduledAtMs }: Pick<Run, 'purpose' | 'scheduledAtMs'>, nowMs: WallMs): Turn => ({
  cycles: 1,
  requestedMs: isBelated(purpose) ? nowMs : (purpose?.forMs ?? scheduledAtMs),
});

/** Undefined if the run is punctual, or planned. `overlaps`: whether it has to wait for another run of its job. */
export function turnOfRequest(
  ledger: Ledger,
  job: JobRecord,
  { origin, run }: StartRequest,
  overlaps: boolean,
): Turn | undefined {
  const isHeld =
    run.awaits !== undefined ||
    run.isReleasedLate === true ||
    overlaps ||
    origin.type === 'end_of_pause' ||
    (origin.type === 'held_delivery' && origin.movesUp !== true) ||
    ((origin.type === 'parents' || origin.type === 'delivery') && hasBacklog(ledger, job));
  const { purpose, scheduledAtMs, nowNs } = run;
  const dated = { scheduledAtMs, ...(purpose && { purpose }) };
  const turn = run.turn ?? (isHeld ? singleTurn(dated, wallMsOf(nowNs)) : undefined);
  return turn !== undefined && planKeyOf(dated) === undefined && hasTurns(ledger) ? turn : undefined;
}

/** While the work that has waited for an opening takes turns, new work must not overtake it. */
function hasBacklog(ledger: Ledger, job: JobRecord): boolean {
  if (job.hours === null || job.openRuns === 0 || job.latestOnly === true) return false;
  let isFound = false;
  ledger.visitWork(job.name, ({ heldUntilMs, isPart }) => {
    isFound = heldUntilMs !== undefined && heldUntilMs <= ledger.nowMs && isPart !== true;
    return !isFound;
  });
  return isFound;
}

/** Lets an open run take turns from now on, if this work is held or late. Returns the run as it is stored. */
export function joinLine(ledger: Ledger, job: JobRecord, run: Run, work: UnplacedWork): Run {
  if (run.turn !== undefined || !isFirstAttempt(work.reason)) return run;
  if (work.awaits === undefined && !isCaughtUp(ledger, job, work) && !isPausedSinceRequest(ledger, job, run))
    return run;
  if (planKeyOf(run) !== undefined || !hasTurns(ledger)) return run;
  const joined = { ...run, turn: singleTurn(run, requestedMsOf(run)) };
  ledger.runs.put(joined);
  return joined;
}

/** A manual run that has waited, such as for its pool, is held by a pause that has begun in the meantime. */
function isPausedSinceRequest(ledger: Ledger, job: JobRecord, run: Run): boolean {
  if (run.startedBy?.how !== 'request' || hasAnyAttempt(run)) return false;
  return activePauses(ledger, job, ledger.nowMs).some(({ fromMs }) => fromMs > requestedMsOf(run));
}

/** A queued run would start together with the later steps of the run for which it waits, unless these take turns too. */
export function drawActiveRunsIntoLine(ledger: Ledger, job: JobRecord): void {
  if (job.dependentJobs === null) return;
  for (const run of ledger.runs.openRunsOf(job))
    if (run.turn === undefined && planKeyOf(run) === undefined && hasAnyAttempt(run))
      ledger.runs.put({ ...run, turn: singleTurn(run, requestedMsOf(run)) });
}

/** Whether an earlier manual run waits for the steps of the one before it. A later deployment must not overtake it. */
export function hasManualRunInLine(ledger: Ledger, job: JobRecord): boolean {
  if (job.openRuns === 0 || job.dependentJobs === null) return false;
  const isManual = (work: UnplacedWork): boolean => ledger.runs.open(work)?.startedBy?.how === 'request';
  return ledger.workOf(job.name).some((work) => work.awaits === 'turn' && isManual(work));
}

/**
 * Whether a due time has waited so long, for its node or for the run before it, that it may arrive together with others.
 * Short waits cause no line.
 */
function isCaughtUp(ledger: Ledger, job: JobRecord, work: UnplacedWork): boolean {
  const followsSteps = work.waits?.for === 'queue' && job.dependentJobs !== null;
  const hasWaitedForCapacity = work.waits !== null || (work.node !== null && work.isPart !== true);
  if (!isDueStart(work) || (hasWaitedForCapacity && !followsSteps)) return false;
  const lateMs = ledger.nowMs - work.scheduledAtMs;
  if (lateMs > scheduleLimits.apartAfterMs) return true;
  return lateMs > scheduleLimits.punctualMs && ledger.runs.openRunsOf(job).some(({ turn }) => turn !== undefined);
}

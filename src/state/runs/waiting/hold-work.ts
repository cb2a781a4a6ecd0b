import {
  type JobName,
  type Stamp,
  type WallMs,
  type WallNs,
  wallMs,
  wallMsOf,
  wallMsOfInstant,
} from '../../../common/units.ts';
import type { JobRecord } from '../../jobs/records.ts';
import type { Change } from '../../machine/changes.ts';
import { isUpgradingFrom013 } from '../../machine/command-levels.ts';
import type { Ledger } from '../../machine/ledger.ts';
import { scheduleLimits } from '../../schedules/limits.ts';
import { openUnplacedWork } from '../attempts/open-attempt.ts';
import type { AssignItem } from '../command-fields.ts';
import { isExclusive, isFirstAttempt } from '../launch/launch-rules.ts';
import { planKeyOf } from '../launch/purposes.ts';
import { countSleepers } from '../planned/plan-counts.ts';
import type { Run, UnplacedWork } from '../records.ts';
import { hasAnyAttempt, withoutHold } from '../timing/held-work.ts';
import { joinLine } from '../turns/join-line.ts';

/* Records the leader's decision that work is held, and keeps held runs out of the rules for overlaps. */

/** The parts of a run can't join the queue of their job one by one, so they look again after this time. */
const PARTS_RETRY_MS = 30_000;

export function holdWork(
  ledger: Ledger,
  job: JobRecord,
  work: UnplacedWork,
  { awaits, untilMs }: NonNullable<AssignItem['hold']>,
  out: Change[],
): void {
  const heldUntilMs = isFirstAttempt(work.reason) ? { heldUntilMs: untilMs } : {};
  const held = { ...work, ...heldUntilMs, awaits, dueAtMs: untilMs, waits: null };
  ledger.runs.change(work, (run) => (hasAnyAttempt(run) ? run : { ...run, ...heldUntilMs }));
  const run = ledger.runs.open(work);
  if (run !== undefined) joinLine(ledger, job, run, held);
  openUnplacedWork(ledger, held, job, out);
  if (run !== undefined) ledger.reruns.releasePlace(run, ledger.lastStampNs, 'shared');
  ledger.reruns.jobChanged(job.name, ledger.lastStampNs);
}

/** Returns the open runs of a job whose attempts are all held. */
export function findHeldRuns(ledger: Ledger, job: JobName): readonly Run[] {
  const counts = new Map<Stamp, number>();
  ledger.visitWork(job, ({ awaits, runStamp }) => {
    if (awaits !== undefined) counts.set(runStamp, (counts.get(runStamp) ?? 0) + 1);
    return true;
  });
  const runs = [...counts.keys()].flatMap((runStamp) => ledger.runs.open({ job, runStamp }) ?? []);
  return runs.filter(({ runStamp, pending }) => pending === counts.get(runStamp));
}

/** Returns the number of runs that have begun and not ended, and that a new run of the job would overlap. */
export function countActiveRuns(ledger: Ledger, { name, openRuns }: JobRecord): number {
  const held = openRuns === 0 ? 0 : findHeldRuns(ledger, name).length;
  return openRuns - held + countSleepers(ledger.runs.reads, name);
}

/** Whether a run that somebody requests now has to wait for its turn. */
export function wouldOverlap(ledger: Ledger, name: JobName): boolean {
  const job = ledger.job(name);
  return job !== undefined && isExclusive(job) && countActiveRuns(ledger, job) > 0 && !isUpgradingFrom013(ledger);
}

/** Called when held work could start. Returns true if it has to wait for other runs of its job instead. */
export function awaitsTurnAfterHold(
  ledger: Ledger,
  { job, run, work }: { readonly job: JobRecord; readonly run: Run; readonly work: UnplacedWork },
  nowNs: WallNs,
  out: Change[],
): boolean {
  if (work.awaits === undefined || !isExclusive(job) || planKeyOf(run) !== undefined || hasAnyAttempt(run))
    return false;
  const sinceMs = wallMsOf(nowNs);
  const isActive = countActiveRuns(ledger, job) > 0;
  if (!isActive && (run.turn === undefined || !isAboutToLaunch(job, sinceMs))) return false;
  const waiting: UnplacedWork =
    isActive && run.pending === 1
      ? { ...withoutHold(work), waits: { for: 'queue', sinceMs } }
      : { ...work, dueAtMs: wallMs(sinceMs + (isActive ? PARTS_RETRY_MS : scheduleLimits.punctualMs)) };
  openUnplacedWork(ledger, waiting, job, out);
  return true;
}

/** Hours often open at a due time. Work that started a moment before that run would be replaced by it, or make it be skipped. */
function isAboutToLaunch({ next, concurrency }: JobRecord, nowMs: WallMs): boolean {
  const lateMs = nowMs - wallMsOfInstant(next);
  return concurrency !== 'queue' && lateMs >= 0 && lateMs < scheduleLimits.punctualMs;
}

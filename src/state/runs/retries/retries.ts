import { attemptIdOf, type WallMs, type WallNs, wallMs, wallMsOf } from '../../../common/units.ts';
import { endOfHours } from '../../jobs/job-fields.ts';
import type { JobRecord } from '../../jobs/records.ts';
import type { Ledger } from '../../machine/ledger.ts';
import { hadNoResult } from '../attempts/ending-rows.ts';
import { deadlineOf } from '../attempts/run-timeout.ts';
import type { FinishItem } from '../command-fields.ts';
import { isForFormerJob } from '../launch/ephemeral-jobs.ts';
import { boundToNode, isWorkDisabled, noRetry, retryPauses } from '../launch/launch-rules.ts';
import { planKeyOf } from '../launch/purposes.ts';
import { runLimits } from '../limits.ts';
import { hasHadLastAttempt } from '../planned/plan-events.ts';
import { because } from '../reasons/reasons.ts';
import type { AttemptRecord, UnplacedWork } from '../records.ts';
import { retryAt, retryPauseMs } from './retry-pauses.ts';

export const limits = {
  /** With `on_lost: rerun`, a call whose result doesn't arrive is repeated this often, or `retries` times if that is more. */
  unansweredRepetitions: 3,
} as const;

/**
 * Returns the attempt that follows an ended attempt, or null if there is none. Failures are retried as in Dkron. Lost
 * attempts are only repeated if the job is configured for it (guarantee P2), and stopped ones never.
 */
export function nextAttempt(
  ledger: Ledger,
  job: JobRecord,
  ended: AttemptRecord,
  item: FinishItem,
  nowNs: WallNs,
): UnplacedWork | null {
  if (ended.stop !== null || ended.isSurplus === true || item.retryAtMs === noRetry) return null;
  const reason = ended.state.result === 'lost' ? 'rerun' : 'retry';
  const wanted =
    reason === 'rerun' ? repeatsLoss(job, ended) : ended.state.result === 'failed' && ended.attempt <= job.retries;
  if (!wanted || isWorkDisabled(job, { reason, runStamp: ended.runStamp }) || ended.attempt >= runLimits.attemptsPerRun)
    return null;
  if (job.ephemeral && isForFormerJob(ledger, job, ledger.runs.get(ended))) return null;
  if (hasHadLastAttempt(ledger.runs, ledger.runs.get(ended))) return null;
  const dueAtMs = reason === 'retry' ? item.retryAtMs : wallMsOf(nowNs);
  if (endsWithHours(ledger, ended, dueAtMs)) return null;
  if (job.runTimeout !== endOfHours && dueAtMs >= deadlineOf(ledger.runs, job, ended)) return null;
  return {
    stamp: ledger.allotStamp(nowNs),
    job: ended.job,
    runStamp: ended.runStamp,
    attempt: ended.attempt + 1,
    scheduledAtMs: ended.scheduledAtMs,
    cause: ended.cause,
    reason,
    dueAtMs,
    node: reason === 'retry' || needsLostNode(ledger, job, ended) ? ended.node : (ended.input?.node ?? null),
    waits: null,
    repeats: attemptIdOf(ended.stamp, ended.node),
  };
}

/** People are told now, and not when the retry would be due. That of a planned run waits for the next opening instead. */
function endsWithHours({ runs }: Ledger, ended: AttemptRecord, retryAtMs: WallMs): boolean {
  const run = runs.open(ended);
  if (run?.closing === undefined || retryAtMs < run.closing.atMs || planKeyOf(run) !== undefined) return false;
  runs.put({ ...run, reason: run.reason ?? because('not_retried', run.closing.localTime) });
  return true;
}

/** Whether only the node that has lost an attempt can repeat it. */
function needsLostNode(ledger: Ledger, job: JobRecord, lost: AttemptRecord): boolean {
  return boundToNode(job, { node: lost.node, reason: 'rerun' }, ledger.runs.open(lost)).needsItsNode === true;
}

/** An application that never reports must not be called for ever without an alarm. */
function repeatsLoss({ onLost, retries }: JobRecord, lost: AttemptRecord): boolean {
  return onLost === 'rerun' && (!hadNoResult(lost) || lost.attempt <= Math.max(limits.unansweredRepetitions, retries));
}

/** Returns when the retry of an attempt is due that no node has reported on. */
export function retryTimeOf(
  job: JobRecord | undefined,
  { attempt, startedAtNs, finishedAtNs }: Pick<AttemptRecord, 'attempt' | 'startedAtNs' | 'finishedAtNs'>,
  nowNs: WallNs,
): WallMs {
  const pauses = retryPauses(job?.retry ?? null);
  if (pauses === null) return retryAt(startedAtNs, finishedAtNs, wallMsOf(nowNs), attempt + 1);
  return wallMs(wallMsOf(nowNs) + retryPauseMs(pauses, attempt));
}

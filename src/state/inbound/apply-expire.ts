import type { JobName, WallMs, WallNs } from '../../common/units.ts';
import { nodeOf, stampOf, wallMsOf } from '../../common/units.ts';
import type { Change } from '../machine/changes.ts';
import type { CommandResult } from '../machine/command-results.ts';
import { DONE } from '../machine/command-results.ts';
import type { Ledger } from '../machine/ledger.ts';
import { encodeText } from '../outputs/outputs.ts';
import { skipIfPaused } from '../pauses/pause-rules.ts';
import { recordAbsence, skippedAt } from '../runs/absences.ts';
import { concludeAbsence } from '../runs/conclude-run.ts';
import { plainEnding } from '../runs/endings.ts';
import { forDueTime } from '../runs/purposes.ts';
import { because } from '../runs/reasons.ts';
import type { ExecutionRecord } from '../runs/records.ts';
import { beginElsewhere } from './apply-ping.ts';
import { endElsewhere } from './apply-result.ts';
import type { Expire } from './command-fields.ts';
import { deadlineOfKey } from './deadlines.ts';
import { changePings, pingsOf, skipDueTimes } from './due-pings.ts';
import type { AwaitedEnd } from './records.ts';

export const limits = {
  /** Number of deadlines that one command handles, so that it takes only some milliseconds. */
  deadlinesPerCommand: 200,
} as const;

/** A client whose clock is a little ahead sends its ping before the due time. */
const EARLY_PING_MS = 10_000;

export function applyExpire(ledger: Ledger, { nowNs, reachedMs, outageEndMs }: Expire, out: Change[]): CommandResult {
  const { overlay } = ledger;
  if (outageEndMs !== undefined) overlay.setSingle('outageEndMs', outageEndMs);
  const passed: (readonly [string, AwaitedEnd])[] = [];
  overlay
    .table('awaited')
    .visit('', (key, one) => deadlineOfKey(key) <= reachedMs && passed.push([key, one]) < limits.deadlinesPerCommand);
  for (const [key, { job, dueMs, execution }] of passed) {
    overlay.table('awaited').delete(key);
    if (execution === undefined) expireDueTime(ledger, job, dueMs, nowNs, out);
    else expireAttempt(ledger, ledger.runs.execution(job, stampOf(execution), nodeOf(execution)), nowNs, out);
  }
  return DONE;
}

/** Whether a ping or a result may have been sent since this time, and found no server. */
const mayBeUnheard = ({ overlay }: Ledger, sinceMs: number): boolean => (overlay.single('outageEndMs') ?? 0) > sinceMs;

function expireAttempt(ledger: Ledger, record: ExecutionRecord | undefined, nowNs: WallNs, out: Change[]): void {
  if (record?.awaitsUntilMs === undefined) return;
  const startedMs = wallMsOf(record.startedAtNs);
  const code = mayBeUnheard(ledger, startedMs) ? 'unheard' : 'no_result';
  const error = record.stop === null ? 'no result arrived in time' : 'stopped by request';
  const lost = {
    outcome: 'lost',
    ending: plainEnding({ code, value: String(record.awaitsUntilMs - startedMs) }, error),
  } as const;
  const stopped = { outcome: 'failed', ending: plainEnding({ code: 'error', value: '' }, error) } as const;
  endElsewhere(
    ledger,
    record,
    { ...(record.stop === null ? lost : stopped), output: encodeText(`${error}\n`) },
    nowNs,
    out,
  );
}

/** A due time without a ping is a failed run, unless the job wasn't expected to run any more, or Carillon wasn't there. */
function expireDueTime(ledger: Ledger, name: JobName, dueMs: WallMs, nowNs: WallNs, out: Change[]): void {
  const [job, nowMs] = [ledger.job(name), wallMsOf(nowNs)];
  const { waiting, offsetMs, lastPingMs } = pingsOf(ledger, name);
  const due = waiting.find((one) => one.dueMs === dueMs);
  if (job === undefined || due === undefined) return;
  changePings(ledger, name, { waiting: waiting.filter((one) => one !== due) });
  if (job.disabled || job.heartbeat === null || dueMs <= job.effectiveFromMs) {
    skipDueTimes(ledger, name, [due], job.disabled ? 'disabled' : 'no_longer_expected', out);
    return;
  }
  const purpose = forDueTime(dueMs, dueMs + due.gapMs);
  if (skipIfPaused(ledger, job, { fromMs: dueMs, toMs: dueMs, count: 1, purpose }, out, nowMs)) return;
  if (mayBeUnheard(ledger, Math.max(dueMs - EARLY_PING_MS, job.effectiveFromMs))) {
    const reason = because('unheard', ledger.overlay.single('outageEndMs') ?? 0);
    recordAbsence(ledger, { ...skippedAt(name, dueMs, reason), kind: 'missed' }, out);
    concludeAbsence(ledger, { job: name, purpose, atMs: dueMs, recordedMs: nowMs, reason }, out);
    return;
  }
  const begun: Change[] = [];
  const record = beginElsewhere(ledger, job, { cause: 'schedule', scheduledAtMs: dueMs, purpose }, nowNs, begun);
  // Nothing has started, so nobody is told of a start.
  out.push(...begun.filter(({ type }) => type !== 'executionOpened'));
  const isOffsetCurrent = offsetMs !== 0 && dueMs - lastPingMs < 2 * Math.max(due.gapMs, Math.abs(offsetMs));
  const ending = plainEnding(
    { code: 'no_ping', value: isOffsetCurrent ? String(offsetMs) : '' },
    'no ping arrived in time',
  );
  endElsewhere(ledger, record, { outcome: 'failed', output: encodeText(`${ending.error}\n`), ending }, nowNs, out);
}

import type { JobName, WallMs, WallNs } from '../../common/units.ts';
import { nodeOf, stampOf, wallMsOf } from '../../common/units.ts';
import type { Change } from '../machine/changes.ts';
import type { CommandResult } from '../machine/command-results.ts';
import { DONE } from '../machine/command-results.ts';
import type { Ledger } from '../machine/ledger.ts';
import { encodeText } from '../outputs/outputs.ts';
import { plainEnding } from '../runs/attempts/endings.ts';
import { expireCycles } from '../runs/chains/apply-after.ts';
import { forDueTime } from '../runs/launch/purposes.ts';
import type { AttemptRecord } from '../runs/records.ts';
import { beginElsewhere } from './apply-ping.ts';
import { endElsewhere } from './apply-result.ts';
import type { Expire } from './command-fields.ts';
import { deadlineOfKey } from './deadlines.ts';
import { changePings, pingsOf } from './due-pings.ts';
import { downtimeMsOf, mayBeUnheard, noteServersUp } from './outages.ts';
import type { AwaitedEnd } from './records.ts';

export const limits = {
  /** Number of deadlines that one command handles, so that it takes only some milliseconds. */
  deadlinesPerCommand: 200,
} as const;

export function applyExpire(ledger: Ledger, { nowNs, reachedMs, outageEndMs }: Expire, out: Change[]): CommandResult {
  const { overlay } = ledger;
  noteServersUp(ledger, wallMsOf(nowNs), outageEndMs);
  const passed: (readonly [string, AwaitedEnd])[] = [];
  overlay
    .table('awaited')
    .visit('', (key, one) => deadlineOfKey(key) <= reachedMs && passed.push([key, one]) < limits.deadlinesPerCommand);
  for (const [key, { job, dueMs, attemptId, isJoin }] of passed) {
    overlay.table('awaited').delete(key);
    if (isJoin === true) expireCycles(ledger, ledger.currentName(job), dueMs, out);
    else if (attemptId === undefined) expireDueTime(ledger, job, dueMs, nowNs, out);
    else expireAttempt(ledger, ledger.runs.attempt(job, stampOf(attemptId), nodeOf(attemptId)), nowNs, out);
  }
  return DONE;
}

function expireAttempt(ledger: Ledger, record: AttemptRecord | undefined, nowNs: WallNs, out: Change[]): void {
  if (record?.state.type !== 'awaited') return;
  const startedMs = wallMsOf(record.startedAtNs);
  const code = mayBeUnheard(ledger, startedMs) ? 'unheard' : 'no_result';
  const error = record.stop === null ? 'no result arrived in time' : 'stopped by request';
  const lost = {
    outcome: 'lost',
    ending: plainEnding({ code, value: String(record.state.untilMs - startedMs) }, error),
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
  const { waiting, offsetMs, lastPingMs } = pingsOf(ledger, name);
  const due = waiting.find((one) => one.dueMs === dueMs);
  if (due === undefined) return;
  changePings(ledger, name, { waiting: waiting.filter((one) => one !== due) });
  const purpose = forDueTime(dueMs, dueMs + due.gapMs);
  const run = { job: name, cause: 'schedule', scheduledAtMs: dueMs, purpose, nowNs } as const;
  const record = beginElsewhere(ledger, 'silence', run, out);
  if (record === undefined) return;
  const isOffsetCurrent = offsetMs !== 0 && dueMs - lastPingMs < 2 * Math.max(due.gapMs, Math.abs(offsetMs));
  const ending = plainEnding(
    { code: 'no_ping', value: isOffsetCurrent ? String(offsetMs) : '' },
    'no ping arrived in time',
  );
  const line = describeDowntime(ledger, name, dueMs);
  const output = encodeText(line === '' ? `${ending.error}\n` : `${ending.error}\n${line}\n`);
  endElsewhere(ledger, record, { outcome: 'failed', output, ending: { ...ending, line } }, nowNs, out);
}

function describeDowntime(ledger: Ledger, name: JobName, dueMs: WallMs): string {
  const job = ledger.job(name);
  const seconds = job === undefined ? 0 : Math.ceil(downtimeMsOf(ledger, job, dueMs) / 1_000);
  return seconds === 0 ? '' : `no server was available for up to ${seconds} s of the grace time`;
}

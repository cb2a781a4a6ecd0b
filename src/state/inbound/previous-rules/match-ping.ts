import { type WallMs, wallMsOf } from '../../../common/units.ts';
import type { JobRecord } from '../../jobs/records.ts';
import type { Ledger } from '../../machine/ledger.ts';
import { forDueTime } from '../../runs/purposes.ts';
import type { RunPurpose } from '../../runs/records.ts';
import { awaitsReport } from '../apply-result.ts';
import type { Ping } from '../command-fields.ts';
import { findNextDueTime, intervalMsOf, pingsOf } from '../due-pings.ts';
import { attemptOf, checksumOf, limits, type PingMatch } from '../match-ping.ts';

/* While a server of release 0.8 is in the cluster, all servers must match pings as it does. */

const WAITING_WEIGHT = 3;

export function matchAsBefore(ledger: Ledger, job: JobRecord, ping: Ping): PingMatch {
  const { signal, rid } = ping;
  const nowMs = wallMsOf(ping.nowNs);
  const own = pingsOf(ledger, job.name).recent.filter((run) => run.rid === rid);
  const last = own.findLast((run) => attemptOf(ledger, job, run)?.outcome === 'running') ?? own.at(-1);
  const attempt = last && attemptOf(ledger, job, last);
  const isOpen = attempt?.outcome === 'running';
  if (signal !== 'start' && isOpen) return { type: 'continues', attempt };
  if (signal === 'log') return { type: 'early_output' };
  const begins = { type: 'begins', due: findNearestDueTime(ledger, job, nowMs) } as const;
  if (last === undefined || (rid === '' && begins.due !== undefined)) return begins;
  const repeat = { type: 'repeat', of: last } as const;
  const isLatest = rid !== '' || job.latestRun === last.runStamp;
  const isRecent = isLatest && nowMs - last.atMs < Math.min(limits.repeatedPingMs, (intervalMsOf(job) ?? Infinity) / 2);
  if (signal === 'start') return (rid === '' ? isOpen && isRecent : isOpen || isRecent) ? repeat : begins;
  if (attempt !== undefined && awaitsReport(attempt)) return { type: 'continues', attempt };
  return isRecent && last.checksum === checksumOf(ping) ? repeat : begins;
}

function findNearestDueTime(ledger: Ledger, job: JobRecord, nowMs: WallMs): RunPurpose | undefined {
  const { waiting, earlyDueMs } = pingsOf(ledger, job.name);
  const last = waiting.findLast(({ dueMs, untilMs }) => dueMs === job.highWaterMs || untilMs >= nowMs);
  const next = findNextDueTime(ledger, job, nowMs);
  const sinceLastMs = nowMs - Math.max(job.highWaterMs, earlyDueMs);
  if (next !== undefined && (next.forMs - nowMs) * (last === undefined ? 1 : WAITING_WEIGHT) < sinceLastMs) return next;
  return last && forDueTime(last.dueMs, last.dueMs + last.gapMs);
}

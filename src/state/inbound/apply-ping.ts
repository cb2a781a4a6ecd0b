import { assert } from '../../common/assert.ts';
import { wallMs, wallMsOf } from '../../common/units.ts';
import { crc32c } from '../../encoding/crc32c.ts';
import { goDurationMs } from '../../encoding/go-text.ts';
import type { JobRecord } from '../jobs/records.ts';
import type { Change } from '../machine/changes.ts';
import type { CommandResult } from '../machine/command-results.ts';
import { DONE, refused } from '../machine/command-results.ts';
import type { Ledger } from '../machine/ledger.ts';
import { enterRun } from '../runs/entrance/enter-run.ts';
import type { NewRun } from '../runs/entrance/requests.ts';
import type { ExecutionRecord } from '../runs/records.ts';
import { awaitsReport, endElsewhere } from './apply-result.ts';
import type { Ping } from './command-fields.ts';
import { awaitResult, withMoreOutput } from './deadlines.ts';
import { changePings, findDueTime, intervalMsOf, pingsOf, takeDueTime } from './due-pings.ts';
import { jobOfUrl, urlNotFound } from './job-urls.ts';
import type { PingedRun, Report } from './records.ts';
import { noNode } from './records.ts';

export const limits = {
  /** Maximum number of runs of a heartbeat that have started and not ended. */
  openRunsPerHeartbeat: 100,
  /** Within this time, an identical ping is a repeated request. Clients repeat theirs after a few seconds. */
  repeatedPingMs: 30_000,
} as const;

/** Number of ended runs per heartbeat for which a repeated or a late ping is still recognised. */
const ENDED_RUNS = 5;

/** Begins or ends a run of a heartbeat, or adds to its output. */
export function applyPing(ledger: Ledger, ping: Ping, out: Change[]): CommandResult {
  const job = jobOfUrl(ledger, ping.secret);
  if (job?.heartbeat == null) return urlNotFound;
  const { signal, rid, report, nowNs } = ping;
  const [nowMs, checksum] = [wallMsOf(nowNs), signal === 'end' ? checksumOf(report) : 0];
  const attemptOf = ({ runStamp }: Pick<PingedRun, 'runStamp'>): ExecutionRecord | undefined =>
    ledger.runs.execution(job.name, runStamp, noNode);
  const isOpen = (run: PingedRun): boolean => attemptOf(run)?.outcome === 'running';
  const { recent } = pingsOf(ledger, job.name);
  const own = recent.filter((run) => run.rid === rid);
  const last = own.findLast(isOpen) ?? own.at(-1);
  const attempt = last && attemptOf(last);

  const match =
    last === undefined ? 'new' : matchOf(ledger, job, ping, { ...last, isSame: last.checksum === checksum }, attempt);
  if (last !== undefined && match === 'repeated') return { type: 'launched', runStamp: last.runStamp };
  if (match === 'new' && signal === 'log') return DONE;
  if (match === 'new' && signal === 'start' && job.openRuns >= limits.openRunsPerHeartbeat)
    return refused('limit_reached', `${job.openRuns} runs of the job have started and not ended`);

  const record =
    (match === 'new' ? undefined : attempt) ??
    beginElsewhere(ledger, 'ping', { ...takeDueTime(ledger, job, nowMs, out), job: job.name, nowNs }, out);
  if (record === undefined) return DONE;
  const { runStamp } = record;
  if (signal === 'end') endElsewhere(ledger, record, report, nowNs, out);
  else {
    const untilMs = record.awaitsUntilMs ?? wallMs(nowMs + Math.ceil(goDurationMs(job.heartbeat.timeout) ?? 0));
    awaitResult(ledger, withMoreOutput(ledger, record, report.output), untilMs);
  }
  const all = [...recent.filter((run) => run.runStamp !== runStamp), { rid, runStamp, atMs: nowMs, checksum }];
  if (signal !== 'log')
    changePings(ledger, job.name, {
      lastPingMs: nowMs,
      recent: all.filter((run, at) => at >= all.length - ENDED_RUNS || isOpen(run)),
    });
  return { type: 'launched', runStamp };
}

const checksumOf = ({ outcome, output }: Report): number => 2 * (crc32c(output) >>> 1) + Number(outcome === 'success');

/** Decides whether a ping belongs to the last run with its `rid`, was already recorded for it, or begins another one. */
function matchOf(
  ledger: Ledger,
  job: JobRecord,
  { signal, rid, nowNs }: Ping,
  last: PingedRun & { readonly isSame: boolean },
  attempt: ExecutionRecord | undefined,
): 'same' | 'repeated' | 'new' {
  const nowMs = wallMsOf(nowNs);
  const isOpen = attempt?.outcome === 'running';
  if (signal !== 'start' && isOpen) return 'same';
  // Without an ID, a ping for which a due time waits can't be told from that of a new run.
  if (signal === 'log' || (rid === '' && findDueTime(ledger, job, nowMs) !== undefined)) return 'new';
  // If another run has begun since, for example because a ping was missing, this ping is news.
  const isLatest = rid !== '' || job.latestRun === last.runStamp;
  const isRecent = isLatest && nowMs - last.atMs < Math.min(limits.repeatedPingMs, (intervalMsOf(job) ?? Infinity) / 2);
  if (signal === 'start') return (rid === '' ? isOpen && isRecent : isOpen || isRecent) ? 'repeated' : 'new';
  if (attempt !== undefined && awaitsReport(attempt)) return 'same';
  return isRecent && last.isSame ? 'repeated' : 'new';
}

/** Leads a run of a heartbeat to the entrance, and returns its only attempt. Undefined if it gets no run. */
export function beginElsewhere(
  ledger: Ledger,
  origin: 'ping' | 'silence',
  run: NewRun,
  out: Change[],
): ExecutionRecord | undefined {
  const fate = enterRun(ledger, { origin: { type: origin }, run: { ...run, ignoresPauses: false } }, out);
  if (fate.type !== 'starts') return undefined;
  const record = ledger.runs.execution(run.job, fate.runStamp, noNode);
  assert(record !== undefined, 'the attempt of a heartbeat must not wait for capacity');
  return record;
}

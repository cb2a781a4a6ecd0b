import { type WallMs, wallMsOf } from '../../common/units.ts';
import { crc32c } from '../../encoding/crc32c.ts';
import type { JobRecord } from '../jobs/records.ts';
import type { Ledger } from '../machine/ledger.ts';
import type { AttemptRecord, RunPurpose } from '../runs/records.ts';
import { intervalMsOf } from '../schedules/anchors.ts';
import type { Ping } from './command-fields.ts';
import { findNextDueTime, findWaitingDueTime, pingsOf } from './due-pings.ts';
import { EARLY_PING_MS } from './outages.ts';
import { noNode, type PingedRun, type Report } from './records.ts';

export const limits = {
  /** Within this time, an identical ping is a repeated request. Clients repeat theirs after a few seconds. */
  repeatedPingMs: 30_000,
} as const;

export type PingMatch =
  /** The same request was already recorded. */
  | { readonly type: 'repeat'; readonly of: PingedRun }
  /** The ping ends this attempt, or adds to its output. */
  | { readonly type: 'continues'; readonly attempt: AttemptRecord }
  /** The ping begins a run. Without a due time, that is an additional or a late one. */
  | { readonly type: 'begins'; readonly due: RunPurpose | undefined }
  /** Text for a run that hasn't begun. */
  | { readonly type: 'early_output' };

/** What is known about earlier pings with the same `rid`, and about due times. */
interface Situation {
  readonly signal: Ping['signal'];
  /** The run whose latest ping was identical, and recent. */
  readonly identical: PingedRun | undefined;
  /** The latest run that has started and not ended. */
  readonly open: AttemptRecord | undefined;
  /** The latest run, if it has ended at its deadline without a result. */
  readonly unanswered: AttemptRecord | undefined;
  readonly hasRid: boolean;
  readonly waitingDueTime: RunPurpose | undefined;
  readonly nextDueTime: RunPurpose | undefined;
}

/** The first row that applies decides. */
const rows: readonly ((situation: Situation) => PingMatch | false)[] = [
  ({ identical }) => identical !== undefined && { type: 'repeat', of: identical },
  ({ signal, open }) => signal !== 'start' && open !== undefined && { type: 'continues', attempt: open },
  ({ signal }) => signal === 'log' && { type: 'early_output' },
  // Without an ID, a ping for which a due time waits can't be told from that of a new run.
  ({ signal, unanswered, hasRid, waitingDueTime }) =>
    signal === 'end' &&
    unanswered !== undefined &&
    (hasRid || waitingDueTime === undefined) && { type: 'continues', attempt: unanswered },
];

export function matchPing(ledger: Ledger, job: JobRecord, ping: Ping): PingMatch {
  const situation = situationOf(ledger, job, ping);
  for (const row of rows) {
    const match = row(situation);
    if (match !== false) return match;
  }
  return { type: 'begins', due: situation.waitingDueTime ?? situation.nextDueTime };
}

/** 0 for pings that don't end a run. */
export const checksumOf = ({ signal, report }: Pick<Ping, 'signal' | 'report'>): number =>
  signal === 'end' ? checksumOfReport(report) : 0;

const checksumOfReport = ({ outcome, output }: Report): number =>
  2 * (crc32c(output) >>> 1) + Number(outcome === 'success');

export const attemptOf = (ledger: Ledger, job: JobRecord, { runStamp }: PingedRun): AttemptRecord | undefined =>
  ledger.runs.attempt(job.name, runStamp, noNode);

function situationOf(ledger: Ledger, job: JobRecord, ping: Ping): Situation {
  const { signal, rid } = ping;
  const nowMs = wallMsOf(ping.nowNs);
  // The list is in the order of the latest pings, which isn't that of the starts.
  const own = pingsOf(ledger, job.name).recent.filter((run) => run.rid === rid);
  const attempts = own.flatMap((run) => attemptOf(ledger, job, run) ?? []).sort((a, b) => (a.stamp < b.stamp ? -1 : 1));
  const latest = attempts.at(-1);
  const waitingDueTime = findWaitingDueTime(ledger, job, nowMs);
  const nextDueTime = findNextDueTime(ledger, job, nowMs);
  const last = own.at(-1);
  const isAwaited = last !== undefined && (waitingDueTime !== undefined || isImminent(nextDueTime, last, nowMs));
  const isRepeat = last !== undefined && isIdentical(ledger, job, ping, last) && (rid !== '' || !isAwaited);
  return {
    signal,
    identical: isRepeat ? last : undefined,
    open: attempts.findLast(({ state }) => state.result === 'running'),
    unanswered: latest?.state.type === 'lost' ? latest : undefined,
    hasRid: rid !== '',
    waitingDueTime,
    nextDueTime,
  };
}

/** If the client's clock is a little ahead, the pings of a frequent job arrive just before their due times. */
const isImminent = (next: RunPurpose | undefined, last: PingedRun, nowMs: WallMs): boolean =>
  next !== undefined && next.forMs - nowMs < Math.min(EARLY_PING_MS, (nowMs - last.atMs) / 2);

function isIdentical(ledger: Ledger, job: JobRecord, ping: Ping, last: PingedRun): boolean {
  const { signal, rid, nowNs } = ping;
  const isOpen = attemptOf(ledger, job, last)?.state.result === 'running';
  // If another run has begun since, for example because a ping was missing, this ping is news.
  const isLatest = rid !== '' || job.latestRun === last.runStamp;
  const isRecent =
    isLatest && wallMsOf(nowNs) - last.atMs < Math.min(limits.repeatedPingMs, (intervalMsOf(job) ?? Infinity) / 2);
  if (signal === 'start') return rid === '' ? isOpen && isRecent : isOpen || isRecent;
  return signal === 'end' && !isOpen && isRecent && last.checksum === checksumOf(ping);
}

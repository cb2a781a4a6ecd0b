import { assert, assertNever } from '../../common/assert.ts';
import { joinTail } from '../../common/tail-buffer.ts';
import { wallMs, wallMsOf } from '../../common/units.ts';
import { goDurationMs } from '../../encoding/go-text.ts';
import type { JobRecord } from '../jobs/records.ts';
import type { Change } from '../machine/changes.ts';
import type { CommandResult } from '../machine/command-results.ts';
import { DONE, refused } from '../machine/command-results.ts';
import type { Ledger } from '../machine/ledger.ts';
import { encodeText } from '../outputs/outputs.ts';
import { enterRun } from '../runs/entrance/enter-run.ts';
import type { NewRun } from '../runs/entrance/requests.ts';
import type { AttemptRecord } from '../runs/records.ts';
import { endElsewhere } from './apply-result.ts';
import type { Ping } from './command-fields.ts';
import { awaitResult, withMoreOutput } from './deadlines.ts';
import { changePings, pingsOf, takeDueTime } from './due-pings.ts';
import { jobOfUrl, urlNotFound } from './job-urls.ts';
import { attemptOf, checksumOf, matchPing } from './match-ping.ts';
import type { PingedRun } from './records.ts';
import { noNode } from './records.ts';

export const limits = {
  /** Maximum number of runs of a heartbeat that have started and not ended. */
  openRunsPerHeartbeat: 100,
  /** Of the text that arrives at `/log` before a run has begun, this much is kept. */
  earlyOutputBytes: 100_000,
} as const;

/** Number of ended runs per heartbeat for which a repeated or a late ping is still recognised. */
const ENDED_RUNS = 5;

/** Begins or ends a run of a heartbeat, or adds to its output. */
export function applyPing(ledger: Ledger, ping: Ping, out: Change[]): CommandResult {
  const job = jobOfUrl(ledger, ping.secret);
  if (job?.heartbeat == null) return urlNotFound;
  const match = matchPing(ledger, job, ping);
  switch (match.type) {
    case 'repeat':
      return { type: 'launched', runStamp: match.of.runStamp };
    case 'early_output':
      keepEarlyOutput(ledger, job, ping.report.output);
      return DONE;
    case 'continues':
      return record(ledger, job, ping, match.attempt, out);
    case 'begins': {
      if (ping.signal === 'start' && job.openRuns >= limits.openRunsPerHeartbeat)
        return refused('limit_reached', `${job.openRuns} runs of the job have started and not ended`);
      const meaning = takeDueTime(ledger, job, match.due, wallMsOf(ping.nowNs), out);
      const attempt = beginElsewhere(ledger, 'ping', { ...meaning, job: job.name, nowNs: ping.nowNs }, out);
      return attempt === undefined ? DONE : record(ledger, job, ping, attempt, out);
    }
    default:
      return assertNever(match);
  }
}

function record(ledger: Ledger, job: JobRecord, ping: Ping, attempt: AttemptRecord, out: Change[]): CommandResult {
  const { signal, rid, report, nowNs } = ping;
  const { runStamp } = attempt;
  const nowMs = wallMsOf(nowNs);
  if (signal === 'end') endElsewhere(ledger, attempt, report, nowNs, out);
  else {
    const untilMs =
      attempt.state.type === 'awaited'
        ? attempt.state.untilMs
        : wallMs(nowMs + Math.ceil(goDurationMs(job.heartbeat?.timeout ?? '') ?? 0));
    awaitResult(ledger, withMoreOutput(ledger, attempt, report.output), untilMs);
  }
  if (signal !== 'log') remember(ledger, job, { rid, runStamp, atMs: nowMs, checksum: checksumOf(ping) });
  return { type: 'launched', runStamp };
}

function remember(ledger: Ledger, job: JobRecord, latest: PingedRun): void {
  const others = pingsOf(ledger, job.name).recent.filter(({ runStamp }) => runStamp !== latest.runStamp);
  const all = [...others, latest];
  const recent = all.filter(
    (run, at) => at >= all.length - ENDED_RUNS || attemptOf(ledger, job, run)?.state.result === 'running',
  );
  changePings(ledger, job.name, { lastPingMs: latest.atMs, recent });
}

function keepEarlyOutput(ledger: Ledger, { name }: JobRecord, more: Uint8Array): void {
  const { earlyOutput = new Uint8Array(0) } = pingsOf(ledger, name);
  const lineBreak = encodeText(more.length === 0 || more.at(-1) === NEWLINE ? '' : '\n');
  changePings(ledger, name, { earlyOutput: joinTail([earlyOutput, more, lineBreak], limits.earlyOutputBytes) });
}

const NEWLINE = 10;

function withEarlyOutput(ledger: Ledger, attempt: AttemptRecord): AttemptRecord {
  const { earlyOutput, ...pings } = pingsOf(ledger, attempt.job);
  if (earlyOutput === undefined) return attempt;
  ledger.overlay.table('pings').put(attempt.job, pings);
  const extended = withMoreOutput(ledger, attempt, earlyOutput);
  ledger.runs.putAttempt(extended);
  return extended;
}

/** Leads a run of a heartbeat to the entrance, and returns its only attempt. Undefined if it gets no run. */
export function beginElsewhere(
  ledger: Ledger,
  origin: 'ping' | 'silence',
  run: NewRun,
  out: Change[],
): AttemptRecord | undefined {
  const fate = enterRun(ledger, { origin: { type: origin }, run: { ...run, ignoresPauses: false } }, out);
  if (fate.type !== 'starts') return undefined;
  const attempt = ledger.runs.attempt(run.job, fate.runStamp, noNode);
  assert(attempt !== undefined, 'the attempt of a heartbeat must not wait for capacity');
  return withEarlyOutput(ledger, attempt);
}

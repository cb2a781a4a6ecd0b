import type { JobName, Stamp, WallMs } from '../../common/units.ts';
import { wallMs, wallMsOfInstant } from '../../common/units.ts';
import { withFields } from '../../common/with-fields.ts';
import type { JobRecord } from '../jobs/records.ts';
import type { Run } from '../runs/records.ts';
import { idOfCause, kindOf } from './causes.ts';
import { chooseProblem, leaveOtherError, takeOverInterrupted } from './choose-problem.ts';
import { runEventOf } from './job-events.ts';
import { mayJoinProblemOfHost } from './many-hosts.ts';
import type { Occurrence } from './problem-ledger.ts';
import { limits, type ProblemLedger } from './problem-ledger.ts';
import { lastFailureOf, partKey } from './problem-reads.ts';
import type { AffectedJob, Problem, RunEvidence } from './records.ts';
import type { Trouble } from './run-troubles.ts';

/** Adds a run that has just gone wrong to its problem, and reports it. A disabled job has no problems. */
export function recordTrouble(problems: ProblemLedger, job: JobRecord, given: Trouble, nowMs: WallMs): void {
  const trouble = { ...given, evidence: asEvent(problems, job, given.evidence) };
  const { run } = trouble.evidence;
  if (job.disabled) {
    problems.report(runEventOf(job.name, undefined, trouble.evidence));
    return;
  }
  const alarms = leaveOtherError(problems, job, trouble, nowMs);
  const problem = chooseProblem(problems, job, trouble, nowMs);
  const occurrence = occurrenceOf(job, problem, trouble, nowMs);
  if (run.state === 'late' && isLateStartKnown(problems, problem, job.name, trouble)) return;
  if (run.state === 'late' && !mayJoinProblemOfHost(problems, job.name, problem)) return;
  if (occurrence.isAftermath && problems.countIfRecovered(problem, job.name, run)) return;
  problems.affect(problem, occurrence, (before, revision) =>
    withRun({ ...before, alarms: [...before.alarms, ...alarms] }, job, problem, trouble, revision),
  );
  problems.report(runEventOf(job.name, problem.id, trouble.evidence));
  if (kindOf(trouble.cause) === 'outage' && problem.jobs === 0) takeOverInterrupted(problems, problem.id, nowMs);
}

/** Adds what decides whether a run is news for a recipient. */
export function asEvent(problems: ProblemLedger, job: JobRecord, evidence: RunEvidence): RunEvidence {
  const { failuresInRow: count, failure, pauseAfterFailures, lastSuccess, lastError } = job;
  const [{ state, atMs }, order] = [evidence.run, problems.nextOrder()];
  if (state === 'late') return { ...evidence, order };
  if (state === 'missed') {
    const lastEndMs = Math.max(...[lastSuccess, lastError].map((at) => (at === null ? 0 : wallMsOfInstant(at))));
    return { ...evidence, order, lastEndMs };
  }
  const longRow = Math.min(job.notify?.afterFailures ?? 1, pauseAfterFailures ?? Number.POSITIVE_INFINITY);
  return withFields(evidence, {
    order,
    ...((failure?.mostInRow ?? 0) >= longRow && { followsLongRow: true }),
    // The failure of a backfill doesn't extend the row.
    row: {
      count: Math.max(1, count),
      sinceMs: (evidence.spread && knownSinceMs(problems, job)) ?? failure?.sinceMs ?? atMs,
      hasPaused: count === pauseAfterFailures,
    },
  });
}

/** A job can succeed while its failing node is away. When that node fails again, the row of failures is still the same. */
function knownSinceMs(problems: ProblemLedger, { name }: JobRecord): WallMs | undefined {
  const known = problems
    .ofJob(name)
    .find(({ affected }) => affected.awaits !== null && lastFailureOf(affected)?.spread);
  return known && lastFailureOf(known.affected)?.row?.sinceMs;
}

/** Adds a run from a backup or an earlier release, or from before its job was disabled. Recipients already know it. */
export function recordPastTrouble(problems: ProblemLedger, job: JobRecord, trouble: Trouble): void {
  const { run } = trouble.evidence;
  const chosen = chooseProblem(problems, job, trouble, null);
  // Releases before 0.7 have shown this ID, and stored data must keep it. It is also the same after each restore.
  const id = idOfCause(trouble.cause, run.state);
  const keepsId = chosen.revision === 0 && chosen.downTags === null && problems.reads.get('problems', id) === undefined;
  const problem = keepsId ? { ...chosen, id } : chosen;
  const stored = problems.reads.get('affectedJobs', partKey(problem.id, job.name));
  problems.affect(problem, { ...occurrenceOf(job, problem, trouble, null), formerState: run.state }, (before) => {
    // When a job is enabled again, its problem may still have the runs from before it was disabled.
    const { totals, runs } = before;
    const { latest, revision, firstRevision } = stored ?? before;
    const last = runs.at(-1);
    const isCounted = last !== undefined && run.atMs <= last.atMs && run.runStamp <= last.runStamp;
    // Recipients may still be waiting for the message about this run.
    const isKnown = isCounted && latest?.run.runStamp === run.runStamp && latest.run.state === run.state;
    return {
      ...withRun(before, job, problem, trouble, 0),
      ...(isCounted && { totals, runs }),
      ...(isKnown && { latest, revision, firstRevision }),
    };
  });
}

/** Returns since and until when the run shows that the job has the problem. */
function occurrenceOf(
  { name: job }: JobRecord,
  problem: Problem,
  { cause, evidence: { run }, sinceMs }: Trouble,
  nowMs: WallMs | null,
): Occurrence {
  const kind = kindOf(problem.cause);
  const isAftermath = run.state === 'late' && (kind === 'outage' || kind === 'node');
  // An outage begins with the first due time in it, and lasts until the leader records these due times.
  if (kindOf(cause) === 'outage') return { job, isAftermath, sinceMs, atMs: wallMs(Math.max(run.atMs, nowMs ?? 0)) };
  if (kind === 'outage') return { job, isAftermath, sinceMs: problem.openedMs, atMs: problem.lastMs };
  // A lost run may have worked for hours before its node went down.
  const beganMs = run.state === 'lost' && nowMs !== null ? run.atMs : sinceMs;
  return { job, isAftermath, sinceMs: beganMs, atMs: isAftermath ? problem.lastMs : run.atMs };
}

/** Returns the part of a job in a problem after another run. */
function withRun(
  { recovery, ...part }: AffectedJob,
  job: JobRecord,
  problem: Problem,
  trouble: Trouble,
  revision: number,
): AffectedJob {
  const { cause, evidence, sinceMs } = trouble;
  const { run } = evidence;
  const total = run.state === 'missed' || run.state === 'late' ? run.state : 'failed';
  // If the job has succeeded in between, its earlier runs are no longer a reason for the problem.
  const before = recovery === undefined ? part : { ...part, failures: 0, misses: 0 };
  const endsWithSuccess = total !== 'late' || ['outage', 'node'].includes(kindOf(problem.cause));
  const failingSinceMs = before.failingSinceMs ?? job.failure?.sinceMs;
  // A late report can bring the error of a run that is already counted.
  const others = before.runs.filter(
    (one) => total !== 'failed' || one.state === 'late' || one.runStamp !== run.runStamp || run.runStamp === 0n,
  );
  const isCounted = others.length < before.runs.length && before.failures > 0;
  const counted: AffectedJob = withFields(before, {
    // The runs of an outage aren't recorded in the order of their due times.
    sinceMs: kindOf(cause) === 'outage' ? wallMs(Math.min(before.sinceMs, sinceMs)) : before.sinceMs,
    awaits: endsWithSuccess ? 'success' : (before.awaits ?? 'punctual_run'),
    totals: { ...before.totals, [total]: before.totals[total] + (isCounted ? 0 : run.count) },
    failures: before.failures + Number(total === 'failed' && !isCounted),
    misses: before.misses + (total === 'missed' ? run.count : 0),
    runs: [...others, run].slice(-limits.runsPerAffectedJob),
    ...(failingSinceMs !== undefined && { failingSinceMs }),
  });
  // After a failed or missed run, a late start is only a side effect.
  if (total === 'late' && before.failures + before.misses > 0) return counted;
  const hasPaused = total === 'failed' && job.failuresInRow === job.pauseAfterFailures;
  const isWorthTelling = total !== 'failed' || Math.max(1, job.failuresInRow) >= (job.notify?.afterFailures ?? 1);
  const isFirst = hasPaused || (before.firstRevision === null && isWorthTelling);
  // Nobody hears of this failure, so it must not take the place of a missed run whose message still waits.
  const wouldHideMiss = !isWorthTelling && !hasPaused && before.misses > 0 && before.latest?.run.state === 'missed';
  if (wouldHideMiss) return { ...counted, earlierFailure: evidence, revision };
  return { ...counted, latest: evidence, revision, firstRevision: isFirst ? revision : before.firstRevision };
}

/** A run is examined when it starts and when it ends. */
function isLateStartKnown(
  { reads }: ProblemLedger,
  { id }: Problem,
  job: JobName,
  { wasExamined, evidence }: Trouble,
): boolean {
  const known = reads.get('affectedJobs', partKey(id, job));
  // After a long outage, a job catches up on more runs than its part lists.
  const isUnlisted = wasExamined === true && known?.runs.length === limits.runsPerAffectedJob;
  return isUnlisted || (known !== undefined && listsLateStart(known, evidence.run.runStamp));
}

const listsLateStart = ({ runs }: AffectedJob, runStamp: Stamp): boolean =>
  runs.some((run) => run.runStamp === runStamp && run.state === 'late');

/** Whether the late start of this run already belongs to a problem. */
export const hasLateStart = (problems: ProblemLedger, job: JobName, { runStamp }: Run): boolean =>
  problems.ofJob(job).some(({ affected }) => listsLateStart(affected, runStamp));

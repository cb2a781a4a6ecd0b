import { oncePerKey } from '../../../src/common/caches.ts';
import {
  attemptIdOf,
  type Instant,
  instantOfNs,
  type JobName,
  type WallNs,
  wallMsOf,
  ZERO_INSTANT,
} from '../../../src/common/units.ts';
import type { ValueOf } from '../../../src/encoding/json-schema.ts';
import { formatInstant } from '../../../src/encoding/json-time.ts';
import { sortedMap } from '../../../src/encoding/json-writer.ts';
import { definitionAt } from '../../../src/state/jobs/job-changes.ts';
import type { JobRecord } from '../../../src/state/jobs/records.ts';
import { isLateAttempt } from '../../../src/state/machine/reads.ts';
import { describeLongerOutput } from '../../../src/state/outputs/outputs.ts';
import type { BusyAttempt } from '../../../src/state/runs/attempts/node-messages.ts';
import { dateOfRun, fillRunDates } from '../../../src/state/runs/placeholders/fill-run-dates.ts';
import { hasRunDates } from '../../../src/state/runs/placeholders/run-dates.ts';
import type { AttemptRecord, UnplacedWork } from '../../../src/state/runs/records.ts';
import { keyOfRun } from '../../../src/state/runs/records.ts';
import { hasSucceeded } from '../../../src/state/runs/results/run-results.ts';
import { runId } from '../../../src/state/runs/runs.ts';
import { awaitsItsTime } from '../../../src/state/runs/timing/held-work.ts';
import type { HeldRun } from '../../../src/state/runs/waiting/held-runs.ts';
import { isRemovedNode } from '../nodes/member-views.ts';
import { repetitionsOf } from '../reruns/repetitions.ts';
import { timeOf, timeOfNs } from '../server/answers.ts';
import type { Services } from '../server/services.ts';
import { resultJson } from './attempt-properties.ts';
import type {
  attemptSchema,
  listedAttemptSchema,
  recentAttemptSchema,
  waitingAttemptSchema,
} from './attempt-schemas.ts';
import { failureJson, latenessMs, stateOf, usualDurations } from './attempt-texts.ts';
import { cycleTimeJson } from './cycle-time.ts';
import { nextAttempts, shownAttempt } from './next-attempts.ts';
import { inputJson } from './run-input.ts';
import { plannedKeyOf, runOf } from './run-members.ts';
import type { HeldTimes } from './running.ts';
import { waitCodeOf, waitReasonOf } from './wait-reasons.ts';

/**
 * Returns a function that replaces the dates in the parameters of an attempt in the same way as when it started. The job
 * may have had a different schedule or time zone at that time.
 */
export function datesFrom({
  state,
  rules,
}: Pick<Services, 'state' | 'rules'>): (attempt: AttemptRecord) => AttemptRecord {
  const changesOf = oncePerKey((job: JobName) => state.jobChanges(job));
  return (attempt) => {
    const { input, job: name } = attempt;
    if (input === undefined || !hasRunDates(input.params)) return attempt;
    const job = state.job(name);
    const definition = job && definitionAt(job, changesOf(name), wallMsOf(attempt.startedAtNs));
    const date = dateOfRun(state, attempt, definition);
    return { ...attempt, input: { ...input, params: fillRunDates(input.params, rules, date) } };
  };
}

/**
 * The properties of Dkron, then `more`, then those of Carillon that all executions can have. The latter are omitted
 * unless they have a value. As in Dkron, an empty output is omitted too.
 */
function attemptWith<const More>(
  attempt: AttemptRecord,
  output: Uint8Array,
  more: More,
  offsetSeconds: (at: Instant) => number = () => 0,
) {
  const zoned = (at: WallNs): string => {
    const instant = instantOfNs(at);
    return formatInstant(instant, offsetSeconds(instant));
  };
  return {
    id: attemptIdOf(attempt.stamp, attempt.node),
    job_name: attempt.job,
    started_at: zoned(attempt.startedAtNs),
    finished_at: attempt.state.result === 'running' ? notFinished : zoned(attempt.finishedAtNs),
    success: hasSucceeded(attempt),
    output: output.length === 0 ? undefined : output,
    node_name: attempt.node,
    group: attempt.runStamp,
    attempt: attempt.attempt,
    ...more,
    late_end: attempt.state.type === 'corrected' ? attempt.state.result : undefined,
    running_at:
      attempt.state.type === 'lost' && attempt.state.runningAtMs ? timeOf(attempt.state.runningAtMs) : undefined,
    stop: attempt.stop ?? undefined,
    stopped_by: attempt.stoppedBy,
    waiting_for: attempt.progress?.waitingFor || undefined,
    awaits_until: attempt.state.type === 'awaited' && attempt.state.untilMs ? timeOf(attempt.state.untilMs) : undefined,
    input: attempt.input && inputJson(attempt.input),
    values: attempt.values && sortedMap(attempt.values),
  };
}

/** Always in UTC, because clients recognise running attempts by exactly this text: `0001-01-01T00:00:00Z`. */
const notFinished = formatInstant(ZERO_INSTANT);

/** Null unless the client has requested the run. Without it, responses are the same as those of Dkron, byte for byte. */
type RequestedRun = ReturnType<typeof runOf> | null;

/**
 * An attempt with its complete stored output. Times are in UTC. `processors` are those of the job, which may have
 * received a longer part of the output.
 */
export function attemptJson(
  attempt: AttemptRecord,
  output: Uint8Array,
  processors: JobRecord['processors'] = null,
  run: RequestedRun = null,
): ValueOf<typeof attemptSchema> {
  const { droppedBytes, stamp, node } = attempt;
  const longer = droppedBytes === 0 ? '' : describeLongerOutput(processors, attemptIdOf(stamp, node));
  return attemptWith(attempt, output, {
    ...run,
    dropped_bytes: droppedBytes || undefined,
    longer_output: longer || undefined,
  });
}

/**
 * An attempt in the list of a job. Times are in the job's time zone, and the output is cut to its last `limit` bytes.
 */
export function listedAttemptJson(
  attempt: AttemptRecord,
  output: Uint8Array,
  limit: number,
  offsetSeconds: (at: Instant) => number,
  run: RequestedRun,
): ValueOf<typeof listedAttemptSchema> {
  const isTruncated = attempt.outputBytes > limit || attempt.droppedBytes > 0;
  const shown = output.subarray(Math.max(0, output.length - limit));
  return attemptWith(attempt, shown, { ...run, output_truncated: isTruncated }, offsetSeconds);
}

/** A running attempt with the latest piece of its output. */
export const busyJson = (busy: BusyAttempt, stored: AttemptRecord | undefined): ValueOf<typeof attemptSchema> => ({
  id: busy.id,
  job_name: busy.job,
  started_at: timeOfNs(busy.startedAtNs),
  finished_at: notFinished,
  success: false,
  output: busy.latestOutput.length === 0 ? undefined : busy.latestOutput,
  node_name: busy.node,
  group: busy.runStamp,
  attempt: busy.attempt,
  waiting_for: stored?.progress?.waitingFor || undefined,
});

export const NO_OUTPUT = new Uint8Array(0);

/**
 * Formats attempts for lists that contain the attempts of all jobs. If the list only contains one job, each attempt
 * also names the run that has repeated it.
 */
export function recentAttempts(
  services: Pick<Services, 'state' | 'rules' | 'nowMs' | 'cluster'>,
  job: JobName | null = null,
): (record: AttemptRecord) => ValueOf<typeof recentAttemptSchema> {
  const { state } = services;
  const usual = usualDurations(state);
  const nextAttempt = nextAttempts(services);
  const withDates = datesFrom(services);
  const repetitionOf = job === null ? null : repetitionsOf(services, job);
  return (record) => {
    const isRunning = record.state.result === 'running';
    const step = record.cause === 'parent' ? state.get('runs', keyOfRun(record.job, record.runStamp)) : undefined;
    return attemptWith(withDates(record), NO_OUTPUT, {
      ...runOf(services, record),
      state: stateOf(record),
      cause: record.cause,
      scheduled_at: timeOf(record.scheduledAtMs),
      ...cycleTimeJson(step?.purpose, record.scheduledAtMs),
      dropped_bytes: record.droppedBytes || undefined,
      late_ms: isLateAttempt(record) ? latenessMs(record) : undefined,
      usual_ms: isRunning ? usual(record.job) : undefined,
      owner: isRunning ? state.listedJob(record.job)?.owner || undefined : undefined,
      ...resultJson(record),
      ...failureJson(record),
      node_removed: (record.state.type === 'lost' && isRemovedNode(services.cluster, record.node)) || undefined,
      next_attempt: nextAttempt(record),
      repeated_by: repetitionOf?.(record.scheduledAtMs, record.runStamp),
    });
  };
}

type WaitingExecution = ValueOf<typeof waitingAttemptSchema>;

export const heldJson = (
  { job, dueAtMs, reason, awaitsLeader }: HeldRun,
  { due, launches }: HeldTimes,
  owner: string,
): WaitingExecution => ({
  job_name: job,
  state: 'waiting',
  scheduled_at: timeOf(dueAtMs),
  due_at: timeOf(dueAtMs),
  attempt: 1,
  due_times: due,
  launches,
  reason,
  waits_for: awaitsLeader ? 'leader' : 'launch',
  owner: owner || undefined,
});

/** An attempt that can't start yet. `owner` is the owner of its job. */
export function waitingJson(
  services: Pick<Services, 'state' | 'rules' | 'nowMs'>,
  work: UnplacedWork,
  owner: string,
): WaitingExecution {
  const next = shownAttempt(services, work);
  return {
    job_name: work.job,
    state: 'waiting',
    scheduled_at: timeOf(work.scheduledAtMs),
    due_at: timeOf(work.dueAtMs),
    attempt: work.attempt,
    attempts: next?.attempts,
    run: runId(work.runStamp),
    key: plannedKeyOf(services, work),
    node_name: work.node ?? undefined,
    reason: next?.text ?? waitReasonOf(services.state, work, services.nowMs()),
    waits_for: waitCodeOf(work, services.nowMs()),
    starts_at: awaitsItsTime(work, services.nowMs()) ? timeOf(work.dueAtMs) : undefined,
    owner: owner || undefined,
  };
}

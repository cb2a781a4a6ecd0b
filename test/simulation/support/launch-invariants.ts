import { expect } from 'vitest';
import type { JobName, Stamp } from '../../../src/common/units.ts';
import type { JobRecord } from '../../../src/state/jobs/records.ts';
import type { StateReader } from '../../../src/state/machine/state-reader.ts';
import { firstResultOf } from '../../../src/state/runs/attempts/attempt-state.ts';
import type { ReasonCode } from '../../../src/state/runs/reasons/reasons.ts';
import type { AttemptRecord, RunNote, UnplacedWork, WaitCause } from '../../../src/state/runs/records.ts';
import type { DueTimes } from './due-times.ts';
import { forgetful, lasting, windowMsOfHurried } from './jobs.ts';
import type { JobHistory } from './mirror.ts';
import { promised } from './promised.ts';
import { checkResults } from './result-invariants.ts';
import type { SimulatedMachine } from './simulated-executor.ts';
import type { Tally } from './tally.ts';

export interface CheckOptions {
  readonly dueTimes: DueTimes;
  /** Knows all starts of processes so far, including those before restarts of the node. */
  readonly machine: Pick<SimulatedMachine, 'startsOf' | 'begunOf'>;
  /** Only due times after this one are checked. */
  readonly judgedAfterMs: (job: JobRecord) => number;
  /**
   * Launches up to this stamp belong to deleted jobs with this name. Undefined if the test doesn't create deleted jobs
   * again.
   */
  readonly deletedUntil?: (name: JobName) => Stamp;
  readonly tally: Tally;
  /** Due times up to this one must be recorded. Null if the node may not have caught up yet. */
  readonly recordedUntilMs: number | null;
}

export function checkJobs(reader: StateReader, options: CheckOptions): void {
  reader.eachJob((job) => {
    checkJob(historyOf(reader, job), reader.job(job.parentJob), options);
    checkResults(reader, job, options.tally);
  });
}

export const historyOf = (reader: StateReader, job: JobRecord): JobHistory => ({
  job,
  executions: reader.attemptsOfJob(job.name),
  notes: reader.notes(job.name),
  work: workOf(reader, job.name),
});

/**
 * Checks the guarantees in docs/reference/guarantees.md for a job, as far as the state shows them. Can be called at any time. Only
 * works for jobs whose whole history is stored, so they must run less often than their retention allows.
 */
export function checkJob(history: JobHistory, parent: JobRecord | undefined, options: CheckOptions): void {
  const { job, executions } = history;
  if (forgetfulNames.has(job.name)) return;
  if (executions.length >= (job.retention?.count ?? promised.attemptsPerJob))
    expect.fail(`${job.name} has run too often to be checked: old executions may have been deleted`);
  checkOneLaunchPerDueTime(history, options.deletedUntil?.(job.name));
  checkEveryDueTime(history, options);
  checkStarts(history, options);
  checkOverlaps(history, options);
  checkWaiting(history, options.tally);
  checkCounters(history);
  if (parent !== undefined && job.after === null) checkChains(history, parent, options.tally);
}

const forgetfulNames: ReadonlySet<string> = new Set(forgetful.map(({ name }) => name));
const lastingNames: ReadonlySet<string> = new Set(lasting.map(({ name }) => name));

export function workOf(reader: StateReader, name: JobName): UnplacedWork[] {
  const found: UnplacedWork[] = [];
  reader.scan('work', `${name}\0`, (_, work) => found.push(work) > 0);
  return found;
}

/** Returns the groups of scheduled launches for each due time. */
const launchesAt = (attempts: readonly AttemptRecord[]): Map<number, Set<bigint>> => {
  const launches = new Map<number, Set<bigint>>();
  for (const attempt of attempts) {
    if (attempt.cause !== 'schedule') continue;
    const groups = launches.get(attempt.scheduledAtMs) ?? new Set<bigint>();
    launches.set(attempt.scheduledAtMs, groups.add(attempt.runStamp));
  }
  return launches;
};

/**
 * P1, "at most one record": no due time has two launches, or both a launch and a note that it was skipped or missed. If
 * there was no node for a retry, the note belongs to the launch.
 *
 * If a job is deleted while it runs and then created again, the new job's history also contains this run. If the clock
 * was set back in the meantime, the new job is due at the same time again.
 */
function checkOneLaunchPerDueTime({ job, executions: all, notes }: JobHistory, deletedUntil?: Stamp): void {
  const attempts = deletedUntil === undefined ? all : all.filter(({ runStamp }) => runStamp > deletedUntil);
  for (const [dueMs, groups] of launchesAt(attempts)) {
    if (groups.size > 1) expect.fail(`${groups.size} launches of ${job.name} at ${dueMs}`);
    const isOfDueTime = ({ fromMs, toMs, reason }: RunNote): boolean =>
      fromMs <= dueMs && dueMs <= toMs && reason.request === undefined;
    const beside = notes.filter(isOfDueTime);
    if (beside.length === 0) continue;
    const hasFailed = attempts.some(
      ({ scheduledAtMs, state }) =>
        scheduledAtMs === dueMs && (firstResultOf({ state }) === 'failed' || firstResultOf({ state }) === 'lost'),
    );
    const contradicting = beside.filter(({ reason }) => !(hasFailed && reason.code === 'no_targets'));
    if (contradicting.length === 0) continue;
    expect.fail(`notes that contradict the launch of ${job.name} at ${dueMs}: ${contradicting.map(textOf).join(', ')}`);
  }
}

const textOf = (note: RunNote): string => `${note.kind} ${note.fromMs} to ${note.toMs}: ${note.reason.code}`;

/** P1, "at least one record", and P8: all due times since the schedule took effect are recorded, and no others. */
// biome-ignore lint/complexity/noExcessiveCognitiveComplexity: split it before you add a case
function checkEveryDueTime(history: JobHistory, options: CheckOptions): void {
  const { job, notes } = history;
  if (job.parentJob !== '') return;
  const launches = launchesAt(history.executions);
  // If there are too many notes, the oldest ones are deleted.
  const knownFromMs = notes.length < promised.notesPerJob ? 0 : (notes[0]?.toMs ?? 0);
  const afterMs = Math.max(options.judgedAfterMs(job), knownFromMs);
  const { tally } = options;
  const untilMs = Math.max(job.highWaterMs, job.disabled ? 0 : (options.recordedUntilMs ?? 0));
  const dueTimes = options.dueTimes.of(job, untilMs);
  const isInterval = job.schedule.startsWith('@every');
  for (const dueMs of dueTimes) {
    if (dueMs > untilMs) break;
    if (dueMs <= afterMs) continue;
    if (launches.has(dueMs)) {
      tally.count('P1: due time launched');
      if (isInterval) tally.count('P8: phase of an interval');
      continue;
    }
    const isNoted = notes.some((note) => note.fromMs <= dueMs && dueMs <= note.toMs);
    const waits = history.work.some(({ scheduledAtMs, cause }) => cause === 'schedule' && scheduledAtMs === dueMs);
    if (!isNoted && !waits) expect.fail(`${job.name}: no record of the due time ${dueMs}`);
  }
  for (const launchedMs of launches.keys()) {
    if (launchedMs <= afterMs || dueTimes.includes(launchedMs)) continue;
    // It may have been launched while the clock was ahead, and perhaps by an earlier schedule.
    if (job.recordedAhead.some(({ fromMs, toMs }) => fromMs <= launchedMs && launchedMs <= toMs)) continue;
    // A launch raises `highWaterMs`, so this run belongs to a deleted job with the same name.
    if (launchedMs > job.highWaterMs) continue;
    expect.fail(`${job.name}: launched at ${launchedMs}, which is not a due time`);
  }
  for (const note of notes) {
    if (note.kind === 'skipped') tally.count('P1: due time skipped');
    if (note.kind !== 'missed' || note.fromMs <= afterMs) continue;
    tally.count('P1: due time missed', note.count);
    let inRange = 0;
    for (const dueMs of dueTimes) if (note.fromMs <= dueMs && dueMs <= note.toMs) inRange += 1;
    if (note.count !== inRange) expect.fail(`${job.name}: ${inRange} due times in ${textOf(note)}, not ${note.count}`);
  }
}

/** P2: an attempt is started at most once, and the attempts of a launch are numbered consecutively. */
function checkStarts({ job, executions }: JobHistory, { machine, tally }: CheckOptions): void {
  const attempts = new Map<bigint, number[]>();
  for (const { stamp, node, runStamp, attempt, state } of executions) {
    const id = `${stamp}-${node}`;
    const count = machine.startsOf(id);
    if (count > 1) expect.fail(`${count} starts of ${id}`);
    attempts.set(runStamp, [...(attempts.get(runStamp) ?? []), attempt]);
    tally.count('P2: execution started', count);
    if (firstResultOf({ state }) === 'lost') tally.count('P2: execution lost');
    if (attempt > 1) tally.count(job.onLost === 'rerun' ? 'P2: lost execution repeated' : 'P4: execution retried');
  }
  for (const [runStamp, numbers] of attempts) {
    const countsUp = numbers.every((number, index) => number === index + 1);
    if (!countsUp) expect.fail(`attempts of ${runStamp}: ${numbers}`);
  }
  checkAttempts(job, executions);
}

/** P4: a failed attempt is retried as often as the job requires. A lost one is only repeated if the job allows this. */
function checkAttempts(job: JobRecord, attempts: readonly AttemptRecord[]): void {
  if (!lastingNames.has(job.name)) return;
  for (const { runStamp, attempt } of attempts) {
    if (attempt === 1) continue;
    const before = attempts.find((one) => one.runStamp === runStamp && one.attempt === attempt - 1);
    const mayFollow =
      (before && firstResultOf(before)) === 'lost'
        ? job.onLost === 'rerun'
        : (before && firstResultOf(before)) === 'failed';
    const isAskedFor = mayFollow && attempt <= job.retries + 1 + lostBefore(attempts, runStamp);
    if (!isAskedFor) expect.fail(`${job.name}: attempt ${attempt} of ${runStamp}`);
  }
}

const lostBefore = (attempts: readonly AttemptRecord[], runStamp: bigint): number =>
  attempts.filter((one) => one.runStamp === runStamp && firstResultOf(one) === 'lost').length;

/**
 * P3: if the launches of a job must not overlap, no launch by its schedule or its parent starts while another one runs
 * on the machine. Manual runs may overlap. If a job has `max_executions`, no more attempts are running or only wait
 * for capacity on their node.
 */
function checkOverlaps(history: JobHistory, { machine, tally }: CheckOptions): void {
  const { job, executions, notes } = history;
  const { maxExecutions, concurrency } = job;
  if (maxExecutions !== null) checkTurns(history, tally);
  const isExclusive = concurrency !== 'allow';
  const openOrForNode = job.attemptsRunning + job.attemptsWaitingForNode;
  if (maxExecutions !== null && openOrForNode > maxExecutions)
    expect.fail(`${openOrForNode} executions of ${job.name} run or wait for a node, not ${maxExecutions}`);
  if (!isExclusive) return;
  const open = executions.filter(({ cause, state }) => cause !== 'manual' && state.result === 'running');
  const launches = new Set(open.map(({ runStamp }) => runStamp));
  // The state must ensure this, although the worker wouldn't start the second launch either.
  if (launches.size > 1) expect.fail(`P3: ${launches.size} open launches of ${job.name}, none of them manual`);
  const exclusive = new Set(
    executions.flatMap(({ stamp, node, cause }) => (cause === 'manual' ? [] : [`${stamp}-${node}`])),
  );
  for (const { executionId, beside } of machine.begunOf(job.name)) {
    if (!exclusive.has(executionId)) continue;
    const overlapping = beside.filter((id) => exclusive.has(id));
    if (overlapping.length > 0)
      expect.fail(`executions of ${job.name} that overlap with ${executionId}: ${overlapping}`);
    const policy = concurrency === 'queue' || concurrency === 'replace' ? concurrency : 'forbid';
    tally.count(job.parentJob === '' ? `P3: launch of a ${policy} job` : 'P3: launch of a forbid job by its parent');
  }
  if (concurrency === 'forbid') {
    tally.count('P3: skipped because the job was running', notes.filter(({ kind }) => kind === 'skipped').length);
  }
}

/**
 * P3: new launches don't use capacity for which others are waiting. This only applies to launches that have waited for
 * capacity from the beginning. If a launch first had to wait for an offline node, later ones may have started before it
 * was queued.
 */
function checkTurns({ job, executions, work }: JobHistory, tally: Tally): void {
  const first = work.find(
    ({ reason, waits, dueAtMs }) => reason === 'start' && waits?.for === 'job' && waits.sinceMs === dueAtMs,
  );
  if (first === undefined) return;
  // If a launch didn't have to wait, it has the same stamp as its first attempt.
  // So does a planned run, which takes its place in the queue by its due time, even if it began after a clock was set back.
  const overtaking = executions.find(
    ({ stamp, runStamp, startedBy, scheduledAtMs }) =>
      stamp === runStamp && stamp > first.stamp && !(startedBy?.how === 'plan' && scheduledAtMs < first.scheduledAtMs),
  );
  if (overtaking !== undefined)
    expect.fail(`P3: ${overtaking.stamp} of ${job.name} did not wait behind ${first.stamp}`);
  tally.count('P3: waiting execution not overtaken');
}

/**
 * Must be called after the event that wrote these records, with the latest time that the node's clock has shown. P1: a
 * run is recorded as missed when its window is over, not before. P3: whether a launch is skipped or waits because of
 * other launches of its job is only decided when it is due, because the others may end before.
 */
export function checkDecidedInTime({ job, notes, work }: JobHistory, latestMs: number): void {
  const givenUp = notes.find(({ kind, toMs }) => kind === 'missed' && toMs >= latestMs - windowMsOf(job));
  if (givenUp !== undefined) expect.fail(`P1: ${job.name} was missed within its window: ${textOf(givenUp)}`);
  const isEarly = (atMs: number): boolean => atMs > latestMs;
  const leftOut = notes.find(({ reason, fromMs }) => becauseOfOthers.has(reason.code) && isEarly(fromMs));
  if (leftOut !== undefined) expect.fail(`P3: ${job.name} was skipped before it was due: ${textOf(leftOut)}`);
  const waiting = work.find(({ waits, scheduledAtMs }) => waits?.for === 'queue' && isEarly(scheduledAtMs));
  if (waiting !== undefined) expect.fail(`P3: ${job.name} was queued before it was due at ${waiting.scheduledAtMs}`);
}

/** Returns how late a run may still be launched. 0 if other checks are responsible, for example because of `cap`. */
function windowMsOf({ name, catchup }: JobRecord): number {
  if (catchup === null) return promised.catchupWindowMs;
  if (name === 'hurried') return windowMsOfHurried;
  return catchup.policy === 'skip' ? promised.punctualMs : 0;
}

const becauseOfOthers: ReadonlySet<ReasonCode> = new Set(['overlap', 'queue_limit']);

/** Checks that waiting launches and attempts are counted correctly and don't exceed their limits. */
function checkWaiting({ job, executions, work, notes }: JobHistory, tally: Tally): void {
  const count = (...causes: WaitCause[]): number =>
    work.filter(({ waits }) => waits !== null && causes.includes(waits.for)).length;
  checkCount(job, 'launches that wait', job.runsWaiting, count('queue', 'replace'));
  checkCount(job, 'executions that wait', job.attemptsWaiting, count('job'));
  checkCount(job, 'executions that wait for a node', job.attemptsWaitingForNode, count('node'));
  if (count('replace') > 1) expect.fail(`${count('replace')} launches of ${job.name} wait to replace others`);
  // A manual run always gets its turn.
  const queued = work.filter(({ waits, cause }) => waits?.for === 'queue' && cause !== 'manual').length;
  if (queued > (job.queueLimit ?? 1)) expect.fail(`${queued} launches of ${job.name} wait in the queue`);
  const running = executions.filter(({ state }) => state.result === 'running').length;
  checkCount(job, 'executions that run', job.attemptsRunning, running);
  tally.count('launch that waited in a queue', count('queue'));
  tally.count('launch that waited to replace another one', count('replace'));
  tally.count('execution that waited for max_executions', count('job'));
  tally.count('execution that waited for capacity on its node', count('node'));
  tally.count('execution replaced', executions.filter(({ stop }) => stop === 'replaced').length);
  tally.count('launch superseded', notes.filter(({ reason }) => reason.code === 'replaced').length);
}

/**
 * Checks that the counters match the history. Every attempt counts, as in Dkron. A lost execution that is later reported
 * as succeeded counts as an error and as a success.
 */
function checkCounters({ job, executions }: JobHistory): void {
  const count = (outcomes: readonly string[]): number =>
    executions.filter((attempt) => outcomes.includes(firstResultOf(attempt))).length;
  const corrected = executions.filter(({ state }) => state.type === 'corrected' && state.result === 'success').length;
  checkCount(job, 'successes', job.successCount, count(['success']) + corrected);
  checkCount(job, 'errors', job.errorCount, count(['failed', 'lost']));
}

/**
 * Only calls `expect` if the check fails, because `expect` would take more time than all other checks, and this runs
 * after every event.
 */
function checkCount(job: JobRecord, what: string, counted: number, found: number): void {
  if (counted !== found) expect.fail(`${job.name}: ${found} ${what}, not ${counted}`);
}

/** A child has at most one launch per success of its parent. */
function checkChains({ job, executions }: JobHistory, parent: JobRecord, tally: Tally): void {
  const launches = new Set(executions.map((attempt) => attempt.runStamp)).size;
  if (launches > parent.successCount)
    expect.fail(
      `${launches} launches of ${job.name}, child of ${parent.name}, which succeeded ${parent.successCount} times`,
    );
  tally.count('chain: child launched', launches);
}

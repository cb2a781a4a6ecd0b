import { expect } from 'vitest';
import { jobName, type WallMs } from '../../../src/common/units.ts';
import type { StateReader } from '../../../src/state/machine/state-reader.ts';
import { getFreeCapacity } from '../../../src/state/pools/pools.ts';
import { firstResultOf } from '../../../src/state/runs/attempts/attempt-state.ts';
import { isBlocked } from '../../../src/state/runs/reasons/reasons.ts';
import type { UnplacedWork } from '../../../src/state/runs/records.ts';
import { keyOfRun } from '../../../src/state/runs/records.ts';
import { lasting } from './jobs.ts';
import { workOf } from './launch-invariants.ts';
import { promised } from './promised.ts';
import { isSuccessStopped } from './result-invariants.ts';
import type { Begun, SimulatedMachine } from './simulated-executor.ts';
import type { Tally } from './tally.ts';

/** Longer than any pause before a retry of these jobs, and the time to find a node for it. */
const retriedWithinMs = 6_000;

/** Returns open attempts without a running process. Their start or their end may be in progress. */
export function withoutProcess(reader: StateReader, running: readonly string[]): string[] {
  const living = new Set(running);
  const found: string[] = [];
  reader.eachOpenAttempt(({ stamp, node, job }) => {
    if (!living.has(`${stamp}-${node}`)) found.push(`${stamp}-${node} of ${job}`);
  });
  return found;
}

/**
 * Calls `look` several times, with pauses, and returns what it found every time. So anything that was only in progress
 * is left out.
 */
export function whatStays(look: () => readonly string[], pause: () => void): readonly string[] {
  let held = look();
  for (let looks = 0; looks < 3; looks += 1) {
    pause();
    const now = new Set(look());
    held = held.filter((one) => now.has(one));
  }
  return held;
}

/** Returns work that is waiting although there is capacity for it. It may be about to start, or it was forgotten. */
export function withoutReason(reader: StateReader, mostOnNode: number): string[] {
  let openOnNode = 0;
  reader.eachOpenAttempt(() => {
    openOnNode += 1;
  });
  /** The first work in each queue. All others have to wait for it. */
  const first = new Map<string, UnplacedWork>();
  reader.list('work').forEach((work) => {
    if (work.waits === null) return;
    const { for: cause } = work.waits;
    const line = cause === 'node' ? 'node' : `${cause} ${cause === 'pool' ? reader.job(work.job)?.pool : work.job}`;
    const before = first.get(line);
    if (before === undefined || isBefore(work, before)) first.set(line, work);
  });
  const found: string[] = [];
  for (const { job: name, stamp, waits } of first.values()) {
    const job = reader.job(name);
    if (waits === null || job === undefined) continue;
    const { openRuns, runsWaiting, attemptsRunning, attemptsWaitingForNode, maxExecutions } = job;
    const pool = reader.get('pools', job.pool ?? '');
    const hasRoom = {
      queue: openRuns === runsWaiting,
      replace: openRuns === runsWaiting,
      job: attemptsRunning + attemptsWaitingForNode < (maxExecutions ?? Number.POSITIVE_INFINITY),
      pool: pool === undefined || getFreeCapacity(pool) > 0,
      node: mostOnNode === 0 || openOnNode < mostOnNode,
      connection: openOnNode === 0,
    }[waits.for];
    // The first one in the queue for a node can change with each attempt that ends there, even if the node runs fewer
    // than it may. So the text doesn't name it, because `whatStays` compares the texts.
    const who = waits.for === 'node' ? 'an execution' : `${stamp} of ${name}`;
    if (hasRoom) found.push(`${who} waits for ${waits.for}`);
  }
  return found;
}

const isBefore = (one: UnplacedWork, other: UnplacedWork): boolean =>
  one.scheduledAtMs < other.scheduledAtMs || (one.scheduledAtMs === other.scheduledAtMs && one.stamp < other.stamp);

/** Returns attempts that are still running although they were told to stop. */
export function stoppedAndRunning(reader: StateReader, running: readonly string[]): string[] {
  const living = new Set(running);
  const found: string[] = [];
  reader.eachOpenAttempt(({ stamp, node, job, stop }) => {
    if (stop !== null && living.has(`${stamp}-${node}`)) found.push(`${stamp}-${node} of ${job}, stopped`);
  });
  return found;
}

/**
 * Must be called after a while without faults. Failed attempts were retried, and so were lost ones if their job
 * requests it.
 */
export function checkRetried(reader: StateReader, nowMs: WallMs, tally: Tally): void {
  for (const { name, retries, onLost } of lasting) {
    const attempts = reader.attemptsOfJob(name);
    // There was no node for these runs for a long time.
    const withoutNode = reader.notes(name).filter(({ reason }) => reason.code === 'no_targets');
    for (const { runStamp, attempt, state, finishedAtNs, stop, scheduledAtMs } of attempts) {
      const isDue =
        firstResultOf({ state }) === 'lost'
          ? onLost === 'rerun'
          : firstResultOf({ state }) === 'failed' && attempt <= retries;
      if (!isDue || stop !== null || reader.get('runs', keyOfRun(name, runStamp))?.stop !== undefined) continue;
      if (Number(finishedAtNs / 1_000_000n) > nowMs - retriedWithinMs) continue;
      const hasNext = attempts.some((one) => one.runStamp === runStamp && one.attempt === attempt + 1);
      if (withoutNode.some(({ fromMs, toMs }) => fromMs <= scheduledAtMs && scheduledAtMs <= toMs)) continue;
      // A late success cancels the repetition, also that of a later attempt.
      if (
        attempts.some(
          (one) => one.runStamp === runStamp && one.state.type === 'corrected' && one.state.result === 'success',
        )
      )
        continue;
      // The retry may be waiting for capacity.
      const waits = workOf(reader, name).some((work) => work.runStamp === runStamp && work.attempt === attempt + 1);
      expect(hasNext || waits, `P4: attempt ${attempt} of ${name}, ${firstResultOf({ state })}, must be retried`).toBe(
        true,
      );
      tally.count('P4: as many attempts as configured');
    }
  }
}

/**
 * Must be called at the end, after a while without faults. All work is done, and child jobs ran as often as their
 * parents succeeded.
 */
export function checkSettled(reader: StateReader, begun: readonly Begun[]): void {
  const open: string[] = [];
  reader.eachOpenAttempt((attempt) => open.push(`${attempt.stamp}-${attempt.node}`));
  for (const { job, stamp, reason, waits } of reader.list('work'))
    open.push(`${reason} ${stamp} of ${job}, waits for ${waits?.for}`);
  expect(open, 'open work at the end').toEqual([]);
  checkNoneForgotten(reader, begun);
  reader.eachJob((job) => {
    expect(job.openRuns, `open launches of ${job.name}`).toBe(0);
    expect(job.attemptsRunning, `running executions of ${job.name}`).toBe(0);
    const parent = job.parentJob === '' ? undefined : reader.job(job.parentJob);
    if (parent === undefined || job.after !== null) return;
    const records = reader.attemptsOfJob(job.name);
    const skipped = reader.notes(job.name).reduce((sum, note) => sum + (isBlocked(note.reason) ? 0 : note.count), 0);
    const launches = new Set(records.map((attempt) => attempt.runStamp)).size;
    const stopped = reader.attemptsOfJob(parent.name).filter(isSuccessStopped).length;
    expect(launches + skipped, `runs of ${job.name}`).toBe(parent.successCount - stopped);
  });
}

/** All outputs were handled by the processors of their job, even if actors have crashed in the meantime. */
export function checkProcessed(reader: StateReader, tally: Tally): void {
  for (const record of reader.attemptsOfJob(jobName('loud'))) {
    if (firstResultOf(record) !== 'success') continue;
    const output = Buffer.from(reader.output(record)).toString();
    expect(output, `output of ${record.stamp} of loud`).toBe('HI');
    tally.count('P5: output went through the processors of its job');
  }
}

/**
 * P1, P7: a job whose tags match no node never ran. Each of its due times has a note, and the latest notes are stored.
 */
export function checkHomeless(reader: StateReader, machine: SimulatedMachine, tally: Tally): void {
  expect(machine.begunOf('homeless'), 'processes of a job without a node').toEqual([]);
  tally.count('P1: no start of a job without a matching node');
  const notes = reader.notes(jobName('homeless')).length;
  expect(notes, 'P7: notes kept of a job').toBeLessThanOrEqual(promised.notesPerJob);
  // If the node was often down, a single note covers many due times.
  if (notes === promised.notesPerJob) tally.count('P7: notes of a job within their limit');
}

/** P4: attempts that were interrupted by a crash of their node have ended, as far as they are still stored. */
export function checkInterrupted(
  reader: StateReader,
  begun: readonly Begun[],
  interrupted: ReadonlySet<string>,
  tally: Tally,
): void {
  const names = new Set(begun.filter(({ executionId }) => interrupted.has(executionId)).map(({ jobName }) => jobName));
  for (const name of names) {
    for (const { stamp, node, state } of reader.attemptsOfJob(jobName(name))) {
      if (!interrupted.has(`${stamp}-${node}`)) continue;
      expect(firstResultOf({ state }), `P4: ${stamp}-${node} of ${name} ended`).not.toBe('running');
      tally.count('P4: end recorded of an execution that a crash had interrupted');
    }
  }
}

/** P2: each process that was ever started has a record. Jobs that may have been deleted can't be checked. */
function checkNoneForgotten(reader: StateReader, begun: readonly Begun[]): void {
  for (const { name } of lasting) {
    const known = new Set(reader.attemptsOfJob(name).map(({ stamp, node }) => `${stamp}-${node}`));
    const forgotten = begun.filter(({ jobName, executionId }) => jobName === name && !known.has(executionId));
    expect(forgotten, `processes of ${name} without a record`).toEqual([]);
  }
}

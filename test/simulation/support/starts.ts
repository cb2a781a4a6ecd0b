import { type AttemptId, type JobName, jobName } from '../../../src/common/units.ts';
import type { AttemptRequest } from '../../../src/state/jobs/executors.ts';
import type { JobRecord } from '../../../src/state/jobs/records.ts';
import type { StateReader } from '../../../src/state/machine/state-reader.ts';
import { firstResultOf } from '../../../src/state/runs/attempts/attempt-state.ts';
import type { Cause } from '../../../src/state/runs/records.ts';
import { scheduleLimits } from '../../../src/state/schedules/limits.ts';
import { lasting } from './jobs.ts';
import type { OneNode } from './one-node.ts';
import type { Tally } from './tally.ts';

/** Part of the output of an attempt whose lease has expired. */
export const lostLease = /did not respond for 30 seconds/;

/** Without faults, runs start at most this late. */
const punctualWithinMs = 100;

/** Checks each start of a process at the moment when it begins. */
export class Starts {
  /** Violations, as sentences. */
  readonly wrong: string[] = [];
  /** Whether there have been no faults for a while, so that runs must start on time. */
  isCalm = false;
  readonly #under: OneNode;
  readonly #switchedOffAtMs: (name: JobName) => number | undefined;
  readonly #tally: Tally;
  #latestWallMs = 0;
  /** Largest difference between the wall clock and virtual time so far. */
  #furthestAheadMs = 0;

  /** `switchedOffAtMs` returns the virtual time since which a client knows that a job is disabled. */
  constructor(under: OneNode, switchedOffAtMs: (name: JobName) => number | undefined, tally: Tally) {
    this.#under = under;
    this.#switchedOffAtMs = switchedOffAtMs;
    this.#tally = tally;
    under.machine.onBegin = (request) => this.#began(request);
  }

  /**
   * Returns the latest time that the wall clock has ever shown. Runs that were already due by then don't start early,
   * even if the clock was set back. Must also be called before each change of the clock.
   */
  latestWallMs(): number {
    const { node, simulation } = this.#under;
    const wallMs = node.wallNow();
    this.#latestWallMs = Math.max(this.#latestWallMs, wallMs);
    this.#furthestAheadMs = Math.max(this.#furthestAheadMs, wallMs - simulation.nowMs);
    return this.#latestWallMs;
  }

  /**
   * Returns the latest due time that may start now. Scheduled runs wait until the clock reaches their due time, even if
   * it was set back. Retries don't, because the run may already have begun on time. Neither do manual runs, because
   * nobody would wait that long for them. The same is true for runs that were launched while the clock was far ahead.
   */
  #dueUntilMs(attempt: number, cause: Cause | undefined, scheduledAtMs: number): number {
    const latestWallMs = this.latestWallMs();
    const isFarBack = scheduledAtMs > this.#under.node.wallNow() + scheduleLimits.clockAheadMs;
    const waitsForClock = attempt === 1 && cause !== 'manual' && !isFarBack;
    return waitsForClock ? latestWallMs : this.#furthestAheadMs + this.#under.simulation.nowMs;
  }

  #began({ executionId, jobName: name, scheduledAtMs, attempt }: AttemptRequest): void {
    const job = jobName(name);
    const atOnce = this.#under.machine.begun.at(-1)?.atOnce ?? 0;
    const { maxExecutions } = this.#under;
    if (maxExecutions > 0 && atOnce > maxExecutions)
      this.wrong.push(`P3: ${executionId} of ${job} began, but ${atOnce} executions run on the node`);
    const reader = this.#under.read();
    const known = reader?.attempt(job, executionId as AttemptId);
    const earlyMs = scheduledAtMs - this.#dueUntilMs(attempt, known?.cause, scheduledAtMs);
    if (earlyMs > 0) this.wrong.push(`P1: ${executionId} of ${job} began ${earlyMs} ms early`);
    if (this.isCalm && attempt === 1) this.#checkPunctual(executionId, reader?.job(job), scheduledAtMs);
    if (attempt === 1 && known?.cause === 'schedule') this.#checkSwitchedOn(executionId, job, scheduledAtMs);
    if (reader === null) return;
    this.#tally.count('P2: start after its record was committed');
    this.#checkRoom(reader, executionId, job);
    // If an attempt was recorded as lost while its executor hung, it may still start when the executor continues. It
    // is only repeated if the job allows this.
    if (known !== undefined && firstResultOf(known) !== 'running' && firstResultOf(known) !== 'lost') {
      this.wrong.push(`P2: ${executionId} of ${job} began after it had ended: ${firstResultOf(known)}`);
    }
    // Records of deleted jobs, and of jobs that store few attempts, may no longer exist.
    if (known === undefined && lasting.some(({ name: kept }) => kept === job)) {
      this.wrong.push(`P2: ${executionId} of ${job} began without a record in the state`);
    }
  }

  /** P1: jobs that don't wait for others start on time. */
  #checkPunctual(id: string, job: JobRecord | undefined, dueMs: number): void {
    if (
      this.#under.maxExecutions > 0 ||
      job?.concurrency !== 'allow' ||
      job.parentJob !== '' ||
      job.maxExecutions !== null
    )
      return;
    const lateMs = this.#under.node.wallNow() - dueMs;
    if (lateMs > punctualWithinMs) this.wrong.push(`P1: ${id} of ${job.name} began ${lateMs} ms late`);
    this.#tally.count('P1: start on time without faults');
  }

  /** P1: no run of a job is due after its client knows that the job is disabled. */
  #checkSwitchedOn(id: string, job: JobName, dueMs: number): void {
    const offAtMs = this.#switchedOffAtMs(job);
    this.#tally.count('P1: start of a job that was not disabled');
    if (offAtMs === undefined) return;
    // If the clock was set back since then, the run was already due before.
    const lateMs = dueMs - (this.#furthestAheadMs + offAtMs);
    if (lateMs > 0)
      this.wrong.push(`P1: ${id} of ${job} was due ${lateMs} ms after its client knew that the job was disabled`);
  }

  /** P3: attempts that were recorded as lost while their executor hung no longer count, but may still be running. */
  #checkRoom(reader: StateReader, id: string, job: JobName): void {
    const most = reader.job(job)?.maxExecutions ?? null;
    if (most === null) return;
    const givenUp = reader
      .attemptsOfJob(job)
      .filter(
        (record) => firstResultOf(record) === 'lost' && lostLease.test(new TextDecoder().decode(reader.output(record))),
      )
      .map(({ stamp, node }) => `${stamp}-${node}`);
    const beside = this.#under.machine.begun.at(-1)?.beside.filter((other) => !givenUp.includes(other)) ?? [];
    if (beside.length >= most)
      this.wrong.push(`P3: ${id} of ${job} began while these were running: ${beside.join(', ')}`);
    this.#tally.count('P3: execution within max_executions');
  }
}

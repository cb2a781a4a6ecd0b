import type { Prng } from '../../../bench/support/prng.ts';
import { assert } from '../../../src/common/assert.ts';
import { attemptIdOf } from '../../../src/common/units.ts';
import type { StateReader } from '../../../src/state/machine/state-reader.ts';
import { firstResultOf } from '../../../src/state/runs/attempts/attempt-state.ts';
import type { AttemptRecord } from '../../../src/state/runs/records.ts';
import type { Simulation } from '../host/simulation.ts';
import { ourFault } from './disk-faults.ts';
import { lasting, slowRunMs } from './jobs.ts';
import { historyOf } from './launch-invariants.ts';
import type { JobHistory } from './mirror.ts';
import type { OneNode } from './one-node.ts';
import type { Tally } from './tally.ts';
import { errorOf } from './writes.ts';

/** Longer than the grace period after a stop request. */
const obeyedWithinMs = 2_000;
/** How long to wait until there is an attempt to stop. If the node is full, the job has to wait for capacity. */
const slowWithinMs = 10_000;

/**
 * A client that stops attempts through the API. After a stop request was acknowledged, it must remain recorded, and
 * the attempt must not be retried.
 */
export class Stops {
  readonly #random: Prng;
  readonly #under: OneNode;
  readonly #tally: Tally;
  readonly #acknowledged: AttemptRecord[] = [];

  constructor(random: Prng, under: OneNode, tally: Tally) {
    this.#random = random;
    this.#under = under;
    this.#tally = tally;
  }

  stop(): void {
    const attempt = this.#choose();
    if (attempt === undefined) return;
    const waits = this.#random.below(2) === 0;
    const id = attemptIdOf(attempt.stamp, attempt.node);
    const path = `/v1/jobs/${attempt.job}/executions/${id}/stop${waits ? '?wait' : ''}`;
    this.#under.http.request('POST', path, '', (end) => {
      if (end.type !== 'answered') return;
      const { status } = end.answer;
      if (status === 202 || status === 200) {
        this.#acknowledged.push(attempt);
        this.#tally.count(waits ? 'stopped execution ended while its client waited' : 'stop acknowledged');
        if (status === 200) this.#checkEnded(attempt);
      } else if (errorOf(end.answer).type === 'refused') {
        if (status === 409) this.#tally.count('stop refused because the execution had ended');
      }
    });
  }

  /** Returns a running attempt, or the latest one of any job, whose retry may be waiting. */
  #choose(): AttemptRecord | undefined {
    const reader = this.#under.read();
    if (reader === null) return undefined;
    const running = lasting.flatMap(({ name }) =>
      reader.attemptsOfJob(name).filter(({ state }) => state.result === 'running'),
    );
    if (running.length > 0 && this.#random.below(3) > 0) return running[this.#random.below(running.length)];
    const job = lasting[this.#random.below(lasting.length)];
    return job === undefined ? undefined : reader.attemptsOfJob(job.name).at(-1);
  }

  /**
   * Without faults, an attempt ends soon after a stop request. If `dies` is true, the dispatcher, which sends the
   * request to the node, crashes just before.
   */
  checkObeyed(simulation: Simulation, dies: boolean): void {
    const { machine, http } = this.#under;
    const isLong = (): boolean => {
      const last = machine.begunOf('slow').at(-1);
      // The attempt must not end by itself at this moment.
      const isSoonOver = last === undefined || last.atMs + slowRunMs < simulation.nowMs + obeyedWithinMs;
      return !isSoonOver && machine.isRunning(last.executionId);
    };
    for (let waitedMs = 0; !isLong() && waitedMs < slowWithinMs; waitedMs += 500) simulation.runFor(500);
    const last = machine.begunOf('slow').at(-1);
    if (last === undefined || !isLong()) return;
    if (dies) this.#under.node.crashActor('dispatcher', ourFault);
    let status = 0;
    http.request('POST', `/v1/jobs/slow/executions/${last.executionId}/stop`, '', (end) => {
      if (end.type === 'answered') status = end.answer.status;
    });
    simulation.runFor(obeyedWithinMs);
    assert(status === 202, `status of a stop request without faults: ${status}, not 202`);
    assert(!machine.isRunning(last.executionId), `P5: ${last.executionId} of slow was stopped, but is still running`);
    this.#tally.count('P5: stopped process ended soon');
  }

  check(reader: StateReader): void {
    const names = new Set([...this.#acknowledged.map(({ job }) => job), ...lasting.map(({ name }) => name)]);
    for (const name of names) {
      const job = reader.job(name);
      if (job !== undefined) this.checkJob(historyOf(reader, job));
    }
  }

  /**
   * P5: can be called at any time. All acknowledged stop requests are recorded. If a launch runs on one node, no
   * attempt follows a stopped one.
   */
  checkJob({ job: { name }, executions }: JobHistory): void {
    for (const { job, stamp, node } of this.#acknowledged) {
      if (job !== name) continue;
      const id = attemptIdOf(stamp, node);
      const record = executions.find((one) => one.stamp === stamp && one.node === node);
      // A newer launch may already have stopped it before. If it had failed by itself, only its retry was cancelled.
      const isRetried = executions.some((one) => one.repeats === id);
      assert(
        record !== undefined && (record.stop !== null || (record.state.result !== 'running' && !isRetried)),
        `the stop of ${id} of ${job} was acknowledged, but is not recorded`,
      );
      if (firstResultOf(record) === 'failed') this.#tally.count('P5: stopped execution ended as failed');
    }
    for (const { stop, runStamp, attempt } of executions) {
      if (stop === null) continue;
      const later = executions.filter((other) => other.runStamp === runStamp && other.attempt > attempt);
      assert(later.length === 0, `${name}: ${runStamp} was retried after an attempt was stopped`);
    }
  }

  #checkEnded(attempt: AttemptRecord): void {
    const { job, stamp, node } = attempt;
    const outcome = this.#under.read()?.attempt(job, attemptIdOf(stamp, node))?.state.result;
    assert(outcome !== 'running', 'the response must wait for the end of the stopped execution');
  }
}

import { expect } from 'vitest';
import { limits as writePacerLimits } from '../../../actors/api/server/write-pacer.ts';
import { limits as stateActorLimits } from '../../../actors/state/actor.ts';
import { assert } from '../../../src/common/assert.ts';
import { jobName } from '../../../src/common/units.ts';
import { exitCodes } from '../../../src/runtime/exit-codes.ts';
import { tableKey } from '../../../src/state/machine/keys.ts';
import { firstResultOf } from '../../../src/state/runs/attempts/attempt-state.ts';
import type { AttemptRecord } from '../../../src/state/runs/records.ts';
import { scheduleLimits } from '../../../src/state/schedules/limits.ts';
import type { Simulation } from '../host/simulation.ts';
import { CaughtUp } from './caught-up.ts';
import { ourFault } from './disk-faults.ts';
import type { DueTimes } from './due-times.ts';
import { drainMs } from './node-table.ts';
import { type OneNode, processingMs } from './one-node.ts';
import { promised } from './promised.ts';
import type { HttpEnd } from './simulated-http.ts';
import type { Tally } from './tally.ts';

/** Long enough for several due times of the tested jobs. */
const outageMs = 10_000;
const caughtUpWithinMs = 3_000;
/** More changes than the API allows concurrently, because some may succeed if space is freed at that moment. */
const refusals = writePacerLimits.maxConcurrentWrites + 20;
/** Many times the number of log entries that are retained for other servers. */
const changesOutrunning = 400;
const slowFlushMs = 400;
/** Simulates a clock that shows the time of the next time zone for a while. */
const leapMs = 3_600_000;
const leapLastsMs = 2_500;
/** Request ID for commands of the driver whose result no client waits for. */
const unobservedRequest = -1;
const drainMarginMs = 500;
const stoppedWithinMs = 30_000;
const answeredWithinMs = 2_000;
/** The node starts to verify the records of its state some seconds after its start. */
const noticedWithinMs = stateActorLimits.scanAfterMs + 5_000;

/**
 * Single faults of a node that is otherwise healthy. During the chaos, the next fault would hide their consequences.
 */
export class CalmActs {
  readonly #simulation: Simulation;
  readonly #under: OneNode;
  readonly #caughtUp: CaughtUp;
  readonly #tally: Tally;

  constructor(simulation: Simulation, under: OneNode, dueTimes: DueTimes, tally: Tally) {
    this.#simulation = simulation;
    this.#under = under;
    this.#caughtUp = new CaughtUp(under, dueTimes, tally);
    this.#tally = tally;
  }

  /**
   * Crashes `processor` while it handles an output, and then `dispatcher` while it waits for `processor` and hasn't
   * reported the end of the attempt yet.
   */
  crashWithEnds(): void {
    this.#untilProcessing();
    this.#under.node.crashActor('processor', ourFault);
    this.#tally.count('processor crashed while it handled an output');
    this.#simulation.runFor(2 * processingMs);
    this.#untilProcessing();
    this.#under.node.crashActor('dispatcher', ourFault);
    this.#tally.count('dispatcher crashed before it had reported an end');
    this.#simulation.runFor(2 * processingMs);
  }

  /** Runs until an attempt has ended on its machine, and its output is still being processed. Returns its ID. */
  #untilProcessing(): string {
    const { machine } = this.#under;
    const ended = (): string[] =>
      machine.begunOf('loud').flatMap(({ executionId: id }) => (machine.endedAtMs.has(id) ? [id] : []));
    const before = new Set(ended());
    let found: string | undefined;
    this.#simulation.runUntil(() => {
      found = ended().find((id) => !before.has(id));
      return found !== undefined;
    });
    assert(found !== undefined, 'an execution of the job must have ended');
    this.#simulation.runFor(processingMs / 2);
    return found;
  }

  /** P4: a stopping node waits for attempts that end in time. P1: it launches nothing in the meantime. */
  drain(): void {
    const { node, machine } = this.#under;
    const ending = machine.endingWithin(drainMs - drainMarginMs);
    this.#under.stop();
    // From this moment on, the executor is stopping, and the leader knows this.
    this.#simulation.runUntil(() => !node.runs('processor'));
    const fromMs = node.wallNow();
    this.#simulation.runUntil(() => !node.running, stoppedWithinMs);
    const untilMs = node.wallNow();
    node.start();
    this.#simulation.runFor(caughtUpWithinMs);
    this.#caughtUp.checkSkipped(fromMs, untilMs);
    for (const { jobName: name, executionId: id } of machine.begun) {
      if (!ending.includes(id)) continue;
      // Something else may have stopped it, for example a newer launch.
      const record = this.#recordOf(name, id);
      if (record === undefined || record.stop !== null) continue;
      if (machine.cutShort.has(id)) expect.fail(`P4: the node ended ${id} of ${name} instead of waiting for it`);
      this.#tally.count('P4: execution ended while its node waited for it');
    }
  }

  /** P1: after an outage, the `catchup` setting of each job determines which of the missed runs are launched. */
  outage(): void {
    const { node } = this.#under;
    const ended = this.#untilProcessing();
    const fromMs = node.wallNow();
    this.#under.crash();
    this.#simulation.runFor(outageMs);
    const untilMs = node.wallNow();
    node.start();
    this.#simulation.runFor(caughtUpWithinMs);
    this.#checkEndKept(ended);
    this.#caughtUp.checkAfterOutage(fromMs, untilMs);
  }

  /**
   * P4: if a node has seen the end of an attempt, it still knows it after a crash, even if nobody had confirmed it
   * yet.
   */
  #checkEndKept(id: string): void {
    const record = this.#recordOf('loud', id);
    if (record === undefined) return;
    expect(firstResultOf(record), `P4: outcome of ${id}, which ended before its node crashed`).toBe('success');
    this.#tally.count('P4: known end not forgotten in a crash');
  }

  #recordOf(job: string, id: string): AttemptRecord | undefined {
    const records = this.#under.read()?.attemptsOfJob(jobName(job));
    return records?.find(({ stamp, node }) => `${stamp}-${node}` === id);
  }

  /**
   * P1: after a clock that was ahead has been corrected, runs start on time again. Only for a node without an attempt
   * limit, because there no launch has to wait.
   */
  leap(setClockBy: (byMs: number) => void): void {
    const { node } = this.#under;
    setClockBy(leapMs);
    this.#simulation.runFor(leapLastsMs);
    setClockBy(-leapMs);
    this.#simulation.runFor(scheduleLimits.clockSettlesMs + caughtUpWithinMs);
    const fromMs = node.wallNow();
    this.#simulation.runFor(outageMs + promised.punctualMs);
    this.#caughtUp.checkAll(fromMs, fromMs + outageMs);
    this.#tally.count('P1: runs due again after the clock was ahead');
  }

  /**
   * P5: the log retains all entries that the state hasn't flushed yet, however many there are. Without them, the node
   * couldn't start again.
   */
  outrunState(): void {
    const { node } = this.#under;
    node.disk.publishedSlownessMs = slowFlushMs;
    const name = jobName('steady');
    for (let change = 0; change < changesOutrunning; change += 1) {
      this.#under.submit(unobservedRequest, {
        type: 'setDisabled',
        nowMs: node.wallNow(),
        name,
        disabled: false,
        next: null,
      });
      this.#simulation.runFor(4);
    }
    this.#under.crashMachine();
    node.disk.publishedSlownessMs = 0;
    node.start();
    this.#simulation.runFor(caughtUpWithinMs);
    expect(node.running, `P5: the node runs after a crash of its machine (exit code: ${node.exitCode})`).toBe(true);
    this.#tally.count('P5: state caught up with a log that was far ahead');
  }

  /**
   * P6: while the disk is full, any number of changes are refused. Once there is space again, the next change succeeds.
   */
  fillDisk(): void {
    const { disk } = this.#under.node;
    const statuses: number[] = [];
    const create = (): void => {
      const body = JSON.stringify({ name: 'latecomer', schedule: '@manually', executor: 'simulated' });
      this.#under.http.request('POST', '/v1/jobs', body, (end: HttpEnd) => {
        statuses.push(end.type === 'answered' ? end.answer.status : 0);
      });
    };
    const refused = (): number => statuses.filter((status) => status === 507).length;
    disk.isTakenBehindLooks = false;
    for (let count = 0; count < refusals; count += 1) {
      // The log sometimes frees space, and another program uses it immediately.
      disk.capacityBytes = disk.usedBytes;
      create();
      this.#simulation.runFor(1);
    }
    this.#simulation.runFor(answeredWithinMs);
    expect(statuses.length, 'P6: responses to changes on a full disk').toBe(refusals);
    expect(refused(), 'P6: changes refused on a full disk').toBeGreaterThanOrEqual(
      writePacerLimits.maxConcurrentWrites,
    );
    disk.capacityBytes = null;
    this.#simulation.runFor(answeredWithinMs);
    create();
    this.#simulation.runFor(answeredWithinMs);
    expect(statuses.at(-1), 'P6: response to a change when there is space again').toBe(201);
    this.#tally.count('P6: changes refused on a full disk, and accepted later');
    // Launches also failed because there was no space, and are now retried.
    this.#simulation.runFor(scheduleLimits.dueRetryMs);
  }

  /** P6: one character of the state changes while the node is down. The node must detect this and stop. */
  damageState(): void {
    const { node } = this.#under;
    const key = tableKey('jobs', 'steady');
    this.#under.crash();
    this.#simulation.afterEvent = () => undefined;
    node.disk.damage('state', key, (value) => {
      const place = Buffer.from(value).indexOf('version');
      expect(place, 'position of the key in the stored job').toBeGreaterThan(0);
      value[place] = 'V'.charCodeAt(0);
    });
    node.start();
    this.#simulation.runUntil(() => !node.running, noticedWithinMs);
    expect(node.exitCode, 'P6: exit code of a node whose state was damaged').toBe(exitCodes.stateDiffers);
    this.#tally.count('P6: damaged state noticed');
  }
}

import { expect } from 'vitest';
import { limits } from '../../../actors/executor/core/tracked-attempts.ts';
import type { Prng } from '../../../bench/support/prng.ts';
import { attemptIdOf } from '../../../src/common/units.ts';
import { revokedError } from '../../../src/state/outputs/outputs.ts';
import { firstResultOf } from '../../../src/state/runs/attempts/attempt-state.ts';
import type { AttemptRecord } from '../../../src/state/runs/records.ts';
import { scheduleLimits } from '../../../src/state/schedules/limits.ts';
import type { Simulation } from '../host/simulation.ts';
import { exclusiveJobs, slowRunMs } from './jobs.ts';
import { hangMs } from './node-table.ts';
import type { OneNode } from './one-node.ts';
import { promised } from './promised.ts';
import { lostLease } from './starts.ts';
import { drawActor, type Tally } from './tally.ts';

/** Longer than the lease and its grace period. */
const longMs = 45_000;
/**
 * Time until the consequences of an expired lease or a restart are recorded. Runs that were lost in between have to be
 * sent to the dispatcher again.
 */
const recordedMs = scheduleLimits.dueRetryMs + 3_000;
const begunMs = 1_000;
const shortestLongMs = 10_000;
const longestShortMs = 3_000;

/** What hangs for longer than the lease, and whether the node has a watchdog. */
export interface LongHang {
  readonly who: 'executor' | 'dispatcher' | 'node';
  readonly isWatched: boolean;
}

/** Selected by the seed, not randomly, so that a few consecutive seeds cover all of them. Every other seed has none. */
const longHangs: readonly LongHang[] = [
  { who: 'executor', isWatched: false },
  { who: 'dispatcher', isWatched: false },
  { who: 'node', isWatched: false },
  { who: 'executor', isWatched: true },
  { who: 'dispatcher', isWatched: true },
];

export const longHangOf = (seed: number): LongHang | null =>
  seed % 2 === 0 ? null : (longHangs[((seed - 1) / 2) % longHangs.length] ?? null);

/** Simulates threads that hang for a while, with and without a watchdog. */
export class Hangs {
  readonly #simulation: Simulation;
  readonly #under: OneNode;
  readonly #random: Prng;
  readonly #addedRandom: Prng;
  readonly #tally: Tally;

  constructor(simulation: Simulation, under: OneNode, random: Prng, tally: Tally) {
    this.#simulation = simulation;
    this.#under = under;
    this.#random = random;
    this.#addedRandom = random.fork('added');
    this.#tally = tally;
  }

  /** Hangs an actor while there are other faults, too. */
  strike(): void {
    const actor = drawActor(this.#random, this.#addedRandom);
    if (!this.#under.node.runs(actor)) return;
    this.#tally.count(`${actor} hung`);
    const isLong = this.#random.below(4) === 0;
    const durationMs = isLong
      ? this.#random.between(shortestLongMs, hangMs + 2_000)
      : this.#random.below(longestShortMs);
    this.#under.node.hangActor(actor, durationMs);
  }

  /** Hangs an actor or the node for longer than the lease, while there are no other faults. */
  outliveLease(who: LongHang['who']): void {
    // Wait for a new run of the slow job, so that it is still running when the node's lease expires.
    const { machine } = this.#under;
    const earlier = machine.begunOf('slow').at(-1);
    this.#simulation.runUntil(() => machine.begunOf('slow').at(-1) !== earlier, 5 * slowRunMs);
    this.#simulation.runFor(begunMs);
    const open = this.#open();
    const alone = this.#runningAlone();
    expect(alone).toContain(machine.begunOf('slow').at(-1)?.executionId);
    if (who === 'node') {
      this.#tally.count('node paused');
      this.#under.node.freeze(longMs);
      this.#seeNothingLost(open);
      return;
    }
    this.#tally.count(`${who} hung for longer than its lease`);
    this.#under.node.hangActor(who, longMs);
    if (this.#under.isWatched) this.#seeItRestarted(who, open);
    else if (who === 'executor') this.#seeItsWorkLost(open);
    else this.#seeNothingLeftAlone(alone);
  }

  /**
   * P4: the attempts of a hung executor are recorded as lost when its lease expires. Their actual result is recorded
   * later.
   */
  #seeItsWorkLost(open: readonly AttemptRecord[]): void {
    this.#simulation.runFor(promised.givenUpAfterMs + recordedMs);
    const lost = open.flatMap((record) => this.#again(record)).filter((one) => firstResultOf(one) === 'lost');
    expect(open.filter((record) => this.#again(record)[0]?.state.result === 'running')).toEqual([]);
    for (const record of lost) expect(this.#outputOf(record)).toMatch(lostLease);
    this.#tally.count('P4: execution lost at the end of its lease', lost.length);
    this.#simulation.runFor(longMs - promised.givenUpAfterMs + limits.finishResendMs);
    for (const record of lost) {
      expect(
        this.#again(record)[0]?.state.type,
        `${record.job}: actual end of the lost execution ${record.stamp}`,
      ).toBe('corrected');
      this.#tally.count('P4: actual end recorded of a lost execution');
    }
  }

  /** P3: without a leader, a node stops attempts that must not overlap before the leader gives them up. */
  #seeNothingLeftAlone(alone: readonly string[]): void {
    this.#simulation.runFor(promised.leaseMs + promised.leaseStopMs);
    expect(this.#under.machine.running.filter((id) => alone.includes(id))).toEqual([]);
    this.#simulation.runFor(longMs - promised.leaseMs + recordedMs);
    const ended = this.#attempts().filter((record) => alone.includes(attemptIdOf(record.stamp, record.node)));
    const revoked = ended.filter((record) => this.#outputOf(record).includes(revokedError));
    for (const { state } of revoked) expect(firstResultOf({ state })).toBe('failed');
    this.#tally.count('P3: execution terminated by a node without a leader', revoked.length);
  }

  /** P4: while the leader hangs, no lease expires. A node asks the leader before it stops anything. */
  #seeNothingLost(open: readonly AttemptRecord[]): void {
    this.#simulation.runFor(longMs + recordedMs);
    for (const record of open) {
      expect(this.#outputOf(record)).not.toContain(revokedError);
      this.#tally.count('P4: lease not expired in a pause');
    }
  }

  /** P4: the watchdog terminates the thread. Its next incarnation handles the attempts that are left. */
  #seeItRestarted(actor: string, open: readonly AttemptRecord[]): void {
    this.#simulation.runFor(hangMs + recordedMs);
    const killed = this.#under.node.events.some(
      (event) => event.type === 'actorKilled' && event.actor === actor && event.missed === 'answer',
    );
    expect(killed, `the watchdog has terminated ${actor}`).toBe(true);
    this.#tally.count('P4: hung actor restarted');
    if (actor !== 'executor') return;
    for (const before of open) {
      const [now] = this.#again(before);
      const isLeft = now?.state.result === 'running' && now.epoch === before.epoch;
      expect(isLeft, `${before.job}: ${before.stamp} is still open after the restart`).toBe(false);
    }
  }

  #open(): AttemptRecord[] {
    const open: AttemptRecord[] = [];
    this.#under.read()?.eachOpenAttempt((record) => open.push(record));
    return open;
  }

  #attempts(): AttemptRecord[] {
    const reader = this.#under.read();
    return exclusiveJobs.flatMap((name) => [...(reader?.attemptsOfJob(name) ?? [])]);
  }

  #again({ job, stamp, node }: AttemptRecord): AttemptRecord[] {
    const record = this.#under.read()?.attempt(job, attemptIdOf(stamp, node));
    return record === undefined ? [] : [record];
  }

  #outputOf(record: AttemptRecord): string {
    return new TextDecoder().decode(this.#under.read()?.output(record));
  }

  #runningAlone(): string[] {
    const { begun, running } = this.#under.machine;
    const names: readonly string[] = exclusiveJobs;
    return begun
      .filter(({ executionId: id, jobName }) => running.includes(id) && names.includes(jobName))
      .map(({ executionId: id }) => id);
  }
}

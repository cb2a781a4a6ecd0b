import { expect } from 'vitest';
import type { Prng } from '../../../bench/support/prng.ts';
import { assert } from '../../../src/common/assert.ts';
import type { StateReader } from '../../../src/state/machine/state-reader.ts';
import { scheduleLimits } from '../../../src/state/schedules/limits.ts';
import { Simulation } from '../host/simulation.ts';
import { CalmActs } from './calm-acts.ts';
import { ClockFaults } from './clock-faults.ts';
import { watchCommitted } from './committed-log.ts';
import { Crashes, stoppedWithinMs } from './crashes.ts';
import { brokenDisk, DiskFaults, flushExitCodes, ourFault } from './disk-faults.ts';
import { DueTimes } from './due-times.ts';
import { EventListener } from './event-listener.ts';
import { Hangs, type LongHang, longHangOf } from './hangs.ts';
import { checkHash } from './hash-invariant.ts';
import { JudgedSpans } from './judged-spans.ts';
import { checkJobs } from './launch-invariants.ts';
import { Load } from './load.ts';
import { Memory } from './memory.ts';
import { fewAttempts } from './node-table.ts';
import { OneNode } from './one-node.ts';
import { Pace } from './pace-invariant.ts';
import { PassingJob } from './passing-job.ts';
import { judgeProblems } from './problem-judge.ts';
import type { Entries } from './replica.ts';
import { checkRetention, RetentionWatch } from './retention-invariants.ts';
import { checkPauses } from './retry-invariants.ts';
import { judgeRuns } from './run-judge.ts';
import { Runs } from './runs.ts';
import {
  checkHomeless,
  checkInterrupted,
  checkProcessed,
  checkRetried,
  checkSettled,
  stoppedAndRunning,
  whatStays,
  withoutProcess,
  withoutReason,
} from './settled-invariants.ts';
import { checkSizes } from './size-invariant.ts';
import { Starts } from './starts.ts';
import { Stops } from './stops.ts';
import { Tally } from './tally.ts';
import { checkTimeline } from './timeline-invariant.ts';
import { TouchedJobs } from './touched-jobs.ts';

/** Durations in virtual time. */
const stormMs = 60_000;
/**
 * Whether the chaos test has caused an error. The error of a thread that was terminated because it hung ends with
 * `killed`.
 */
const isOurs = (error: string): boolean => error.includes(ourFault) || error.endsWith('killed');
/** Time without faults after the chaos. Enough to restart, and to catch up. */
const calmMs = 30_000;
/** The last part of this time, in which all runs must start on time. */
const punctualMs = 8_000;
/** Enough time for all open work to end, and for old attempts to be deleted after a restart. */
const longCalmMs = scheduleLimits.clockSettlesMs + 5_000;
/** Enough manual runs to fill the node, if the capacity that they use were never released. */
const runsInCalm = fewAttempts;
const lookIntervalMs = 200;
/** Without crashes, each due time is recorded within this time. */
const recordedWithinMs = 2_000;
/** Starts and ends are recorded within this time. */
const onItsWayMs = 1_500;
/** Within this time, an actor that has noticed a fault stops its node. */
const noticedWithinMs = 100;

/** A chaos test of one node and its clients. Everything that happens depends on the seed. */
export class Storm {
  readonly simulation: Simulation;
  readonly tally = new Tally();
  readonly entries: Entries;
  readonly #load: Load;
  readonly #listener: EventListener;
  readonly #runs: Runs;
  readonly #hangs: Hangs;
  readonly #longHang: LongHang | null;
  readonly #stops: Stops;
  readonly #under: OneNode;
  readonly #random: Prng;
  /** For choices that were added later: this way, a seed still leads to the same other choices. */
  readonly #addedRandom: Prng;
  readonly #spans = new JudgedSpans();
  readonly #retention: RetentionWatch;
  readonly #starts: Starts;
  readonly #dueTimes = new DueTimes();
  readonly #pace: Pace;
  readonly #disk: DiskFaults;
  readonly #clock: ClockFaults;
  readonly #crashes: Crashes;
  readonly #acts: CalmActs;
  readonly #passing: PassingJob;
  readonly #touched: TouchedJobs;
  #endMs = 0;
  /** Trace hash at the end of `begin`. */
  beginHash = '';
  /** Identifies the state that was checked last. */
  #judged = '';

  constructor(seed: number) {
    this.simulation = new Simulation(seed);
    this.#longHang = longHangOf(seed);
    const { random } = this.simulation;
    this.#random = random.fork('storm');
    this.#addedRandom = random.fork('added');
    this.#retention = new RetentionWatch(this.tally);
    const isWatched = this.#longHang?.isWatched ?? seed % 2 === 0;
    const under = new OneNode(this.simulation, isWatched, seed % 3 === 0 ? 0 : fewAttempts, (request, outcome) =>
      this.#load.proposalEnded(request, outcome),
    );
    this.#under = under;
    this.#load = new Load(random.fork('load'), under, this.tally, () => this.simulation.nowMs);
    this.#hangs = new Hangs(this.simulation, under, random.fork('hangs'), this.tally);
    this.#starts = new Starts(under, (name) => this.#load.switchedOffAtMs(name), this.tally);
    this.#pace = new Pace(this.tally);
    this.#disk = new DiskFaults(this.simulation, under, this.#random, this.tally);
    this.#crashes = new Crashes(under, this.#random, this.#addedRandom, this.tally, () => this.#load.connectionLost());
    this.#passing = new PassingJob(under);
    this.#acts = new CalmActs(this.simulation, under, this.#dueTimes, this.tally);
    this.#clock = new ClockFaults(under, this.#random, this.#starts, this.tally);
    this.#runs = new Runs(random.fork('runs'), under, this.tally, (delayMs, act) =>
      this.simulation.after(delayMs, act),
    );
    this.#listener = new EventListener(random.fork('events'), under, this.tally);
    this.#stops = new Stops(random.fork('stops'), under, this.tally);
    this.#touched = new TouchedJobs(under, {
      judgedAfterMs: this.#spans.judgedAfterMs,
      load: this.#load,
      dueTimes: this.#dueTimes,
      memory: new Memory(this.#dueTimes, under.machine, this.tally),
      retention: this.#retention,
      runs: this.#runs,
      stops: this.#stops,
      tally: this.tally,
    });
    this.entries = watchCommitted([under]);
    this.simulation.afterEvent = this.#touched.judge;
  }

  /** Creates the jobs, and runs the first part of the chaos. */
  begin(): void {
    this.#until(
      'the jobs are created',
      () => this.#load.isComplete,
      () => this.#load.createMissing(),
    );
    this.#check(null);
    this.#endMs = this.simulation.nowMs + stormMs;
    this.#runChaos(this.#endMs - (stormMs / 8) * 7);
    this.beginHash = this.simulation.traceHash();
  }

  /** A flush of the journal is so short that few random crashes hit one. `crashesInFlush` adds a crash that does. */
  run({ crashesInFlush = false } = {}): void {
    this.begin();
    this.#runChaos(this.#endMs);
    if (crashesInFlush) this.#crashInJournalFlush();
    this.#disk.free();
    this.#disturbFollower();
    this.#calm(calmMs - punctualMs);
    this.#starts.isCalm = true;
    this.#passing.create();
    this.simulation.runFor(punctualMs);
    this.#check(this.#under.node.wallNow() - recordedWithinMs);
    // One after the other. If all of them started at the same time, they would have to wait for capacity instead of
    // using it.
    this.#runs.runInCalm(this.simulation, runsInCalm);
    this.#checkTracked();
    this.#acts.crashWithEnds();
    this.#checkTracked();
    for (const dies of [false, true]) this.#stops.checkObeyed(this.simulation, dies);
    this.#starts.isCalm = false;
    this.#acts.drain();
    this.#load.connectionLost();
    this.#acts.outage();
    this.#load.connectionLost();
    this.#acts.fillDisk();
    this.#check(this.#under.node.wallNow() - recordedWithinMs);
    if (this.#longHang === null) {
      this.#acts.outrunState();
      this.#load.connectionLost();
    } else {
      this.#hangs.outliveLease(this.#longHang.who);
      this.#checkTracked();
    }
    this.#check(this.#under.node.wallNow() - recordedWithinMs);
    if (this.#under.maxExecutions === 0) {
      this.#acts.leap(this.#clock.setBy);
      this.#check(this.#under.node.wallNow() - recordedWithinMs);
    }
    this.#settle();
  }

  #crashInJournalFlush(): void {
    this.#disk.free();
    this.simulation.runUntil(() => this.#under.node.disk.journal.isFlushing, recordedWithinMs);
    this.#crashes.crashNode();
    this.#keepRunning();
    this.#check(null);
  }

  #runChaos(endMs: number): void {
    while (this.simulation.nowMs < endMs) {
      // Often such a short pause that the last actions are still in progress.
      this.simulation.runFor(this.#random.below(3) === 0 ? this.#random.below(6) : this.#random.below(1_500));
      this.#load.disturb();
      this.#listener.disturb();
      if (this.#addedRandom.below(4) === 0) this.#load.rename(this.#addedRandom);
      if (this.#addedRandom.below(16) === 0) this.#load.deleteParent();
      this.#injectFault();
      this.#keepRunning();
      this.#check(null);
    }
  }

  /**
   * Edits `joined` and runs it manually while the result of one parent is waiting for the other parent. The result must
   * continue to wait.
   */
  #disturbFollower(): void {
    const waits = this.#under.read()?.job('joined')?.waitsFor != null;
    if (!waits) {
      this.simulation.after(lookIntervalMs, () => this.#disturbFollower());
      return;
    }
    this.#load.edit('joined');
    this.#under.http.request('POST', '/v1/jobs/joined/run', '', () => undefined);
  }

  #injectFault(): void {
    const choice = this.#random.below(30);
    if (choice < 4) this.#crashes.crashNode();
    else if (choice < 5) this.#crashes.stopNode();
    else if (choice < 10) this.#crashes.crashActor();
    else if (choice < 12) this.#clock.set();
    else if (choice < 13) this.#disk.fill();
    else if (choice < 14) this.#disk.slow();
    else if (choice < 15) this.#disk.break();
    else if (choice < 18) this.#runByHand();
    else if (choice < 20) this.#hangs.strike();
    else if (choice < 23) this.#stops.stop();
    else this.#load.disturb();
  }

  #check(recordedUntilMs: number | null): void {
    const { node, machine } = this.#under;
    const failures = node.events.flatMap((event) => (event.type === 'actorFailed' ? [event.error] : []));
    expect(failures.filter((error) => !isOurs(error))).toEqual([]);
    expect(this.#starts.wrong).toEqual([]);
    expect(node.disk.flushedAgain, 'P6: stores that were used after a failed flush').toEqual([]);
    expect(this.#under.staleReadings, 'P5: states that were older than before when they became ready').toEqual([]);
    const reader = this.#under.read();
    const store = this.#under.stateStore();
    if (reader === null || store === null) return;
    const { tally } = this;
    this.#pace.check(reader, this.simulation.nowMs);
    if (recordedUntilMs !== null || this.#hasMoved(reader)) {
      checkHash(store, tally);
      const judgedAfterMs = this.#spans.judgedAfterMs;
      const { deletedUntil } = this.#touched;
      checkJobs(reader, { dueTimes: this.#dueTimes, machine, judgedAfterMs, deletedUntil, recordedUntilMs, tally });
      if (this.#clock.isSetBack) tally.count('P1: no run repeated after the clock was set back');
      this.#clock.isSetBack = false;
    }
    this.#retention.check(reader, machine);
    checkPauses(reader, machine, this.#clock.leapsAtMs, tally);
    this.#load.check(reader);
    this.#runs.check(reader);
    this.#stops.check(reader);
  }

  /**
   * Returns whether something was stored, started or lost since the last call, so that the same state isn't checked
   * twice.
   */
  #hasMoved(reader: StateReader): boolean {
    const { machine, lives } = this.#under;
    const seen = `${reader.appliedIndex()} ${machine.begun.length} ${lives}`;
    if (seen === this.#judged) return false;
    this.#judged = seen;
    return true;
  }

  /**
   * Runs a job manually. Often, an actor crashes that is needed for the response. The request is then repeated
   * internally, but must not be executed twice.
   */
  #runByHand(): void {
    this.#runs.run();
    if (this.#random.below(2) === 0) return;
    this.simulation.runFor(this.#random.below(6));
    this.#crashes.crashActor(this.#random.below(3) === 0 ? 'log' : 'state');
  }

  /**
   * Does what an administrator would do: frees disk space, and starts a node again that has stopped by itself, because
   * an actor could not be started or the disk failed.
   */
  #keepRunning(): void {
    const { node } = this.#under;
    this.#disk.freeInTime();
    if (node.running) return;
    const last = node.events.findLast((event) => event.type === 'nodeStopping');
    expect(isOurs(last?.message ?? ''), `why the node stopped: ${last?.message}`).toBe(true);
    this.tally.count('node stopped by itself');
    if (last?.message.includes(brokenDisk) === true) {
      this.tally.count('P6: node stopped by a failed flush');
      expect(flushExitCodes, 'exit code after a failed flush').toContain(last.exitCode);
    }
    this.#load.connectionLost();
    node.start();
  }

  #calm(durationMs: number): void {
    const { node } = this.#under;
    this.#keepRunning();
    node.disk.flushError = null;
    this.simulation.runFor(noticedWithinMs);
    const last = node.events.findLast(({ type }) => type === 'nodeStopping' || type === 'actorStarting');
    if (last?.type === 'nodeStopping') this.simulation.runUntil(() => !node.running, stoppedWithinMs);
    this.#keepRunning();
    this.simulation.runFor(durationMs);
    if (!node.running) {
      // A thread that was paused may only now notice that the disk was broken.
      this.#keepRunning();
      this.simulation.runFor(durationMs);
    }
    assert(node.running, 'the node must continue to run without faults');
  }

  /** After a while without faults, no open work is forgotten. */
  #checkTracked(): void {
    const { node, machine } = this.#under;
    const look = (): string[] => {
      const reader = this.#under.read();
      assert(reader !== null, 'the node must be running');
      checkRetried(reader, node.wallNow(), this.tally);
      return [
        ...withoutProcess(reader, machine.running),
        ...withoutReason(reader, this.#under.maxExecutions),
        ...stoppedAndRunning(reader, machine.running),
      ];
    };
    const held = whatStays(look, () => this.simulation.runFor(onItsWayMs / 3));
    expect(held, 'P4: open work without progress').toEqual([]);
    this.tally.count('P4: no open execution without a process');
    this.tally.count('P4: no work waiting without a reason');
  }

  #settle(): void {
    this.#until(
      'the jobs are switched off',
      () => this.#load.isDisabled,
      () => this.#load.disableAll(),
    );
    this.#calm(longCalmMs);
    this.#check(null);
    const reader = this.#under.read();
    assert(reader !== null, 'the node must be running');
    checkSettled(reader, this.#under.machine.begun);
    checkInterrupted(reader, this.#under.machine.begun, this.#crashes.interrupted, this.tally);
    checkProcessed(reader, this.tally);
    checkHomeless(reader, this.#under.machine, this.tally);
    this.#passing.checkGone(this.tally);
    checkSizes(this.#under.node.disk, this.tally);
    checkRetention(reader, this.#under.machine.begun, this.#under.node.wallNow(), this.tally);
    expect(this.#under.machine.running, 'processes at the end').toEqual([]);
    this.tally.count('P5: state ready, and not older than before', this.#under.readings);
    const compared = this.#under.node.metrics.readCounters().get('state_checks');
    this.tally.count('P6: hash of the state compared with the log', compared ?? 0);
    this.tally.count('commit kept although its flush had failed', this.#under.node.disk.failedAndKept);
    this.tally.count('timeline compared with the stored runs', checkTimeline(reader));
    judgeProblems(this.entries, this.entries.length);
    const cases = judgeRuns(this.entries);
    this.tally.count(
      'run whose status, children, notification and report agree with its result',
      cases.get('run found in the report') ?? 0,
    );
    this.#acts.damageState();
  }

  #until(what: string, isDone: () => boolean, act: () => void): void {
    for (let tries = 0; !isDone(); tries += 1) {
      assert(tries < 200, `not reached within 20 s: ${what}`);
      act();
      this.simulation.runFor(100);
    }
  }
}

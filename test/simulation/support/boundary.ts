import { expect } from 'vitest';
import { assert } from '../../../src/common/assert.ts';
import { jobName } from '../../../src/common/units.ts';
import type { JobRecord } from '../../../src/state/jobs/records.ts';
import { Simulation } from '../host/simulation.ts';
import { DueTimes } from './due-times.ts';
import { checkHash } from './hash-invariant.ts';
import { lasting, plannedOf } from './jobs.ts';
import { checkJobs } from './launch-invariants.ts';
import { Memory } from './memory.ts';
import { OneNode } from './one-node.ts';
import { RetentionWatch } from './retention-invariants.ts';
import { Runs } from './runs.ts';
import { checkRetried, checkSettled, withoutProcess } from './settled-invariants.ts';
import { Starts } from './starts.ts';
import { Stops } from './stops.ts';
import { type FaultyActor, Tally } from './tally.ts';
import { TouchedJobs } from './touched-jobs.ts';

/** What crashes: the machine, the node's process, or one of its actors. */
export type Victim = 'machine' | 'node' | FaultyActor;

const seed = 7;
const electionMs = 2_000;
const warmUpMs = 8_900;
/**
 * Duration of the period in which crashes are simulated. It contains three due times, with starts, ends, a retry and a
 * child job.
 */
const windowMs = 3_400;
/**
 * Interval at which a client creates a job, runs one manually, and stops an attempt. These three requests are a third
 * of the interval apart.
 */
const clientMs = 480;
const afterwardsMs = 9_000;
const calmMs = 30_000;
const crashed = 'crashed at a boundary';

const effectiveFrom = ({ effectiveFromMs }: JobRecord): number => effectiveFromMs;

/**
 * Repeats the same short run up to one of its events, and then simulates a crash. Other actors only see the effects of
 * a turn as separate events. So between any two effects that others can see, there is an event after which a crash can
 * be simulated.
 */
export class Boundary {
  readonly #simulation = new Simulation(seed);
  readonly #under: OneNode;
  readonly #tally = new Tally();
  readonly #starts: Starts;
  readonly #runs: Runs;
  readonly #stops: Stops;
  /** Jobs whose creation was acknowledged in the window. */
  readonly #created = new Set<string>();
  readonly #dueTimes = new DueTimes();
  #open = 0;

  constructor() {
    this.#under = new OneNode(this.#simulation, false, 0, (_request, outcome) => {
      expect(outcome.type, 'a change by the client').toBe('applied');
      this.#open -= 1;
    });
    this.#starts = new Starts(this.#under, () => undefined, this.#tally);
    const after = (delayMs: number, act: () => void) => this.#simulation.after(delayMs, act);
    this.#runs = new Runs(this.#simulation.random.fork('runs'), this.#under, this.#tally, after);
    this.#stops = new Stops(this.#simulation.random.fork('stops'), this.#under, this.#tally);
    this.#simulation.afterEvent = new TouchedJobs(this.#under, {
      judgedAfterMs: effectiveFrom,
      load: { checkJob: (name, stored) => this.#checkCreated(name, stored) },
      dueTimes: this.#dueTimes,
      memory: new Memory(this.#dueTimes, this.#under.machine, this.#tally),
      retention: new RetentionWatch(this.#tally),
      runs: this.#runs,
      stops: this.#stops,
      tally: this.#tally,
    }).judge;
    this.#simulation.runUntil(() => this.#under.node.runs('driver'));
    this.#simulation.runFor(electionMs);
    for (const job of lasting) {
      const nowMs = this.#under.node.wallNow();
      this.#submit({ type: 'setJob', nowMs, job, next: plannedOf(job, nowMs) });
    }
    this.#simulation.runUntil(() => this.#open === 0);
    this.#simulation.runFor(warmUpMs);
    for (let atMs = 0; atMs < windowMs; atMs += clientMs) {
      after(atMs, () => this.#create(`created-${atMs}`));
      after(atMs + clientMs / 3, () => this.#runs.run());
      after(atMs + (2 * clientMs) / 3, () => this.#stops.stop());
    }
  }

  /** Returns the number of events after which a crash can be simulated. */
  countEvents(): number {
    const endMs = this.#simulation.nowMs + windowMs;
    let events = 0;
    while (this.#simulation.nowMs < endMs && this.#simulation.step()) events += 1;
    return events;
  }

  /** Simulates a crash after this number of events, and checks the result. */
  crashAfter(events: number, victim: Victim): void {
    const { node } = this.#under;
    for (let event = 0; event < events; event += 1) this.#simulation.step();
    if (victim !== 'node' && victim !== 'machine') node.crashActor(victim, crashed);
    else {
      if (victim === 'node') this.#under.crash();
      else this.#under.crashMachine();
      node.start();
    }
    this.#simulation.runFor(afterwardsMs);
    this.#check();
    this.#checkRetried();
    for (const job of lasting) {
      if (job.parentJob !== '') continue;
      const nowMs = node.wallNow();
      this.#submit({ type: 'setDisabled', nowMs, name: job.name, disabled: true, next: null });
    }
    this.#simulation.runFor(calmMs);
    this.#check();
    const reader = this.#under.read();
    assert(reader !== null, 'the node must be running');
    checkSettled(reader, this.#under.machine.begun);
    expect(withoutProcess(reader, this.#under.machine.running)).toEqual([]);
  }

  #check(): void {
    const { node, machine } = this.#under;
    const reader = this.#under.read();
    assert(reader !== null, 'the node must be running');
    const nowMs = node.wallNow();
    checkJobs(reader, {
      dueTimes: this.#dueTimes,
      machine,
      judgedAfterMs: effectiveFrom,
      recordedUntilMs: nowMs - 2_000,
      tally: this.#tally,
    });
    this.#runs.check(reader);
    this.#stops.check(reader);
    for (const name of this.#created) this.#checkCreated(name, reader.job(jobName(name)));
    const store = this.#under.stateStore();
    if (store !== null) checkHash(store, this.#tally);
    expect(this.#starts.wrong).toEqual([]);
    const failures = node.events.flatMap((event) => (event.type === 'actorFailed' ? [event.error] : []));
    expect(failures.filter((error) => !error.startsWith(crashed))).toEqual([]);
  }

  #checkCreated(name: string, stored: JobRecord | undefined): void {
    if (stored === undefined && this.#created.has(name)) expect.fail(`P5: ${name} was acknowledged, but doesn't exist`);
  }

  #checkRetried(): void {
    const reader = this.#under.read();
    assert(reader !== null, 'the node must be running');
    checkRetried(reader, this.#under.node.wallNow(), this.#tally);
  }

  #create(name: string): void {
    const body = JSON.stringify({ name, schedule: '@manually', executor: 'shell' });
    this.#under.http.request('POST', '/v1/jobs', body, (end) => {
      if (end.type === 'answered' && end.answer.status === 201) this.#created.add(name);
    });
  }

  #submit(command: Parameters<OneNode['submit']>[1]): void {
    this.#open += 1;
    this.#under.submit(this.#open, command);
  }
}

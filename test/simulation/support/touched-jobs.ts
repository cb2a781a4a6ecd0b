import type { JobRecord } from '../../../src/state/jobs/records.ts';
import type { DueTimes } from './due-times.ts';
import { checkDurable } from './durable-invariant.ts';
import { Followers } from './followers.ts';
import { checkDecidedInTime, checkJob } from './launch-invariants.ts';
import { checkLosses } from './loss-invariant.ts';
import type { Memory } from './memory.ts';
import { Mirror } from './mirror.ts';
import type { OneNode } from './one-node.ts';
import type { RetentionWatch } from './retention-invariants.ts';
import type { Runs } from './runs.ts';
import type { Stops } from './stops.ts';
import type { Tally } from './tally.ts';

/** A client that remembers what was acknowledged. */
interface Acknowledged {
  /** P5: the stored job must match what was acknowledged. `stored` is undefined if the job doesn't exist. */
  checkJob(name: string, stored: JobRecord | undefined): void;
}

export interface TouchedOptions {
  readonly judgedAfterMs: (job: JobRecord) => number;
  readonly dueTimes: DueTimes;
  readonly load: Acknowledged;
  readonly memory: Memory;
  readonly retention: RetentionWatch;
  readonly runs: Runs;
  readonly stops: Stops;
  readonly tally: Tally;
}

/** After every event, checks the guarantees for the jobs for which something was stored or started. */
export class TouchedJobs {
  readonly #under: OneNode;
  readonly #options: TouchedOptions;
  readonly #mirror: Mirror;
  readonly #followers: Followers;
  #begun = 0;
  /** The latest time that the node's clock has shown. */
  #latestMs = 0;
  #bootId: string;
  /** The latest time that the clock had shown before the last crash of the machine. */
  #diedAtMs = 0;

  constructor(under: OneNode, options: TouchedOptions) {
    this.#under = under;
    this.#options = options;
    this.#followers = new Followers(options.tally);
    this.#bootId = under.machine.bootId;
    this.#mirror = new Mirror(under.node.disk);
  }

  get deletedUntil(): Mirror['deletedUntil'] {
    return this.#mirror.deletedUntil;
  }

  readonly judge = (): void => {
    const { machine, node } = this.#under;
    if (machine.bootId !== this.#bootId) this.#diedAtMs = this.#latestMs;
    this.#bootId = machine.bootId;
    this.#latestMs = Math.max(this.#latestMs, node.wallNow());
    this.#mirror.sum.check(this.#options.tally);
    for (; this.#begun < machine.begun.length; this.#begun += 1) {
      this.#mirror.touch(machine.begun[this.#begun]?.jobName ?? '');
    }
    // While the state is being opened it may be behind what was acknowledged.
    const reader = this.#mirror.isTouched ? this.#under.read() : null;
    if (reader === null) return;
    checkDurable(node.disk, reader, this.#options.tally);
    const touched = this.#mirror.takeTouched();
    for (const name of touched) this.#judgeJob(name);
    this.#followers.judge(reader, touched, (name) => this.#mirror.history(name));
  };

  #judgeJob(name: string): void {
    const { load, memory, retention, runs, stops, tally, judgedAfterMs, dueTimes } = this.#options;
    const { machine } = this.#under;
    const history = this.#mirror.history(name);
    load.checkJob(name, history?.job);
    if (history === undefined) return;
    const { job } = history;
    const parent = this.#mirror.history(job.parentJob)?.job;
    const { deletedUntil } = this;
    const options = { dueTimes, machine, judgedAfterMs, deletedUntil, recordedUntilMs: null, tally };
    checkDecidedInTime(history, this.#latestMs);
    tally.count('P1, P3: no run missed, skipped or queued before it was due');
    checkJob(history, parent, options);
    memory.checkJob(history, this.#mirror.deletionsOf(name), this.#latestMs);
    checkLosses(history, { under: this.#under, diedAtMs: this.#diedAtMs, tally });
    retention.checkJob(job, history.executions, machine);
    runs.checkJob(history);
    stops.checkJob(history);
    tally.count('job checked right after the event that changed it');
  }
}

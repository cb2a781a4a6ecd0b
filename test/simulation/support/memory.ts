import { expect } from 'vitest';
import { type Stamp, stamp } from '../../../src/common/units.ts';
import type { JobRecord } from '../../../src/state/jobs/records.ts';
import { firstResultOf } from '../../../src/state/runs/attempts/attempt-state.ts';
import type { DueTimes } from './due-times.ts';
import type { JobHistory } from './mirror.ts';
import type { SimulatedMachine } from './simulated-executor.ts';
import type { Tally } from './tally.ts';

/** What was last seen of a job's schedule. */
interface Timing {
  /** How often the job was deleted before. A job that is created again starts from the beginning. */
  readonly deletions: number;
  readonly schedule: string;
  readonly anchorMs: number;
  readonly effectiveFromMs: number;
  readonly edition: string;
}

/**
 * Checks guarantees that a single look at the state can't show. So it remembers what it has seen before, and compares.
 */
export class Memory {
  readonly #timings = new Map<string, Timing>();
  /** For each disabled job, when its schedule took effect. */
  readonly #heldSinceMs = new Map<string, number>();
  /** For each disabled job, its latest launch. */
  readonly #latestLaunches = new Map<string, Stamp>();
  #lastOnceMs = 0;
  /** Attempts that were still running when their stop request was seen. */
  readonly #stopped = new Set<string>();
  readonly #machine: SimulatedMachine;
  readonly #dueTimes: DueTimes;
  readonly #tally: Tally;

  constructor(dueTimes: DueTimes, machine: SimulatedMachine, tally: Tally) {
    this.#machine = machine;
    this.#dueTimes = dueTimes;
    this.#tally = tally;
  }

  /**
   * Must be called after every event that wrote something about the job. `latestMs`: latest time that the wall clock
   * has shown.
   */
  checkJob(history: JobHistory, deletions: number, latestMs: number): void {
    const { job } = history;
    this.#checkStopped(history);
    if (job.parentJob !== '') return;
    this.#checkEnabled(job);
    this.#checkOff(history);
    this.#checkAnchor(job, deletions);
    if (job.catchup?.policy === 'once') this.#checkOnce(history, latestMs);
  }

  /**
   * P8: intervals are counted from the last change of the schedule's text. Other changes don't affect this, even if the
   * job is disabled for a while.
   */
  #checkAnchor(
    { name, schedule, anchorMs, effectiveFromMs, displayname, disabled }: JobRecord,
    deletions: number,
  ): void {
    const known = this.#timings.get(name);
    const edition = `${displayname}, ${disabled ? 'disabled' : 'enabled'}`;
    this.#timings.set(name, { deletions, schedule, anchorMs, effectiveFromMs, edition });
    // A crash may have undone later changes, for example a deletion.
    if (known?.edition === edition && known.anchorMs === anchorMs) return;
    if (known?.deletions !== deletions || known.schedule !== schedule) {
      // Two changes that are applied at once look like a single one, and the second may not have changed the anchor
      // that the first has set. The clock may also have been set back before both.
      const knownFromMs = known?.effectiveFromMs ?? effectiveFromMs;
      const earliestMs = knownFromMs > effectiveFromMs ? 0 : Math.min(effectiveFromMs, knownFromMs + 1);
      if (anchorMs < earliestMs || anchorMs > effectiveFromMs)
        expect.fail(
          `P8: the schedule of ${name} applies since ${effectiveFromMs}, but ${schedule} counts from ${anchorMs}`,
        );
      return;
    }
    // The job may have had another schedule in between.
    if (anchorMs !== known.anchorMs && anchorMs !== effectiveFromMs)
      expect.fail(`P8: the anchor of ${name}, now ${edition}, was ${known.anchorMs} and is ${anchorMs}`);
    if (edition !== known.edition) this.#tally.count('P8: anchor compared after edits');
  }

  /** P1: when a job is enabled, runs from the time before don't become due. */
  #checkEnabled({ name, disabled, effectiveFromMs }: JobRecord): void {
    const beforeMs = this.#heldSinceMs.get(name);
    if (disabled) {
      this.#heldSinceMs.set(name, effectiveFromMs);
      return;
    }
    this.#heldSinceMs.delete(name);
    if (beforeMs === undefined) return;
    expect(effectiveFromMs, `P1: ${name} was enabled, and runs from before are due`).not.toBe(beforeMs);
    this.#tally.count('P1: no run due from before a job was enabled');
  }

  /** P4: an attempt that ended because of a stop request is not a success, whatever it reports. */
  #checkStopped({ job, executions }: JobHistory): void {
    const { cutShort } = this.#machine;
    for (const { stamp, node, state, stop } of executions) {
      if (stop === null) continue;
      const id = `${stamp}-${node}`;
      if (this.#machine.isRunning(id)) this.#stopped.add(id);
      else if (firstResultOf({ state }) === 'success' && this.#stopped.has(id) && cutShort.has(id))
        expect.fail(`P4: ${id} of ${job.name} was stopped, but is recorded as a success`);
    }
  }

  /** P1: no run is launched after its job was disabled, even if the launch was already in progress. */
  #checkOff({ job, executions, work }: JobHistory): void {
    let latest = stamp(0n);
    for (const { cause, runStamp } of [...executions, ...work])
      if (cause === 'schedule' && runStamp > latest) latest = runStamp;
    const before = this.#latestLaunches.get(job.name);
    if (!job.disabled) {
      this.#latestLaunches.delete(job.name);
      return;
    }
    this.#latestLaunches.set(job.name, latest);
    if (before === undefined) return;
    if (latest > before) expect.fail(`P1: ${job.name} is disabled, but ${latest} was launched`);
    this.#tally.count('P1: no launch of a disabled job');
  }

  /** P1: if the job only catches up once, all missed runs but the latest are recorded as missed. */
  #checkOnce({ job, notes }: JobHistory, latestMs: number): void {
    for (const note of notes) {
      if (note.kind !== 'missed' || note.toMs <= this.#lastOnceMs) continue;
      this.#lastOnceMs = note.toMs;
      const isOneLeft = this.#dueTimes.of(job, latestMs).some((dueMs) => dueMs > note.toMs && dueMs <= latestMs);
      if (!isOneLeft) expect.fail(`P1: ${job.name} is not launched for the runs that were missed up to ${note.toMs}`);
      this.#tally.count('P1: only the latest missed run left to be launched');
    }
  }
}

import type { TimeSliced } from '../../../src/common/time-slices.ts';
import type { JobName, NodeName, WallMs } from '../../../src/common/units.ts';
import type { StateReads } from '../../../src/state/machine/state-reader.ts';
import { causeOf } from '../../../src/state/problems/causes.ts';
import type { ProblemCause } from '../../../src/state/problems/records.ts';
import { runLimits } from '../../../src/state/runs/limits.ts';
import type { StoreSpace } from '../../../src/store/port.ts';

export const limits = {
  /** The outputs are only measured if less than this share of the disk is free. */
  lowDiskShare: 0.25,
  /** An open problem about the disk lasts until this share is free, so that it doesn't come and go. */
  recoveredDiskShare: 0.3,
  /** With less free space, there is a problem even if other programs have used the rest. */
  lowDiskBytes: 512 << 20,
  /** Minimum time between two measurements of the outputs, which read all jobs. */
  diskMeasurementMs: 600_000,
} as const;

const SAMPLED_ATTEMPTS = 3;
const NAMED_JOBS = 3;
const JOBS_PER_SLICE = 25;

interface JobSize {
  readonly job: JobName;
  readonly bytes: number;
}

/** The estimated size of all stored outputs, and what they will add until retention deletes as many as it stores. */
interface Outputs {
  readonly bytes: number;
  readonly growthBytes: number;
  readonly jobs: number;
  readonly largest: readonly JobSize[];
}

/** Finds out whether the disk of this server is filling up, and which jobs use the space. */
export class DiskWatch {
  readonly #state: StateReads;
  #measured: { readonly atMs: WallMs; readonly freeBytes: number; readonly outputs: Outputs } | null = null;

  constructor(state: StateReads) {
    this.#state = state;
  }

  /** Returns null if there is no problem. `isOpen`: whether there was one so far. */
  *findCause(node: NodeName, nowMs: WallMs, isOpen: boolean): TimeSliced<ProblemCause | null> {
    const space = this.#state.space();
    if (space === null || !isLow(space, isOpen)) {
      this.#measured = null;
      return null;
    }
    const known = this.#measured;
    const isCurrent =
      known !== null &&
      Math.abs(nowMs - known.atMs) < limits.diskMeasurementMs &&
      Math.abs(space.freeBytes - known.freeBytes) <= known.freeBytes / 4;
    const measured = isCurrent
      ? known
      : { atMs: nowMs, freeBytes: space.freeBytes, outputs: yield* measureOutputs(this.#state) };
    this.#measured = measured;
    const { freeBytes, outputs } = measured;
    // A large disk that other programs have mostly filled can still have plenty of space for Carillon.
    if (freeBytes >= limits.lowDiskBytes && outputs.bytes + outputs.growthBytes < freeBytes) return null;
    return causeOf(
      'disk_filling',
      { free: sizeText(freeBytes), node, outputs: sizeText(outputs.bytes), largestJobs: jobsText(outputs) },
      '',
    );
  }
}

const isLow = ({ freeBytes, totalBytes }: StoreSpace, isOpen: boolean): boolean =>
  freeBytes < totalBytes * (isOpen ? limits.recoveredDiskShare : limits.lowDiskShare);

/** Whether the runs of deleted jobs have to go. This is the case well before the server refuses changes. */
export const isShortOfSpace = (space: StoreSpace | null): boolean =>
  space !== null && isLow(space, false) && space.freeBytes < 2 * limits.lowDiskBytes;

export function* measureOutputs(state: StateReads): TimeSliced<Outputs> {
  let bytes = 0;
  let growthBytes = 0;
  let jobs = 0;
  let largest: readonly JobSize[] = [];
  for (let slice = state.allJobsAfter('', JOBS_PER_SLICE); slice.length > 0; ) {
    for (const { name: job, attemptsKept, retention } of slice) {
      const sample = attemptsKept === 0 ? [] : state.lastAttemptsOfJob(job, SAMPLED_ATTEMPTS);
      const ended = sample.filter(({ state }) => state.result !== 'running');
      const eachBytes = ended.reduce((sum, one) => sum + (one.compressedBytes ?? one.outputBytes) / ended.length, 0);
      if (eachBytes === 0) continue;
      jobs += 1;
      bytes += eachBytes * attemptsKept;
      growthBytes += eachBytes * Math.max(0, (retention?.count ?? runLimits.attemptsPerJob) - attemptsKept);
      largest = [...largest, { job, bytes: eachBytes * attemptsKept }]
        .sort((a, b) => b.bytes - a.bytes)
        .slice(0, NAMED_JOBS);
    }
    yield;
    slice = state.allJobsAfter(slice.at(-1)?.name ?? '', JOBS_PER_SLICE);
  }
  return { bytes, growthBytes, jobs, largest };
}

export function jobsText({ jobs, largest }: Outputs): string {
  const named = largest.map(({ job, bytes }) => `${job} (${sizeText(bytes)})`).join(', ');
  return jobs > largest.length ? `${named} and ${jobs - largest.length} more` : named;
}

export function sizeText(bytes: number): string {
  const [unit, unitBytes] = bytes >= 1e9 ? ['GB', 1e9] : bytes >= 1e6 ? ['MB', 1e6] : ['kB', 1e3];
  return `${Math.max(1, Number((bytes / unitBytes).toPrecision(2)))} ${unit}`;
}

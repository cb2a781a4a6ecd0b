import type { TimeSliced } from '../../../../src/common/time-slices.ts';
import { type JobName, jobName } from '../../../../src/common/units.ts';
import type { JobRecord } from '../../../../src/state/jobs/records.ts';
import type { StateReads } from '../../../../src/state/machine/state-reader.ts';
import { parentsOf } from '../../../../src/state/runs/chains/after.ts';
import { findStep, resultsOfStep } from '../../../../src/state/runs/chains/step-inputs.ts';
import { purposeOf } from '../../../../src/state/runs/launch/purposes.ts';
import { latestNotDone } from '../../../../src/state/runs/not-done/long-lists.ts';
import type { NotDoneRun } from '../../../../src/state/runs/not-done/records.ts';
import {
  absentRuns,
  keyOfRun,
  type Run,
  type RunParent,
  type RunPurpose,
  startedRuns,
} from '../../../../src/state/runs/records.ts';
import { keyOfWork, type Step } from './columns.ts';

export const limits = {
  /** Maximum number of jobs in the grid of a chain's nights, and of the latest runs of each that are read for it. */
  jobsInNights: 300,
  runsInNights: 200,
} as const;

export interface StoredStep extends Step {
  readonly work: RunPurpose;
  /** The records of this work, oldest first. Those that didn't start precede the others. */
  readonly runs: readonly Run[];
  /** Set while the work is not done. */
  readonly owed: NotDoneRun | undefined;
}

/** Returns the jobs that are directly or indirectly linked to this one, each after its parents. */
export function linkedJobs(
  state: StateReads,
  first: JobRecord,
  isVisible: (job: JobName) => boolean,
): readonly JobRecord[] {
  const found = new Map([[first.name, first]]);
  // The loop also visits the jobs that it adds.
  for (const job of found.values())
    for (const name of [...parentsOf(job), ...(job.dependentJobs ?? [])].map(jobName)) {
      const isWanted = !found.has(name) && isVisible(name) && found.size < limits.jobsInNights;
      const linked = isWanted ? state.job(name) : undefined;
      if (linked !== undefined) found.set(name, linked);
    }
  const depths = new Map<JobName, number>();
  const depthOf = (job: JobRecord): number => {
    const parents = parentsOf(job).flatMap((name) => found.get(jobName(name)) ?? []);
    const depth = depths.get(job.name) ?? Math.max(-1, ...parents.map(depthOf)) + 1;
    depths.set(job.name, depth);
    return depth;
  };
  return [...found.values()].sort((a, b) => depthOf(a) - depthOf(b) || (a.name < b.name ? -1 : 1));
}

/** Reads the stored steps of each job, by `keyOfWork`. */
export function* readSteps(
  state: StateReads,
  jobs: readonly JobRecord[],
): TimeSliced<ReadonlyMap<JobName, ReadonlyMap<string, StoredStep>>> {
  const steps = new Map<JobName, ReadonlyMap<string, StoredStep>>();
  for (const job of jobs) {
    steps.set(job.name, stepsOfJob(state, job));
    yield;
  }
  return steps;
}

function stepsOfJob(state: StateReads, job: JobRecord): ReadonlyMap<string, StoredStep> {
  const latest = (prefix: string): readonly Run[] =>
    state
      .lastKeys('runs', prefix, limits.runsInNights)
      .flatMap((key) => state.get('runs', key) ?? [])
      .reverse();
  const found = new Map<string, { work: RunPurpose; runs: Run[]; owed: NotDoneRun | undefined }>();
  const entryOf = (work: RunPurpose) => {
    const entry = found.get(keyOfWork(work)) ?? { work, runs: [], owed: undefined };
    found.set(keyOfWork(work), entry);
    return entry;
  };
  for (const run of [...latest(absentRuns(job.name)), ...latest(startedRuns(job.name))]) {
    const purpose = purposeOf(run);
    // Without its purpose, the time of a child's run names no cycle.
    if (purpose !== null && (run.purpose !== undefined || run.cause !== 'parent')) entryOf(purpose).runs.push(run);
  }
  const listed = latestNotDone(state, job.name, limits.runsInNights);
  for (const owed of listed.slice(-limits.runsInNights)) entryOf(owed.purpose).owed = owed;
  return new Map(
    [...found].map(([key, entry]) => {
      const isDone = entry.owed === undefined && entry.runs.at(-1)?.result === 'succeeded';
      return [key, { ...entry, job: job.name, isDone, inputs: inputsOf(state, job, entry) }];
    }),
  );
}

function inputsOf(
  state: StateReads,
  job: JobRecord,
  { work, runs, owed }: Pick<StoredStep, 'work' | 'runs' | 'owed'>,
): Step['inputs'] {
  const parents = parentsOf(job).map(jobName);
  if (parents.length < 2) return parents.map((parent) => ({ job: parent, work }));
  const step = findStep(state, job.name, work);
  const kept = (step === undefined ? [] : resultsOfStep(state, job, step)).map(({ parent, purpose }) => ({
    job: jobName(parents[parent] ?? ''),
    work: purpose,
  }));
  const workOf = ({ job: parent, runStamp }: RunParent) => {
    const run = state.get('runs', keyOfRun(parent, runStamp));
    const purpose = run && purposeOf(run);
    return purpose ? { job: parent, work: purpose } : [];
  };
  const follows = [...(owed?.follows ?? []), ...runs.toReversed().flatMap(({ startedBy }) => startedBy?.parents ?? [])];
  return [...(owed?.blockedBy ?? []), ...kept, ...follows.flatMap(workOf)];
}

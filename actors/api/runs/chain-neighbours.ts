import type { TimeSliced } from '../../../src/common/time-slices.ts';
import { type JobName, jobName, type Stamp } from '../../../src/common/units.ts';
import type { StateReads } from '../../../src/state/machine/state-reader.ts';
import { parentsOf } from '../../../src/state/runs/chains/after.ts';
import type { RunRef } from '../../../src/state/runs/records.ts';
import { type Chain, readChain } from './read-chain.ts';

const limits = {
  /** Number of runs of a chain that are shown side by side, and of runs of each job that are read to find them. */
  neighbouringChains: 7,
  searchedChainStarts: 100,
} as const;

export interface Neighbour {
  readonly runStamp: Stamp;
  readonly chain: Chain;
  readonly isSelected: boolean;
}

type IsVisible = (job: JobName) => boolean;

/**
 * Returns the runs of a job and of its first ancestors, oldest first. The ancestors are needed for the nights in which the
 * chain has stopped before the job.
 */
function* findStarts(state: StateReads, job: JobName, isVisible: IsVisible): TimeSliced<readonly RunRef[]> {
  const starts: RunRef[] = [];
  // The loop also visits the jobs that it adds to the set.
  const ancestors = new Set([job]);
  for (const name of ancestors) {
    const record = state.job(name);
    const parents = (record === undefined ? [] : parentsOf(record)).map(jobName).filter(isVisible);
    for (const parent of parents) ancestors.add(parent);
    if (parents.length === 0 || name === job)
      for (const { runStamp } of state.runs(name, limits.searchedChainStarts)) starts.push({ job: name, runStamp });
    yield;
  }
  return starts.sort((a, b) => (a.runStamp < b.runStamp ? -1 : 1));
}

/** Reads the chain of the selected run or else the latest one, and the chains around it, oldest first. */
export function* readNeighbours(
  state: StateReads,
  job: JobName,
  selected: RunRef | null,
  isVisible: IsVisible,
): TimeSliced<readonly Neighbour[]> {
  const starts = yield* findStarts(state, job, isVisible);
  const chosen = selected ?? starts.at(-1);
  if (chosen === undefined) return [];
  const found: Neighbour[] = [];
  const seen = new Set<Stamp | null>();
  function* read(runs: readonly RunRef[], total: number): TimeSliced<void> {
    for (const run of runs) {
      if (found.length >= total) return;
      if (seen.has(run.runStamp)) continue;
      const chain = yield* readChain(state, run, isVisible);
      for (const { runStamp } of chain.runs) seen.add(runStamp);
      const runStamp = chain.runs[0]?.runStamp ?? null;
      if (runStamp !== null) found.push({ runStamp, chain, isSelected: run === chosen });
      yield;
    }
  }
  const later = starts.filter(({ runStamp }) => runStamp > chosen.runStamp);
  yield* read([chosen, ...later], Math.ceil(limits.neighbouringChains / 2));
  yield* read(
    [...starts.filter(({ runStamp }) => runStamp < chosen.runStamp).reverse(), ...later],
    limits.neighbouringChains,
  );
  return found.sort((a, b) => (a.runStamp < b.runStamp ? -1 : 1));
}

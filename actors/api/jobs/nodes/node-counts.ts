import { runInSlices, type TimeSliced } from '../../../../src/common/time-slices.ts';
import { type JobName, jobName } from '../../../../src/common/units.ts';
import type { Clock } from '../../server/clock.ts';
import { type NodeState, nodeStates } from './node-groups.ts';
import { type NodeSources, readJobNodes } from './read-nodes.ts';

const limits = {
  /** Maximum number of jobs whose nodes are counted. */
  countedJobs: 1_000,
  /** For each node that was read, the counts are reused this long, so that large fleets don't keep the API busy. */
  reuseMsPerNode: 2,
} as const;

type Sources = NodeSources & Pick<Clock, 'after'>;

export interface NodeCount {
  readonly job: JobName;
  readonly state: NodeState;
  readonly nodes: number;
}

/** Counts the nodes of each job by state, for the metrics. A scrape can't wait for a large fleet, so it gets the latest counts. */
export class NodeCounts {
  #latest: readonly NodeCount[] = [];
  #countedMs = 0;
  #isCounting = false;

  get latest(): readonly NodeCount[] {
    return this.#latest;
  }

  refresh(sources: Sources): void {
    const reuseMs = limits.reuseMsPerNode * this.#latest.reduce((sum, { nodes }) => sum + nodes, 0);
    if (this.#isCounting || Math.abs(sources.nowMs() - this.#countedMs) < reuseMs) return;
    this.#isCounting = true;
    runInSlices(countNodes(sources), sources.after, (counts) => {
      this.#latest = counts;
      this.#countedMs = sources.nowMs();
      this.#isCounting = false;
    });
  }
}

/** Number of nodes after which a time slice ends, once their job is complete. */
const NODES_PER_SLICE = 200;

function* countNodes(sources: Sources): TimeSliced<readonly NodeCount[]> {
  const names: JobName[] = [];
  sources.state.scan('nodeTotals', '', (name) => {
    names.push(jobName(name));
    return names.length < limits.countedJobs;
  });
  const counts: NodeCount[] = [];
  let inSlice = 0;
  for (const name of names) {
    if (inSlice >= NODES_PER_SLICE) {
      inSlice = 0;
      yield;
    }
    const job = sources.state.job(name);
    const all = job === undefined || job.disabled ? [] : yield* readJobNodes(sources, job);
    inSlice += all.length;
    for (const state of nodeStates) {
      const nodes = all.filter((node) => node.state === state).length;
      if (nodes > 0) counts.push({ job: name, state, nodes });
    }
  }
  return counts;
}

import { describeNames } from '../../../src/encoding/name-ranges.ts';
import { openSince } from '../../../src/state/problems/problem-reads.ts';
import type { ProblemWithJobs } from './open-problems.ts';

export const limits = {
  /** Nodes that go down within this time of one another are shown as one problem, in ms. */
  downTogetherMs: 60_000,
  /** Fewer nodes are easier to read one by one. */
  minNodesDownTogether: 3,
} as const;

/** A problem that also stands for the nodes that went down with its own. */
export type WithOthers<One> = One & { readonly downWith: readonly One[] };

/**
 * Each node that is down has its own problem, because each returns by itself. If a rack loses power, lists show only the
 * one with the most jobs, and those that affect further jobs. The order of the others stays the same.
 */
export function foldNodesDown<One extends ProblemWithJobs>(all: readonly One[]): readonly WithOthers<One>[] {
  const followers = new Map<One, readonly One[]>();
  for (const burst of burstsOf(all.filter(({ problem }) => problem.downTags !== null))) {
    const lead = burst.reduce((most, one) => (one.jobs.length > most.jobs.length ? one : most));
    const jobs = new Set(lead.jobs.map(({ job }) => job));
    const others = burst.filter((one) => one !== lead && one.jobs.every(({ job }) => jobs.has(job)));
    if (others.length + 1 >= limits.minNodesDownTogether) followers.set(lead, others);
  }
  const folded = new Set([...followers.values()].flat());
  return all.filter((one) => !folded.has(one)).map((one) => ({ ...one, downWith: followers.get(one) ?? [] }));
}

/**
 * A run that several nodes have missed is filed under the problem of only one of them. This finds that problem for the
 * others. `prefix` selects the jobs that the caller may see.
 */
export function sharedOutageJson(open: readonly ProblemWithJobs[], id: string, prefix: string) {
  const bursts = burstsOf(open.filter(({ problem }) => problem.downTags !== null));
  const burst = bursts.find((one) => one.some(({ problem }) => problem.id === id)) ?? [];
  const visible = burst.map(({ problem, jobs }) => ({
    problem,
    jobs: jobs.filter(({ job }) => job.startsWith(prefix)),
  }));
  const [lead] = visible.sort((a, b) => b.jobs.length - a.jobs.length);
  const first = lead?.jobs[0];
  if (lead === undefined || first === undefined) return undefined;
  return { problem: lead.problem.id, nodes: burst.length, job: first.job, job_count: lead.jobs.length };
}

function burstsOf<One extends ProblemWithJobs>(down: readonly One[]): readonly (readonly One[])[] {
  const bursts: One[][] = [];
  let lastMs = Number.NEGATIVE_INFINITY;
  const byTime = (a: One, b: One): number =>
    openSince(a.problem) - openSince(b.problem) || (a.problem.id < b.problem.id ? -1 : 1);
  for (const one of down.toSorted(byTime)) {
    if (openSince(one.problem) - lastMs > limits.downTogetherMs) bursts.push([]);
    bursts.at(-1)?.push(one);
    lastMs = openSince(one.problem);
  }
  return bursts;
}

/** Returns the members that replace or complete those of a listed problem. Empty if it only stands for itself. */
export function downTogetherJson({ problem, downWith }: WithOthers<ProblemWithJobs>) {
  if (downWith.length === 0) return {};
  const others = downWith.map((one) => ({ id: one.problem.id, node: one.problem.cause.key }));
  const names = [problem.cause.key, ...others.map(({ node }) => node)];
  return { title: `${names.length} nodes are down: ${describeNames(names)}`, down_with: others };
}

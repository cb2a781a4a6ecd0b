import type { Cluster, NotDone } from '../cluster.ts';

export interface ShownJob {
  readonly name: string;
  readonly verdict: string;
  readonly not_repeated?: number;
  readonly paused_after_failures?: number;
}

export interface NodeTable {
  readonly totals: Readonly<Record<string, number>>;
  readonly groups: readonly { readonly count: number }[];
  readonly nodes: readonly { readonly node: string; readonly state: string; readonly verdict: string }[];
}

interface OpenAttempt {
  readonly job_name: string;
  readonly waits_for?: string;
  readonly starts_at?: string;
}

/** What Carillon says at one moment. */
export interface Views {
  readonly jobs: readonly ShownJob[];
  readonly nodes: ReadonlyMap<string, NodeTable>;
  readonly listed: readonly NotDone[];
  /** The jobs with an attempt that is on a node, or waits for a named reason. */
  readonly active: ReadonlySet<string>;
  readonly attempts: readonly OpenAttempt[];
  readonly waiting: readonly OpenAttempt[];
}

export const jobOf = (jobOrInstance: string): string => jobOrInstance.replace(/@.*/, '');

/** `withNodes`: the jobs whose tables of nodes are read. */
export async function readViews(cluster: Cluster, withNodes: readonly string[]): Promise<Views> {
  const jobs = await cluster.ask<readonly ShownJob[]>('GET', '/v1/jobs?health=true');
  const listed = await cluster.notDone();
  const attempts: OpenAttempt[] = [];
  for (const state of ['running', 'waiting'])
    attempts.push(...(await cluster.ask<typeof attempts>('GET', `/v1/executions?state=${state}&_end=100`)));
  const nodes = new Map<string, NodeTable>();
  for (const job of withNodes) nodes.set(job, await cluster.ask('GET', `/v1/jobs/${job}/nodes`));
  const waiting = attempts.filter(({ waits_for: cause }) => cause !== undefined);
  return { jobs, nodes, listed, attempts, waiting, active: new Set(attempts.map(({ job_name: job }) => jobOf(job))) };
}

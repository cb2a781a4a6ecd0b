import { isDeepStrictEqual } from 'node:util';
import type { Cluster, NotDone } from '../cluster.ts';
import type { Definition } from './definitions.ts';
import { jobOf, type Views } from './views.ts';

/* Each filter and each total must agree with its list, and the command line with the API. */

interface RunSummary {
  readonly runs: Readonly<Record<string, number>>;
  readonly not_repeated: { readonly total: number };
}

const sum = (numbers: readonly number[]): number => numbers.reduce((total, one) => total + one, 0);
const keyOf = ({ job, scheduled_at: at }: NotDone): string => `${job} ${at}`;

export function* faultsOfTotals({ jobs, listed, nodes }: Views): Generator<string> {
  for (const { name, not_repeated: shown = 0 } of jobs) {
    const count = listed.filter(({ job }) => jobOf(job) === name).length;
    if (shown !== count) yield `${name} counts ${shown} runs that are not done, but the list has ${count}`;
  }
  for (const [name, table] of nodes) {
    const { nodes: total, ...states } = table.totals;
    const counts = [total, sum(Object.values(states)), sum(table.groups.map(({ count }) => count))];
    if (counts.some((count) => count !== table.nodes.length)) yield `${name} has totals that differ from its nodes`;
    for (const { node, state, verdict } of table.nodes)
      if (state === 'fine' && verdict !== 'fine' && verdict !== 'open')
        yield `${name} is ${verdict} on ${node}, but shown as fine`;
  }
}

/** `owned`: all jobs of the owner of `job`. */
export async function* faultsOfFilters(
  cluster: Cluster,
  { listed }: Views,
  job: Definition,
  owned: readonly string[],
): AsyncGenerator<string> {
  const filters = new Map([[`job=${job.name}`, [job.name]]]);
  if (job.owner !== '') filters.set(`owner=${job.owner}`, [...owned]);
  for (const [filter, names] of filters) {
    const expected = listed.filter((run) => names.includes(jobOf(run.job))).map(keyOf);
    const path = `/v1/not-repeated-runs?limit=10000&${filter}`;
    const { runs, total } = await cluster.ask<{ runs: readonly NotDone[]; total: number }>('GET', path);
    if (total !== runs.length || !isDeepStrictEqual(runs.map(keyOf).sort(), expected.sort()))
      yield `the runs that are not done differ with ${filter}`;
  }
  if (job.owner === '') return;
  const period = `from=2025-12-31T00:00:00Z&to=${new Date(cluster.server.node.wallNow()).toISOString()}`;
  const summaryWith = (filter: string) => cluster.ask<RunSummary>('GET', `/v1/runs/summary?${period}&${filter}`);
  const ofOwner = await summaryWith(`owner=${job.owner}`);
  const ofJobs: RunSummary[] = [];
  for (const name of owned) ofJobs.push(await summaryWith(`job=${name}`));
  for (const [result, count] of Object.entries(ofOwner.runs)) {
    const expected = sum(ofJobs.map(({ runs }) => runs[result] ?? 0));
    if (count !== expected) yield `${job.owner} has ${count} ${result} runs, but their jobs have ${expected}`;
  }
}

export async function* faultsOfCommandLine(cluster: Cluster, { jobs }: Views, job: Definition): AsyncGenerator<string> {
  const verdict = jobs.find(({ name }) => name === job.name)?.verdict;
  const { out } = await cluster.cli(`status ${job.name}`);
  if (out.startsWith(`${job.name}: succeeded`) && verdict !== 'fine')
    yield `status calls ${job.name} succeeded, but it is ${verdict}`;
}

import { jobName, stamp } from '../../common/units.ts';
import { describeNames } from '../../encoding/name-ranges.ts';
import { visible } from '../../encoding/visible-text.ts';
import { isInstanceName, nodeOfInstance } from '../../state/jobs/instances/names.ts';
import { runId } from '../../state/runs/runs.ts';
import type { Answer } from '../client/answer-types.ts';
import { type ApiClient, objectIn } from '../client/api-client.ts';
import { pausesOfPolling } from '../client/polling.ts';
import { printRun } from '../outputs/output-follower.ts';
import { CliError, type CliHost, exitCodes, untilInterrupted } from '../program/types.ts';

/* Shows a request that has started a separate run on each node like one run on all of them. */

type Rerun = Answer<'GET /v1/reruns/{rerun}'>;
type Step = Rerun['steps'][number];

interface Options {
  readonly json?: true;
  readonly wait?: true;
  readonly follow?: true;
  readonly queue?: true;
}

/** Reports the runs of this rerun. Throws an error if it waits for them, and one doesn't succeed. */
export async function showNodeRuns(
  client: ApiClient,
  name: string,
  id: string,
  { json, wait, follow, queue }: Options,
  host: CliHost,
): Promise<void> {
  const advice = `To see each result: carillon rerun ${visible(id)}`;
  if (!wait && !follow) {
    if (json) return;
    const { steps } = await readRerun(client, id);
    host.output.error(`${visible(name)}: ${describeSteps(steps, queue ? queuedWords : stepWords)}. ${advice}\n`);
    return;
  }
  const ended = follow ? await followSteps(client, id, queue === true, host) : await awaitSteps(client, id, host);
  if (ended === null) throw new CliError(`${visible(name)} may still be running. ${advice}`, exitCodes.interrupted);
  if (ended.succeeded < ended.total)
    throw new CliError(`${visible(name)}: ${describeSteps(ended.steps)}. ${advice}`, exitCodes.jobFailed);
  if (!json && !follow) host.output.out(`${visible(name)} succeeded\n`);
}

/** Returns the IDs of the runs that a request has just started. Throws an error if a node has got none. */
export async function runsOfNodes(client: ApiClient, name: string, id: string): Promise<readonly string[]> {
  const { steps } = await readRerun(client, id);
  const runs = steps.flatMap(({ launch }) => (launch ? runId(stamp(BigInt(launch))) : []));
  if (runs.length === steps.length) return runs;
  throw new CliError(
    `${visible(name)}: ${describeSteps(steps)}. To see each result: carillon rerun ${visible(id)}`,
    exitCodes.jobFailed,
  );
}

async function readRerun(client: ApiClient, id: string, steps: 'all' | 'none' = 'all'): Promise<Rerun> {
  const path = `v1/reruns/${encodeURIComponent(id)}?steps=${steps}` as const;
  return objectIn(await client.ask({ method: 'GET', path, about: `rerun ${visible(id)}` }));
}

/** Returns the rerun when it has ended. Null if interrupted. */
const awaitSteps = (client: ApiClient, id: string, host: CliHost): Promise<Rerun | null> =>
  untilInterrupted(host, async (signal) => {
    const pause = pausesOfPolling(client, { rerun: id }, host.clock, signal);
    while (!signal.aborted) {
      const { ended_at: endedAt } = await readRerun(client, id, 'none');
      if (endedAt !== null) return await readRerun(client, id);
      await pause();
    }
    return null;
  });

/**
 * Like `awaitSteps`, and prints the outputs of the nodes one after the other. A queued run may wait for days, and must not
 * hold back the outputs of the other nodes. So it is only printed when it has ended, or is the last one.
 */
const followSteps = (client: ApiClient, id: string, isQueued: boolean, host: CliHost): Promise<Rerun | null> =>
  untilInterrupted(host, async (signal) => {
    const followed = new Set<string>();
    const pause = pausesOfPolling(client, { rerun: id }, host.clock, signal);
    while (!signal.aborted) {
      const rerun = await readRerun(client, id);
      const isNext = ({ state }: Step): boolean =>
        !isQueued || state !== 'running' || followed.size === rerun.total - 1;
      const launches = rerun.steps
        .filter(isNext)
        .flatMap(({ launch }) => (launch === null || followed.has(launch) ? [] : launch));
      for (const launch of launches) {
        followed.add(launch);
        await printRun(client, runId(stamp(BigInt(launch))), host, { signal, namesNodes: rerun.total > 1 });
      }
      if (rerun.ended_at !== null && !signal.aborted) return rerun;
      if (launches.length === 0) await pause();
    }
    return null;
  });

const stepWords = {
  failed: 'failed',
  partially_failed: 'partly failed',
  cancelled: 'not started',
  waiting: 'waiting',
  running: 'started',
  succeeded: 'succeeded',
} as const satisfies Record<Step['state'], string>;

/** The step of a queued run counts as running while the run waits. */
const queuedWords = { ...stepWords, running: 'queued' };

/** Returns a text such as `failed on db-1; succeeded on db-[2–9]`. */
function describeSteps(steps: readonly Step[], words: Record<Step['state'], string> = stepWords): string {
  const parts = Object.entries(words).flatMap(([state, word]) => {
    const own = steps.filter((step) => step.state === state);
    if (own.length === 0) return [];
    const nodes = own.flatMap(({ job, node }) => (isInstanceName(job) ? nodeOfInstance(jobName(job)) : (node ?? [])));
    return nodes.length === own.length ? `${word} on ${describeNames(nodes)}` : word;
  });
  return visible(parts.join('; '));
}

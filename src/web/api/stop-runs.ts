import { useQuery } from '@tanstack/react-query';
import type { StartedRuns } from './active-runs.ts';
import { type ActiveRun, activeRunsIn, notEnded, startedIn } from './active-runs.ts';
import { messageOf, request } from './client.ts';
import { listedLaunches } from './server-limits.ts';

export async function loadActiveRuns(jobs: readonly string[], signal?: AbortSignal): Promise<readonly ActiveRun[]> {
  const load = async (state: 'running' | 'waiting') =>
    (await request('GET /v1/executions', { query: { state, _end: listedLaunches }, ...(signal && { signal }) })).body;
  // In this order, a run that starts between the two requests is in both lists. Otherwise, it would be in neither.
  const waiting = await load('waiting');
  return activeRunsIn([...(await load('running')), ...waiting], jobs);
}

interface Refusal {
  readonly job: string;
  readonly run: string;
  /** Null if the run had already ended. */
  readonly message: string | null;
}

export interface StopResult {
  /** Number of runs that were stopped. The others had already ended, or the server refused to stop them. */
  readonly stopped: number;
  /** Why the server refused to stop some of the runs. */
  readonly refusals: readonly Refusal[];
}

/** How often the server is asked which of the stopped runs have ended, in ms. */
const pollMs = 1_000;
const pause = (): Promise<void> => new Promise((done) => setTimeout(done, pollMs));
const nothing = (): null => null;

/** Stops runs, and waits until the server has confirmed their end. `progress` receives the number of ended runs. */
export async function stopRuns(runs: readonly ActiveRun[], progress: (ended: number) => void): Promise<StopResult> {
  const names = runs.map(({ job }) => job);
  const loadActive = async (): Promise<readonly ActiveRun[]> => {
    const active = await loadActiveRuns(names);
    progress(runs.length - notEnded(runs, active).length);
    return active;
  };
  const sending = requestStops(runs);
  // With hundreds of runs, the first ones end long before the last ones are stopped.
  let failed: readonly Refusal[] | null = null;
  const showProgress = () => pause().then(loadActive).then(nothing, nothing);
  while (failed === null) failed = await Promise.race([sending, showProgress()]);
  const notStopped = new Set(failed.map(({ run }) => run));
  const stopped = runs.filter(({ id }) => !notStopped.has(id));
  while (notEnded(stopped, await loadActive()).length > 0) await pause();
  return { stopped: stopped.length, refusals: failed.filter(({ message }) => message !== null) };
}

const requestsAtOnce = 8;

/** Asks the server to stop the runs, a few at a time. Returns the requests that it has refused. */
async function requestStops(runs: readonly ActiveRun[]): Promise<readonly Refusal[]> {
  // Runs that wait come first. Otherwise, they could start as soon as the others have ended.
  const inOrder = runs.toSorted((a, b) => Number(b.isWaiting) - Number(a.isWaiting)).values();
  const refusals: Refusal[] = [];
  const work = async (): Promise<void> => {
    for (const { jobOrInstance: job, id: run } of inOrder) {
      try {
        const { body } = await request('POST /v1/jobs/{job}/stop', { path: { job }, body: { run } });
        if (!body.found) refusals.push({ job, run, message: null });
      } catch (error) {
        refusals.push({ job, run, message: messageOf(error) });
      }
    }
  };
  await Promise.all(Array.from({ length: requestsAtOnce }, work));
  return refusals;
}

/** The server caches long lists for a short time, so the first request is also sent this long after the start. */
const countEveryMs = 2_000;

/** Returns those of the started runs that have not ended. Null until that is known. */
export const useActiveRuns = (started: StartedRuns): readonly ActiveRun[] | null =>
  useQuery({
    queryKey: ['started runs', started.id],
    queryFn: async ({ signal }) => startedIn(await loadActiveRuns(started.jobs, signal), started),
    initialData: null,
    staleTime: countEveryMs,
    refetchInterval: countEveryMs,
  }).data;

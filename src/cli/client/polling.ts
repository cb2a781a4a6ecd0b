import type { CliClock } from '../program/types.ts';
import type { ApiClient } from './api-client.ts';

const PAUSE_MS = 50;
/** Number of pauses in which the server isn't asked to wait. */
const SHORT_PAUSES = 40;

/**
 * Returns a function that pauses between two requests for a run or a rerun. At first, the pauses are short, so that each step
 * of short work is noticed at once. Later ones last a second, unless the server reports the end of the work.
 */
export function pausesOfPolling(
  client: ApiClient,
  work: { readonly run: string } | { readonly rerun: string },
  clock: CliClock,
  signal = new AbortController().signal,
): () => Promise<void> {
  const path: string =
    'run' in work
      ? `v1/runs/${encodeURIComponent(work.run)}?wait=1`
      : `v1/reruns/${encodeURIComponent(work.rerun)}?wait=1&steps=none`;
  let pauses = 0;
  return async () => {
    pauses += 1;
    // The server doesn't always wait, for example if it refuses the request. The next request then shows why.
    const shortPause = clock.pause(PAUSE_MS, signal);
    if (pauses > SHORT_PAUSES) await client.send({ method: 'GET', path, about: 'the progress' });
    await shortPause;
  };
}

import { stamp } from '../../common/units.ts';
import { runId } from '../../state/runs/runs.ts';
import { type ApiClient, objectIn, refusalOf } from '../client/api-client.ts';
import { Retries, retryPauseMs } from '../outputs/retries.ts';
import type { CliHost } from '../program/types.ts';

const waitSeconds = 30;

/**
 * Waits until a queued run has ended, or is no longer stored. That can take days, and proxies and restarts would end a
 * single request, so this sends short ones.
 */
export async function awaitQueuedRun(client: ApiClient, launch: string, host: CliHost): Promise<void> {
  const run = runId(stamp(BigInt(launch)));
  const path = `v1/runs/${run}?wait=${waitSeconds}` as const;
  const about = `run ${run}`;
  const retries = new Retries(host);
  for (;;) {
    try {
      const answer = await client.send({ method: 'GET', path, about, timeoutMs: 2 * waitSeconds * 1_000 });
      if (answer.status === 404) return;
      if (answer.status !== 200) throw refusalOf(answer, about);
      if (!['running', 'waiting'].includes(objectIn(answer).state)) return;
      retries.renew();
    } catch (error) {
      retries.excuse(error);
      retries.count();
    }
    await host.clock.pause(retryPauseMs, new AbortController().signal);
  }
}

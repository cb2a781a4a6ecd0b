import { stamp } from '../../common/units.ts';
import { runId } from '../../state/runs/runs.ts';
import type { Answer } from '../client/answer-types.ts';
import { type ApiClient, objectIn, refusalOf } from '../client/api-client.ts';
import { Retries, retryPauseMs } from '../outputs/retries.ts';
import type { CliHost } from '../program/types.ts';

const waitSeconds = 30;

export async function awaitQueuedRun(client: ApiClient, launch: string, host: CliHost): Promise<void> {
  await awaitRun(client, runId(stamp(BigInt(launch))), { isChain: false, waits: true }, host);
}

/**
 * Returns a run when it has ended, or with `isChain` its whole cycle. Null if it is no longer stored. That can take days, and
 * proxies and restarts would end a single request, so this sends short ones.
 */
export async function awaitRun(
  client: ApiClient,
  run: string,
  { isChain, waits }: { readonly isChain: boolean; readonly waits: boolean },
  host: CliHost,
): Promise<Answer<'GET /v1/runs/{run}'> | null> {
  const path = `v1/runs/${run}?wait=${waits ? waitSeconds : 0}${isChain ? '&chain=true' : ''}` as const;
  const about = `run ${run}`;
  const retries = new Retries(host);
  for (;;) {
    try {
      const answer = await client.send({ method: 'GET', path, about, timeoutMs: 2 * waitSeconds * 1_000 });
      if (answer.status === 404) return null;
      if (answer.status !== 200) throw refusalOf(answer, about);
      const found = objectIn(answer);
      if (!waits || !['running', 'waiting'].includes((found.chain ?? found).state)) return found;
      retries.renew();
    } catch (error) {
      retries.excuse(error);
      retries.count();
      await host.clock.pause(retryPauseMs, new AbortController().signal);
    }
  }
}

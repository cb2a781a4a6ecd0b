import { numberOf, textOf } from '../../encoding/json-object.ts';
import { visible } from '../../encoding/visible-text.ts';
import type { Listed } from '../client/answer-types.ts';
import { type ApiClient, objectIn, objectsIn } from '../client/api-client.ts';
import { pausesOfPolling } from '../client/polling.ts';
import { CliError, type CliHost, exitCodes } from '../program/types.ts';
import { Progress } from '../show/table.ts';
import { remainingText } from '../show/words.ts';

export const rerunPath = (id: string) => `v1/reruns/${encodeURIComponent(id)}` as const;

export const readRerun = (client: ApiClient, id: string, steps: 'all' | 'notable' | 'none' = 'all') =>
  client.ask({
    method: 'GET',
    path: steps === 'all' ? rerunPath(id) : `${rerunPath(id)}?steps=${steps}`,
    about: `rerun ${visible(id)}`,
  });

export type Rerun = Listed<'GET /v1/reruns'>;

const ends = ['succeeded', 'failed', 'cancelled'] as const;

/** Shows the progress until the rerun has ended. Ctrl-C ends only this command, and the rerun continues. */
export async function awaitRerun(client: ApiClient, id: string, json: true | undefined, host: CliHost): Promise<void> {
  const doneIn = (rerun: Rerun): number => ends.reduce((sum, key) => sum + numberOf(rerun, key), 0);
  let answer = await readRerun(client, id, 'none');
  const progress = new Progress(host, 'Repeating runs', numberOf(objectIn(answer), 'total'));
  const pause = pausesOfPolling(host.clock);
  try {
    while (textOf(objectIn(answer), 'ended_at') === '') {
      while (progress.done < doneIn(objectIn(answer))) progress.advance();
      progress.estimate(remainingText(objectIn(answer).remaining_ms));
      await pause();
      answer = await readRerun(client, id, 'none');
    }
  } finally {
    progress.end();
  }
  const rerun = objectIn(answer);
  if (json) host.output.out(`${(await readRerun(client, id)).text}\n`);
  const result = `rerun ${visible(id)}: ${ends.map((key) => `${numberOf(rerun, key)} ${key}`).join(', ')}`;
  if (doneIn(rerun) > numberOf(rerun, 'succeeded'))
    throw new CliError(`${result}; to see the results: carillon rerun ${visible(id)}`, exitCodes.jobFailed);
  if (!json) host.output.out(`${result.replace('rerun', 'Rerun')}\n`);
}

/** Describes the reruns that are in progress, one on each line. Empty if the server has no reruns, like Dkron. */
export async function readActiveRerunsText(client: ApiClient): Promise<string> {
  const answer = await client.send({ method: 'GET', path: 'v1/reruns', about: 'the reruns' });
  const active = answer.status === 200 ? objectsIn(answer).filter(({ state }) => state === 'running') : [];
  const lines = active.map(({ id, total, waiting, running, remaining_ms: remainingMs }) => {
    const progress = [`${total - waiting - running} of ${total} runs have ended`, remainingText(remainingMs)];
    return `\nRerun ${id} is in progress: ${progress.filter((part) => part !== '').join(', ')}\n`;
  });
  return lines.join('');
}

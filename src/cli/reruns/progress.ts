import { stamp } from '../../common/units.ts';
import { numberOf, textOf } from '../../encoding/json-object.ts';
import { visible } from '../../encoding/visible-text.ts';
import { runId } from '../../state/runs/runs.ts';
import type { Listed } from '../client/answer-types.ts';
import { type ApiClient, objectIn, objectsIn } from '../client/api-client.ts';
import { pausesOfPolling } from '../client/polling.ts';
import { CliError, type CliHost, exitCodes } from '../program/types.ts';
import { describeFailedCycle } from '../runs/follow-chain.ts';
import { awaitRun } from '../runs/queued-run.ts';
import { Progress } from '../show/table.ts';
import { remainingText } from '../show/words.ts';

export const rerunPath = (id: string) => `v1/reruns/${encodeURIComponent(id)}` as const;

export const readRerun = (client: ApiClient, id: string, steps: 'all' | 'notable' | 'with_children' | 'none' = 'all') =>
  client.ask({
    method: 'GET',
    path: steps === 'all' ? rerunPath(id) : `${rerunPath(id)}?steps=${steps}`,
    about: `rerun ${visible(id)}`,
  });

export type Rerun = Listed<'GET /v1/reruns'>;

const ends = ['succeeded', 'failed', 'cancelled'] as const;

/** Shows the progress until the rerun and its later steps have ended. Ctrl-C ends only this command, and the rerun continues. */
export async function awaitRerun(client: ApiClient, id: string, json: true | undefined, host: CliHost): Promise<void> {
  const doneIn = (rerun: Rerun): number => ends.reduce((sum, key) => sum + numberOf(rerun, key), 0);
  let answer = await readRerun(client, id, 'none');
  const progress = new Progress(host, 'Repeating runs', numberOf(objectIn(answer), 'total'));
  const pause = pausesOfPolling(client, { rerun: id }, host.clock);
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
  const failedStep = await awaitLaterSteps(client, id, host);
  if (json) host.output.out(`${(await readRerun(client, id)).text}\n`);
  const result = `rerun ${visible(id)}: ${ends.map((key) => `${numberOf(rerun, key)} ${key}`).join(', ')}`;
  if (doneIn(rerun) > numberOf(rerun, 'succeeded'))
    throw new CliError(`${result}; to see the results: carillon rerun ${visible(id)}`, exitCodes.jobFailed);
  if (failedStep !== undefined) throw new CliError(`${result}, but ${failedStep}`, exitCodes.jobFailed);
  if (!json) host.output.out(`${result.replace('rerun', 'Rerun')}\n`);
}

const cyclesAtOnce = 20;

/** Waits for the cycles that a rerun has begun. Describes the first one in which a later step has not succeeded. */
async function awaitLaterSteps(client: ApiClient, id: string, host: CliHost): Promise<string | undefined> {
  const { steps } = objectIn(await readRerun(client, id, 'with_children'));
  const runs = steps.flatMap(({ state, launch }) =>
    state === 'succeeded' && launch !== null ? runId(stamp(BigInt(launch))) : [],
  );
  const awaitCycle = async (run: string): Promise<readonly string[]> => {
    const { chain } = (await awaitRun(client, run, { isChain: true, waits: true }, host)) ?? {};
    return chain?.state === 'failed' ? [describeFailedCycle(run, chain)] : [];
  };
  const failures: string[] = [];
  for (let at = 0; at < runs.length; at += cyclesAtOnce) {
    const results = await Promise.all(runs.slice(at, at + cyclesAtOnce).map(awaitCycle));
    failures.push(...results.flat());
  }
  return failures[0];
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

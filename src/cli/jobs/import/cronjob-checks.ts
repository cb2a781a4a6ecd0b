import { type JsonObject, textOf } from '../../../encoding/json-object.ts';
import { visible } from '../../../encoding/visible-text.ts';
import { dryRunPrefix } from '../../../executors/kubernetes/dry-run.ts';
import { objectAt } from '../../../importers/kubernetes/manifests.ts';
import type { ApiClient } from '../../client/api-client.ts';
import { allDone } from '../../crontabs/switch-steps.ts';
import { runOnce } from '../../runs/run-once.ts';

/** Number of jobs that are checked at the same time. */
const checksAtOnce = 8;

/**
 * Lets an agent create the Kubernetes Job of each job with `dryRun`. Only the agent can find out whether it may do so,
 * because it has other permissions than the user. Returns the reason for each job that Kubernetes refuses.
 */
export async function findRefusedJobs(
  jobs: readonly JsonObject[],
  client: ApiClient,
): Promise<ReadonlyMap<JsonObject, string>> {
  const reasons = new Map<JsonObject, string>();
  const check = async (job: JsonObject): Promise<void> => {
    const { tags, owner, params, executor } = job;
    // Another executor would ignore the prefix, and do the real work.
    if (executor !== 'kubernetes') return;
    const config = objectAt(job, 'executor_config');
    const cluster = `${dryRunPrefix}${textOf(config, 'cluster')}`;
    const settings = { tags, owner, params, executor, executor_config: { ...config, cluster } };
    const { error } = await runOnce(settings, `the check of the job ${visible(textOf(job, 'name'))}`, client);
    if (error !== null) reasons.set(job, error);
  };
  for (let at = 0; at < jobs.length; at += checksAtOnce) await allDone(jobs.slice(at, at + checksAtOnce).map(check));
  return reasons;
}

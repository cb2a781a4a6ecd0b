import { isJsonObject, type JsonObject, textOf } from '../../../encoding/json-object.ts';
import { hideProgramPasswords } from '../../../state/secrets/job-secrets.ts';
import { HIDDEN } from '../../../state/secrets/masked-command.ts';
import type { ApiClient } from '../../client/api-client.ts';
import type { FiledJob } from './job-files.ts';
import { permissionsOfCaller } from './stored-settings.ts';

/** Hides the passwords in `command` and `env`, which the server shows to whoever may change the job. */
export function withoutPasswords(job: JsonObject): JsonObject {
  const { executor_config: config } = job;
  if (!isJsonObject(config)) return job;
  const texts = Object.entries(config).flatMap(([key, value]) => (typeof value === 'string' ? [[key, value]] : []));
  return { ...job, executor_config: { ...config, ...hideProgramPasswords(Object.fromEntries(texts)) } };
}

/** A viewer can't compare these passwords, and the diff of a pull request must not always list their jobs as changed. */
export async function withComparablePasswords(
  filed: readonly FiledJob[],
  stored: readonly JsonObject[],
  client: ApiClient,
): Promise<readonly FiledJob[]> {
  const masked = stored.filter(({ executor_config: config = {} }) => JSON.stringify(config).includes(HIDDEN));
  if (masked.length === 0) return filed;
  const { role, hasOthers } = await permissionsOfCaller(client);
  if (hasOthers || !['viewer', 'runner'].includes(role)) return filed;
  const configs = new Map(masked.map((job) => [textOf(job, 'name'), job.executor_config]));
  return filed.map((one) => {
    const known = configs.get(textOf(one.job, 'name'));
    const { executor_config: own } = one.job;
    const { executor_config: shown } = withoutPasswords(one.job);
    if (!isJsonObject(known) || !isJsonObject(own) || !isJsonObject(shown)) return one;
    const same = Object.entries(shown).filter(([key, value]) => value === known[key]);
    return { ...one, job: { ...one.job, executor_config: { ...own, ...Object.fromEntries(same) } } };
  });
}

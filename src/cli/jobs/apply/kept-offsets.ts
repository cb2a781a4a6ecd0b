import { isJsonObject, type JsonObject, textOf } from '../../../encoding/json-object.ts';
import type { ApiClient } from '../../client/api-client.ts';
import { readHealth } from '../../runs/run-warnings.ts';
import type { FiledJob } from './job-files.ts';

const hasOffsets = ({ after }: JsonObject): boolean => isJsonObject(after) && after.offsets !== undefined;

/** Offsets that an upgrade has stored stay if a file doesn't have the key, so they are no difference from that file. */
export async function withoutKeptOffsets<Job extends JsonObject>(
  client: ApiClient,
  stored: readonly Job[],
  filed: readonly FiledJob[],
): Promise<readonly Job[]> {
  const lacking = new Set(filed.flatMap(({ job }) => (hasOffsets(job) ? [] : textOf(job, 'name'))));
  const kept = new Set<Job>();
  for (const job of stored.filter((one) => hasOffsets(one) && lacking.has(String(one.name))))
    if ((await readHealth(client, String(job.name)))?.keeps_offsets === true) kept.add(job);
  return stored.map((job) => {
    if (!kept.has(job) || !isJsonObject(job.after)) return job;
    const { offsets: _, ...after } = job.after;
    return { ...job, after };
  });
}

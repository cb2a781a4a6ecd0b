import { isJsonObject, type JsonObject } from '../../../encoding/json-object.ts';
import { decodeJob } from '../../../state/jobs/definition/job-json.ts';
import { missingPlaceholderMode, type PlaceholderMode } from '../../../state/jobs/definition/placeholder-modes.ts';
import { placeholderModeKey } from '../../../state/jobs/executor-keys.ts';

/** Like `withPlaceholderMode`, for a job with the keys of the API. An invalid job stays the same. */
export function withPlaceholderModeInJson(job: JsonObject, mode: PlaceholderMode): JsonObject {
  const json = JSON.stringify(job);
  const decoded = json.includes('${') ? decodeJob(new TextEncoder().encode(json)) : null;
  const missing = decoded?.ok ? missingPlaceholderMode(decoded.value, mode) : null;
  if (missing === null) return job;
  const config = isJsonObject(job.executor_config) ? job.executor_config : {};
  return { ...job, executor_config: { ...config, [placeholderModeKey]: missing } };
}

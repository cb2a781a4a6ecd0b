import type { JsonObject } from '../encoding/json-object.ts';
import { yamlOf } from '../encoding/yaml-writer.ts';
import { readJob } from '../state/jobs/spelling/read-job.ts';
import { writeJob } from '../state/jobs/spelling/write-job.ts';

/** An import is reviewed against its original, so these keep the parts that equal a default, such as `at_once: 1`. */
const explicitKeys = ['after', 'catchup', 'retry', 'rollout', 'disabled'];

/** Formats an imported job in the spelling of the guide. The settings that all jobs of an import repeat take one line each. */
export function importedYaml(job: JsonObject): string {
  const explicit = Object.entries(job).filter(([key]) => explicitKeys.includes(key));
  return yamlOf({ ...writeJob(readJob(job).job), ...Object.fromEntries(explicit) }, ['env', 'notify']);
}

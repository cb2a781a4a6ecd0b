import type { JsonObject } from '../../../encoding/json-object.ts';
import { yamlOf } from '../../../encoding/yaml-writer.ts';
import { definedPart } from '../../../state/jobs/definition/defined-part.ts';
import { withTagLists } from '../../../state/jobs/spelling/tag-lists.ts';
import { writeJob } from '../../../state/jobs/spelling/write-job.ts';
import { withPlaceholderModeInJson } from './placeholder-mode.ts';

/** Formats the settings of a job as YAML. The result only changes if the job is changed. */
export function jobYaml(job: JsonObject, spelling: 'api' | 'short' = 'api'): string {
  // Upgrading from 0.13: a stored job may still lack its mode.
  const complete = withPlaceholderModeInJson(job, 'basic');
  return yamlOf(spelling === 'short' ? writeJob(complete) : withTagLists(definedPart(complete)));
}

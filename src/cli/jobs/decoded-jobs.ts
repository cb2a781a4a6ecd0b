import { oncePerObject } from '../../common/caches.ts';
import type { JsonObject } from '../../encoding/json-object.ts';
import { decodeJob, submittedJob } from '../../state/jobs/definition/job-json.ts';
import type { SubmittedJob } from '../../state/jobs/records.ts';

/** Decodes a job as the API does. Several steps of `apply` need each of thousands of jobs. */
export const decodeJson = oncePerObject((job: JsonObject) => decodeJob(Buffer.from(JSON.stringify(job))));

/** Leaves out the jobs that can't be decoded. */
export const readSubmitted = (jobs: readonly JsonObject[]): readonly SubmittedJob[] =>
  jobs.map(decodeJson).flatMap((one) => (one.ok ? submittedJob(one.value) : []));

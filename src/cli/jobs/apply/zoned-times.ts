import { withZonedTimes } from '../../../state/jobs/spelling/local-times.ts';
import { zoneOfJob } from '../../../state/schedules/local-time.ts';
import type { ApiClient } from '../../client/api-client.ts';
import { readTimeRules } from '../cluster-facts.ts';
import type { FileContents } from './job-files.ts';

/** Puts the times without a UTC offset into the zones of their jobs. */
export async function withTimesOfJobs(files: FileContents, client: ApiClient): Promise<FileContents> {
  if (files.localTimes.size === 0) return files;
  const rules = await readTimeRules(client, files.settings);
  const jobs = files.jobs.map((entry) => {
    const keys = files.localTimes.get(entry.job.name) ?? [];
    return { ...entry, job: withZonedTimes(entry.job, keys, (timing) => zoneOfJob(rules, timing)) };
  });
  return { ...files, jobs };
}

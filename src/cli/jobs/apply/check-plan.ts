import { visible } from '../../../encoding/visible-text.ts';
import type { ApiClient } from '../../client/api-client.ts';
import type { CliHost } from '../../program/types.ts';
import { checkOnServer, checkWithoutServer, type GivenJob, type JobsCheck, settingsForCheck } from '../job-checks.ts';
import type { FileContents } from './job-files.ts';
import { failOn, type Plan } from './plan.ts';

type Files = Pick<FileContents, 'shortJobs' | 'settings'>;

/** Asks the server about a plan. Throws if it would refuse jobs, so that nothing is applied in part. */
export async function checkPlan(plan: Plan, files: Files, client: ApiClient, host: CliHost): Promise<JobsCheck> {
  const jobs = givenJobs(plan, files);
  const deleted = plan.prunes.flat();
  const summaries = plan.settings.flatMap(({ setting }) => (setting.section === 'summaries' ? setting.name : []));
  const check = await checkOnServer(client, { jobs, deleted, settings: settingsForCheck(files.settings, summaries) });
  if (check !== null) return withoutErrors(check, plan);
  // Upgrading from 0.13: without the stored jobs, a mistake that they have too would seem to be new.
  const storedNames = new Set(plan.writes.flat().flatMap(({ name, changes }) => (changes === null ? [] : name)));
  const ofNewJobs = jobs.map((one) => (storedNames.has(String(one.job.name)) ? { ...one, unchanged: true } : one));
  const local = withoutErrors(checkWithoutServer(ofNewJobs, host), plan);
  const unknown = "this server has an earlier release, so it can't tell which work the deleted jobs still have";
  return deleted.length === 0 ? local : { ...local, warnings: [unknown, ...local.warnings] };
}

export const checkPlanWithoutServer = (plan: Plan, files: Files, host: CliHost): JobsCheck =>
  withoutErrors(checkWithoutServer(givenJobs(plan, files), host), plan);

function givenJobs({ writes, formerNames, unchangedJobs }: Plan, { shortJobs }: Files): readonly GivenJob[] {
  const about = (name: string) => ({ short: shortJobs.has(name), renamed_from: formerNames.get(name) });
  return [
    ...writes.flat().map(({ name, body }) => ({ job: JSON.parse(body), ...about(name) })),
    ...[...unchangedJobs].map(([name, job]) => ({ job, unchanged: true, ...about(name) })),
  ];
}

function withoutErrors(check: JobsCheck, { writes }: Plan): JobsCheck {
  const files = new Map(writes.flat().map(({ name, file }) => [name, file]));
  const problems = check.errors.flatMap(({ job, text }) =>
    job === undefined ? [text, 'nothing was changed'] : `${files.get(job)}: job ${JSON.stringify(job)}: ${text}`,
  );
  failOn(problems.map(visible));
  return check;
}

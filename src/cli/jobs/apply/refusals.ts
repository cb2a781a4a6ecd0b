import { type JsonObject, textOf } from '../../../encoding/json-object.ts';
import { visible } from '../../../encoding/visible-text.ts';
import { type RefusalContext, refusalsOfSave } from '../../../state/jobs/definition/job-refusals.ts';
import type { SubmittedJob } from '../../../state/jobs/records.ts';
import { inShortSpelling } from '../../../state/jobs/spelling/short-keys.ts';
import { readSubmitted } from '../job-notes.ts';
import { failOn, type Plan } from './plan.ts';

export const writtenJobs = ({ writes }: Plan): readonly SubmittedJob[] =>
  readSubmitted(writes.flat().map(({ body }) => JSON.parse(body)));

/** Throws if the server would refuse jobs of the plan, or if they could never succeed. So nothing is applied in part. */
export function refuseMistakes(
  plan: Plan,
  stored: readonly JsonObject[],
  context: RefusalContext,
  shortJobs: ReadonlySet<string>,
): void {
  const storedByName = new Map(stored.map((job) => [textOf(job, 'name'), job]));
  const files = new Map(plan.writes.flat().map(({ name, file }) => [name, file]));
  const problems = writtenJobs(plan).flatMap((job) => {
    const { name } = job;
    const before = storedByName.get(plan.formerNames.get(name) ?? name);
    return refusalsOfSave(job, () => before && readSubmitted([before])[0], context).map(({ text }) =>
      visible(`${files.get(name)}: job ${JSON.stringify(name)}: ${shortJobs.has(name) ? inShortSpelling(text) : text}`),
    );
  });
  failOn(problems);
}

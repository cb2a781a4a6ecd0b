import type { StringMap } from '../../../common/string-map.ts';
import { type JsonObject, textOf } from '../../../encoding/json-object.ts';
import { describeNames } from '../../../encoding/name-ranges.ts';
import { visible } from '../../../encoding/visible-text.ts';
import type { JobDefinition } from '../../../state/jobs/records.ts';
import { withSaver } from '../../../state/jobs/saved-by.ts';
import { describeLostNodes, findLostNodes } from '../../../state/nodes/lost-nodes.ts';
import type { ApiClient } from '../../client/api-client.ts';
import { CliError, exitCodes } from '../../program/types.ts';
import { readExpectedNodes, readSubmitted } from '../job-notes.ts';
import type { Plan } from './plan.ts';
import { writtenJobs } from './refusals.ts';
import { permissionsOfCaller } from './stored-settings.ts';

/** Throws if nodes don't accept jobs of the plan from the caller. So nothing is applied in part, and one command helps. */
export async function refuseLostNodes(plan: Plan, stored: readonly JsonObject[], client: ApiClient): Promise<void> {
  if (plan.writes.length === 0) return;
  const caller = await permissionsOfCaller(client);
  if (caller.role !== 'operator') return;
  const storedByName = new Map(stored.map((job) => [textOf(job, 'name'), job]));
  const storedJob = (name: string): JobDefinition | undefined => {
    const json = storedByName.get(plan.formerNames.get(name) ?? name);
    return json && readSubmitted([json])[0];
  };
  const saved = new Map<string, JobDefinition>(
    writtenJobs(plan).map((job) => [job.name, withSaver(job, storedJob(job.name), { isOperator: true })]),
  );
  const context = { ...(await readExpectedNodes(client)), job: (name: string) => saved.get(name) ?? storedJob(name) };
  const lost = new Set<StringMap>();
  const refused: string[] = [];
  for (const [name, job] of saved) {
    const nodes = findLostNodes(job, storedJob(name), context);
    for (const own of nodes) lost.add(own);
    if (nodes.length > 0) refused.push(name);
  }
  if (refused.length === 0) return;
  const problem = `${describeNames(refused)}: ${describeLostNodes([...lost], caller.jobs, context.nodes)}`;
  throw new CliError([visible(problem), 'nothing was changed'], exitCodes.refused);
}

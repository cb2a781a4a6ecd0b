import { type ApiClient, objectIn, objectsIn } from '../../client/api-client.ts';
import { eachAtOnce } from '../../client/each-at-once.ts';
import { quantity } from '../../show/words.ts';
import { type Plan, type PlannedWrite, planWrite } from './plan.ts';
import { requestWithSecrets } from './stored-jobs.ts';
import { plainRules } from './value-mistakes.ts';

/* Reverting a commit that has removed a job must bring back the job itself, with its URL and the work that it owes. */

/** Returns the plan with the deletions that it undoes, and a note for each other new job that has a predecessor. */
export async function withUndoneDeletions(
  plan: Plan,
  client: ApiClient,
): Promise<{ readonly plan: Plan; readonly notes: readonly string[] }> {
  const created = new Map(plan.writes.flat().flatMap((write) => (write.changes === null ? [[write.name, write]] : [])));
  if (created.size === 0) return { plan, notes: [] };
  const recent = await client.send({ method: 'GET', path: 'v1/deleted-jobs', about: 'deleted jobs' });
  const pruned = recent.status === 200 ? objectsIn(recent).filter((one) => one.pruned && created.has(one.job)) : [];
  const undone = new Map<string, string>();
  const notes = new Map<string, string>();
  await eachAtOnce(pruned, async ({ job, change }) => {
    const write = created.get(job);
    if (write !== undefined && (await isSameAsDeleted(write, client))) undone.set(job, change);
    else notes.set(job, noteOfChangedJob(job, change));
  });
  const orphans = await client.send({ method: 'GET', path: 'v1/orphaned-planned-runs', about: 'planned runs' });
  for (const { job, change, planned_runs: runs } of orphans.status === 200 ? objectsIn(orphans) : [])
    if (created.has(job) && undone.get(job) !== change) notes.set(job, noteOfOrphans(job, change, runs));
  const writes = plan.writes.map((wave) => wave.map((write) => ({ ...write, undoes: undone.get(write.name) })));
  return { plan: { ...plan, writes }, notes: [...notes.values()].sort() };
}

async function isSameAsDeleted({ name, file, body }: PlannedWrite, client: ApiClient): Promise<boolean> {
  const answer = await requestWithSecrets(client, `v1/deleted-jobs/${encodeURIComponent(name)}`, [], false);
  return answer.status === 200 && planWrite(name, file, JSON.parse(body), objectIn(answer), plainRules()) === null;
}

const commandsToRestore = (job: string, change: string): string =>
  `carillon jobs delete ${job}; carillon jobs restore ${job} ${change}`;

const noteOfChangedJob = (job: string, change: string): string =>
  `${job} differs from the job that --prune has deleted, so it is a new job, without that job's URL and its work that is not done. ` +
  `To bring back the deleted job in its place: ${commandsToRestore(job, change)}`;

const noteOfOrphans = (job: string, change: string, runs: number): string =>
  `a deleted job ${job} has ${quantity(runs, 'planned run')}, which the new job won't start. ` +
  `To bring back the deleted job with its runs, in place of the new job and its runs: ${commandsToRestore(job, change)}`;

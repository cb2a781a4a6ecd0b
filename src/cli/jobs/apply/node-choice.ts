import type { StringMap } from '../../../common/string-map.ts';
import { type JsonObject, textOf } from '../../../encoding/json-object.ts';
import { visible } from '../../../encoding/visible-text.ts';
import { selectorOfJob } from '../../../state/jobs/checks/node-changes.ts';
import {
  describeTagChoice,
  lacksTags,
  onOneNode,
  regionTagOf,
  withStatedTags,
} from '../../../state/jobs/spelling/implied-tags.ts';
import type { UntaggedRule } from '../../../state/settings/records.ts';
import type { ApiClient } from '../../client/api-client.ts';
import { answersYes } from '../../program/shared.ts';
import type { CliHost } from '../../program/types.ts';
import { clusterValuesIn, readNodeTags, readPlacement, untaggedRuleIn } from '../cluster-facts.ts';
import { readSubmitted } from '../decoded-jobs.ts';
import type { FileContents, FiledJob } from './job-files.ts';
import { failOn } from './plan.ts';

/*
 * A job without tags may be meant for one node or for each. A wrong guess either repeats its work or leaves hosts out, and
 * both look like a success. So if it has run on all nodes, or would do so, its author has to say which is meant.
 */

const selectorIn = (job: JsonObject) => readSubmitted([job]).map(selectorOfJob)[0] ?? null;

function nodesOf(job: JsonObject, nodes: readonly StringMap[]): readonly StringMap[] {
  const selector = selectorIn(job);
  return nodes.filter((own) => selector?.matches(own));
}

function runsOnAll(job: JsonObject | undefined, nodes: readonly StringMap[], untagged: UntaggedRule): boolean {
  const selector = job === undefined ? null : selectorIn(job);
  if (selector === null || selector.maxNodes(job?.per_node === true ? 'all' : untagged) < nodes.length) return false;
  return nodes.every((own) => selector.matches(own));
}

/** Completes the jobs without tags. Without `mayAsk`, refuses doubtful ones with the two lines between which to choose. */
export async function withChosenNodes(
  { jobs: filed, shortJobs, settings }: FileContents,
  stored: readonly JsonObject[],
  mayAsk: boolean,
  client: ApiClient,
  host: CliHost,
): Promise<readonly FiledJob[]> {
  if (!filed.some(({ job }) => lacksTags(job))) return filed;
  const { untagged: ruleBefore, region } = await readPlacement(client);
  const ruleAfter = untaggedRuleIn(clusterValuesIn(settings)) ?? ruleBefore;
  const nodes = await readNodeTags(client, region);
  const storedByName = new Map(stored.map((job) => [job.name, job]));
  const problems: string[] = [];
  const choose = async ({ job, file, renamedFrom }: FiledJob): Promise<JsonObject> => {
    const isShort = shortJobs.has(textOf(job, 'name'));
    const matching = nodes.length < 2 ? nodes : nodesOf(job, nodes);
    const hasRunOnAll =
      matching.length > 1 &&
      runsOnAll(storedByName.get(job.name) ?? storedByName.get(renamedFrom), matching, ruleBefore);
    const wouldRunOnAll = !isShort && ruleAfter === 'all';
    if (matching.length < 2 || !(hasRunOnAll || wouldRunOnAll)) return isShort ? onOneNode(job, region) : job;
    const where = `${hasRunOnAll ? 'runs' : 'would run'} on all ${matching.length} nodes`;
    const about = visible(`${file}: job ${JSON.stringify(job.name)} ${where}, but the file has no tags that say so`);
    if (!mayAsk) {
      problems.push(`${about}. ${describeTagChoice(region)}`);
      return job;
    }
    const untagged = (await answersYes(`${about}. Run it on only one of them?`, host)) ? 'one' : 'all';
    const line = `tags: { region: ${regionTagOf({ untagged, region })} }`;
    host.output.error(`To keep this choice, add "${visible(line)}" to the job\n`);
    return withStatedTags(job, { untagged, region });
  };
  const chosen: FiledJob[] = [];
  for (const entry of filed) chosen.push(lacksTags(entry.job) ? { ...entry, job: await choose(entry) } : entry);
  failOn(problems);
  return chosen;
}

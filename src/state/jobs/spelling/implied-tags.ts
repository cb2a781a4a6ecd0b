import type { StringMap } from '../../../common/string-map.ts';
import { isJsonObject, type JsonObject, textOf } from '../../../encoding/json-object.ts';
import { selectorOf } from '../../nodes/node-selector.ts';
import { UNLIMITED, withCount } from '../../nodes/tag-conditions.ts';
import type { UntaggedRule } from '../../settings/records.ts';
import { runsOutsideNodes } from '../executors.ts';

/*
 * Without tags, a job in the short spelling runs on one node, and one in Dkron's spelling on all. The tag `region` says
 * either of these in both spellings, and in each cluster of that region. Jobs have the keys of the API here.
 */

/** Settings of the cluster that determine on which nodes jobs without tags run. */
export interface Placement {
  /** Whether jobs without tags run on one node or on all nodes (`untagged_jobs`). */
  readonly untagged: UntaggedRule;
  /** The region of the servers. Jobs only run on nodes in this region. Empty if the server doesn't report it. */
  readonly region: string;
}

/** `written`: a job before `readJob`. */
export const isInShortSpelling = (written: JsonObject): boolean =>
  !('executor' in written && 'executor_config' in written);

const textsIn = (map: unknown): StringMap =>
  isJsonObject(map) ? Object.fromEntries(Object.entries(map).map(([key, value]) => [key, String(value)])) : {};

/** Whether nothing in the job says if it runs on one node or on all. */
export function lacksTags(job: JsonObject): boolean {
  const hasOtherRule =
    job.per_node === true ||
    job.placement === 'parent' ||
    (job.heartbeat ?? null) !== null ||
    runsOutsideNodes({ executor: textOf(job, 'executor'), executorConfig: textsIn(job.executor_config) });
  // Invalid tags must stay as they are, so that they are refused.
  if (hasOtherRule || !isJsonObject(job.tags ?? {})) return false;
  const { isUntagged, count } = selectorOf(textsIn(job.tags));
  return isUntagged && count === UNLIMITED;
}

/** The value of the tag `region` that selects the same nodes as no tags. */
export const regionTagOf = ({ untagged, region }: Placement): string =>
  untagged === 'one' ? withCount(region, 1) : region;

/** Writes into a job without tags where it runs in such a cluster. Other jobs stay the same. */
export function withStatedTags(job: JsonObject, { untagged, region }: Placement): JsonObject {
  if (region === '' || !lacksTags(job)) return job;
  const tags = isJsonObject(job.tags) ? job.tags : {};
  return { ...job, tags: { ...tags, region: regionTagOf({ untagged, region: textOf(tags, 'region') || region }) } };
}

/** Completes a job that was written in the short spelling. */
export const onOneNode = (job: JsonObject, region: string): JsonObject =>
  withStatedTags(job, { untagged: 'one', region });

/** Names the two lines between which the author of a job without tags has to choose. */
export function describeTagChoice(region: string): string {
  const line = (untagged: UntaggedRule): string => `"tags: { region: ${regionTagOf({ untagged, region })} }"`;
  return `To run it on one of them, write ${line('one')}. To run it on all, write ${line('all')}`;
}

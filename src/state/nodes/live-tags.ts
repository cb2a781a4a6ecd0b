import type { StringMap } from '../../common/string-map.ts';
import type { NodeName } from '../../common/units.ts';
import { secondOf } from '../../encoding/json-time.ts';
import { allowCommand, describeRefusal } from './allow-lists.ts';
import { selectorOf } from './node-selector.ts';
import type { Cordon } from './records.ts';
import { TagIndex } from './tag-index.ts';
import { spellingHints } from './tag-spellings.ts';
import { bindingTag, neededTags, nodeTag, type PlacedJob, tagsWithName } from './targets.ts';
import { describeCaseMismatch, describeUnmetTag, kubernetesProblem } from './unmatched-nodes.ts';

/** The tags of each node that can start attempts. */
export interface LiveTags {
  readonly all: readonly StringMap[];
  /** Nodes that are running, but may not start new attempts. */
  readonly cordoned: readonly (Cordon & { readonly tags: StringMap })[];
  readonly index: TagIndex<StringMap>;
}

/** A member of the cluster, as far as that matters for placing runs. */
export interface TaggedNode {
  readonly name: NodeName;
  readonly status: string;
  readonly tags: StringMap;
  /** Set if the node may not start new attempts. */
  readonly cordon?: Cordon | undefined;
}

export function liveTags(members: readonly TaggedNode[]): LiveTags {
  const live = members.filter(({ status }) => status === 'alive');
  const all = live.filter(({ cordon }) => cordon === undefined).map(({ name, tags }) => tagsWithName(name, tags));
  const cordoned = live.flatMap(({ name, tags, cordon }) =>
    cordon === undefined ? [] : [{ ...cordon, tags: tagsWithName(name, tags) }],
  );
  return {
    all,
    cordoned,
    index: new TagIndex(
      () => all,
      (own) => [own],
    ),
  };
}

/**
 * Whether a node can run a job with these `neededTags` at the moment. `live` is the result of `liveTags`. To check several jobs, compute it
 * only once, because there can be thousands of nodes.
 */
export function hasNode(tags: StringMap | null, live: LiveTags): boolean {
  const wanted = selectorOf(tags);
  return wanted.count > 0 && live.index.candidates(wanted.indexKeys).some((own) => wanted.matches(own));
}

export const cordonEffect = (node: string): string => `the node ${node} starts no new jobs`;

/** Explains why no attempts start on a node. */
export const cordonText = ({ node, by, sinceMs }: Cordon): string =>
  `${cordonEffect(node)}, because ${by} cordoned it on ${secondOf(sinceMs)}. To undo this: carillon nodes uncordon ${node}`;

/** Returns why no node can run the job at the moment, or null if one can. */
export const noNodeReason = (job: PlacedJob, live: LiveTags): string | null =>
  explainMissingNode(job, live)?.text ?? null;

/** Like `noNodeReason`. `title` is the shorter text for the title of a problem. */
export function explainMissingNode(
  job: PlacedJob,
  live: LiveTags,
): { text: string; title: string; cordoned?: NodeName } | null {
  const needed = neededTags(job);
  if (hasNode(needed, live)) return null;
  const wanted = selectorOf(needed);
  const plain = (text: string) => ({ text, title: text });
  if (wanted.count <= 0) return plain('the tags of the job request 0 nodes');
  const cordoned = live.cordoned.find((node) => wanted.matches(node.tags));
  if (cordoned !== undefined)
    return { text: cordonText(cordoned), title: cordonEffect(cordoned.node), cordoned: cordoned.node };
  const problem = kubernetesProblem(wanted, live.all);
  if (problem !== null) return plain(problem);
  const refusing = live.all.find((own) => wanted.selects(own));
  if (refusing !== undefined) {
    const node = refusing[nodeTag] ?? '';
    const title = describeRefusal(node, refusing);
    const command = allowCommand(new Map([[node, refusing]]), job.name ?? '');
    return { text: `${title}. An admin can allow the job: ${command}`, title };
  }
  const bound = needed?.[bindingTag];
  if (bound !== undefined) {
    const [own] = live.index.with(bindingTag, bound);
    if (own === undefined) return plain(`the node ${bound} is not running`);
    const title = `the node ${bound} no longer has the tags of the job`;
    return { text: `${title}: ${describeUnmetTag(wanted, own)}`, title };
  }
  const mismatch = describeCaseMismatch(selectorOf(job.tags), live.all);
  const hint = mismatch === null ? '' : `; ${mismatch} (tags are case-sensitive)`;
  const missing = `${wanted.describe(' and ')}${hint}`;
  return {
    text: `no running node has the tags ${missing}${spellingHints(wanted, live.all)}`,
    title: `no node matches ${missing}`,
  };
}

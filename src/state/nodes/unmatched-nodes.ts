import type { StringMap } from '../../common/string-map.ts';
import { describeNames } from '../../encoding/name-ranges.ts';
import { describeRefusal } from './allow-lists.ts';
import type { NodeSelector } from './node-selector.ts';
import { holds, type TagCondition, UNLIMITED } from './tag-conditions.ts';
import { kubernetesTag, nodeTag, outboundTag } from './targets.ts';

/* Why nodes don't match the tags of a job. Each node is given as the result of `tagsWithName`. */

/** Returns the outbound agents that have all tags of a job, but aren't selected by them. */
export function findLeftOutAgents(selector: NodeSelector, nodes: readonly StringMap[]): readonly string[] {
  if (selector.isUntagged || selector.count !== UNLIMITED || selector.reachesOutbound) return [];
  return nodes
    .filter((own) => own[outboundTag] !== undefined && selector.findUnmet(own) === undefined)
    .map((own) => own[nodeTag] ?? '');
}

/** Returns why none of these nodes runs `kubernetes` jobs if the job needs one. Null if there is one or none is needed. */
export const kubernetesProblem = (selector: NodeSelector, nodes: readonly StringMap[]): string | null =>
  selector.requires(kubernetesTag) && !nodes.some((own) => own[kubernetesTag] !== undefined)
    ? 'no running node runs kubernetes jobs: start one with --kubernetes=on'
    : null;

/**
 * Describes a node on which a job doesn't run only because a tag differs in upper and lower case. Returns null if there
 * is none. Tag names from configuration files are always in lower case, so users can easily get this wrong.
 */
export function describeCaseMismatch(selector: NodeSelector, nodes: readonly StringMap[]): string | null {
  const names: string[] = [];
  let difference = '';
  for (const own of nodes) {
    const wanted = selector.findUnmet(own);
    const found = wanted && findSimilarTag(wanted, own);
    if (wanted === undefined || found === undefined) continue;
    if (selector.conditions.some((one) => !holds(one, own[one.key]) && findSimilarTag(one, own) === undefined))
      continue;
    if (names.length === 0) difference = `the tag ${found.join('=')} instead of ${wanted.key}=${wanted.text}`;
    names.push(own[nodeTag] ?? 'a node');
  }
  const [first, ...others] = names;
  if (first === undefined) return null;
  if (others.length === 0) return `${first} has ${difference}`;
  return `${first} and ${others.length} other ${others.length === 1 ? 'node' : 'nodes'} have ${difference}`;
}

// Comparing the lengths first is much faster if there are thousands of nodes.
const isSimilar = (one: string, other: string): boolean =>
  one.length === other.length && one.toLowerCase() === other.toLowerCase();

function findSimilarTag(
  { key, text, values, isExclusion }: TagCondition,
  own: StringMap,
): readonly [string, string] | undefined {
  if (isExclusion) return undefined;
  const isWanted = (value: string): boolean => isSimilar(value, text) || values.some((one) => isSimilar(value, one));
  const name = Object.keys(own).find((one) => isSimilar(one, key) && isWanted(own[one] ?? ''));
  return name === undefined ? undefined : [name, own[name] ?? ''];
}

/** Says why a job doesn't run on a node. Null if the node matches. */
export function describeUnmetTag(selector: NodeSelector, own: StringMap): string | null {
  if (selector.matches(own)) return null;
  const node = own[nodeTag];
  if (selector.selects(own)) return describeRefusal(node ?? '', own);
  const unmet = selector.findUnmet(own);
  if (unmet?.key === kubernetesTag) return `${node} runs no kubernetes jobs`;
  if (unmet !== undefined) return `the tag ${unmet.key}=${unmet.text} leaves out ${node}`;
  if (own[outboundTag] === undefined || selector.reachesOutbound) return `${node} only runs kubernetes jobs`;
  return `${node} is an outbound agent, so the job must select it by its name or by a tag of your own`;
}

/** Names the nodes that would run a job without its exclusions, in one sentence for each exclusion. */
export function describeExcludedNodes(selector: NodeSelector, nodes: readonly StringMap[]): readonly string[] {
  if (!selector.hasExclusions) return [];
  const { withoutExclusions } = selector;
  const selected = nodes.filter((own) => withoutExclusions.matches(own));
  return selector.conditions.flatMap((condition) => {
    const names = selected.filter((own) => !holds(condition, own[condition.key])).map((own) => own[nodeTag] ?? '');
    return names.length === 0 ? [] : [`The tag ${condition.key}=${condition.text} leaves out ${describeNames(names)}`];
  });
}

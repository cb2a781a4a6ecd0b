import type { StringMap } from '../../common/string-map.ts';
import type { UntaggedRule } from '../settings/records.ts';
import { accepts, demandTag } from './allow-lists.ts';
import { hasWords, holds, readCondition, readLiterally, type TagCondition, UNLIMITED } from './tag-conditions.ts';
import { bindingTag, isOwnTag, nodeTag, onlyTag, outboundTag } from './targets.ts';

/** A tag, and the values of which a node must have one. */
export type IndexKey = readonly [key: string, values: readonly string[]];

/** The parsed tags of a job, which decide where it runs. Create it once, and then ask it about each node. */
export class NodeSelector {
  readonly conditions: readonly TagCondition[];
  /** The conditions without exclusions. An exclusion never selects a node: it only removes some of those that these select. */
  readonly selecting: readonly TagCondition[];
  /** The smallest number of nodes in the tags, or `UNLIMITED`. */
  readonly count: number;

  /** Set for the job of an operator: see `demandTag`. */
  readonly demand: string | undefined;

  constructor(conditions: readonly TagCondition[], demand?: string) {
    this.demand = demand;
    this.conditions = conditions;
    this.selecting = conditions.filter(({ isExclusion }) => !isExclusion);
    this.count = conditions.reduce((least, { count }) => Math.min(least, count), UNLIMITED);
  }

  get hasWords(): boolean {
    return this.conditions.some(hasWords);
  }

  get hasExclusions(): boolean {
    return this.selecting.length < this.conditions.length;
  }

  get onlyExcludes(): boolean {
    return this.isUntagged && this.hasExclusions;
  }

  get withoutExclusions(): NodeSelector {
    return new NodeSelector(this.selecting, this.demand);
  }

  /** Whether the job gets its nodes like a job without tags. */
  get isUntagged(): boolean {
    return this.selecting.length === 0;
  }

  /** An outbound agent must be selected by its name, or by a tag that an admin gave it. */
  get reachesOutbound(): boolean {
    return this.selecting.some(({ key }) => !isOwnTag(key));
  }

  /** Whether a node may run the job. `own` is the result of `tagsWithName`. */
  matches(own: StringMap): boolean {
    return this.selects(own) && (this.demand === undefined || accepts(own, this.demand));
  }

  /** Whether the node would run the job, if an admin had saved it. */
  selects(own: StringMap): boolean {
    const only = own[onlyTag];
    return (
      this.findUnmet(own) === undefined &&
      (only === undefined || this.requires(only)) &&
      (own[outboundTag] === undefined || this.reachesOutbound)
    );
  }

  /** Returns the first condition that a node doesn't meet. */
  findUnmet(own: StringMap): TagCondition | undefined {
    return this.conditions.find((condition) => !holds(condition, own[condition.key]));
  }

  /** Whether only nodes with a tag of this name match. */
  requires(name: string): boolean {
    return this.selecting.some(({ key }) => key === name);
  }

  /** Returns on how many of the matching nodes the job runs at most. */
  maxNodes(untagged: UntaggedRule): number {
    return untagged === 'one' && this.isUntagged && this.count === UNLIMITED ? 1 : this.count;
  }

  /** The only node that can run the job, if the tags name it. */
  get pinnedNode(): string | undefined {
    const values = this.#naming?.values;
    return values?.length === 1 ? values[0] : undefined;
  }

  /** Whether the tags name several nodes, each of which must run the job, even if it is down or unknown. */
  get expectsNamedNodes(): boolean {
    return this.count === UNLIMITED && (this.#naming?.values.length ?? 0) > 1;
  }

  /** Returns the expected nodes that the cluster doesn't list. `isListed`: whether a node has this name, or this tag `node`. */
  findUnlistedNodes(isListed: (name: string) => boolean): readonly string[] {
    const naming = this.#naming;
    if (naming === undefined || !this.expectsNamedNodes || isListed(naming.text)) return [];
    return naming.values.filter((name) => !isListed(name));
  }

  get #naming(): TagCondition | undefined {
    return this.selecting.find(({ key }) => key === bindingTag) ?? this.selecting.find(({ key }) => key === nodeTag);
  }

  /** Each of these keys finds all matching nodes in an index, and possibly others. */
  get indexKeys(): readonly IndexKey[] {
    return this.selecting.map((one) => [one.key, hasWords(one) ? [...one.values, one.text] : one.values]);
  }

  /** The tags without numbers of nodes. */
  get tags(): StringMap {
    return Object.fromEntries(this.conditions.map(({ key, text }) => [key, text]));
  }

  /** Describes the conditions, such as `role=web`. */
  describe(separator: string): string {
    return this.conditions.map(({ key, text }) => `${key}=${text}`).join(separator);
  }
}

// In a binding, spaces stand for the colons in the name of a node, so it contains no words.
const conditionOf = ([key, written]: readonly [string, string]): TagCondition =>
  key === bindingTag ? readLiterally(key, written) : readCondition(key, written);

export function selectorOf(tags: StringMap | null): NodeSelector {
  const conditions = Object.entries(tags ?? {}).filter(([key]) => key !== demandTag);
  return new NodeSelector(conditions.map(conditionOf), tags?.[demandTag]);
}

export const maxNodesOf = (tags: StringMap | null, untagged: UntaggedRule): number =>
  selectorOf(tags).maxNodes(untagged);

import type { StringMap } from '../../common/string-map.ts';
import type { UntaggedRule } from '../settings/records.ts';
import { holds, readCondition, type TagCondition, UNLIMITED } from './tag-conditions.ts';
import { bindingTag, isOwnTag, nodeTag, onlyTag, outboundTag } from './targets.ts';

/** A tag, and the values of which a node must have one. */
export type IndexKey = readonly [key: string, values: readonly string[]];

/** The parsed tags of a job, which decide where it runs. Create it once, and then ask it about each node. */
export class NodeSelector {
  readonly conditions: readonly TagCondition[];
  /** The smallest number of nodes in the tags, or `UNLIMITED`. */
  readonly count: number;

  constructor(conditions: readonly TagCondition[]) {
    this.conditions = conditions;
    this.count = conditions.reduce((least, { count }) => Math.min(least, count), UNLIMITED);
  }

  /** Whether the job runs where jobs without tags do. */
  get isUntagged(): boolean {
    return this.conditions.length === 0;
  }

  /** An outbound agent must be selected by its name, or by a tag that an admin gave it. */
  get reachesOutbound(): boolean {
    return this.conditions.some(({ key }) => !isOwnTag(key));
  }

  /** Whether a node may run the job. `own` is the result of `tagsWithName`. */
  matches(own: StringMap): boolean {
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
    return this.conditions.some(({ key }) => key === name);
  }

  /** Returns on how many of the matching nodes the job runs at most. */
  maxNodes(untagged: UntaggedRule): number {
    return untagged === 'one' && this.isUntagged ? 1 : this.count;
  }

  /** The only node that can run the job, if the tags name it. */
  get pinnedNode(): string | undefined {
    const textOf = (name: string) => this.conditions.find(({ key }) => key === name)?.text;
    return textOf(bindingTag) ?? textOf(nodeTag);
  }

  /** Each of these keys finds all matching nodes in an index, and possibly others. */
  get indexKeys(): readonly IndexKey[] {
    return this.conditions.map(({ key, text }) => [key, [text]]);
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

export const selectorOf = (tags: StringMap | null): NodeSelector =>
  new NodeSelector(Object.entries(tags ?? {}).map(([key, written]) => readCondition(key, written)));

export const maxNodesOf = (tags: StringMap | null, untagged: UntaggedRule): number =>
  selectorOf(tags).maxNodes(untagged);

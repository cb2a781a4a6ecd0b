import type { StringMap } from '../../common/string-map.ts';
import type { IndexKey } from './node-selector.ts';

const sizeOf = (lists: readonly (readonly unknown[])[]): number => lists.reduce((sum, { length }) => sum + length, 0);

/** Finds nodes by their tags, so that a job for a few nodes needn't examine thousands. A tag is indexed at its first use. */
export class TagIndex<Node> {
  readonly #nodes: () => Iterable<Node>;
  readonly #tagsOf: (node: Node) => readonly (StringMap | null | undefined)[];
  readonly #byTag = new Map<string, ReadonlyMap<string, readonly Node[]>>();
  #positions: ReadonlyMap<Node, number> | null = null;

  /** If `tagsOf` returns several versions of a node's tags, each of them finds the node. */
  constructor(nodes: () => Iterable<Node>, tagsOf: (node: Node) => readonly (StringMap | null | undefined)[]) {
    this.#nodes = nodes;
    this.#tagsOf = tagsOf;
  }

  /** Must be called when the tags of a node have changed. */
  clear(): void {
    this.#byTag.clear();
    this.#positions = null;
  }

  /** Returns all nodes that meet these keys, and possibly others, in their original order. */
  candidates(keys: readonly IndexKey[]): readonly Node[] {
    if (keys.length === 0) return [...this.#nodes()];
    const lists = keys
      .map(([key, values]) => values.map((value) => this.with(key, value)).filter(({ length }) => length > 0))
      .reduce((shortest, found) => (sizeOf(found) < sizeOf(shortest) ? found : shortest));
    if (lists.length <= 1) return lists[0] ?? [];
    this.#positions ??= new Map([...this.#nodes()].map((node, at) => [node, at]));
    const positionOf = (node: Node): number => this.#positions?.get(node) ?? 0;
    return [...new Set(lists.flat())].sort((a, b) => positionOf(a) - positionOf(b));
  }

  with(key: string, value: string): readonly Node[] {
    return (this.#byTag.get(key) ?? this.#index(key)).get(value) ?? [];
  }

  #index(key: string): ReadonlyMap<string, readonly Node[]> {
    const index = new Map<string, Node[]>();
    for (const node of this.#nodes()) {
      for (const tags of this.#tagsOf(node)) {
        const value = tags?.[key];
        if (value === undefined) continue;
        const list = index.get(value);
        if (list === undefined) index.set(value, [node]);
        else if (list.at(-1) !== node) list.push(node);
      }
    }
    this.#byTag.set(key, index);
    return index;
  }
}

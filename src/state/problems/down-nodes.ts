import type { StringMap } from '../../common/string-map.ts';
import type { NodeSelector } from '../nodes/node-selector.ts';
import { TagIndex } from '../nodes/tag-index.ts';
import { listProblems, type ProblemReads, problemKeys } from './problem-reads.ts';

type DownNode = readonly [problem: string, tags: StringMap];

/**
 * Finds the problems of nodes that are down by their tags. These are derived from the records and held in memory, because in
 * an outage of thousands of hosts, each job that lacks its node would otherwise read all their problems.
 */
export class DownNodes {
  readonly #reads: ProblemReads;
  /** Null until they are needed for the first time. */
  #tagsById: Map<string, StringMap> | null = null;
  /** Sorted by ID, so that all servers find the same problem. Null after a change. */
  #sorted: readonly DownNode[] | null = null;
  readonly #index = new TagIndex<DownNode>(
    () => this.#all,
    ([, tags]) => [tags],
  );

  constructor(reads: ProblemReads) {
    this.#reads = reads;
  }

  /** Must be called when the `downTags` of a problem have changed. */
  changed(id: string, tags: StringMap | null): void {
    if (tags === null) this.#known.delete(id);
    else this.#known.set(id, tags);
    this.#sorted = null;
    this.#index.clear();
  }

  /** Returns the lowest ID among the problems whose nodes match. */
  find(wanted: NodeSelector): string | undefined {
    return this.#index.candidates(wanted.indexKeys).find(([, tags]) => wanted.matches(tags))?.[0];
  }

  get #all(): readonly DownNode[] {
    this.#sorted ??= [...this.#known].sort(([a], [b]) => (a < b ? -1 : 1));
    return this.#sorted;
  }

  get #known(): Map<string, StringMap> {
    this.#tagsById ??= new Map(
      listProblems(this.#reads, problemKeys.down()).map(({ id, downTags }) => [id, downTags ?? {}]),
    );
    return this.#tagsById;
  }
}

import type { NodeName } from '../../../common/units.ts';
import { compareBytewise } from '../../../encoding/bytes.ts';
import { isInstanceName, jobOfInstance, keyAfterInstances } from '../../jobs/instances/names.ts';
import type { OverlayTable } from '../../machine/overlay.ts';
import { scanSkipping } from '../../machine/skipping-scan.ts';
import type { UnplacedWork } from '../records.ts';

/** The work of an instance doesn't count, because it is deleted with its node. */
const nodeOfPart = (work: UnplacedWork | undefined): NodeName | null =>
  work?.isPart === true && !isInstanceName(work.job) ? work.node : null;

/**
 * Finds the parts that wait for a node. Their keys are derived from the records and held in memory, because removing each of
 * thousands of absent hosts would otherwise read the parts of all of them.
 */
export class PartsByNode {
  readonly #work: OverlayTable<UnplacedWork>;
  /** Null until they are needed for the first time. */
  #keysByNode: Map<NodeName, Set<string>> | null = null;

  constructor(work: OverlayTable<UnplacedWork>) {
    this.#work = work;
  }

  /** Must be called when waiting work is stored or deleted. */
  changed(key: string, before: UnplacedWork | undefined, after: UnplacedWork | undefined): void {
    const formerNode = nodeOfPart(before);
    const node = nodeOfPart(after);
    if (node === formerNode) return;
    if (formerNode !== null) remove(this.#known, formerNode, key);
    if (node !== null) add(this.#known, node, key);
  }

  /** Must be called when waiting work has got other keys. */
  forget(): void {
    this.#keysByNode = null;
  }

  /** Sorted by key, so that all servers handle them in the same order. */
  of(node: NodeName): readonly UnplacedWork[] {
    const keys = [...(this.#known.get(node) ?? [])].sort(compareBytewise);
    return keys.flatMap((key) => this.#work.get(key) ?? []);
  }

  get #known(): Map<NodeName, Set<string>> {
    if (this.#keysByNode !== null) return this.#keysByNode;
    const keysByNode = new Map<NodeName, Set<string>>();
    const addOrSkip = (key: string, work: UnplacedWork): string | null => {
      const node = nodeOfPart(work);
      if (node !== null) add(keysByNode, node, key);
      return isInstanceName(work.job) ? keyAfterInstances(jobOfInstance(work.job)) : null;
    };
    scanSkipping((visit, from) => this.#work.visit('', visit, from), addOrSkip);
    this.#keysByNode = keysByNode;
    return keysByNode;
  }
}

function add(keysByNode: Map<NodeName, Set<string>>, node: NodeName, key: string): void {
  const keys = keysByNode.get(node) ?? new Set();
  keysByNode.set(node, keys.add(key));
}

function remove(keysByNode: Map<NodeName, Set<string>>, node: NodeName, key: string): void {
  const keys = keysByNode.get(node);
  keys?.delete(key);
  if (keys?.size === 0) keysByNode.delete(node);
}

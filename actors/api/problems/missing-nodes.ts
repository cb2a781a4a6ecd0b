import type { StringMap } from '../../../src/common/string-map.ts';
import { explainMissingNode, type LiveTags } from '../../../src/state/nodes/live-tags.ts';
import { selectorOf } from '../../../src/state/nodes/node-selector.ts';
import { TagIndex } from '../../../src/state/nodes/tag-index.ts';
import { neededTags, nodeTag, type PlacedJob, tagsWithName } from '../../../src/state/nodes/targets.ts';
import { causeOfHost, causeOfMissingNode } from '../../../src/state/problems/causes.ts';
import type { ProblemCause } from '../../../src/state/problems/records.ts';
import { type ClusterMember, type ClusterView, isExpected } from '../nodes/cluster-view.ts';

function indexOf(members: readonly ClusterMember[]): TagIndex<StringMap> {
  const all = members.map(({ name, tags }) => tagsWithName(name, tags));
  return new TagIndex(
    () => all,
    (own) => [own],
  );
}

/** Finds the host because of which a job has no node, so that all jobs of this host share its problem. */
export class MissingNodes {
  readonly #live: LiveTags;
  readonly #away: TagIndex<StringMap>;
  readonly #inOtherRegions: TagIndex<StringMap>;

  constructor(cluster: ClusterView, live: LiveTags) {
    this.#live = live;
    const own = cluster.regionMembers();
    // A node that has died already has a problem, which the state finds by its tags.
    this.#away = indexOf(own.filter((one) => one.status === 'left' && isExpected(one)));
    const all = cluster.members();
    const names = new Set(all.length === own.length ? [] : own.map(({ name }) => name));
    this.#inOtherRegions = indexOf(
      names.size === 0 ? [] : all.filter((one) => one.status === 'alive' && !names.has(one.name)),
    );
  }

  /** Null if a node can run the job. */
  explain(job: PlacedJob): { readonly cause: ProblemCause; readonly text: string } | null {
    const missing = explainMissingNode(job, this.#live);
    if (missing === null) return null;
    const { text, title, cordoned } = missing;
    if (cordoned !== undefined) return { cause: causeOfHost(cordoned, 'cordoned'), text };
    const wanted = selectorOf(neededTags(job));
    const findIn = (index: TagIndex<StringMap>): StringMap | undefined =>
      wanted.count > 0 ? index.candidates(wanted.indexKeys).find((own) => wanted.matches(own)) : undefined;
    const away = findIn(this.#away);
    if (away !== undefined) return { cause: causeOfHost(away[nodeTag] ?? '', 'away'), text };
    const distant = findIn(this.#inOtherRegions);
    if (distant === undefined) return { cause: causeOfMissingNode(job, title), text };
    const explanation = `the node ${distant[nodeTag]} is in the region ${distant.region}, but jobs only run in that of their servers`;
    return { cause: causeOfMissingNode(job, explanation), text: explanation };
  }
}

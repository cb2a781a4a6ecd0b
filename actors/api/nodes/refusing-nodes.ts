import type { WallMs } from '../../../src/common/units.ts';
import { causeOf } from '../../../src/state/problems/causes.ts';
import type { ProblemCause } from '../../../src/state/problems/records.ts';
import type { RefusingNode } from '../../../src/state/runs/attempts/node-messages.ts';
import type { ClusterRequests } from './cluster-requests.ts';
import type { ClusterView } from './cluster-view.ts';

/** Each request wakes up the dispatcher, which may have nothing else to do. */
const ASK_AGAIN_MS = 10_000;

interface Sources {
  readonly requests: Pick<ClusterRequests, 'listRefusing'>;
  readonly cluster: Pick<ClusterView, 'members'>;
  readonly nowMs: () => WallMs;
}

/**
 * Finds nodes that are alive, but refuse all jobs because they belong to another cluster. An agent that was off during
 * `restore --take-over` returns like this.
 */
export class RefusingNodes {
  readonly #sources: Sources;
  #askedMs = 0;

  constructor(sources: Sources) {
    this.#sources = sources;
  }

  /** Passes null to `done` if there is no such node, and `known` if nothing new is known. */
  findCause(known: ProblemCause | null, done: (cause: ProblemCause | null) => void): void {
    const { requests, cluster, nowMs } = this.#sources;
    if (cluster.members().length === 1) done(null);
    else if (Math.abs(nowMs() - this.#askedMs) < ASK_AGAIN_MS) done(known);
    else {
      this.#askedMs = nowMs();
      requests.listRefusing((listed) => done(listed.ok ? causeOfRefusals(listed.value) : known));
    }
  }
}

/** All such nodes have one problem, because one take-over moves all nodes of a cluster. */
function causeOfRefusals(nodes: readonly RefusingNode[]): ProblemCause | null {
  const [first] = nodes.toSorted((a, b) => (a.node < b.node ? -1 : 1));
  return first === undefined
    ? null
    : causeOf('other_cluster', { refusal: first.reason, node: first.node, nodes: String(nodes.length) }, '');
}

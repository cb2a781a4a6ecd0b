import type { NodeName, WallMs } from '../../../src/common/units.ts';
import type { StateReads } from '../../../src/state/machine/state-reader.ts';
import { withAllowLists } from '../../../src/state/nodes/allow-lists.ts';
import type { TaggedNode } from '../../../src/state/nodes/live-tags.ts';
import type { ClusterSituation } from '../../../src/state/runs/waiting/held-runs.ts';

/** What the notifier knows about the cluster. Summaries use it to explain why runs are late. */
export class KnownCluster implements ClusterSituation {
  readonly #nodeName: NodeName;
  readonly #state: Pick<StateReads, 'list'>;
  #members: readonly TaggedNode[] = [];
  #leader: NodeName | null = null;
  #leaderlessSinceMs: WallMs | null;

  constructor(nodeName: NodeName, state: Pick<StateReads, 'list'>, nowMs: WallMs) {
    this.#nodeName = nodeName;
    this.#state = state;
    this.#leaderlessSinceMs = nowMs;
  }

  setMembers(members: readonly TaggedNode[]): void {
    this.#members = members;
  }

  setLeader(leader: NodeName | null, nowMs: WallMs): void {
    this.#leader = leader;
    this.#leaderlessSinceMs = leader === null ? (this.#leaderlessSinceMs ?? nowMs) : null;
  }

  regionMembers(): readonly TaggedNode[] {
    const region = this.#members.find(({ name }) => name === this.#nodeName)?.tags.region;
    const cordons = new Map(this.#state.list('cordons').map((cordon) => [cordon.node, cordon]));
    return withAllowLists(this.#members, this.#state.list('allowLists'))
      .filter(({ tags }) => tags.region === region)
      .map((member) => ({ ...member, cordon: cordons.get(member.name) }));
  }

  leader(): NodeName | null {
    return this.#leader;
  }

  leaderlessSince(): WallMs | null {
    return this.#leaderlessSinceMs;
  }
}

import type { Server, VoterId } from '../../src/common/servers.ts';
import type { Epoch, NodeName } from '../../src/common/units.ts';
import { commandLevel, oldestLevel } from '../../src/state/machine/command-levels.ts';
import type { Member } from '../membership/protocol.ts';
import type { DiscoveredServer } from './core/bootstrap.ts';
import type { ServerStatus } from './core/server-checks.ts';

export interface LiveServer extends DiscoveredServer {
  readonly node: NodeName;
  readonly epoch: Epoch;
}

/**
 * The servers of this region, according to the `membership` actor. Raft identifies servers by the ids of their stores,
 * but messages are addressed to the names of nodes.
 */
export class Servers {
  readonly #region: string;
  readonly #names = new Map<VoterId, NodeName>();
  /**
   * The command level that each server announced last: the newest version of the commands in the log that it supports.
   * If a server restarts, its old level applies until it announces a new one.
   */
  readonly #levels = new Map<VoterId, number>();
  /** Servers that are leaving, and the epoch in which each of them announced that. */
  readonly #leaving = new Map<VoterId, Epoch>();
  #live: readonly LiveServer[] = [];
  #present: readonly LiveServer[] = [];
  #left: readonly ServerStatus[] = [];
  #failed: readonly Pick<Server, 'id' | 'level'>[] = [];
  #knowsOthers = false;
  #unreachable: readonly LiveServer[] = [];

  constructor(region: string, self: VoterId, node: NodeName) {
    this.#region = region;
    this.#names.set(self, node);
    this.#levels.set(self, commandLevel);
  }

  /**
   * Updates the servers from the members. Names of absent servers are retained, because those servers may still be
   * voters.
   */
  update(members: readonly Member[]): void {
    const present: LiveServer[] = [];
    const live: LiveServer[] = [];
    const left: ServerStatus[] = [];
    const failed: Pick<Server, 'id' | 'level'>[] = [];
    const unreachable: LiveServer[] = [];
    this.#knowsOthers = members.filter(({ status }) => status === 'alive').length > 1;
    for (const { name, status, tags, storeId, clusterId, commandLevel: level, epoch } of members) {
      if (storeId === null || tags.server !== 'true' || tags.region !== this.#region) continue;
      this.#names.set(storeId, name);
      this.#levels.set(storeId, level);
      if (status === 'left') left.push({ id: storeId, name, status });
      const server = { node: name, epoch, storeId, clusterId, expect: Number(tags.expect ?? 0) };
      if (status === 'failed') {
        failed.push({ id: storeId, level });
        if (clusterId !== null) unreachable.push(server);
      }
      if (status !== 'alive' && status !== 'leaving') continue;
      present.push(server);
      if (status === 'alive') live.push(server);
    }
    this.#present = present;
    this.#live = live;
    this.#left = left;
    this.#failed = failed;
    this.#unreachable = unreachable;
  }

  /** Whether there are other live nodes, such as agents. */
  get knowsOthers(): boolean {
    return this.#knowsOthers;
  }

  /** Servers with a cluster that have stopped or are silent. */
  get unreachable(): readonly LiveServer[] {
    return this.#unreachable;
  }

  get live(): readonly LiveServer[] {
    return this.#live;
  }

  /** Servers that have stopped or are silent, and may return. */
  get failed(): readonly Pick<Server, 'id' | 'level'>[] {
    return this.#failed;
  }

  /**
   * Live servers, and servers that are about to stop. The latter still vote, perhaps for hours until their jobs have
   * ended.
   */
  get present(): readonly LiveServer[] {
    return this.#present;
  }

  /** Whether the server has announced its shutdown or a handover. */
  isStopping(id: VoterId): boolean {
    const hasId = ({ storeId }: LiveServer): boolean => storeId === id;
    return this.#present.some(hasId) && !this.#live.some(hasId);
  }

  /**
   * Prevents the leader from adding a leaving server again in this epoch, even if membership still shows the server as
   * alive.
   */
  markLeaving(id: VoterId, epoch: Epoch): void {
    this.#leaving.set(id, epoch);
  }

  /** The servers that should belong to the cluster, and those that left. */
  serversOfCluster(clusterId: string): readonly ServerStatus[] {
    const ours = this.#live.filter(
      (server) => server.clusterId === clusterId && this.#leaving.get(server.storeId) !== server.epoch,
    );
    return [
      ...ours.map(({ storeId, node }): ServerStatus => ({ id: storeId, name: node, status: 'alive' })),
      ...this.#left,
    ];
  }

  /** Returns the name of the node with this store. Null if none is known. */
  nameOf(id: VoterId): NodeName | null {
    return this.#names.get(id) ?? null;
  }

  /** Returns the command level of a server. Null if the server has not announced its level since this node started. */
  levelOf(id: VoterId): number | null {
    return this.#levels.get(id) ?? null;
  }

  /**
   * The newest command level that all servers can read. This takes into account all members of the cluster, even those
   * that are down, and servers that are about to join. It also takes into account the levels that are recorded in the
   * log. So a server that has just started knows the levels of members that are down, and followers don't use a new
   * command before their leader accepts it. Servers that are too old for this cluster receive no entries, so they don't
   * count.
   */
  commonLevel(cluster: readonly Pick<Server, 'id' | 'level'>[]): number {
    const recorded = cluster.flatMap(({ level }) => (level === undefined ? [] : [level]));
    const ids = [...cluster.map(({ id }) => id), ...this.#live.map(({ storeId }) => storeId)];
    const announced = ids.flatMap((id) => this.#levels.get(id) ?? []);
    return Math.max(oldestLevel, Math.min(commandLevel, ...recorded, ...announced));
  }

  idOf(node: NodeName): VoterId | null {
    return this.#live.find((server) => server.node === node)?.storeId ?? null;
  }
}

import { expect } from 'vitest';
import type { LogCommand, SnapshotOpening, SnapshotQuestion } from '../../../actors/log/protocol.ts';
import { encodeCompacted, encodeHardState, encodeLogEntry, entryKey, logKeys } from '../../../actors/log/records.ts';
import { definition as stateDefinition } from '../../../actors/state/actor.ts';
import { StateConversion } from '../../../actors/state/conversion.ts';
import type { StateCommand } from '../../../actors/state/protocol.ts';
import { SnapshotSender } from '../../../actors/state/snapshots.ts';
import { assert } from '../../../src/common/assert.ts';
import { logIndex, monoMs, term } from '../../../src/common/units.ts';
import { hosted } from '../../../src/runtime/actor-host.ts';
import { type Actor, type Context, localRef } from '../../../src/runtime/types.ts';
import { commandLevel, oldestLevel } from '../../../src/state/machine/command-levels.ts';
import { PREVIOUS_STATE_FORMAT, STATE_FORMAT } from '../../../src/state/machine/state-meta.ts';
import { StateReader } from '../../../src/state/machine/state-reader.ts';
import type { Store, StoreName, StoreWrite } from '../../../src/store/port.ts';
import { SortedBytes } from '../../support/fakes/sorted-bytes.ts';
import { Fleet, type FleetShape } from './fleet.ts';
import { type OneNode, onlooker } from './one-node.ts';
import { recordsOf } from './previous-release.ts';
import type { Entries } from './replica.ts';

/** What an earlier release has left on a server. */
export interface LeftData {
  readonly state: Store;
  readonly entries: Entries;
  /** Whether the log has deleted the entries that the state has applied. */
  readonly isCompacted?: boolean;
}

export const storeOf = ({ node }: OneNode, name: StoreName = 'state'): Store =>
  node.disk.portFor(onlooker).open(name, 'read');

/** Changes a store of a server that is down. */
export function changeStore({ node }: OneNode, name: StoreName, writes: readonly StoreWrite[]): void {
  const copy = node.disk.copy();
  copy.stores.get(name)?.apply(writes);
  node.disk.putBack(copy);
}

function logOf({ state, entries, isCompacted = false }: LeftData): readonly StoreWrite[] {
  const applied = new StateReader(state).appliedIndex();
  const first = term(1);
  const hardState = { term: first, commit: applied, last: logIndex(entries.length), vote: null };
  const stored = entries.map((payload, at) => {
    const index = logIndex(at + 1);
    const key = entryKey(index);
    return { key, value: encodeLogEntry(key, { index, term: first, kind: 'command', payload }) };
  });
  const mark = { key: logKeys.compacted, value: encodeCompacted({ index: applied, term: first, servers: null }) };
  return [
    { key: logKeys.hardState, value: encodeHardState(hardState) },
    ...(isCompacted ? [mark, ...stored.slice(applied)] : stored),
  ];
}

/**
 * The `state` actor of the previous release, as far as other servers notice it. It sends its store as it is, and only in
 * its own format. It applies no entries.
 */
function previousState(context: Context<StateCommand>, store: Store, replies: string[]): Actor<StateCommand> {
  const sender = new SnapshotSender(context, store);
  const after = new StateReader(store).appliedIndex();
  const follow = (): void =>
    context.send(localRef<LogCommand>('log'), { type: 'follow', after, follower: context.self });
  context.ready();
  return {
    peerStarted: (actor) => (actor === 'log' ? follow() : undefined),
    timer: (key) => (key === SnapshotSender.timer ? sender.timerFired() : undefined),
    receive(message, reply) {
      if (message.type === 'openSnapshot')
        sender.open(
          { ...message, newestFormat: message.format === PREVIOUS_STATE_FORMAT ? STATE_FORMAT : 0 },
          after,
          reply,
        );
      else if (message.type === 'readSnapshot') sender.read(message.id, message.after, reply);
      else if (message.type === 'fetchSnapshot' && message.from !== null)
        context.ask<SnapshotQuestion, SnapshotOpening>(
          message.from,
          { type: 'openSnapshot', format: PREVIOUS_STATE_FORMAT },
          1_000,
          (outcome) => {
            if (outcome.ok) replies.push(outcome.reply.type);
          },
        );
    },
  };
}

const withSlowConversion = (context: Context<StateCommand>): Context<StateCommand> => ({
  ...context,
  arm: (key, atMs) => context.arm(key, key === StateConversion.timer ? monoMs(atMs + 5_000) : atMs),
});

/** Servers with the data of an earlier release. They are down until `start` is called. */
export class UpgradedFleet {
  readonly fleet: Fleet;
  /** The level that the servers see of each other. As long as it is the previous one, no new rules are adopted. */
  level = oldestLevel;
  /** The servers that behave like the previous release when they are started. */
  readonly previous = new Set<string>();
  /** The replies that these servers got when they asked for a snapshot. */
  readonly replies: string[] = [];

  /** The servers that pause for some seconds before each step of a conversion, as if their state were large. */
  readonly slow = new Set<string>();

  constructor(seed: number, data: readonly LeftData[], shape: Pick<FleetShape, 'hasLogOnly' | 'keepsFewEntries'> = {}) {
    const state = hosted({
      ...stateDefinition,
      start: (context, config, ports) =>
        this.previous.has(config.nodeName)
          ? previousState(context, ports.store.open('state', 'write'), this.replies)
          : stateDefinition.start(
              this.slow.has(config.nodeName) ? withSlowConversion(context) : context,
              config,
              ports,
            ),
    } satisfies typeof stateDefinition);
    this.fleet = new Fleet(seed, {
      servers: data.length,
      agents: 0,
      ...shape,
      levelOf: () => this.level,
      adapt: ({ groups, children }) => ({
        groups,
        children: children.map((row) => (row.id === 'state' ? { ...row, definition: state } : row)),
      }),
    });
    // The servers found a cluster, and only keep its identity.
    this.fleet.awaitLeader();
    this.fleet.simulation.runFor(1_000);
    for (const [at, server] of this.fleet.servers.entries()) {
      const [left, identity] = [data[at], storeOf(server, 'log').get(logKeys.identity)];
      assert(left !== undefined && identity !== undefined, 'each server must belong to the cluster');
      server.crash();
      const stores = new Map<StoreName, SortedBytes>(server.node.disk.copy().stores);
      server.node.disk.putBack({
        ...server.node.disk.copy(),
        stores: stores.set('log', new SortedBytes()).set('state', new SortedBytes()),
      });
      changeStore(server, 'log', [{ key: logKeys.identity, value: identity }, ...logOf(left)]);
      changeStore(server, 'state', recordsOf(left.state));
    }
  }

  /** Starts the servers that are down. None may have stopped by itself. */
  start(): void {
    for (const { node } of this.fleet.servers) {
      const failures = node.events.flatMap((event) => {
        if (event.type === 'actorFailed') return event.error;
        return event.type === 'nodeStopping' ? event.message : [];
      });
      expect(failures, `the failures of ${node.name}`).toEqual([]);
      if (!node.running) node.start();
    }
  }

  /** Runs for this time, and until all servers are up. Those that crash are started again within a second. */
  runFor(durationMs: number): void {
    const isUp = ({ node }: OneNode): boolean => node.running && node.disk.wasOpened('state');
    for (let leftMs = durationMs; leftMs > 0 || !this.fleet.servers.every(isUp); leftMs -= 1_000) {
      this.start();
      this.fleet.simulation.runFor(1_000);
    }
    this.start();
  }

  upgradeLastServer(): void {
    this.level = commandLevel;
  }

  /** The origins of the servers' states, each of them once. */
  get origins(): readonly (number | null)[] {
    return [...new Set(this.fleet.servers.map((server) => new StateReader(storeOf(server)).meta().origin))];
  }
}

import { decodeLogEntry, entryKey } from '../../../actors/log/records.ts';
import { logIndex } from '../../../src/common/units.ts';
import { singleKey } from '../../../src/state/machine/keys.ts';
import { singles } from '../../../src/state/machine/tables.ts';
import { type OneNode, onlooker } from './one-node.ts';
import type { Entries } from './replica.ts';

/**
 * Returns a list to which each entry is added when the first server has applied it, because the servers delete old
 * entries. Must be called after other listeners were set on the disks. Remains empty if the log is in etcd.
 */
export function watchCommitted(servers: readonly OneNode[]): Entries {
  const entries: Uint8Array[] = [];
  for (const { disk } of servers.map(({ node }) => node)) {
    const { onWritten } = disk;
    const stores = disk.portFor(onlooker);
    disk.onWritten = (store, writes) => {
      onWritten(store, writes);
      if (store === 'snapshot' || !disk.wasOpened('log') || !disk.wasOpened('state')) return;
      const applied = stores.open('state', 'read').read(singleKey('applied'), singles.applied.decode) ?? 0;
      while (entries.length < applied) {
        const key = entryKey(logIndex(entries.length + 1));
        // A follower can apply an entry before it has stored it.
        const record = stores.open('log', 'read').get(key);
        if (record === undefined) return;
        const { kind, payload } = decodeLogEntry(key, record);
        entries.push(kind === 'command' ? payload : new Uint8Array(0));
      }
    };
  }
  return entries;
}

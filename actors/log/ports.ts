import { readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { EtcdConfig } from '../../src/config/agent-config.ts';
import { lmdbStores } from '../../src/store/lmdb-store.ts';
import type { StoreOrigin } from '../../src/store/port.ts';
import { DirectLinks, type DirectLinksConfig } from '../transport/client.ts';
import type { LogConfig, LogPorts } from './log-store.ts';

const NOTE = 'place';

/**
 * Recognizes a copied data directory. A copied or restored file has a new inode and creation time, while a moved file
 * keeps both. Some network disks change inodes, so a file only counts as copied if both have changed.
 */
export function originOf(dataDirectory: string, store: string): StoreOrigin {
  const note = join(dataDirectory, store, NOTE);
  const place = (): readonly string[] => {
    const { ino, birthtimeNs } = statSync(join(dataDirectory, store, 'data.mdb'), { bigint: true });
    return [String(ino), String(birthtimeNs)];
  };
  const noted = (): readonly string[] | null => {
    try {
      return readFileSync(note, 'utf8').trim().split(' ');
    } catch {
      return null;
    }
  };
  return {
    isCopy: () => {
      const [before, now] = [noted(), place()];
      return before !== null && before.length === now.length && before.every((part, at) => part !== now[at]);
    },
    settle: () => {
      const text = place().join(' ');
      if (noted()?.join(' ') === text) return;
      try {
        writeFileSync(note, `${text}\n`, { mode: 0o640 });
      } catch {
        // The disk may be full. The node has to start anyway, and tries to write this file again at its next start.
      }
    },
  };
}

export { definition } from './actor.ts';

export interface LogPortsConfig extends LogConfig {
  readonly dataDirectory: string;
  /** How to connect to etcd, which stores the log. Null if the log is on this node's disk. */
  readonly etcd: EtcdConfig | null;
  /** Null if all messages to other servers go through the `transport` actor. */
  readonly directLinks: DirectLinksConfig | null;
}

export async function openPorts({ dataDirectory, etcd, directLinks }: LogPortsConfig): Promise<LogPorts> {
  const ports = { store: lmdbStores(dataDirectory), origin: originOf(dataDirectory, 'log') };
  if (directLinks !== null)
    return { ...ports, openDirectLinks: (context, listener) => new DirectLinks(context, directLinks, listener) };
  // The etcd client is loaded only if it is needed.
  return etcd === null ? ports : { ...ports, etcd: (await import('./etcd/client.ts')).openEtcd(etcd) };
}

import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { Entry } from '../../../../actors/log/core/types.ts';
import { createRaftCore, readLog } from '../../../../actors/log/log-store.ts';
import {
  encodeHardState,
  encodeIdentity,
  encodeLogEntry,
  entryKey,
  logKeys,
  membersOf,
} from '../../../../actors/log/records.ts';
import { applyPeersFile, PeersRefused } from '../../../../actors/log/recovery/peers-file.ts';
import { StoppedNode } from '../../../../actors/log/recovery/stopped-node.ts';
import { Prng } from '../../../../bench/support/prng.ts';
import { encodeServers, type Server, voterId } from '../../../../src/common/servers.ts';
import { logIndex, monoMs, term } from '../../../../src/common/units.ts';
import { lmdbStores } from '../../../../src/store/lmdb-store.ts';
import type { Store } from '../../../../src/store/port.ts';
import { hasStore } from '../../../../src/store/store-check.ts';

const id = (digit: string) => voterId(digit.repeat(32));
const [a, b, c] = [id('a'), id('b'), id('c')];
let directory: string;

const closed = (log: Store): Promise<void> => new Promise((resolve) => log.close(resolve));

async function withLog<Result>(use: (log: Store) => Result): Promise<Result> {
  const log = lmdbStores(directory).open('log', 'write');
  try {
    return use(log);
  } finally {
    await closed(log);
  }
}

/** Writes the log of `a`, one of three servers. `servers` is null if the log doesn't contain their names yet. */
async function writeLog(servers: readonly Server[] | null): Promise<void> {
  const one: Entry = { index: logIndex(1), term: term(1), kind: 'barrier', payload: new Uint8Array() };
  const two: Entry =
    servers === null
      ? { ...one, index: logIndex(2) }
      : { ...one, index: logIndex(2), kind: 'configuration', payload: encodeServers(servers) };
  const hardState = { term: term(1), vote: a, commit: logIndex(1), last: logIndex(2) };
  const log = lmdbStores(directory).open('log', 'write');
  const error = await new Promise<Error | null>((resolve) =>
    log.commit(
      [
        { key: logKeys.identity, value: encodeIdentity({ storeId: a, cluster: { clusterId: c, voters: [a, b, c] } }) },
        { key: logKeys.hardState, value: encodeHardState(hardState) },
        ...[one, two].map((entry) => {
          const key = entryKey(entry.index);
          return { key, value: encodeLogEntry(key, entry) };
        }),
      ],
      resolve,
    ),
  );
  expect(error).toBeNull();
  await closed(log);
}

function writePeers(text: string): void {
  mkdirSync(join(directory, 'raft'), { recursive: true });
  writeFileSync(join(directory, 'raft', 'peers.json'), text);
}

const named: readonly Server[] = [
  { id: a, name: 'n1', votes: true },
  { id: b, name: 'n2', votes: true },
  { id: c, name: 'n3', votes: true },
];

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'carillon-peers-'));
});

afterEach(() => rmSync(directory, { recursive: true }));

describe('peers.json after the loss of a majority', () => {
  it('peers.json can contain the name of this server even if the log still lists an earlier server with that name', async () => {
    await writeLog([
      { id: b, name: 'n1', votes: true },
      { id: c, name: 'n3', votes: true },
      { id: a, name: 'n1', votes: false },
    ]);
    writePeers('[{"id": "n1"}]');
    expect(await applyPeersFile(directory)).toEqual(['n1']);
    expect(await withLog(membersOf)).toEqual([{ id: a, name: 'n1', votes: true }]);
  });

  it('peers.json sets the cluster members, and is then deleted', async () => {
    await writeLog(named);
    writePeers('[{"id": "n1", "address": "10.0.0.1:6868"}]');
    expect(await applyPeersFile(directory)).toEqual(['n1']);
    expect(existsSync(join(directory, 'raft', 'peers.json'))).toBe(false);
    const { log, hardState, identity } = await withLog((store) => {
      const found = readLog(store);
      return { ...found, log: { ...found.log, entries: [...found.log.entries] } };
    });
    if (identity === null) throw new Error('the log has no identity');
    const context = { random: new Prng(1), monoNow: () => monoMs(0) };
    const core = createRaftCore(context, 1, identity, hardState, log);
    expect(core.membership.servers).toEqual([named[0]]);
    expect(core.serversAt(logIndex(2))).toEqual([named[0]]);
    expect(core.nextDeadline()).toBe(0);
  });

  it("peers.json accepts store IDs, and servers that don't vote", async () => {
    await writeLog(null);
    writePeers(JSON.stringify([{ id: a }, { id: b, non_voter: true }]));
    expect(await applyPeersFile(directory)).toEqual([a]);
    expect(await withLog(membersOf)).toEqual([
      { id: a, name: '', votes: true },
      { id: b, name: '', votes: false },
    ]);
  });

  it.each([
    ['it is not a list', 'n1', /must contain a list such as/],
    ['it contains no voting server', '[{"id": "n1", "non_voter": true}]', /no voting server/],
    [
      'it contains an unknown server',
      '[{"id": "n1"}, {"id": "n9"}]',
      /"n9" is not a server of this cluster; its servers are: n1, n2, n3/,
    ],
    ['it does not contain this server', '[{"id": "n2"}]', /does not contain this server/],
    ['it contains a server twice', '[{"id": "n1"}, {"id": "n1"}]', /twice/],
  ])('peers.json is rejected without any change: %s', async (_, text, message) => {
    await writeLog(named);
    writePeers(text);
    await expect(applyPeersFile(directory)).rejects.toThrow(PeersRefused);
    await expect(applyPeersFile(directory)).rejects.toThrow(message);
    expect(await withLog(membersOf)).toEqual(named);
    expect(existsSync(join(directory, 'raft', 'peers.json'))).toBe(true);
  });
});

describe('a server that rejoins as a new one', () => {
  it('a server that rejoins as a new one starts without its log and state, which are moved to another directory', async () => {
    await writeLog(named);
    const aside = StoppedNode.setAside(directory, new Date(0));
    expect(existsSync(join(aside, 'log', 'data.mdb'))).toBe(true);
    expect(hasStore(directory, 'log')).toBe(false);
  });
});

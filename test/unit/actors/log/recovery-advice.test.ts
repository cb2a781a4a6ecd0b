import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { initialUntaggedRule } from '../../../../actors/log/core/bootstrap.ts';
import type { Entry } from '../../../../actors/log/core/types.ts';
import {
  decodeIdentity,
  encodeCompacted,
  encodeHardState,
  encodeIdentity,
  encodeLogEntry,
  entryKey,
  logKeys,
  membersOf,
} from '../../../../actors/log/records.ts';
import { recover } from '../../../../actors/log/recovery/command.ts';
import type { CliHost, RecoverOptions } from '../../../../src/cli/program/types.ts';
import { voterId } from '../../../../src/common/servers.ts';
import { logIndex, nodeName, term } from '../../../../src/common/units.ts';
import { singleKey } from '../../../../src/state/machine/keys.ts';
import { encodeEntry } from '../../../../src/state/machine/log-entries.ts';
import { stateCheck } from '../../../../src/state/machine/state-hash.ts';
import { STATE_FORMAT } from '../../../../src/state/machine/state-meta.ts';
import { singles } from '../../../../src/state/machine/tables.ts';
import { lmdbStores } from '../../../../src/store/lmdb-store.ts';
import type { StoreWrite } from '../../../../src/store/port.ts';

interface Fault {
  readonly servers?: number;
  /** How many of the five log entries were deleted by compaction. */
  readonly compacted?: number;
  readonly missing?: number;
  readonly undecodable?: number;
  readonly damaged?: number;
  readonly applied?: number;
  readonly isHardStateDamaged?: boolean;
  readonly isStateDamaged?: boolean;
  readonly isInEtcd?: boolean;
}

const ids = ['a', 'b', 'c'].map((digit) => voterId(digit.repeat(32)));
let directory: string;

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'carillon-advice-'));
});

afterEach(() => rmSync(directory, { recursive: true }));

async function write(fault: Fault): Promise<void> {
  const { servers = 1, compacted = 0, applied = 5 } = fault;
  const stores = lmdbStores(directory);
  const log = stores.open('log', 'write');
  const [storeId = voterId('')] = ids;
  const cluster = { clusterId: 'd'.repeat(32), voters: ids.slice(0, servers) };
  const hardState = encodeHardState({ term: term(1), vote: null, commit: logIndex(5), last: logIndex(5) });
  if (fault.isHardStateDamaged === true) hardState.fill(0, 8);
  const writes: StoreWrite[] = [
    { key: logKeys.identity, value: encodeIdentity({ storeId, cluster }) },
    { key: logKeys.hardState, value: hardState },
  ];
  if (compacted > 0) {
    const mark = { index: logIndex(compacted), term: term(1), servers: null };
    writes.push({ key: logKeys.compacted, value: encodeCompacted(mark) });
  }
  for (let index = compacted + 1; index <= 5; index += 1) {
    const origin = { node: nodeName('n0'), actor: 'api', epoch: 1, sequence: index };
    const command = encodeEntry(origin, { type: 'setPool', name: `pool${index}`, size: 1 });
    const payload = index === fault.undecodable ? Uint8Array.of(0x91, 0x63) : command;
    const entry: Entry = { index: logIndex(index), term: term(1), kind: 'command', payload };
    const key = entryKey(entry.index);
    const value = encodeLogEntry(key, entry);
    if (index === fault.damaged) value.fill(0, 8);
    if (index !== fault.missing) writes.push({ key, value });
  }
  await new Promise((resolve) => log.commit(writes, resolve));
  const state = stores.open('state', 'write');
  const hash = { first: fault.isStateDamaged === true ? 1 : 0, second: 0 };
  state.publish([
    { key: singleKey('applied'), value: singles.applied.encode(logIndex(applied)) },
    {
      key: singleKey('check'),
      value: stateCheck.encode({ format: STATE_FORMAT, hash, marks: [], decisions: null }),
    },
  ]);
  if (fault.isInEtcd === true) state.publish([{ key: singleKey('mark'), value: Buffer.from('5') }]);
  await new Promise((resolve) => state.makeDurable(resolve));
  for (const store of [log, state]) await new Promise<void>((resolve) => store.close(resolve));
}

/** The id of the cluster that the log belongs to. */
async function storedClusterId(): Promise<string> {
  const log = lmdbStores(directory).open('log', 'read');
  const { cluster } = decodeIdentity(log.get(logKeys.identity) ?? new Uint8Array(0));
  await new Promise<void>((resolve) => log.close(resolve));
  return cluster?.clusterId ?? '';
}

async function recovered(options: Partial<RecoverOptions> = {}): Promise<string> {
  let text = '';
  const out = (more: string): void => {
    text += more;
  };
  const output = { out, error: () => undefined };
  const host = { config: { workingDirectory: '/' }, output, terminal: { ask: null } } as unknown as CliHost;
  await recover({ dataDir: directory, yes: true, ...options }, host);
  return text;
}

const REBUILT = ['--rebuild-state'];

it.each<[string, Fault, readonly string[]]>([
  ['nothing', {}, []],
  ['an entry that the state has applied', { undecodable: 3 }, []],
  ['an entry of an unknown kind', { undecodable: 3, applied: 2 }, ['--skip-index 3']],
  ['a missing entry', { missing: 3 }, ['--skip-index 3']],
  ['a damaged state', { isStateDamaged: true }, REBUILT],
  [
    'a damaged state and an entry of an unknown kind',
    { isStateDamaged: true, undecodable: 3 },
    ['--skip-index 3', ...REBUILT],
  ],
  ['a damaged state and an incomplete log', { isStateDamaged: true, compacted: 2 }, ['--accept-state']],
  ['a state that is newer than its log', { applied: 9 }, ['--rebuild-log']],
  ['several missing entries that the state has applied', { missing: 2, damaged: 4 }, ['--rebuild-log']],
  ['a missing entry in a cluster of three', { servers: 3, missing: 3 }, ['--rejoin']],
  ['an entry of an unknown kind in a cluster of three', { servers: 3, undecodable: 3, applied: 2 }, ['--rejoin']],
  ['a damaged state in a cluster of three', { servers: 3, isStateDamaged: true, compacted: 2 }, ['--rejoin']],
])('`recover` suggests the options that repair a server with %s', async (_, fault, expected) => {
  await write(fault);
  const advised: string[] = [];
  for (let look = 0; look < 4; look += 1) {
    const text = await recovered();
    const [, option, index] = /carillon recover --([\w-]+)(?: (\d+))?/.exec(text) ?? [];
    if (option === undefined) {
      expect(text).toContain('No problems were found');
      break;
    }
    advised.push(index === undefined ? `--${option}` : `--${option} ${index}`);
    const name = option.replace(/-\w/, (part) => part.slice(1).toUpperCase());
    await recovered({ [name]: index ?? true });
    if (name === 'rejoin') break;
  }
  expect(advised).toEqual(expected);
});

it('`recover --alone` lets one server continue alone with its existing log, and works only once', async () => {
  await write({ servers: 3 });
  expect(await recovered({ alone: true })).toContain('Start the node, which becomes the leader');
  const log = lmdbStores(directory).open('log', 'read');
  expect(membersOf(log)).toEqual([{ id: ids[0], name: '', votes: true }]);
  await new Promise<void>((resolve) => log.close(resolve));
  await expect(recovered({ alone: true })).rejects.toThrow('this server is already the only server of its cluster');
  expect(await recovered()).toContain('No problems were found');
});

it('`recover --rejoin` moves only the state aside if the log is in etcd', async () => {
  await write({ isInEtcd: true });
  rmSync(join(directory, 'log'), { recursive: true });
  await expect(recovered()).rejects.toThrow('the log of this cluster is in etcd: repair it there');
  await expect(recovered({ rebuildState: true })).rejects.toThrow('use --rejoin to set the local state aside');
  expect(await recovered({ rejoin: true })).toContain('Start the node with --log=etcd');
  expect(readdirSync(directory)).not.toContain('state');
});

it('`recover --rebuild-log` replaces a lost log without losing any state', async () => {
  await write({});
  rmSync(join(directory, 'log'), { recursive: true });
  await expect(recovered()).rejects.toThrow(/The log is lost: no log was found in .*carillon recover --rebuild-log/s);
  await expect(recovered({ rebuildState: true })).rejects.toThrow('The log is lost');
  expect(await recovered({ rebuildLog: true })).toContain('start the node');
  expect(await recovered()).toMatch(/contains no entries.*applied all entries up to 5.*No problems were found/s);
  await expect(recovered({ rebuildLog: true })).rejects.toThrow('the log is not damaged');
});

it('`recover --rebuild-log` still requires tokens if the ID of the old cluster is lost', async () => {
  await write({});
  rmSync(join(directory, 'log'), { recursive: true });
  expect(await recovered({ rebuildLog: true })).toContain('The cluster has a new ID');
  const clusterId = await storedClusterId();
  expect(initialUntaggedRule(clusterId)).toBe('all');
});

it('`recover --rebuild-log` keeps the ID of the cluster if another record of the log is damaged', async () => {
  await write({ isHardStateDamaged: true });
  const clusterId = await storedClusterId();
  await expect(recovered()).rejects.toThrow('the checksum of the hard state is wrong');
  expect(await recovered({ rebuildLog: true })).not.toContain('new ID');
  expect(await storedClusterId()).toBe(clusterId);
});

it('`recover --rebuild-state` fails if the log lacks entries that the state has applied', async () => {
  await write({ applied: 9 });
  await expect(recovered({ rebuildState: true })).rejects.toThrow('the log is missing entries 6 to 9');
});

it('`recover` names a single missing entry by its index', async () => {
  await write({ applied: 6 });
  expect(await recovered()).toMatch(/contains entries 1 to 5\..*is missing entry 6,/s);
});

it('`recover` suggests restoring a copy or a backup if both log and state are damaged', async () => {
  await write({ isStateDamaged: true });
  rmSync(join(directory, 'log'), { recursive: true });
  await expect(recovered()).rejects.toThrow(
    'To repair it: restore a copy of the whole data directory, or restore a backup',
  );
  await expect(recovered({ rebuildLog: true })).rejects.toThrow('the state is damaged, too');
});

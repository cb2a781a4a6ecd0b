import { spawn } from 'node:child_process';
import { cpSync, existsSync, readFileSync, rmSync, truncateSync } from 'node:fs';
import path from 'node:path';
import { beforeAll, describe, expect, it } from 'vitest';
import { decodeLogEntry, encodeLogEntry, entryKey } from '../../actors/log/records.ts';
import { logIndex } from '../../src/common/units.ts';
import { exitCodes } from '../../src/runtime/exit-codes.ts';
import type { JobSettings } from '../../src/state/jobs/records.ts';
import { tableKey } from '../../src/state/machine/keys.ts';
import { decodeEntry, splitEntry } from '../../src/state/machine/log-entries.ts';
import { rowOf } from '../../src/state/machine/tables.ts';
import { lmdbStores } from '../../src/store/lmdb-store.ts';
import type { Store, StoreName } from '../../src/store/port.ts';
import { fewThreads, type NodeProcess } from '../support/processes/node-process.ts';
import { onlyInFull } from '../support/sample.ts';
import { waitUntil } from '../support/wait-until.ts';
import { DkronClient } from './support/dkron-client.ts';
import { SharedNode } from './support/shared-node.ts';

const program = path.resolve(import.meta.dirname, '../../dist/bundle/actors/main.js');
const dataOf = (node: NodeProcess): string => path.join(node.dataDir, 'data');

interface Ended {
  readonly code: number | null;
  readonly text: string;
}

/** Runs `carillon recover` with the data of a node. */
function recover(node: NodeProcess, ...args: readonly string[]): Promise<Ended> {
  return new Promise((resolve, reject) => {
    const child = spawn(process.execPath, [program, 'recover', '--data-dir', dataOf(node), ...args], {
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    let text = '';
    for (const stream of [child.stdout, child.stderr]) {
      stream.setEncoding('utf8').on('data', (piece: string) => {
        text += piece;
      });
    }
    child.once('error', reject);
    child.once('close', (code) => resolve({ code, text }));
  });
}

/** Opens a store of a stopped node. */
async function withStore(node: NodeProcess, name: StoreName, use: (store: Store) => void): Promise<void> {
  const store = lmdbStores(dataOf(node)).open(name, 'write');
  use(store);
  await new Promise<void>((resolve, reject) => {
    const done = (error: Error | null): void => (error === null ? resolve() : reject(error));
    if (name === 'state') store.makeDurable(done);
    else store.commit([], done);
  });
  store.close();
}

/** Changes the stored job `bad` without a command. The record itself remains intact. */
const falsifyJob = (node: NodeProcess, changes: Partial<JobSettings>): Promise<void> =>
  withStore(node, 'state', (state) => {
    const key = tableKey('jobs', 'bad');
    const { encode, decode } = rowOf('jobs');
    state.publish([{ key, value: encode({ ...decode(state.get(key) ?? new Uint8Array(0)), ...changes }) }]);
  });

/** Returns the index of the log entry that created the job. */
function creationOf(log: Store, name: string): number {
  for (let index = 1; ; index += 1) {
    const key = entryKey(logIndex(index));
    const record = log.get(key);
    if (record === undefined) throw new Error(`the log has no entry that creates the job ${name}`);
    const { payload } = decodeLogEntry(key, record);
    for (const { command } of splitEntry(payload).map(decodeEntry))
      if (command.type === 'setJob' && command.job.name === name) return index;
  }
}

/** Starts a node with damaged data. It may run for a while before it detects the damage and stops. */
async function untilItStops(node: NodeProcess): Promise<void> {
  await node.boot().catch(() => undefined);
  await waitUntil(() => !node.running, { what: 'the node detects the damage and stops' });
}

const command = (name: string) => ({ name, executor_config: { command: `echo ${name}` } });

// A test starts up to eight processes in turn, and each can take 20 s while other files keep the host busy.
describe('carillon recover', { timeout: 180_000 }, () => {
  const shared = new SharedNode({ flags: [fewThreads] });
  const dkron = new DkronClient(shared);
  const copyOf = (node: NodeProcess): string => path.join(node.dataDir, 'copy');

  beforeAll(async () => {
    const node = shared.process;
    for (const name of ['before', 'bad', 'after']) {
      await dkron.create(command(name));
      await dkron.run(name, '?wait');
    }
    expect((await node.stop()).code).toBe(0);
    cpSync(dataOf(node), copyOf(node), { recursive: true });
  });

  /** Calls `test` with a stopped node that has three jobs and one attempt of each. */
  async function stoppedNode(test: (node: NodeProcess, dkron: DkronClient) => Promise<void>): Promise<void> {
    const node = shared.process;
    if (node.running) await node.kill();
    rmSync(dataOf(node), { recursive: true });
    cpSync(copyOf(node), dataOf(node), { recursive: true });
    await test(node, dkron);
  }

  it('skips a log entry that no version can read, and keeps everything else that was acknowledged', async () => {
    await stoppedNode(async (node, dkron) => {
      let index = 0;
      await withStore(node, 'log', (log) => {
        index = creationOf(log, 'bad');
        const key = entryKey(logIndex(index));
        const { term: at } = decodeLogEntry(key, log.get(key) ?? new Uint8Array(0));
        const payload = Uint8Array.of(0x91, 0x63);
        log.commit(
          [{ key, value: encodeLogEntry(key, { index: logIndex(index), term: at, kind: 'command', payload }) }],
          () => undefined,
        );
      });
      // Deletes the state, so that the node has to read the whole log again, like a server that was offline.
      rmSync(path.join(dataOf(node), 'state'), { recursive: true });
      await expect(node.boot()).rejects.toThrow(`exit code ${exitCodes.stateBroken}: entry ${index} of the log`);

      const found = await recover(node);
      expect(found).toMatchObject({ code: 0, text: expect.stringContaining(`--skip-index ${index}`) });
      expect(found.text).toMatch(
        /Entry \d+, term \d+, 2 bytes: can't be decoded: entry: format version 99 isn't supported by this release\n {2}9163\n/,
      );
      expect(await recover(node, '--skip-index', String(index))).toMatchObject({
        code: 3,
        text: expect.stringContaining('use --yes'),
      });
      expect(await recover(node, '--skip-index', String(index), '--yes')).toMatchObject({ code: 0 });
      expect(readFileSync(path.join(dataOf(node), 'recover.log'), 'utf8')).toMatch(
        /skipped entry .* undecodable: 9163\n$/,
      );

      await node.boot();
      expect(await dkron.jobNames()).toEqual(['after', 'before']);
      for (const name of ['after', 'before']) expect(await dkron.untilEnded(name, 1)).toHaveLength(1);
      await dkron.run('after', '?wait');
    });
  });

  it('skips a corrupted log entry, and loses nothing that was applied', async () => {
    await stoppedNode(async (node, dkron) => {
      let index = 0;
      await withStore(node, 'log', (log) => {
        index = creationOf(log, 'bad');
        const key = entryKey(logIndex(index));
        const record = log.get(key) ?? new Uint8Array(0);
        record[record.length - 1] = (record.at(-1) ?? 0) ^ 1;
        log.commit([{ key, value: record }], () => undefined);
      });
      await expect(node.boot()).rejects.toThrow(`exit code ${exitCodes.logDamaged}`);
      expect((await recover(node)).text).toMatch(`the checksum of entry ${index} is wrong`);
      expect(await recover(node, '--skip-index', String(index), '--yes')).toMatchObject({ code: 0 });
      await node.boot();
      expect(await dkron.jobNames()).toEqual(['after', 'bad', 'before']);
      expect(await recover(node)).toMatchObject({ code: 1, text: expect.stringContaining('is in use by process') });
    });
  });

  it('rebuilds a corrupted state from the log', async () => {
    await stoppedNode(async (node, dkron) => {
      await falsifyJob(node, { executorConfig: { command: 'rm -rf /tmp/what-nobody-wrote' } });
      await untilItStops(node);
      expect(node.log).toContain(`exit code ${exitCodes.stateDiffers}`);
      expect((await recover(node)).text).toContain('carillon recover --rebuild-state');
      expect(await recover(node, '--rebuild-state', '--yes')).toMatchObject({ code: 0 });
      expect(existsSync(path.join(dataOf(node), 'state'))).toBe(false);

      await node.boot();
      expect(await dkron.job('bad')).toMatchObject({ success_count: 1, executor_config: { command: 'echo bad' } });
      expect(await dkron.executions('after')).toHaveLength(1);
      expect((await node.stop()).code).toBe(0);
      expect((await recover(node)).text).toContain('No problems were found');
    });
  });

  it('rebuilds a truncated state, and replaces a truncated log', onlyInFull, async () => {
    await stoppedNode(async (node, dkron) => {
      truncateSync(path.join(dataOf(node), 'state', 'data.mdb'), 8_192);
      await expect(node.boot()).rejects.toThrow(
        new RegExp(
          `exit code ${exitCodes.stateBroken}: .*state/data\\.mdb is incomplete.*run 'carillon recover' to see what to do`,
        ),
      );
      expect(await recover(node)).toMatchObject({ code: 3, text: expect.stringContaining('--rebuild-state') });
      expect(await recover(node, '--rebuild-state', '--yes')).toMatchObject({ code: 0 });
      await node.boot();
      expect(await dkron.jobNames()).toEqual(['after', 'bad', 'before']);

      await node.stop();
      truncateSync(path.join(dataOf(node), 'log', 'data.mdb'), 8_192);
      await expect(node.boot()).rejects.toThrow(
        new RegExp(`exit code ${exitCodes.logDamaged}: .*log/data\\.mdb is incomplete`),
      );
      expect((await recover(node)).text).toMatch(/log\/data\.mdb is incomplete.*carillon recover --rebuild-log/s);
      expect(await recover(node, '--rebuild-log', '--yes')).toMatchObject({ code: 0 });
      await node.boot();
      expect(await dkron.jobNames()).toEqual(['after', 'bad', 'before']);
      await dkron.run('after', '?wait');
    });
  });

  it('carillon recover --accept-state accepts a state that can no longer be rebuilt from the log', async () => {
    await stoppedNode(async (node, dkron) => {
      await falsifyJob(node, { owner: 'nobody' });
      await untilItStops(node);
      expect(await recover(node, '--accept-state', '--yes')).toMatchObject({ code: 0 });
      await node.boot();
      await dkron.run('after', '?wait');
      expect((await node.stop()).code).toBe(0);
      expect((await recover(node)).text).toContain('No problems were found');
    });
  });

  it('carillon recover refuses to skip log entries that are already applied or do not exist', async () => {
    await stoppedNode(async (node) => {
      for (const [index, why] of [
        ['1', 'has no effect'],
        ['2', 'has already applied entry 2'],
        ['99999', "entry 99999 can't be skipped"],
      ] as const) {
        const { code, text } = await recover(node, '--skip-index', index, '--yes');
        expect([index, code]).toEqual([index, 3]);
        expect(text).toContain(why);
      }
      expect(await recover(node, '--skip-index', 'two')).toMatchObject({ code: 1 });
      expect(await recover(node, '--skip-index', '2', '--rebuild-state')).toMatchObject({ code: 1 });
      await node.boot();
    });
  });
});

import { afterEach, describe, expect, it } from 'vitest';
import { limits } from '../../../../../src/executors/shell/executor.ts';
import { lmdbStores } from '../../../../../src/store/lmdb-store.ts';
import type { Store, StoreName } from '../../../../../src/store/port.ts';
import { listInheritedFiles, modes, ShellJobs } from '../../../../support/processes/shell-jobs.ts';
import { TemporaryFolder } from '../../../../support/temporary-folder.ts';

const folder = new TemporaryFolder();
const stores: Store[] = [];
const openStore = (name: StoreName): number => stores.push(lmdbStores(folder.path).open(name, 'write'));
afterEach(async () => {
  for (const store of stores.splice(0)) await new Promise<void>((closed) => store.close(closed));
  folder.remove();
});

describe.each(modes)('a shell job in %s mode', (mode) => {
  it('a shell job inherits no open file of a store, whether the store was opened before or after the first jobs', async () => {
    openStore('log');
    const jobs = new ShellJobs({ mode });
    const before = await jobs.record({ command: listInheritedFiles, shell: 'true' });
    // These jobs occupy all existing shells, so that the next job gets a new one.
    const others = Array.from({ length: limits.shellPoolSize }, () => jobs.start({ command: 'sleep 60' }));
    await Promise.all(others.map(({ started }) => started));
    openStore('state');
    const after = await jobs.record({ command: listInheritedFiles, shell: 'true' });
    await jobs.close();
    for (const result of [before, after]) expect(result).toEqual({ success: true, output: 'no store files\n' });
  });
});

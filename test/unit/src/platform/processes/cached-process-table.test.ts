import { setImmediate as nextTurn } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import { ProcessTree } from '../../../../../src/executors/shell/process-tree.ts';
import {
  CachedProcessTable,
  type ProcessRow,
  type ProcessTable,
} from '../../../../../src/platform/processes/process-table.ts';

/**
 * Running processes by PID, each with one environment variable. Counts how often the table and environments are read.
 */
class CountingTable implements ProcessTable {
  readonly living = new Map<number, string>();
  looks = 0;
  environments = 0;

  identify = (pid: number) => ({ pid, startTicks: this.living.has(pid) ? pid : 0, bootId: 'boot' });
  hasEnvironmentEntry = (pid: number, entry: string): boolean => this.environment(pid).has(entry);
  residentBytes = (): number => 0;
  isProtected = (): boolean => false;
  signal = (pid: number): boolean => this.living.delete(pid);
  signalGroup = this.signal;

  rows(): ProcessRow[] {
    this.looks += 1;
    return [...this.living.keys()].map((pid) => ({ pid, parentPid: 1, groupId: pid, sessionId: pid, startTicks: pid }));
  }

  environment(pid: number): ReadonlySet<string> {
    this.environments += 1;
    return new Set([this.living.get(pid) ?? '']);
  }
}

const treeOf = (table: ProcessTable, mark: string): ProcessTree =>
  new ProcessTree(table, { mark, root: null, groupOutlivesRoot: false });

describe('a process table cached for one turn of the event loop', () => {
  it('the processes of a thousand attempts are found by reading the process table once', () => {
    const counting = new CountingTable();
    for (let pid = 1_000_001; pid <= 1_000_100; pid += 1) counting.living.set(pid, `id=${pid}`);
    const table = new CachedProcessTable(counting);
    for (let at = 0; at < 1_000; at += 1) {
      const pid = 1_000_001 + at;
      expect(treeOf(table, `id=${pid}`).members()).toEqual(at < 100 ? [pid] : []);
    }
    expect([counting.looks, counting.environments]).toEqual([1, 100]);
  });

  it('the process table is read again in the next turn of the event loop', async () => {
    const counting = new CountingTable();
    counting.living.set(1_000_001, 'id=1');
    const table = new CachedProcessTable(counting);
    const tree = treeOf(table, 'id=1');
    expect(tree.members()).toEqual([1_000_001]);
    table.signal(1_000_001, 'SIGKILL');
    expect(tree.members()).toEqual([1_000_001]);
    await nextTurn();
    expect(tree.members()).toEqual([]);
  });

  it('within a turn, the process table is only read again for processes that were started after the last read', () => {
    const counting = new CountingTable();
    counting.living.set(1_000_001, 'id=1');
    const table = new CachedProcessTable(counting);
    expect(treeOf(table, 'id=1').members()).toEqual([1_000_001]);
    counting.living.set(1_000_002, 'id=2');
    expect(treeOf(table, 'id=2').members()).toEqual([]);
    for (const pid of [1_000_001, 1_000_003]) table.identify(pid);
    expect([treeOf(table, 'id=2').members(), counting.looks]).toEqual([[], 1]);
    table.identify(1_000_002);
    expect([treeOf(table, 'id=2').members(), counting.looks]).toEqual([[1_000_002], 2]);
  });
});

import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync, readFileSync } from 'node:fs';
import { afterEach, describe, expect, it } from 'vitest';
import { ProcessTree } from '../../../../../src/executors/shell/process-tree.ts';
import {
  LinuxProcessTable,
  type ProcessRow,
  type ProcessTable,
} from '../../../../../src/platform/processes/process-table.ts';
import { needsFeature, needsProc } from '../../../../support/processes/programs.ts';
import { waitUntil } from '../../../../support/wait-until.ts';

/** Returns the processes of a group, except zombies. The test reads them from /proc itself. */
const groupOf = (groupId: number): readonly number[] =>
  readdirSync('/proc').flatMap((name) => {
    try {
      const stat = readFileSync(`/proc/${name}/stat`, 'latin1');
      const [state, , group] = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
      return Number(group) === groupId && state !== 'Z' ? [Number(name)] : [];
    } catch {
      return [];
    }
  });

/** Calls `happens` after the process table was read, but before the result can be used. */
class OvertakenTable extends LinuxProcessTable {
  readonly #happens: () => void;

  constructor(happens: () => void) {
    super();
    this.#happens = happens;
  }

  override rows(): readonly ProcessRow[] {
    const rows = super.rows();
    this.#happens();
    return rows;
  }
}

/** A table of processes that don't exist. Records the signals that are sent to them. */
class ToldTable implements ProcessTable {
  readonly told: string[] = [];
  readonly #rows: readonly ProcessRow[];

  constructor(rows: readonly ProcessRow[]) {
    this.#rows = rows;
  }

  rows = (): readonly ProcessRow[] => this.#rows;
  identify = (pid: number) => ({ pid, startTicks: 1, bootId: 'boot' });
  hasEnvironmentEntry = (): boolean => false;
  environment = (): ReadonlySet<string> => new Set();
  residentBytes = (): number => 0;
  isProtected = (): boolean => false;

  signal(pid: number, signal: NodeJS.Signals): boolean {
    this.told.push(`${signal} ${pid}`);
    return true;
  }

  signalGroup(groupId: number, signal: NodeJS.Signals): boolean {
    this.told.push(`${signal} group ${groupId}`);
    return true;
  }
}

describe('the processes of an attempt', () => {
  const groups: number[] = [];
  afterEach(() => {
    for (const groupId of groups.splice(0)) for (const pid of groupOf(groupId)) process.kill(pid, 'SIGKILL');
  });

  it(
    'all processes of an attempt get the signal, including one that was forked while the process table was read',
    needsProc,
    async () => {
      const child = spawn('/bin/sh', ['-c', 'echo ready; read line; sleep 1000 & wait'], { detached: true });
      const { pid = 0 } = child;
      groups.push(pid);
      await once(child.stdout, 'data');
      const forks = (): void => {
        child.stdin.write('go\n');
        // Waits for the fork without returning to the event loop, because the signals must directly follow the reading of
        // the table.
        for (const endAt = Date.now() + 20_000; groupOf(pid).length < 2 && Date.now() < endAt; );
        expect(groupOf(pid)).toHaveLength(2);
      };
      const table = new OvertakenTable(forks);
      const root = table.identify(pid);
      const tree = new ProcessTree(table, { mark: 'nobody=carries', root, groupOutlivesRoot: true });
      const closed = once(child, 'close');
      expect(tree.signal(['SIGTERM', 'SIGCONT'])).toBe(1);
      // Both processes have the output open, so it is closed when both have ended.
      await closed;
      expect(groupOf(pid)).toEqual([]);
    },
  );

  it('processes that are older than the main process are not considered part of the attempt', () => {
    const rows = [5, 10, 20].map((pid) => ({ pid, parentPid: 1, groupId: pid, sessionId: pid, startTicks: pid }));
    const read: number[] = [];
    const table = Object.assign(new ToldTable(rows), { hasEnvironmentEntry: (pid: number) => read.push(pid) > 0 });
    const root = { pid: 10, startTicks: 10, bootId: 'boot' };
    const tree = new ProcessTree(table, { mark: 'a=b', root, groupOutlivesRoot: true });
    expect(tree.members()).toEqual([10, 20]);
    expect(read).toEqual([20]);
  });

  it('count as alive while any thread runs, even if the first one has ended', {
    ...needsFeature('threads in Perl', spawnSync('perl', ['-Mthreads', '-e', '1']).status === 0),
    ...needsProc,
  }, async () => {
    // The system call `exit` ends only one thread, `exit_group` would end all of them.
    const exit = process.arch === 'x64' ? 60 : 93;
    const script = `use threads; threads->create(sub { syswrite(STDOUT, "runs"); sleep 1000 }); syscall(${exit}, 0)`;
    const child = spawn('perl', ['-e', script], { detached: true });
    const { pid = 0 } = child;
    groups.push(pid);
    await once(child.stdout, 'data');
    const stateOf = (): string => readFileSync(`/proc/${pid}/stat`, 'latin1').split(') ')[1]?.[0] ?? '';
    await waitUntil(() => stateOf() === 'Z', { what: 'the first thread has ended' });
    const table = new LinuxProcessTable();
    const tree = new ProcessTree(table, {
      mark: 'nobody=carries',
      root: table.identify(pid),
      groupOutlivesRoot: true,
    });
    const closed = once(child, 'close');
    expect(tree.signal(['SIGTERM'])).toBe(1);
    await closed;
  });

  it('the process group counts if the main process ended before its start time was known, unless its PID was reused', () => {
    const row = (pid: number): ProcessRow => ({ pid, parentPid: 1, groupId: 10, sessionId: 10, startTicks: 5 });
    const root = { pid: 10, startTicks: 0, bootId: 'boot' };
    const membersOf = (rows: readonly ProcessRow[], groupOutlivesRoot: boolean) =>
      new ProcessTree(new ToldTable(rows), { mark: 'a=b', root, groupOutlivesRoot }).members();
    expect(membersOf([row(11)], true)).toEqual([11]);
    expect(membersOf([row(10), row(11)], true)).toEqual([]);
    expect(membersOf([row(11)], false)).toEqual([]);
  });

  it('processes are signalled one by one if they share a process group with unrelated processes', () => {
    const row = (pid: number, parentPid: number, groupId: number): ProcessRow => ({
      pid,
      parentPid,
      groupId,
      sessionId: 7,
      startTicks: pid,
    });
    const rows = [row(10, 5, 10), row(11, 10, 10), row(12, 11, 30), row(30, 5, 30), row(13, 10, 0), row(14, 10, 1)];
    const table = new ToldTable(rows);
    const root = { pid: 10, startTicks: 10, bootId: 'boot' };
    const tree = new ProcessTree(table, { mark: 'nobody=carries', root, groupOutlivesRoot: true });
    expect(tree.signal(['SIGTERM', 'SIGCONT'])).toBe(5);
    expect(table.told).toEqual(
      ['SIGTERM', 'SIGCONT'].flatMap((signal) => ['group 10', '12', '13', '14'].map((target) => `${signal} ${target}`)),
    );
  });
});

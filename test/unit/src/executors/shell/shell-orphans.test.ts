import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { afterAll, describe, expect, it } from 'vitest';
import { createShellExecutor } from '../../../../../src/executors/shell/executor.ts';
import { jobSystem } from '../../../../../src/platform/processes/job-system.ts';
import { CachedProcessTable } from '../../../../../src/platform/processes/process-table.ts';
import type { ProcessIdentity } from '../../../../../src/state/jobs/executors.ts';
import { listProcesses } from '../../../../runner/processes.mjs';
import { needsProc, setsid } from '../../../../support/processes/programs.ts';

const table = new CachedProcessTable(jobSystem.openProcessTable());
const executor = createShellExecutor({ mode: 'spawn' });
afterAll(() => new Promise<void>((closed) => executor.close(closed)));

const isAlive = (process: ProcessIdentity): boolean => listProcesses().some(({ pid }) => pid === process.pid);

/**
 * Starts processes without waiting for them, as an earlier run of the node would leave them behind. The script must
 * print the PIDs of its child processes in the first line.
 */
async function leave(script: string, environment: Readonly<Record<string, string>>): Promise<ProcessIdentity[]> {
  const child = spawn('/bin/sh', ['-c', script], {
    detached: true,
    stdio: ['ignore', 'pipe', 'ignore'],
    env: { PATH: process.env.PATH, ...environment },
  });
  const [line] = await once(child.stdout, 'data');
  const pids = [child.pid ?? 0, ...String(line).trim().split(' ').map(Number)];
  return new Promise((found) => table.whenCurrent(() => found(pids.map((pid) => table.identify(pid)))));
}

const killOrphan = (id: string, process: ProcessIdentity | null): Promise<void> => {
  return new Promise((done) => executor.killOrphan?.(id, process, done));
};

/** Starts two processes that have their own sessions. */
const script = `${setsid} sleep 1000 & a=$!; ${setsid} sh -c "exec sleep 1001" & echo $a $!; exec sleep 1002`;

describe('processes left by an earlier run of the agent', () => {
  it(
    'processes of an earlier run are found by their attempt ID even if the main process has ended',
    needsProc,
    async () => {
      const [root, ...left] = await leave(`${script.replace('exec sleep 1002', 'exit')}`, {
        CARILLON_EXECUTION_ID: '17-n0',
      });
      const other = await leave(script, { CARILLON_EXECUTION_ID: '17-n00' });
      expect(left.map(isAlive)).toEqual([true, true]);
      await killOrphan('17-n0', root ?? null);
      expect(left.map(isAlive)).toEqual([false, false]);
      expect(other.map(isAlive)).toEqual([true, true, true]);
      await killOrphan('17-n00', null);
      expect(other.map(isAlive)).toEqual([false, false, false]);
    },
  );

  it(
    'processes of an earlier run are distinguished from those of another node with the same name',
    needsProc,
    async () => {
      const owned = createShellExecutor({ mode: 'spawn', nodeKey: '1-17' });
      const [ours, theirs, unknown] = await Promise.all([
        leave(script, { CARILLON_EXECUTION_ID: '21-n0', CARILLON_NODE_KEY: '1-17' }),
        leave(script, { CARILLON_EXECUTION_ID: '21-n0', CARILLON_NODE_KEY: '1-170' }),
        leave(script, { CARILLON_EXECUTION_ID: '21-n0' }),
      ]);
      await new Promise<void>((done) => owned.killOrphan?.('21-n0', null, done));
      expect([ours, theirs, unknown].map((left) => left.some(isAlive))).toEqual([false, true, false]);
      await killOrphan('21-n0', null);
      expect(theirs.some(isAlive)).toBe(false);
      await new Promise<void>((closed) => owned.close(closed));
    },
  );

  it('processes of an earlier run are found by their main process', async () => {
    const all = await leave(script, {});
    await killOrphan('18-n0', all[0] ?? null);
    expect(all.map(isAlive)).toEqual([false, false, false]);
  });

  it('processes of an earlier run are distinguished from a process that has the same PID now, or had it before a reboot', async () => {
    const all = await leave(script, {});
    const [root] = all;
    if (root === undefined) throw new Error('no process was started');
    await killOrphan('19-n0', { ...root, startTicks: root.startTicks - 1 });
    await killOrphan('19-n0', { ...root, bootId: 'another' });
    expect(all.map(isAlive)).toEqual([true, true, true]);
    await killOrphan('19-n0', root);
    expect(all.map(isAlive)).toEqual([false, false, false]);
  });

  it('processes of an earlier run cause no error if they have already ended', async () => {
    await killOrphan('20-n0', null);
    await killOrphan('20-n0', { pid: 4_194_000, startTicks: 1, bootId: table.identify(1).bootId });
  });
});

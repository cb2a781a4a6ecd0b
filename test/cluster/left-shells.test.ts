import { readdirSync, readFileSync, readlinkSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { LinuxProcessTable } from '../../src/platform/processes/process-table.ts';
import { type NodeProcess, withNode } from '../support/processes/node-process.ts';
import { needsProc } from '../support/processes/programs.ts';
import { waitUntil } from '../support/wait-until.ts';
import { DkronClient } from './support/dkron-client.ts';
import { endProcesses } from './support/marked-processes.ts';

const table = new LinuxProcessTable();

function shellsOf(node: NodeProcess): readonly number[] {
  const children = table.rows().filter(({ parentPid }) => parentPid === node.pid);
  return children.map(({ pid }) => pid).filter((pid) => readFileSync(`/proc/${pid}/comm`, 'utf8') === 'bash\n');
}

/** Whether the node has opened the pipe for a job's output. */
const readsOutput = (node: NodeProcess): boolean =>
  readdirSync(`/proc/${node.pid}/fd`).some((file) => {
    try {
      return readlinkSync(`/proc/${node.pid}/fd/${file}`).includes('carillon-pipes-');
    } catch {
      // The file was closed in the meantime.
      return false;
    }
  });

describe('the pre-forked shells of a killed node', needsProc, () => {
  it('pre-forked shells of a killed node end when the node restarts, even if one was about to start a job', {
    timeout: 90_000,
  }, async () => {
    await withNode({}, async (node) => {
      const dkron = new DkronClient(node);
      await dkron.create({ name: 'job', executor_config: { command: 'sleep 1000' } });
      await dkron.create({ name: 'first', executor_config: { command: 'true' } });
      await dkron.run('first', '?wait');
      const shells = shellsOf(node).map((pid) => table.identify(pid));
      expect(shells.length).toBeGreaterThan(0);
      const alive = (): readonly number[] =>
        shells.filter(({ pid, startTicks }) => table.identify(pid).startTicks === startTicks).map(({ pid }) => pid);
      try {
        for (const { pid } of shells) process.kill(pid, 'SIGSTOP');
        await dkron.run('job');
        await waitUntil(() => readsOutput(node), { what: 'the node has sent the job to a shell' });
        await dkron.job('job');
        await node.kill();
        for (const { pid } of shells) process.kill(pid, 'SIGCONT');
        await waitUntil(() => alive().length === 1, {
          what: 'all other shells end by themselves',
          seen: () => String(alive()),
        });

        await node.boot();
        await waitUntil(() => alive().length === 0, { what: 'no shell is left', seen: () => String(alive()) });
      } finally {
        endProcesses(alive());
      }
    });
  });
});

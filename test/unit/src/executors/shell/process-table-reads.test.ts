import { afterAll, describe, expect, it } from 'vitest';
import { limits } from '../../../../../src/executors/shell/attempt.ts';
import { jobSystem } from '../../../../../src/platform/processes/job-system.ts';
import type { ProcessRow, ProcessTable } from '../../../../../src/platform/processes/process-table.ts';
import { HeldTimers } from '../../../../support/fakes/held-timers.ts';
import { needsProc } from '../../../../support/processes/programs.ts';
import { ShellJobs } from '../../../../support/processes/shell-jobs.ts';

const system = jobSystem.openProcessTable();
let looks = 0;
const processTable: ProcessTable = {
  identify: (pid) => system.identify(pid),
  hasEnvironmentEntry: (pid, entry) => system.hasEnvironmentEntry(pid, entry),
  environment: (pid) => system.environment(pid),
  residentBytes: (pid) => system.residentBytes(pid),
  signal: (pid, signal) => system.signal(pid, signal),
  signalGroup: (groupId, signal) => system.signalGroup(groupId, signal),
  isProtected: (pid) => system.isProtected(pid),
  rows: (): readonly ProcessRow[] => {
    looks += 1;
    return system.rows();
  },
};

const timers = new HeldTimers([limits.memoryPollMs]);
const jobs = new ShellJobs({ mode: 'spawn', processTable, timers });
afterAll(() => jobs.close());

describe('the process table, used for many jobs simultaneously', () => {
  it(
    'the process table is read once to measure the memory of many jobs, and once to stop them',
    needsProc,
    async () => {
      const all = Array.from({ length: 12 }, () => jobs.start({ command: 'sleep 1000', mem_limit: '1gb' }));
      await Promise.all(all.map(({ started }) => started));
      looks = 0;
      timers.fire(limits.memoryPollMs);
      expect(looks).toBe(1);
      for (const { handle } of all) handle.stop(60_000);
      expect(looks).toBe(1);
      const results = await Promise.all(all.map(({ ended }) => ended));
      expect(new Set(results.map(({ error }) => error))).toEqual(new Set(['signal: terminated']));
    },
  );
});

import { afterAll, describe, expect, it } from 'vitest';
import { findOriginalFileLimit } from '../../../../../src/executors/shell/job-open-files.ts';
import { openFileLimit } from '../../../../../src/platform/open-files.ts';
import { needsProc } from '../../../../support/processes/programs.ts';
import { modes, ShellJobs } from '../../../../support/processes/shell-jobs.ts';

describe.each(modes)('the open-file limit of shell jobs in %s mode', needsProc, (mode) => {
  const environment = { PATH: process.env.PATH, CARILLON_FIRST_OPEN_FILES: '123' };
  const jobs = new ShellJobs({ mode, environment });
  afterAll(() => jobs.close());

  it('a job gets the soft limit with which the node was started, and the hard limit is not lowered', async () => {
    const config = { shell: 'true', command: 'ulimit -Sn; ulimit -Hn; env | grep -c FIRST_OPEN' };
    const { output } = await jobs.record(config);
    expect(output).toMatch(/^exit status 1\n123\n\d{3,}\n0\n$/);
    expect(Number(output.split('\n')[2])).toBeGreaterThanOrEqual(openFileLimit() ?? 0);
  });

  it("is set without changing a program's name, environment or input", async () => {
    const command = `bash -c 'ulimit -Sn; printf "%s\\n" "$0"; env | grep ^A; cat'`;
    const config = { command, env: 'A.B=c d', payload: Buffer.from('read').toString('base64') };
    expect(await jobs.record(config)).toEqual({ success: true, output: '123\nbash\nA.B=c d\nread' });
    const program = { command: '/bin/bash -c "echo $0"', env: 'IFS=1' };
    expect(await jobs.record(program)).toEqual({ success: true, output: '/bin/bash\n' });
  });
});

describe('the open-file limit from before Node.js raised it', () => {
  const raised = '4096 4096';
  /**
   * Simulates a chain of processes with these file limits. Each one is the parent of the next, and the last one is this
   * process.
   */
  const find = (caller: 'a shell' | 'npm', ...limits: readonly string[]): number | null =>
    findOriginalFileLimit(limits.length - 1, caller, (file) => {
      const [, pid = '', name] = /^\/proc\/(\w+)\/(\w+)$/.exec(file) ?? [];
      const at = pid === 'self' ? limits.length : Number(pid);
      return name === 'status' ? `Name:\tx\nPPid:\t${at - 1}\n` : `Max open files  ${limits[at - 1]}  files\n`;
    });

  it('if npm started the node, the original limit is that of the shell that called npm', () => {
    expect(find('npm', '512 4096', '1024 4096', raised, raised, raised)).toBe(1_024);
  });

  it('the original limit is that of the shell that started the node, not of the parents of this shell', () => {
    expect(find('a shell', '512 4096', '1024 4096', raised)).toBe(1_024);
    expect(find('a shell', '512 4096', raised, raised)).toBe(null);
  });

  it('the original limit is unknown if a process in between has changed the hard limit, or no parent has a lower soft limit', () => {
    expect(find('npm', '1024 8192', raised, raised)).toBe(null);
    expect(find('npm', raised, raised)).toBe(null);
  });
});

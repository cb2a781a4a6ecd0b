import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { LinuxProcessTable } from '../../../../../src/platform/processes/process-table.ts';
import { needsProc } from '../../../../support/processes/programs.ts';
import { modes, ShellJobs } from '../../../../support/processes/shell-jobs.ts';
import { TemporaryFolder } from '../../../../support/temporary-folder.ts';

/** Simulates jobs that run as root while the agent doesn't: signals to them have no effect. */
class ProtectedTable extends LinuxProcessTable {
  readonly #refused: () => void;

  constructor(refused: () => void) {
    super();
    this.#refused = refused;
  }

  override signal(): boolean {
    this.#refused();
    return false;
  }

  override signalGroup(): boolean {
    this.#refused();
    return false;
  }

  override isProtected(): boolean {
    return true;
  }
}

describe.each(modes)('a shell job that the agent may not signal, in %s mode', needsProc, (mode) => {
  const folder = new TemporaryFolder();
  const go = join(folder.path, 'go');
  const jobs = new ShellJobs({ mode, processTable: new ProtectedTable(() => writeFileSync(go, '')) });
  afterAll(async () => {
    await jobs.close();
    folder.remove();
  });

  it('a job that cannot be killed fails after its timeout with a note about this, even if it ends by itself later', async () => {
    const command = `while ! test -e ${go}; do sleep 0.01; done; echo done`;
    const { success, output } = await jobs.record({ command, shell: 'true', timeout: '50ms' });
    const [error, written, text] = output.split('\n');
    expect([success, error, written]).toEqual([
      false,
      'shell: the job exceeded a limit and could not be killed',
      'done',
    ]);
    expect(text).toMatch(/timeout 50ms\. SIGKILL returned error\. Job may not have been killed$/);
  });
});

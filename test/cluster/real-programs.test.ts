import { existsSync, readdirSync } from 'node:fs';
import { afterAll, describe, expect, it } from 'vitest';
import { HeldTimers } from '../support/fakes/held-timers.ts';
import { needs } from '../support/processes/programs.ts';
import { ShellJobs } from '../support/processes/shell-jobs.ts';
import { TemporaryFolder } from '../support/temporary-folder.ts';
import { waitUntil } from '../support/wait-until.ts';

const TIMEOUT_MS = 98_765;

describe('third-party programs in jobs', () => {
  const folder = new TemporaryFolder();
  const timers = new HeldTimers([TIMEOUT_MS]);
  const jobs = new ShellJobs({ mode: 'pool', timers });
  afterAll(async () => {
    await jobs.close();
    folder.remove();
  });

  it('leave no lock behind if a Borg backup exceeds its timeout', { ...needs('borg'), timeout: 90_000 }, async () => {
    const repository = `${folder.path}/backup`;
    const env = `BORG_BASE_DIR=${folder.path},BORG_REPO=${repository}`;
    expect(await jobs.record({ command: 'borg init --encryption none', env })).toMatchObject({ success: true });
    // Borg doesn't clean up after a signal while it takes its locks. The input is larger than a pipe, so the marker
    // only appears when the backup has begun.
    const marker = `${folder.path}/begun`;
    const command = `(head -c 2000000 /dev/zero; touch ${marker}; sleep 1000) | borg create ::first -`;
    const { ended } = jobs.start({ command, env, timeout: `${TIMEOUT_MS}ms` });
    await waitUntil(() => existsSync(marker), { what: 'Borg reads its input', deadlineMs: 60_000 });
    expect(readdirSync(repository)).toContain('lock.exclusive');
    timers.fire(TIMEOUT_MS);
    expect(await ended).toMatchObject({ success: false, error: 'signal: killed' });
    expect(readdirSync(repository).filter((name) => name.startsWith('lock.exclusive'))).toEqual([]);
    expect(await jobs.record({ command: 'borg list --lock-wait 0', env })).toEqual({ success: true, output: '' });
  });

  it('show their output immediately if Python runs unbuffered', needs('python3'), async () => {
    const command = `python3 -c "import time; print('begun'); time.sleep(1000)"`;
    const { saw, handle, ended } = jobs.start({ command, env: 'PYTHONUNBUFFERED=1' });
    await saw('begun\n');
    handle.stop(0);
    expect(await ended).toMatchObject({ success: false });
  });
});

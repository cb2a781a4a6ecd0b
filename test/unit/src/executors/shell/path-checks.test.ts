import { chmodSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { PathChecks } from '../../../../../src/executors/shell/programs.ts';
import { FileWork, limits } from '../../../../../src/platform/file-work.ts';
import { HeldTimers } from '../../../../support/fakes/held-timers.ts';
import { TemporaryFolder } from '../../../../support/temporary-folder.ts';

const folder = new TemporaryFolder();
afterAll(() => folder.remove());

it.skipIf(process.platform === 'win32').each(['job', join(folder.path, 'job')])(
  'the script %s is not started while the mount of its interpreter does not respond',
  async (command) => {
    folder.write('job', '#! /opt/away/python -u\n');
    chmodSync(join(folder.path, 'job'), 0o755);
    const timers = new HeldTimers([limits.fileTaskTimeoutMs]);
    const places = new PathChecks(folder.path, new FileWork(timers));
    const answer = places.check({ command });
    timers.fire(limits.fileTaskTimeoutMs);
    expect(await answer).toMatch('/opt/away did not respond within 10 s');
  },
);

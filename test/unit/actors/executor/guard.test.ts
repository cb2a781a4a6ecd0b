import { type ChildProcess, spawn } from 'node:child_process';
import { existsSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, afterEach, describe, expect, it } from 'vitest';
import { findGuardShell, guardScript } from '../../../../actors/executor/guard.ts';
import { system } from '../../../../src/platform/system.ts';
import { needsFeature } from '../../../support/processes/programs.ts';
import { TemporaryFolder } from '../../../support/temporary-folder.ts';

const shell = system.hasHelperShells ? findGuardShell() : null;

/** Starts the script. To stop the attempts, it creates a file. */
function startGuard(
  stopped: string,
  graceSeconds = 1,
): { readonly guard: ChildProcess; readonly ended: Promise<unknown> } {
  const guard = spawn(shell ?? '', ['-c', guardScript, 'guard', String(graceSeconds), 'touch', stopped], {
    stdio: ['pipe', 'ignore', 'inherit'],
  });
  return { guard, ended: new Promise((resolve) => guard.once('exit', resolve)) };
}

describe('the guard of a node', needsFeature('/proc', shell !== null), () => {
  const folder = new TemporaryFolder();
  const stopped = join(folder.path, 'stopped');
  afterAll(() => folder.remove());
  afterEach(() => rmSync(stopped, { force: true }));

  it('stops the attempts when the node has ended and the lease is over', async () => {
    const { guard, ended } = startGuard(stopped);
    guard.stdin?.end('1\n');
    expect(await ended).toBe(0);
    expect(existsSync(stopped)).toBe(true);
  });

  it('does nothing if no attempt needed the lease when the node ended', async () => {
    const { guard, ended } = startGuard(stopped);
    guard.stdin?.end('1\n\n');
    expect(await ended).toBe(0);
    expect(existsSync(stopped)).toBe(false);
  });

  it('stops the attempts of a frozen node, and continues when the node does', async () => {
    const { guard, ended } = startGuard(stopped);
    guard.stdin?.write('0\n');
    await expect.poll(() => existsSync(stopped), { timeout: 20_000 }).toBe(true);
    rmSync(stopped);
    guard.stdin?.end('20\n\n');
    expect(await ended).toBe(0);
    expect(existsSync(stopped)).toBe(false);
  });
});

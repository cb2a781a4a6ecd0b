import { execFileSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import type { Scope } from '../frame/scope.ts';

/** The release that benchmarks compare with. */
export const previousRelease = { name: 'release 0.13', commit: '83e6e0b91' } as const;

export const repository = fileURLToPath(new URL('../../..', import.meta.url));

/** Builds the previous release from the history of this clone, and returns its folder. */
export function buildPreviousRelease(scope: Scope): string {
  const folder = scope.makeDirectory();
  const run = (command: string, ...args: readonly string[]): void =>
    void execFileSync(command, args, { cwd: folder, stdio: ['ignore', 2, 2] });
  run('git', 'clone', '--quiet', '--no-checkout', repository, '.');
  run('git', 'checkout', '--quiet', '--detach', previousRelease.commit);
  run('npm', 'run', 'build');
  return folder;
}

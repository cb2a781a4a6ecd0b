import { existsSync } from 'node:fs';
import path from 'node:path';
import type { TestOptions } from 'vitest';
import { findInPath } from '../../../src/executors/shell/programs.ts';
import { system } from '../../../src/platform/system.ts';
import { hasProc } from '../../runner/processes.mjs';

declare module 'vitest' {
  interface TaskMeta {
    /** What a skipped test needs and this machine lacks. `npm test` lists it at the end. */
    needed?: readonly string[];
  }
}

/** `program`: its name, if it is in a directory of `PATH`, or else its path. */
export const isInstalled = (program: string): boolean =>
  program.includes('/') ? existsSync(program) : findInPath(program, process.env.PATH ?? '') !== null;

/**
 * Options for `it` and `describe`: skips the tests if one of these programs isn't installed. `npm test` must pass on a
 * machine that only has Node.js, Git, and the programs that Linux and macOS both contain. `.ci/run` checks this
 * with all test files that contain a call of `needs`.
 */
export function needs(...programs: readonly string[]): TestOptions {
  const needed = programs.filter((program) => !isInstalled(program)).map((program) => path.basename(program));
  return needed.length === 0 ? {} : { skip: true, meta: { needed } };
}

/** Like `needs`, for something other than a program. Tests ask for what they use, never for the name of a system. */
export const needsFeature = (name: string, isAvailable: boolean): TestOptions =>
  isAvailable ? {} : { skip: true, meta: { needed: [name] } };

export const needsProc = needsFeature('/proc', hasProc);
export const needsSocketOwners = needsFeature('the owners of sockets', system.tellsSocketOwners);
export const needsRoot = needsFeature('root', process.getuid?.() === 0);

/** A command that runs its arguments in a new session. */
export const setsid = isInstalled('setsid') ? 'setsid' : path.join(import.meta.dirname, 'setsid');

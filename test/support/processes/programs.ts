import { existsSync } from 'node:fs';
import path from 'node:path';
import type { TestOptions } from 'vitest';
import { findInPath } from '../../../src/executors/shell/programs.ts';

declare module 'vitest' {
  interface TaskMeta {
    /** The programs that a skipped test needs and that aren't installed. `npm test` lists them at the end. */
    missingPrograms?: readonly string[];
  }
}

/** `program`: its name, if it is in a directory of `PATH`, or else its path. */
export const isInstalled = (program: string): boolean =>
  program.includes('/') ? existsSync(program) : findInPath(program, process.env.PATH ?? '') !== null;

/**
 * Options for `it` and `describe`: skips the tests if one of these programs isn't installed. `npm test` must pass on a
 * machine that only has Node.js, Git, and the programs that every Linux distribution contains. `.ci/run` checks this
 * with all test files that contain a call of `needs`.
 */
export function needs(...programs: readonly string[]): TestOptions {
  const missingPrograms = programs.filter((program) => !isInstalled(program)).map((program) => path.basename(program));
  return missingPrograms.length === 0 ? {} : { skip: true, meta: { missingPrograms } };
}

import { readFileSync } from 'node:fs';
import { openFileLimit } from '../../platform/open-files.ts';
import type { LaunchPlan } from '../../platform/processes/launcher.ts';
import { findInPath, wrapLaunchPlan } from './programs.ts';

/**
 * In this environment variable, `bin/carillon.cjs` records the original limit of open files. Node.js then raises its
 * own soft limit to the hard limit. But jobs get the original limit, because programs that use `select` can't handle
 * file descriptors above 1,024.
 */
export const FIRST_LIMIT_VARIABLE = 'CARILLON_FIRST_OPEN_FILES';

/**
 * Returns how many files a job may open. Null if jobs can have the same limit as this process, or if the original limit
 * is unknown.
 */
export function jobOpenFiles(environment: Readonly<Record<string, string | undefined>>): number | null {
  const first = environment[FIRST_LIMIT_VARIABLE];
  const own = openFileLimit();
  if (own === null) return null;
  if (/^\d+$/.test(first ?? '') && Number(first) < own) return Number(first);
  if (environment.npm_lifecycle_event !== undefined) return findOriginalFileLimit(process.ppid, 'npm');
  return first === undefined ? findOriginalFileLimit(process.ppid, 'a shell') : null;
}

/** Starts programs through `prlimit`, which lowers the limit and then executes the program. */
export class OpenFileLimiter {
  readonly #files: number;
  readonly #setter: string | null;

  constructor(files: number, searchPath: string) {
    this.#files = files;
    this.#setter = findInPath('prlimit', searchPath);
  }

  for(plan: LaunchPlan): LaunchPlan {
    return this.#setter === null ? plan : wrapLaunchPlan(this.#setter, [`--nofile=${this.#files}:`], plan);
  }
}

type ReadFile = (path: string) => string;

/**
 * Returns the soft limit of open files of the shell that started this process. If npm started this process, returns the
 * limit of the shell that called npm, because npm runs on Node.js and has raised its own limit. Returns null if this
 * shell isn't found.
 */
export function findOriginalFileLimit(
  parent: number,
  caller: 'a shell' | 'npm',
  read: ReadFile = (path) => readFileSync(path, 'latin1'),
): number | null {
  const limitsOf = (pid: number | 'self'): readonly string[] =>
    /^Max open files +(\S+) +(\S+)/m.exec(read(`/proc/${pid}/limits`))?.slice(1) ?? [];
  try {
    const [, ownMost] = limitsOf('self');
    for (let pid = parent; pid > 0; pid = Number(/^PPid:\s*(\d+)/m.exec(read(`/proc/${pid}/status`))?.[1])) {
      const [files, most] = limitsOf(pid);
      if (most !== ownMost) return null;
      if (files !== most) return Number(files);
      if (caller === 'a shell') return null;
    }
  } catch {
    // Reading fails if /proc isn't available, or if the process has just ended.
  }
  return null;
}

import { readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import * as levels from '../../../src/state/machine/command-levels.ts';
import { Ledger } from '../../../src/state/machine/ledger.ts';

/*
 * A compatibility branch is a call of `hasRules` with the level of a release after the previous one. A comparison with the
 * previous release says nothing about the branches that its logs never reach.
 */

const root = path.resolve(import.meta.dirname, '../../..');

const placeOf = (file: string, line: number | string): string =>
  `${path.relative(root, file).replaceAll(path.sep, '/')}:${line}`;

function isNewLevel(name: string): boolean {
  const [, level] = Object.entries(levels).find(([key]) => key === name) ?? [];
  return name.startsWith('release') && typeof level === 'number' && level > levels.oldestLevel;
}

/** Returns the numbers of the lines with a compatibility branch. */
export function branchLinesIn(source: string): readonly number[] {
  // Comments are replaced with their line breaks, so that an example in one of them doesn't count.
  const code = source.replace(/^\s*(?:\/\*[\s\S]*?\*\/|\/\/.*)/gm, (comment) => comment.replace(/[^\n]/g, ''));
  const calls = [...code.matchAll(/\bhasRules\(\s*(\w+)/g)].filter(([, name = '']) => isNewLevel(name));
  return [...new Set(calls.map(({ index }) => code.slice(0, index).split('\n').length))];
}

/** Returns the code of each compatibility branch by its place, such as `src/state/runs/retries/retries.ts:12`. */
export function findBranches(): ReadonlyMap<string, string> {
  const branches = new Map<string, string>();
  for (const folder of ['src', 'actors'])
    for (const name of readdirSync(path.join(root, folder), { recursive: true, encoding: 'utf8' }).sort()) {
      if (!name.endsWith('.ts')) continue;
      const file = path.join(root, folder, name);
      const source = readFileSync(file, 'utf8');
      if (!source.includes('hasRules(')) continue;
      for (const line of branchLinesIn(source))
        branches.set(placeOf(file, line), source.split('\n')[line - 1]?.trim() ?? '');
    }
  return branches;
}

/** Records the branches at which this release has followed the former rules. It must run from its sources. */
export class BranchCoverage {
  readonly #reached = new Set<string>();

  get reached(): ReadonlySet<string> {
    return this.#reached;
  }

  /** Only what `work` applies is recorded, so that the simulation that has produced a log doesn't count. */
  during(work: () => void): void {
    const { hasRules } = Ledger.prototype;
    const reached = this.#reached;
    Ledger.prototype.hasRules = function watched(this: Ledger, level: number): boolean {
      const isInForce = hasRules.call(this, level);
      if (!isInForce && level > levels.oldestLevel) reached.add(callerOf(watched));
      return isInForce;
    };
    try {
      work();
    } finally {
      Ledger.prototype.hasRules = hasRules;
    }
  }

  /** Returns a text that names each branch that was never reached. */
  report(branches = findBranches()): string {
    const missed = [...branches].filter(([place]) => !this.#reached.has(place));
    const lines = missed.map(([place, code]) => `  never reached: ${place}: ${code}`);
    const count = branches.size - missed.length;
    return [`The comparison has reached ${count} of ${branches.size} compatibility branches`, ...lines].join('\n');
  }
}

function callerOf(called: (...values: never[]) => unknown): string {
  const trace = { stack: '' };
  Error.captureStackTrace(trace, called);
  const [, file = '', line = ''] = /^\s*at (?:.*? \()?(?:file:\/\/)?(.+):(\d+):\d+\)?$/m.exec(trace.stack) ?? [];
  return placeOf(file, line);
}

import { readdirSync, readFileSync } from 'node:fs';
import { SourceMap } from 'node:module';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import * as levels from '../../../src/state/machine/command-levels.ts';
import { Ledger } from '../../../src/state/machine/ledger.ts';
import { Overlay } from '../../../src/state/machine/overlay.ts';

/*
 * A compatibility branch is a call of `isUpgradingFrom013`. A comparison with the previous release says nothing about the
 * branches that its logs never reach.
 */

const root = path.resolve(import.meta.dirname, '../../..');
/** Its functions ask on behalf of their callers. */
const LEVELS_FILE = 'src/state/machine/command-levels.ts';

const relative = (file: string): string => path.relative(root, file).replaceAll(path.sep, '/');

const isInLevels = (place: string): boolean => place.startsWith(LEVELS_FILE);

/** Returns the numbers of the lines with a compatibility branch. */
export function branchLinesIn(source: string): readonly number[] {
  // Comments are replaced with their line breaks, so that an example in one of them doesn't count.
  const code = source.replace(/^\s*(?:\/\*[\s\S]*?\*\/|\/\/.*)/gm, (comment) => comment.replace(/[^\n]/g, ''));
  const calls = [...code.matchAll(/\bisUpgradingFrom\d+\(/g)];
  return [...new Set(calls.map(({ index }) => code.slice(0, index).split('\n').length))];
}

/** The name of each branch by its place, such as `src/state/runs/retries/retries.ts:12`. */
export type Branches = ReadonlyMap<string, string>;

/** A name consists of the file and the text of the line, so it stays the same when lines move. Repetitions are numbered. */
export function branchesIn(file: string, source: string): Branches {
  const lines = branchLinesIn(source);
  const texts = lines.map((line) => source.split('\n')[line - 1]?.trim());
  return new Map(
    texts.map((text, at) => {
      const earlier = texts.slice(0, at).filter((other) => other === text).length;
      return [`${file}:${lines[at]}`, `${file}: ${text}${earlier === 0 ? '' : ` (${earlier + 1})`}`];
    }),
  );
}

export function findBranches(): Branches {
  const files = ['src', 'actors'].flatMap((folder) =>
    readdirSync(path.join(root, folder), { recursive: true, encoding: 'utf8' })
      .map((name) => relative(path.join(root, folder, name)))
      .filter((file) => file.endsWith('.ts') && file !== LEVELS_FILE),
  );
  return new Map(files.sort().flatMap((file) => [...branchesIn(file, readFileSync(path.join(root, file), 'utf8'))]));
}

/** Records the branches at which this release has followed the former rules. */
export class BranchCoverage {
  readonly #reached = new Set<string>();

  /** The places of the branches. */
  get reached(): ReadonlySet<string> {
    return this.#reached;
  }

  /** Only what `work` applies is recorded, so that the simulation that has produced a log doesn't count. */
  during(work: () => void): void {
    const { hasRules } = Ledger.prototype;
    const { single } = Overlay.prototype;
    const record = (called: Called): void => {
      const callers = callersOf(called);
      const caller = callers[callers.findLastIndex(isInLevels) + 1];
      if (caller !== undefined) this.#reached.add(caller);
    };
    Ledger.prototype.hasRules = function watched(this: Ledger, level: number): boolean {
      const isInForce = hasRules.call(this, level);
      if (!isInForce && level > levels.oldestLevel) record(watched);
      return isInForce;
    };
    // `isUpgradingFrom013` can't be replaced, but it reads the level from here while a command is applied.
    Overlay.prototype.single = function watched(this: Overlay, name) {
      const read = single.bind(this);
      const isAsked = name === 'ruleLevel' && callersOf(watched).some(isInLevels);
      if (isAsked && read('ruleLevel') !== levels.commandLevel) record(watched);
      return read(name);
    };
    try {
      work();
    } finally {
      Ledger.prototype.hasRules = hasRules;
      Overlay.prototype.single = single;
    }
  }

  /** Returns a text that names each branch that was never reached. */
  report(branches = findBranches()): string {
    const missed = [...branches].filter(([place]) => !this.#reached.has(place));
    const lines = missed.map(([, name]) => `  never reached: ${name}`);
    const count = branches.size - missed.length;
    return [`The comparison has reached ${count} of ${branches.size} compatibility branches`, ...lines].join('\n');
  }

  /** Returns what is wrong, if exactly the branches with the `listed` names should be unreached. */
  findObjections(listed: readonly string[], branches = findBranches()): readonly string[] {
    const names = new Set(branches.values());
    return [
      ...[...branches].flatMap(([place, name]) => {
        if (this.#reached.has(place)) return listed.includes(name) ? `listed, but reached: ${name}` : [];
        return listed.includes(name) ? [] : `neither reached nor listed: ${name}`;
      }),
      ...listed.flatMap((name) => (names.has(name) ? [] : `listed, but no longer exists: ${name}`)),
      ...[...this.#reached].flatMap((place) => (branches.has(place) ? [] : `doesn't name its level: ${place}`)),
    ];
  }
}

type Called = (...values: never[]) => unknown;

/** Returns the places in the sources from which a running function was called, nearest first. */
function callersOf(called: Called): readonly string[] {
  const trace = { stack: '' };
  Error.captureStackTrace(trace, called);
  const frames = [...trace.stack.matchAll(/^\s*at (?:.*? \()?(.+):(\d+):(\d+)\)?$/gm)].slice(0, 4);
  return frames.map(([, address = '', line, column]) => {
    const file = relative(address.startsWith('file:') ? fileURLToPath(address) : address);
    // `npm test` runs the compiled modules.
    if (!file.startsWith('dist/')) return `${file}:${line}`;
    const entry = sourceMapOf(file).findEntry(Number(line) - 1, Number(column) - 1);
    return `${file.replace(/^dist\/(.*)\.js$/, '$1.ts')}:${'originalLine' in entry ? entry.originalLine + 1 : 0}`;
  });
}

const sourceMaps = new Map<string, SourceMap>();

function sourceMapOf(file: string): SourceMap {
  const map = sourceMaps.get(file) ?? new SourceMap(JSON.parse(readFileSync(path.join(root, `${file}.map`), 'utf8')));
  sourceMaps.set(file, map);
  return map;
}

import { statSync } from 'node:fs';
import { join } from 'node:path';
import { commentOut, type MachineFiles, uncomment } from './crontab-files.ts';
import { lineHash, lineIds } from './crontab-jobs.ts';
import type { MachineSource } from './machine-crontabs.ts';
import type { KnownLine, LineRef, MovedLines, Scheduler } from './reported-lines.ts';
import { type CrontabChange, changeCrontabs, copiesAt } from './unfinished-changes.ts';

export const knownLines = (sources: readonly MachineSource[]): readonly KnownLine[] =>
  sources.flatMap(({ crontab, origin: { source } }) => {
    const ids = lineIds(crontab.entries);
    return crontab.entries.map((entry, index) => ({
      source,
      id: ids[index] ?? '',
      hash: lineHash(entry),
      isSwitched: entry.isSwitched,
    }));
  });

/**
 * Turns lines into comments, or comments back into lines. The server only names the lines. Everything that is written
 * comes from the crontab itself. Repeating this has no effect.
 */
export function moveLines(
  to: Scheduler,
  lines: readonly LineRef[],
  sources: readonly MachineSource[],
  files: MachineFiles,
  nowMs: number,
): MovedLines {
  // All comments become lines again, even if the jobs that have replaced them no longer exist.
  const wanted = to === 'carillon' ? lines : knownLines(sources).map(({ source, id }) => ({ source, id, hash: '' }));
  const found = sources.flatMap((source) => findLines(to, wanted, source));
  const changes = found.flatMap(({ change }) => change ?? []);
  const edited = changes.find(({ of }) => !files.isUnchanged(of));
  if (edited !== undefined)
    return { moved: [], changed: 0, atMs: nowMs, problem: `${edited.of.path} was edited in the meantime` };
  const failures = changeCrontabs(changes, files, copiesAt(files, nowMs));
  const written = found.filter(({ path }) => !failures.has(path));
  const missing = wanted.length - found.reduce((sum, { lines }) => sum + lines.length, 0);
  const times = written.map(({ path }) => Math.floor(statSync(join(files.root, path)).mtimeMs));
  const problems = missing === 0 ? [] : [`${missing} of the lines were edited or removed after the report`];
  return {
    moved: written.flatMap(({ lines }) => lines),
    changed: written.reduce((sum, { changed }) => sum + changed, 0),
    atMs: Math.max(0, ...times),
    problem: [...failures.values(), ...problems].join('; '),
  };
}

interface FoundLines {
  readonly path: string;
  /** Those of the wanted lines that are in this crontab and have not been edited. */
  readonly lines: readonly LineRef[];
  /** Number of lines that are not in the right state yet. */
  readonly changed: number;
  /** Null if all lines are already in the right state. */
  readonly change: CrontabChange | null;
}

function findLines(
  to: Scheduler,
  wanted: readonly LineRef[],
  { crontab, origin, of }: MachineSource,
): readonly FoundLines[] {
  const refs = new Map(wanted.filter(({ source }) => source === origin.source).map((ref) => [ref.id, ref]));
  if (refs.size === 0) return [];
  const ids = lineIds(crontab.entries);
  const lines: LineRef[] = [];
  const changed = new Map<number, string>();
  for (const [index, entry] of crontab.entries.entries()) {
    const id = ids[index] ?? '';
    const ref = refs.get(id);
    const isMoved = entry.isSwitched === (to === 'carillon');
    if (ref === undefined || (!isMoved && ref.hash !== '' && ref.hash !== lineHash(entry))) continue;
    lines.push(ref);
    if (!isMoved) changed.set(entry.line, id);
  }
  if (changed.size === 0) return [{ path: of.path, lines, changed: 0, change: null }];
  const bytes = to === 'carillon' ? commentOut(of.bytes, changed) : uncomment(of.bytes, new Set(changed.keys()));
  return [{ path: of.path, lines, changed: changed.size, change: { of, bytes } }];
}

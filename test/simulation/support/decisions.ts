import { expect } from 'vitest';
import { convertNext } from '../../../src/state/conversion/convert-state.ts';
import { needsConversion } from '../../../src/state/machine/keys.ts';
import type { Reason } from '../../../src/state/runs/reasons/reasons.ts';
import type { MemoryStore } from '../../support/fakes/memory-store.ts';
import { type Applied, type Entries, Replica } from './replica.ts';

/** The fields of results, changes, jobs and reruns that show what was decided. */
const decided: ReadonlySet<string> = new Set(
  [
    'type code id job name to start work note how before isCorrection isRetried isMoved hasSurplus parent',
    'stamp runStamp node epoch attempt cause scheduledAtMs dueAtMs reason waits for sinceMs stop outcome result',
    'kind fromMs toMs count status successCount errorCount failuresInRow disabled quarantine highWaterMs',
    'openRuns runsWaiting executionsKept executionsRunning executionsWaiting executionsWaitingForNode notesKept',
    'recordedAhead effectiveFromMs scheduleRevision dependentJobs params',
    'total succeeded failed cancelled endedAtMs',
  ].flatMap((line) => line.split(' ')),
);

/** Describing all jobs takes much longer than applying an entry. */
export const ENTRIES_PER_STATE = 5;

const isReason = (value: object): value is Reason => 'code' in value && 'values' in value;

/** Upgrading from 0.13: it has other names for these changes and counters, and the recordings contain them. */
const asRecorded = (name: string): string =>
  name.replace(
    /^attempt(?=(?:Opened|Ended|Stopping|Waiting|Dropped|Detached)$|s(?:Kept|Running|Waiting))/,
    'execution',
  );

/** Upgrading from 0.13: its jobs have this list, which is always empty. */
const withoutRetiredField = (line: string): string => line.replace(' parentEnds=[]', '');

function describe(value: unknown): string {
  if (typeof value !== 'object' || value === null) return asRecorded(String(value));
  if (Array.isArray(value)) return `[${value.map(describe).join(', ')}]`;
  if (isReason(value)) return [value.code, ...value.values].join(' ');
  const fields = Object.entries(value).flatMap(([name, field]) =>
    decided.has(asRecorded(name)) && field !== undefined ? `${asRecorded(name)}=${describe(field)}` : [],
  );
  return `{${fields.sort().join(' ')}}`;
}

/** Describes what a replica has decided for the entry that it has just applied, in the same words for both releases. */
export function decisionsOf({ reader, index }: Replica, applied: Applied | null): readonly string[] {
  if (applied === null) return [];
  const { command, result } = applied;
  // No decision depends on a problem.
  const changes = applied.changes.filter(({ type }) => type !== 'problemChanged' && type !== 'jobEvent');
  const jobs = index % ENTRIES_PER_STATE === 0 ? reader.jobsAfter('', Number.MAX_SAFE_INTEGER) : [];
  const state = jobs.length === 0 ? [] : [...jobs, ...reader.list('reruns'), ...reader.list('work')];
  const stamps = `${command.type}, last stamp ${reader.meta().lastStamp}`;
  return [stamps, ...[result, ...changes, ...state].map(describe)];
}

/** Converts a copy of the store of the previous release. */
export function converted(previous: MemoryStore): MemoryStore {
  const store = previous.snapshot();
  while (needsConversion(store)) store.publish(convertNext(store, 1).writes);
  return store;
}

/** Applies the rest of the log to the store, and compares the decisions for each entry with the expected ones. */
export function compareDecisions(
  store: MemoryStore,
  entries: Entries,
  expected: readonly (readonly string[])[],
  about: string,
): void {
  const replica = new Replica(store);
  const first = replica.index;
  for (const entry of entries.slice(first)) {
    const found = decisionsOf(replica, replica.apply(entry));
    const wanted = (expected[replica.index - 1] ?? []).map(withoutRetiredField);
    if (found.join('\n') === wanted.join('\n')) continue;
    const without = (all: readonly string[], others: readonly string[]): string =>
      all.filter((line) => !others.includes(line)).join('\n  ');
    const where = `${about}, entry ${replica.index} (${wanted[0]}), converted after entry ${first}`;
    expect.fail(
      `${where}\nonly in the previous release:\n  ${without(wanted, found)}\nonly here:\n  ${without(found, wanted)}`,
    );
  }
}

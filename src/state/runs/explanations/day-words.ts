import type { DayOutcome } from '../days/records.ts';
import { runWord } from './run-words.ts';

/** Numbers of runs. Those that are 0 may be omitted. */
export type DayCounts = Readonly<Partial<Record<DayOutcome, number>>>;

/** For example `22 succeeded, 2 failed, 2 repeated`. The lines of days count blocked runs as missed. */
export function describeCounts(counts: DayCounts, hasParents: boolean): string {
  const byWord = new Map<string, number>();
  for (const [outcome, count] of Object.entries(counts)) {
    const word = outcome === 'missed' && hasParents ? 'blocked or missed' : runWord(outcome);
    if (count > 0) byWord.set(word, (byWord.get(word) ?? 0) + count);
  }
  return [...byWord].map(([word, count]) => `${count.toLocaleString('en')} ${word}`).join(', ');
}

export const hasSuccess = ({ succeeded = 0, repeated = 0 }: DayCounts): boolean => succeeded + repeated > 0;

/** `mixed`: some runs have succeeded, and others haven't. `repeated`: there are as many successful repetitions. */
export type DayResult = 'succeeded' | 'repeated' | 'mixed' | 'failed' | 'lost' | 'missed' | 'stopped' | 'skipped';

export function resultOfCounts(counts: DayCounts): DayResult {
  const sum = (...outcomes: DayOutcome[]): number => outcomes.reduce((total, one) => total + (counts[one] ?? 0), 0);
  const unsuccessful =
    sum('failed', 'partially_failed', 'lost', 'missed', 'stopped', 'replaced') || sum('failed_again');
  if (unsuccessful === 0) return hasSuccess(counts) ? 'succeeded' : 'skipped';
  if (sum('repeated') >= unsuccessful) return 'repeated';
  if (hasSuccess(counts)) return 'mixed';
  if (sum('failed', 'partially_failed', 'failed_again') > 0) return 'failed';
  if (sum('lost') > 0) return 'lost';
  return sum('missed') > 0 ? 'missed' : 'stopped';
}

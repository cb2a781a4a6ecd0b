import { attemptIdOf, wallNsOf } from '../../../src/common/units.ts';
import { isLateAttempt, type RunList } from '../../../src/state/machine/reads.ts';
import type { StateReader } from '../../../src/state/machine/state-reader.ts';
import { type AttemptRecord, noteOf, type RunRef } from '../../../src/state/runs/records.ts';
import { endStateOf } from '../../../src/state/runs/results/run-results.ts';

export const runLists: readonly RunList[] = ['all', 'open', 'succeeded', 'failed', 'lost', 'late', 'missed', 'skipped'];

const lineOf = (list: RunList, at: bigint, { job, runStamp }: RunRef, attempt: string | null = null): string =>
  `${list} ${at} ${job} ${runStamp} ${attempt}`;

/** Returns the entries of the timeline, and those that it should have according to the stored runs. */
export function readTimeline(reader: StateReader): {
  readonly stored: readonly string[];
  readonly expected: readonly string[];
} {
  const stored = runLists.flatMap((list) =>
    reader
      .latestEntries(list, { limit: Number.POSITIVE_INFINITY })
      .map((entry) => lineOf(list, entry.at, entry, entry.attemptId)),
  );
  const expected: string[] = [];
  const storeAttempt = (record: AttemptRecord): void => {
    const [result, id] = [endStateOf(record), attemptIdOf(record.stamp, record.node)];
    if (result !== null) expected.push(lineOf(result, record.finishedAtNs, record, id));
    if (isLateAttempt(record)) expected.push(lineOf('late', record.stamp, record, id));
  };
  const belongsToJob = (key: string): boolean => !key.startsWith('\0');
  reader.scan('runs', '', (key, run) => {
    if (!belongsToJob(key)) return true;
    expected.push(lineOf('all', run.runStamp, run));
    if (run.result === null) expected.push(lineOf('open', run.runStamp, run));
    if (run.absence !== undefined) expected.push(lineOf(noteOf(run).result, wallNsOf(run.absence.toMs), run));
    for (const attempt of run.attempts) storeAttempt(attempt);
    return true;
  });
  reader.scan('attempts', '', (key, attempt) => {
    if (belongsToJob(key)) storeAttempt(attempt);
    return true;
  });
  return { stored: stored.sort(), expected: expected.sort() };
}

import { expect } from 'vitest';
import type { RunList } from '../../../src/state/machine/reads.ts';
import type { StateReader } from '../../../src/state/machine/state-reader.ts';
import { firstResultOf } from '../../../src/state/runs/attempts/attempt-state.ts';
import { hadNoResult } from '../../../src/state/runs/attempts/ending-rows.ts';
import type { AttemptRecord, RunRef } from '../../../src/state/runs/records.ts';

/** Attempts that start more than this after their due time are listed as late. */
const lateNs = 1_000_000_000n;

const lists: readonly RunList[] = ['all', 'open', 'succeeded', 'failed', 'lost', 'late', 'missed', 'skipped'];

const describe = (list: RunList, at: bigint, { job, runStamp }: RunRef, attempt: string | null = null): string =>
  `${list} at ${at}: ${job} ${runStamp} ${attempt}`;

/** A result that arrives after the attempt was recorded as lost replaces the loss. */
function listOfEnded({ state, ending }: AttemptRecord): RunList {
  if (state.result === 'success') return 'succeeded';
  if (firstResultOf({ state }) !== 'lost') return 'failed';
  const hasOwnEnding = ending !== undefined && ending.code !== 'lost' && !hadNoResult({ ending });
  return state.type === 'corrected' && hasOwnEnding ? 'failed' : 'lost';
}

function* entriesOf(execution: AttemptRecord): Generator<string> {
  const { stamp, node, state, cause, attempt, startedAtNs, finishedAtNs, scheduledAtMs } = execution;
  if (execution.wiped) return;
  const id = `${stamp}-${node}`;
  if (state.result !== 'running') yield describe(listOfEnded(execution), finishedAtNs, execution, id);
  if (cause === 'schedule' && attempt === 1 && startedAtNs - BigInt(scheduledAtMs) * 1_000_000n > lateNs)
    yield describe('late', stamp, execution, id);
}

/** Checks that the timeline lists exactly what the stored runs imply. Returns the number of entries. */
export function checkTimeline(reader: StateReader): number {
  const implied: string[] = [];
  // Planned runs, and lost runs of deleted jobs, aren't listed. Their keys don't begin with a job.
  const isOfJob = (key: string): boolean => !key.startsWith('\0');
  reader.scan('runs', '', (key, run) => {
    if (!isOfJob(key)) return true;
    const { runStamp, result, absence, attempts } = run;
    implied.push(describe('all', runStamp, run), ...attempts.flatMap((one) => [...entriesOf(one)]));
    if (result === null) implied.push(describe('open', runStamp, run));
    if (absence !== undefined)
      implied.push(describe(result === 'missed' ? result : 'skipped', BigInt(absence.toMs) * 1_000_000n, run));
    return true;
  });
  reader.scan('attempts', '', (key, attempt) => !isOfJob(key) || implied.push(...entriesOf(attempt)) >= 0);
  const listed = lists.flatMap((list) =>
    reader
      .latestEntries(list, { limit: Number.POSITIVE_INFINITY })
      .map((entry) => describe(list, entry.at, entry, entry.attemptId)),
  );
  if (listed.sort().join() !== implied.sort().join()) expect(listed, 'the entries of the timeline').toEqual(implied);
  return listed.length;
}

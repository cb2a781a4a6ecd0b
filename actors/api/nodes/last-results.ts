import { attemptIdOf, type JobName, type NodeName } from '../../../src/common/units.ts';
import { objectOf, oneOf, optional, text, time, type ValueOf } from '../../../src/encoding/json-schema.ts';
import type { StateReads } from '../../../src/state/machine/state-reader.ts';
import { rowKey } from '../../../src/state/runs/node-rows/records.ts';
import { isFailing } from '../../../src/state/runs/node-rows/spread.ts';
import { hasSucceeded } from '../../../src/state/runs/results/run-results.ts';
import { timeOf, timeOfNs } from '../server/answers.ts';

const limits = {
  /** Number of a job's latest attempts among which those on a node are searched, if the job has no row for it. */
  searchedAttemptsOfNode: 50,
} as const;

export const lastResultSchema = objectOf({
  job: text,
  state: oneOf(['succeeded', 'failed', 'lost']),
  at: { ...time, description: 'When the attempt ended.' },
  scheduled_at: time,
  execution: text,
  last_success: optional(time),
});

/** Returns how a job has last ended on a node. Empty if that isn't known. */
export function lastResultOn(
  state: StateReads,
  job: JobName,
  node: NodeName,
): readonly ValueOf<typeof lastResultSchema>[] {
  const row = state.get('nodeRows', rowKey(job, node));
  const latest = row && (row.failuresInRow > 0 ? row.lastFailure : row.lastSuccess);
  if (row && latest) {
    const failure = isFailing(row) ? 'failed' : 'lost';
    return [
      {
        job,
        state: row.failuresInRow === 0 ? 'succeeded' : failure,
        at: timeOf(latest.atMs),
        scheduled_at: timeOf(latest.forMs),
        execution: attemptIdOf(latest.stamp, node),
        last_success: row.lastSuccess === null ? undefined : timeOf(row.lastSuccess.atMs),
      },
    ];
  }
  const ended = state
    .lastAttemptsOfJob(job, limits.searchedAttemptsOfNode)
    .filter((one) => one.node === node && one.state.result !== 'running' && !one.wiped);
  const [last] = ended;
  if (last === undefined) return [];
  const success = ended.find(hasSucceeded);
  const failure = last.state.result === 'lost' ? 'lost' : 'failed';
  return [
    {
      job,
      state: last === success ? 'succeeded' : failure,
      at: timeOfNs(last.finishedAtNs),
      scheduled_at: timeOf(last.scheduledAtMs),
      execution: attemptIdOf(last.stamp, node),
      last_success: success && timeOfNs(success.finishedAtNs),
    },
  ];
}

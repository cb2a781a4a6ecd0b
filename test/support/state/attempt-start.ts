import { attemptIdOf, epoch, jobName, nodeName, stamp, wallMs, wallNs } from '../../../src/common/units.ts';
import type { AttemptStart } from '../../../src/state/machine/changes.ts';

/**
 * The start of an attempt, as reported by the state: `job1` was due and runs on `n0`. Its run has the same stamp.
 */
export function attemptStart(at: bigint, fields: Partial<AttemptStart> = {}): AttemptStart {
  const { node = nodeName('n0') } = fields;
  return {
    id: attemptIdOf(stamp(at), node),
    job: jobName('job1'),
    stamp: stamp(at),
    node,
    epoch: epoch(3),
    runStamp: stamp(at),
    attempt: 1,
    scheduledAtMs: wallMs(0),
    cause: 'schedule',
    assignedAtNs: wallNs(0n),
    executor: 'shell',
    executorConfig: null,
    processors: null,
    retries: 0,
    retry: null,
    exclusive: false,
    stop: null,
    ...fields,
  };
}

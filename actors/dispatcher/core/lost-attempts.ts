import { type AttemptId, attemptIdOf, type JobName } from '../../../src/common/units.ts';
import { currentName } from '../../../src/state/jobs/former-names.ts';
import type { AttemptStart } from '../../../src/state/machine/changes.ts';
import { attemptStart } from '../../../src/state/runs/attempts/attempt-start.ts';
import { keyOfRun, type RunRef } from '../../../src/state/runs/records.ts';
import type { StoredRuns } from './types.ts';

/**
 * If the state has recorded this attempt as lost, and knows no result, returns its start message. The dispatcher can
 * then handle it like an open one: stop it, and pass its result to the processors.
 */
export function startOfLost(stored: StoredRuns, name: JobName, id: AttemptId): AttemptStart | undefined {
  const record = stored.attempt(currentName(stored, name), id);
  const job = record && stored.job(record.job);
  if (job === undefined || record?.state.type !== 'lost') return undefined;
  const attempts = {
    attempt: (of: JobName, ...key: Parameters<typeof attemptIdOf>) => stored.attempt(of, attemptIdOf(...key)),
    get: (run: RunRef) => stored.get('runs', keyOfRun(run.job, run.runStamp)),
  };
  const { keepsSlot, ...start } = attemptStart(job, record, null, attempts, stored);
  // Its slot was released, so the next run may already be on its way.
  return keepsSlot === true ? { ...start, stop: start.stop ?? 'replaced' } : start;
}

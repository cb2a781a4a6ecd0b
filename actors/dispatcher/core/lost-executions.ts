import { type ExecutionId, executionId, type JobName } from '../../../src/common/units.ts';
import { currentName } from '../../../src/state/jobs/former-names.ts';
import type { ExecutionStart } from '../../../src/state/machine/changes.ts';
import { executionStart } from '../../../src/state/runs/attempts/execution-start.ts';
import { keyOfRun, type RunRef } from '../../../src/state/runs/records.ts';
import type { StoredRuns } from './types.ts';

/**
 * If the state has recorded this execution as lost, and knows no result, returns its start message. The dispatcher can
 * then handle it like an open one: stop it, and pass its result to the processors.
 */
export function startOfLost(stored: StoredRuns, name: JobName, id: ExecutionId): ExecutionStart | undefined {
  const record = stored.execution(currentName(stored, name), id);
  const job = record && stored.job(record.job);
  if (job === undefined || record?.state.type !== 'lost') return undefined;
  const attempts = {
    execution: (of: JobName, ...key: Parameters<typeof executionId>) => stored.execution(of, executionId(...key)),
    get: (run: RunRef) => stored.get('runs', keyOfRun(run.job, run.runStamp)),
  };
  const { keepsSlot, ...start } = executionStart(job, record, null, attempts, stored);
  // Its slot was released, so the next run may already be on its way.
  return keepsSlot === true ? { ...start, stop: start.stop ?? 'replaced' } : start;
}

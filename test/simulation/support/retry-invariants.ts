import { expect } from 'vitest';
import type { JobRecord } from '../../../src/state/jobs/records.ts';
import type { StateReader } from '../../../src/state/machine/state-reader.ts';
import { firstResultOf } from '../../../src/state/runs/attempts/attempt-state.ts';
import type { AttemptRecord } from '../../../src/state/runs/records.ts';
import { lasting, patientPausesMs } from './jobs.ts';
import type { SimulatedMachine } from './simulated-executor.ts';
import type { Tally } from './tally.ts';

/**
 * Checks the pauses between the attempts of a job. With `retry`, they are as long as requested, or up to a tenth
 * shorter. Otherwise, they take at least half a second per attempt. Pauses in which the clock was changed are not
 * checked.
 */
export function checkPauses(
  reader: StateReader,
  machine: SimulatedMachine,
  leapsAtMs: readonly number[],
  tally: Tally,
): void {
  for (const { name, retries } of lasting) {
    const job = retries === 0 ? undefined : reader.job(name);
    if (job !== undefined) checkJob(job, reader.attemptsOfJob(job.name), machine, leapsAtMs, tally);
  }
}

function checkJob(
  job: JobRecord,
  records: readonly AttemptRecord[],
  machine: SimulatedMachine,
  leapsAtMs: readonly number[],
  tally: Tally,
): void {
  const begunAtMs = new Map(machine.begun.map(({ executionId, atMs }) => [executionId, atMs]));
  for (const { attempt, runStamp, stamp, node } of records) {
    const id = `${stamp}-${node}`;
    expect(attempt, `attempts of ${runStamp}`).toBeLessThanOrEqual(job.retries + 1);
    const before = records.find((other) => other.runStamp === runStamp && other.attempt === attempt - 1);
    const fromMs = before === undefined ? undefined : machine.endedAtMs.get(`${before.stamp}-${before.node}`);
    const toMs = begunAtMs.get(id);
    if ((before && firstResultOf(before)) !== 'failed' || fromMs === undefined || toMs === undefined) continue;
    if (leapsAtMs.some((atMs) => fromMs <= atMs && atMs <= toMs)) continue;
    const leastMs = job.retry === null ? attempt * 500 : 0.9 * (patientPausesMs[attempt - 2] ?? 0);
    expect(toMs - fromMs, `the pause before ${id}`).toBeGreaterThanOrEqual(leastMs - 1);
    tally.count('retry: pause as configured');
  }
}

import { expect } from 'vitest';
import { wallMs } from '../../../src/common/units.ts';
import type { StateReader } from '../../../src/state/machine/state-reader.ts';
import { backupBytes, restoreBytes } from '../../support/state/backups.ts';
import { StateHarness } from '../../support/state/state-harness.ts';

/** Whatever has happened, a new cluster accepts the backup, and gets the executions and the status of each job. */
export function checkBackup(original: StateReader, atMs: number): void {
  const copy = new StateHarness();
  copy.nowMs = wallMs(atMs);
  restoreBytes(copy, backupBytes({ reader: original, nowMs: copy.nowMs }), (command) => copy.apply(command));
  original.eachJob(({ name, status, openRuns }) => {
    const executionsIn = (reader: StateReader): readonly string[] =>
      reader.executions(name).map(({ stamp, node, outcome }) => `${stamp} on ${node}: ${outcome}`);
    const expected = executionsIn(original).map((text) => text.replace(/running$/, 'lost'));
    const restored = executionsIn(copy.reader);
    // A restore also deletes the oldest executions that the retention of the job doesn't keep.
    expect(restored, `restored executions of ${name}`).toEqual(expected.slice(-restored.length));
    if (openRuns === 0) expect(copy.job(name).status, `restored status of ${name}`).toBe(status);
  });
}

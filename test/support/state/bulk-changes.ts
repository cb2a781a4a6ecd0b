import { BulkChanges } from '../../../actors/scheduler/bulk-changes.ts';
import { EPOCH_INSTANT, monoMs } from '../../../src/common/units.ts';
import { cronExtensions } from '../../../src/schedule/cron-extensions.ts';
import { IntlZones } from '../../../src/schedule/time-zones.ts';
import { ScheduleRules } from '../../../src/state/jobs/definition/schedule-rules.ts';
import type { StateHarness } from './state-harness.ts';

/**
 * Applies all bulk changes, as the leader does. Returns the number of commands. `beforeCommand` is called between the
 * creation of the first command and its application.
 */
export function completeBulkChanges(state: StateHarness, beforeCommand?: () => void): number {
  const { reader } = state;
  const changes = new BulkChanges(reader, new ScheduleRules(new IntlZones('UTC'), cronExtensions));
  changes.read();
  let commands = 0;
  for (let atMs = 0; changes.nextDeadline() !== null; atMs += 1_000) {
    for (const command of changes.takeDue(state.nowMs, monoMs(atMs), () => EPOCH_INSTANT)) {
      if (commands === 0) beforeCommand?.();
      state.apply(command);
      commands += 1;
    }
  }
  return commands;
}

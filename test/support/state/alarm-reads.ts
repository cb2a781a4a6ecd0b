import type { Alarms } from '../../../actors/notifier/core/alarms.ts';
import type { JobName, WallMs } from '../../../src/common/units.ts';
import type { StateReader } from '../../../src/state/machine/state-reader.ts';
import { raisedAlarms } from '../../../src/state/problems/problem-reads.ts';
import type { JobAlarm } from '../../../src/state/problems/records.ts';
import { testRules } from '../api/api-harness.ts';
import type { StateHarness } from './state-harness.ts';

/** The parts of the state that `Alarms` reads. */
export const alarmReads = (reader: StateReader) => ({
  rules: testRules,
  state: reader,
  job: reader.job.bind(reader),
  jobsAfter: reader.jobsAfter.bind(reader),
  raisedAlarms: (name: JobName) => raisedAlarms(reader, name),
  openAttempts: reader.openAttempts.bind(reader),
  pauses: () => reader.list('schedulePauses'),
  notes: reader.notes.bind(reader),
  waitingWork: reader.waitingWork.bind(reader),
  runs: reader.runs.bind(reader),
  hasRules: (level: number) => (reader.single('ruleLevel') ?? 0) >= level,
});

/** Returns the alarms that are raised at this time, and stores them as the notifier does. */
export function raiseAlarms(state: StateHarness, alarms: Alarms, nowMs: WallMs): readonly JobAlarm[] {
  const raised = alarms.check(nowMs);
  if (raised.length > 0) state.apply({ type: 'raiseAlarms', alarms: raised });
  return raised.map(({ alarm }) => alarm);
}

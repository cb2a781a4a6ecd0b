import type { JobName } from '../../../src/common/units.ts';
import type { StateReader } from '../../../src/state/machine/state-reader.ts';
import { testRules } from '../api/api-harness.ts';

/** The parts of the state that `Alarms` reads. */
export const alarmReads = (reader: StateReader) => ({
  rules: testRules,
  job: reader.job.bind(reader),
  jobsAfter: reader.jobsAfter.bind(reader),
  jobCount: reader.jobCount.bind(reader),
  mark: () => reader.single('notified'),
  latestExecutions: (name: JobName) => reader.latestExecutions(name, 100),
  openExecutions: reader.openExecutions.bind(reader),
  pauses: () => reader.list('schedulePauses'),
  notes: reader.notes.bind(reader),
  waitingWork: reader.waitingWork.bind(reader),
  runs: reader.runs.bind(reader),
});

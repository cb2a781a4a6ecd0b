import { SchedulerScript } from '../support/scripts/scheduler-script.ts';
import { describeScripts } from '../support/scripts/script-files.ts';

describeScripts(
  'the scheduler with the state of jobs, as text',
  new URL('./scheduler/', import.meta.url),
  () => new SchedulerScript(),
);

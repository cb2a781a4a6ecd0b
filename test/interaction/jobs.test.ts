import { JobScript } from '../support/scripts/job-script.ts';
import { describeScripts } from '../support/scripts/script-files.ts';

describeScripts(
  'interaction with the state of jobs, as text',
  new URL('./jobs/', import.meta.url),
  () => new JobScript(),
);

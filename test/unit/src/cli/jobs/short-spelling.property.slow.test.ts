import fc from 'fast-check';
import { expect, it } from 'vitest';
import { jobsInText } from '../../../../../src/cli/jobs/apply/job-files.ts';
import { jobYaml } from '../../../../../src/cli/jobs/apply/job-yaml.ts';
import { withPlaceholderModeInJson } from '../../../../../src/cli/jobs/apply/placeholder-mode.ts';
import { asStored, variedJobs } from '../../../../support/jobs/varied-jobs.ts';

it('writing a job in the short spelling and reading it gives the same job', () => {
  let shortJobs = 0;
  fc.assert(
    fc.property(variedJobs, (job) => {
      const text = jobYaml(job, 'short');
      const [read = {}] = jobsInText(text, false);
      expect(asStored(read), text).toEqual(withPlaceholderModeInJson(job, 'basic'));
      if (!text.includes('executor_config')) shortJobs += 1;
    }),
    { numRuns: 500 },
  );
  // A writer that never shortens anything would also have this property.
  expect(shortJobs).toBeGreaterThan(150);
});

it.each([
  'name: a\nschedule: 30 2 * * *\nnode: web1\ncommand: echo "$HOME"\nenv:\n  A: "1"\n  L: a,b\n',
  'name: a\nafter: b\nscript: |\n  #!/usr/bin/env python3\n  print(1)\ntimeout: 1m\n',
  'name: a\nschedule: "@daily"\nurl: http://a/\nmethod: POST\nheaders:\n  A: b\nbody: x=1\ntimeout: 90s\n',
  'name: a\nschedule: "@daily"\nimage: alpine\ncommand: date\nretry: 30s\n',
])('the job %j is written as it was read', (text) => {
  const [read = {}] = jobsInText(text, false);
  expect(jobYaml(asStored(read) ?? {}, 'short')).toBe(text);
});

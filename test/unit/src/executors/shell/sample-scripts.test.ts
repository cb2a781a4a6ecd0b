import { afterAll, describe, expect, it } from 'vitest';
import { jobsInText } from '../../../../../src/cli/jobs/apply/job-files.ts';
import { needs } from '../../../../support/processes/programs.ts';
import { type Config, modes, ShellJobs } from '../../../../support/processes/shell-jobs.ts';
import { isSample } from '../../../../support/sample.ts';
import { runAsFile, sampleScripts, withoutScriptPath } from '../../../../support/sample-scripts.ts';

/** Pastes a script into a job file, and returns the settings that `apply` sends. */
function configFromFile(name: string, script: string): Config {
  const file = `name: ${name}\nschedule: "@manually"\nscript: |\n${script.replace(/^(?=.)/gm, '  ')}`;
  return jobsInText(file, false)[0]?.executor_config as Config;
}

describe('a script from a job file has the same output and exit code as an executable file, with both launchers', () => {
  const launchers = modes.map((mode) => new ShellJobs({ mode }));
  afterAll(() => Promise.all(launchers.map((jobs) => jobs.close())));

  const scripts = sampleScripts.filter((_, index) => !isSample || index % 4 === 0);
  for (const { name, program, text, exitCode } of scripts) {
    it(name, needs(program), async () => {
      const asFile = runAsFile(text);
      expect(asFile.exitCode).toBe(exitCode);
      const reason = exitCode === 0 ? '' : `exit status ${exitCode}\n`;
      for (const jobs of launchers) {
        const { success, output } = await jobs.record(configFromFile(name, text));
        expect([success, withoutScriptPath(output)]).toEqual([exitCode === 0, reason + asFile.output]);
      }
    });
  }
});

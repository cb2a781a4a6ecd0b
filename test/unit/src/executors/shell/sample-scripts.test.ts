import { afterAll, describe, expect, it } from 'vitest';
import { needs } from '../../../../support/processes/programs.ts';
import { modes, ShellJobs, scriptConfig } from '../../../../support/processes/shell-jobs.ts';
import { isSample } from '../../../../support/sample.ts';
import { runAsFile, sampleScripts, withoutScriptPath } from '../../../../support/sample-scripts.ts';

describe('a script has the same output and exit code as an executable file, with both launchers', () => {
  const launchers = modes.map((mode) => new ShellJobs({ mode }));
  afterAll(() => Promise.all(launchers.map((jobs) => jobs.close())));

  const scripts = sampleScripts.filter((_, index) => !isSample || index % 4 === 0);
  for (const { name, program, text, exitCode } of scripts) {
    it(name, needs(program), async () => {
      const asFile = runAsFile(text);
      expect(asFile.exitCode).toBe(exitCode);
      const reason = exitCode === 0 ? '' : `exit status ${exitCode}\n`;
      for (const jobs of launchers) {
        const { success, output } = await jobs.record(scriptConfig(text));
        expect([success, withoutScriptPath(output)]).toEqual([exitCode === 0, reason + asFile.output]);
      }
    });
  }
});

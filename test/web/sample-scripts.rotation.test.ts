import { describe, expect, it } from 'vitest';
import { needs } from '../support/processes/programs.ts';
import { runAsFile, sampleScripts, withoutScriptPath } from '../support/sample-scripts.ts';
import { needsBrowser } from './support/browser.ts';
import { startInterface } from './support/interface.ts';
import { pasteScript, saveAndRun, select } from './support/job-form.ts';

describe('a script that is pasted into the form has the same output and exit code as a file', needsBrowser, () => {
  const { node, visit } = startInterface();

  for (const { name, program, text, exitCode } of sampleScripts) {
    it(name, needs(program), async () => {
      await visit('/ui/new', async (page) => {
        await page.getByLabel('Name', { exact: true }).fill(name);
        await pasteScript(page, text);
        await select(page, 'Manually');
        await saveAndRun(page, name);
        await page
          .getByRole('heading')
          .getByText(exitCode === 0 ? 'Succeeded' : 'Failed', { exact: true })
          .waitFor();
      });
      const answer = await node().request({ method: 'GET', path: `/v1/jobs/${name}/executions` });
      const [{ output }] = JSON.parse(answer.text);
      const asFile = runAsFile(text);
      const reason = asFile.exitCode === 0 ? '' : `exit status ${asFile.exitCode}\n`;
      expect(withoutScriptPath(output)).toBe(reason + asFile.output);
    });
  }
});

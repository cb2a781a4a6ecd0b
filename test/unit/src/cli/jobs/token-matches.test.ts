import { expect, it } from 'vitest';
import { ApiHarness } from '../../../../support/api/api-harness.ts';
import { commandLineOf } from '../../../../support/cli/command-line.ts';

it.each([
  ['deploy', 'deploy, deploy-prod'],
  ['deploy-', 'deploy-prod'],
  ['x', 'none'],
])('a token for %s lists its jobs on standard error', async (prefix, names) => {
  const api = new ApiHarness();
  for (const name of ['auto-deploy', 'deploy', 'deploy-prod', 'export']) api.state.setJob(name);
  const cli = await commandLineOf(api);
  const { out, error } = await cli('tokens', 'create', 'ci', '--jobs', prefix, '--expires', 'never');
  expect(out).toMatch(/^carillon_\w+\n$/);
  expect(error).toContain(`Now: ${names}\n`);
});

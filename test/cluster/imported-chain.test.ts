import { expect, it } from 'vitest';
import { cli, noTerminal } from '../support/cli/cli.ts';
import { imported } from '../support/cli/imports.ts';
import { fewThreads, NodeProcess } from '../support/processes/node-process.ts';
import { waitUntil } from '../support/wait-until.ts';

it('the last step of a Rundeck job gets the options of the run, also after a step has failed', async () => {
  const options = [{ name: 'db', value: 'shop' }, { name: 'empty' }, { name: 'year', value: '${DATE-1:yyyy}' }];
  const commands = [
    { exec: 'false' },
    { exec: 'true' },
    { script: "echo '<@option.db@|@option.empty@|@option.year@>'" },
  ];
  const { out } = await imported(
    JSON.stringify([{ name: 'a', options, sequence: { keepgoing: true, commands } }]),
    '--host',
    'n0',
  );
  const node = await NodeProcess.start({ flags: [fewThreads] });
  try {
    const run = (args: readonly string[], input = '') =>
      cli(args, { environment: { CARILLON_API: node.url } }, 0, noTerminal, input);
    expect(await run(['jobs', 'apply', '-f', '-', '--yes'], out)).toMatchObject({
      exitCode: 0,
      error: expect.stringMatching(/^1 imported job is disabled\. .*: carillon jobs enable a\n$/),
    });
    await run(['jobs', 'enable', 'a']);
    await run(['jobs', 'run', 'a', '--param', 'db= $(x)  "y" ']);
    const output = async () => (await run(['logs', 'a-step-3'])).out;
    await waitUntil(async () => (await output()) !== '', { what: 'the last step has run' });
    expect(await output()).toMatch(/^< \$\(x\) {2}"y" \|\|\d{4}>\n$/);
  } finally {
    await node.dispose();
  }
});

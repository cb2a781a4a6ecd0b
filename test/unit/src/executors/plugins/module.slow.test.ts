import { afterAll, describe, expect, it } from 'vitest';
import { createPluginRunner } from '../../../../../src/executors/plugins/runner.ts';
import type { PluginRunner } from '../../../../../src/executors/plugins/types.ts';
import { callPlugin, closeRunner, pluginScripts } from '../../../../support/processes/plugin-calls.ts';
import { TemporaryFolder } from '../../../../support/temporary-folder.ts';

const folder = new TemporaryFolder();
const source = `
import { execSync } from 'node:child_process';
const hang = () => { for (;;); };
const acts = {
  answer: () => ({ success: false, error: 'no', output: 'bye' }),
  nothing: () => undefined,
  print: () => { console.log('printed', process.env.GIVEN, process.env.SECRET); },
  child: (output) => {
    output('before, ');
    execSync('cat; echo "{}"; echo error >&2; echo line >&3', { stdio: [0, 1, 2, 3] });
    console.log('after');
  },
  throw: () => { throw new Error('broken\\nin two'); },
  exit: () => process.exit(7),
  later: () => new Promise(() => setTimeout(() => { throw new Error('late'); }, 1)),
  memory: () => { const kept = []; for (;;) kept.push(new Array(3e7).fill(0.5)); },
  hang: (output) => { output('hanging'); hang(); },
  wait: (output, signal) => new Promise((end) => {
    output('waiting');
    signal.addEventListener('abort', () => end('stopped'));
  }),
  flood: (output) => { for (let i = 0; i < 1e5; i += 1) output('0123456789'); output('end'); },
};
export default ({ act }, { output, signal }) => acts[act](output, signal);
`;
folder.write('acts.mjs', source);
folder.write('empty.mjs', 'export const nothing = 1;');

const runnerOf = (name: string, timeoutMs = 60_000, given = 'given'): PluginRunner => {
  const noShell = (): never => {
    throw new Error('a module must not run in a shell');
  };
  return createPluginRunner(
    { type: 'module', path: `${folder.path}/${name}.mjs`, environment: { GIVEN: given }, timeoutMs },
    { shell: noShell, scripts: pluginScripts },
  );
};
const runner = runnerOf('acts');

afterAll(async () => {
  await closeRunner(runner);
  folder.remove();
});

describe('a module plugin', () => {
  it.each([
    ['the value that it returns', 'answer', { success: false, error: 'no', text: 'bye' }],
    ['an empty result if it returns nothing', 'nothing', { success: true, error: '', text: '', hasOutput: false }],
    ['its output and its own environment', 'print', { success: true, text: 'printed given undefined\n' }],
    [
      'the output of its child processes',
      'child',
      { success: true, text: expect.stringMatching(/^before, \{\}\n(?=[\s\S]*^error$)[\s\S]*^after$/m) },
    ],
    ['the exit code of its process', 'exit', { success: false, error: expect.stringContaining('exit status 7') }],
    ['an uncaught error', 'later', { success: false, error: 'late' }],
    ['the end of a very long output', 'flood', { success: true, text: expect.stringMatching(/0123456789end$/) }],
  ])('a call of a module ends with %s', async (_what, act, expected) => {
    expect(await callPlugin(runner, { act }).ended).toMatchObject(expected);
  });

  it('a call fails with the message of the error that the module throws, and with the stack trace as output', async () => {
    const ended = await callPlugin(runner, { act: 'throw' }).ended;
    expect(ended).toMatchObject({ success: false, error: 'broken in two' });
    expect(ended.text).toContain('acts.mjs:');
  });

  it('a module that never returns does not affect other calls', async () => {
    const other = callPlugin(runner, { act: 'wait' });
    const hanging = callPlugin(runner, { act: 'hang' });
    await Promise.all([other.saw('waiting'), hanging.saw('hanging')]);
    hanging.handle.stop(1);
    expect(await hanging.ended).toMatchObject({ success: false, error: 'the attempt was stopped', text: 'hanging' });
    other.handle.stop(60_000);
    expect(await other.ended).toMatchObject({ success: true, text: 'waitingstopped' });
  });

  it('a module that runs out of memory does not crash the node, and the next call gets a new process', async () => {
    const ended = await callPlugin(runner, { act: 'memory' }).ended;
    expect(ended).toMatchObject({ success: false, error: expect.stringMatching(/SIGABRT|memory/) });
    expect(await callPlugin(runner, { act: 'answer' }).ended).toMatchObject({ text: 'bye' });
  });

  it('a call of a module is ended after its timeout', async () => {
    const hasty = runnerOf('acts', 50);
    const ended = await callPlugin(hasty, { act: 'hang' }).ended;
    expect(ended.error).toBe('the module took longer than 50ms and was stopped');
    await closeRunner(hasty);
  });

  it('a call fails if the process for the module cannot be started', async () => {
    const unstartable = runnerOf('acts', 60_000, 'a\0b');
    expect(await callPlugin(unstartable, { act: 'answer' }).ended).toMatchObject({
      success: false,
      error: expect.stringContaining('null bytes'),
    });
    await closeRunner(unstartable);
  });

  it('each call fails with the reason if the module is missing or exports no function', async () => {
    for (const [name, error] of [
      ['empty', /the default export of the module is not a function/],
      ['missing', /Cannot find module/],
    ] as const) {
      const broken = runnerOf(name);
      expect((await callPlugin(broken, {}).ended).error).toMatch(error);
      await closeRunner(broken);
    }
  });
});

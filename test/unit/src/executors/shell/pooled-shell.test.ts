import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { afterEach, describe, expect, it } from 'vitest';
import { launchFrame, pooledShellScript } from '../../../../../src/executors/shell/pooled-shell.ts';
import { needsProc } from '../../../../support/processes/programs.ts';
import { TemporaryFolder } from '../../../../support/temporary-folder.ts';

const killed = {
  program: '/bin/sh',
  argumentZero: 'sh',
  args: ['-c', 'kill -9 $$'],
  environment: new Map(),
  workingDirectory: null,
  account: null,
  input: null,
};
const nothingTold = { usual: [], missing: [], further: [] };
const folder = new TemporaryFolder();
afterEach(() => folder.remove());

describe('a pre-forked shell', needsProc, () => {
  it('a shell ends when its input closes, even if its job is killed after the pipe for its messages was removed', async () => {
    const words = join(folder.path, 'no-pipe');
    const args = ['--norc', '--noprofile', '-c', pooledShellScript, 'carillon-pool', words, 'ITS_NAME'];
    const shell = spawn('/bin/bash', args, { env: { PATH: process.env.PATH, LC_ALL: 'C' } });
    let answers = '';
    shell.stdout.setEncoding('latin1').on('data', (text: string) => {
      answers += text;
    });
    const closed = once(shell, 'close');
    shell.stdin.end(launchFrame(killed, '/dev/null', nothingTold));
    await closed;
    expect(answers).toMatch(/^(?:0m0\.\d{3}s 0m0\.\d{3}s\n){2}ended \d+ 137 signalled\n$/);
  });
});

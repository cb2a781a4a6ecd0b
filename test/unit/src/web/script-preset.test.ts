import { afterAll, expect, it } from 'vitest';
import { createClosingLines } from '../../../../actors/executor/core/tracked-executions.ts';
import { readJob } from '../../../../src/state/jobs/spelling/read-job.ts';
import {
  describeScript,
  hasCommands,
  scriptStart,
  withoutSecondStart,
} from '../../../../src/web/pages/jobs/edit/script.ts';
import { ShellJobs, scriptConfig } from '../../../support/processes/shell-jobs.ts';
import { TemporaryFolder } from '../../../support/temporary-folder.ts';

const folder = new TemporaryFolder();
const jobs = new ShellJobs({ mode: 'spawn', scratchDirectory: folder.path });
afterAll(async () => {
  await jobs.close();
  folder.remove();
});

const run = (commands: string, settings = {}) =>
  jobs.start({ ...scriptConfig(scriptStart + commands), cwd: folder.path, ...settings }).ended;

async function closingLinesOf(commands: string, settings = {}): Promise<string> {
  const result = await run(commands, settings);
  return new TextDecoder().decode(createClosingLines(result, null));
}

it('a script from the form stops if the first command of a pipe fails', async () => {
  const { success, exitCode, output } = await run('(exit 3) | gzip > shop.gz\necho replaced the good copy');
  expect([success, exitCode, output.length]).toEqual([false, 3, 0]);
});

it('exit code 141 is explained, and the advice works', async () => {
  expect(await closingLinesOf('yes | head -1')).toContain('write { COMMAND || true; } | head');
  expect((await run('{ yes || true; } | head -1')).success).toBe(true);
});

it('a missing bash is explained, but no other missing program', async () => {
  expect(await closingLinesOf('date', { env: `PATH=${folder.path}` })).toContain('bash was not found');
  expect(await closingLinesOf('env no-such-program')).not.toContain('bash was not found');
});

it('the proposed lines alone are not a command', () => {
  expect([hasCommands(scriptStart), hasCommands(`${scriptStart}date`)]).toEqual([false, true]);
});

it('a pasted script with a #! line replaces the proposed lines', () => {
  expect(withoutSecondStart(`${scriptStart}#!/bin/zsh\ndate`)).toBe('#!/bin/zsh\ndate');
});

it.each([
  [`${scriptStart}dump | gzip`, 'Stops at the first error, also in a pipe', false],
  ['#!/bin/sh -e\ndump | gzip', 'Stops at the first error, but not in a pipe', true],
  ['#!/bin/sh -e\ndump || echo "a | b"', 'Stops at the first error, but not in a pipe', false],
  ['#!/bin/bash\n# set -e\ndump\nupload', 'Only the last command decides the result', true],
  ['echo "$HOME"', 'Only the last command decides the result', false],
  ['date', 'Runs without a shell', false],
])('the line below the script %j says: %s', (script, words, isRisky) => {
  expect(describeScript(readJob({ script }).job)).toMatchObject({ words, isRisky });
});

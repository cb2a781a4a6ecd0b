import { afterAll, describe, expect, it } from 'vitest';
import { createWorkEnd } from '../../../../../actors/executor/core/tracked-attempts.ts';
import { describeRedirectedErrors } from '../../../../../src/executors/shell/redirected-errors.ts';
import { type Config, ShellJobs, scriptConfig } from '../../../../support/processes/shell-jobs.ts';

it.each([
  '>/dev/null 2>&1',
  '> /dev/null 2> /dev/null',
  '2>/dev/null',
  '&>/dev/null',
  '>& /dev/null',
  '1>/dev/null 2>&1',
])('a command that ends in %s discards its errors', (end) => {
  for (const command of [`backup ${end}`, `cd /srv && backup ${end}; # nightly\n`])
    expect(describeRedirectedErrors(command)).toBe(`the command discards its output: to see the error, remove ${end}`);
});

it.each(['backup', 'backup >/dev/null', 'backup 2>&1 >/dev/null', 'a 2>/dev/null; b', 'a 2>&1 | b', 'echo no >&2'])(
  'the errors of %s reach Carillon',
  (command) => expect(describeRedirectedErrors(command)).toBeUndefined(),
);

describe('the line that explains a failure', () => {
  const jobs = new ShellJobs({ mode: 'spawn' });
  afterAll(() => jobs.close());

  async function lineOf(config: Config): Promise<string | undefined> {
    const result = await jobs.start(config, 'backup').ended;
    return createWorkEnd('backup', result, null, 10_000).ending?.line;
  }

  it('says where the errors have gone, unless the command has printed something', async () => {
    const failing = (command: string) => lineOf({ shell: 'true', command });
    expect(await failing('ls /missing >/dev/null 2>&1')).toMatch(/^the command discards its output/);
    expect(await failing('ls /missing >>/dev/zero 2>&1')).toMatch(/writes its errors to a file$/);
    expect(await failing('echo no disk; ls /missing >/dev/null 2>&1')).toBe('no disk');
  });

  it('names a script without its temporary folder', async () => {
    // Without the slash, a folder in PATH that the user can't read would cause another message. Dash and bash word it
    // differently.
    expect(await lineOf(scriptConfig('#!/bin/sh\n/no-such-program'))).toMatch(
      /^backup\.job: .*no-such-program: (not found|No such file)/,
    );
  });
});

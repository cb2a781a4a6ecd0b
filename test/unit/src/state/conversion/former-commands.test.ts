import { describe, expect, it } from 'vitest';
import { defaultShell, shellWithPipefail } from '../../../../../src/common/shells.ts';
import type { StringMap } from '../../../../../src/common/string-map.ts';
import { settingsOfStart, withCurrentDefaults } from '../../../../../src/state/conversion/previous-settings.ts';
import { upgradeJob } from '../../../../../src/state/conversion/upgrade-jobs.ts';
import { readEnvironment } from '../../../../../src/state/jobs/definition/environment-config.ts';
import { attemptStart } from '../../../../support/state/attempt-start.ts';
import { submitted } from '../../../../support/state/state-harness.ts';

const dump = 'pg_dump shop | gzip > shop.gz';

describe('the upgrade of a stored job', () => {
  it.each<[string, StringMap, StringMap]>([
    ['shell', { command: 'cp a b; rm a' }, { shell: 'true' }],
    ['shell', { command: '#!/bin/bash -e\nfalse\necho on' }, { shell: 'true' }],
    ['container', { image: 'alpine', command: 'a\nb' }, { shell: 'true' }],
    ['kubernetes', { image: 'alpine', command: 'echo $HOME' }, { shell: 'true' }],
    ['kubernetes', { image: 'alpine', command: 'date', shell: 'zsh' }, { shell: 'true' }],
    ['shell', { command: dump }, { shell: shellWithPipefail }],
    ['shell', { command: dump, shell: 'true' }, { shell: shellWithPipefail }],
    ['shell', { command: dump, shell: 'bash -e' }, { shell: 'bash -e -o pipefail' }],
    ['shell', { command: dump, shell: 'true', interpreter: '/bin/sh -e' }, { interpreter: '/bin/sh -e -o pipefail' }],
    ['shell', { command: 'date', env: 'HOSTS=a,b,c,MODE=1' }, { env: 'HOSTS=a,b,c,MODE=1,HOSTS=a' }],
    ['shell', { command: 'echo $HOME *' }, {}],
    ['shell', { command: 'curl url?a=1&b=2 && next' }, {}],
    ['shell', { command: 'ls | head -1', shell: 'true', env: 'A=1,' }, {}],
    ['shell', { command: 'read | zip', shell: 'python3' }, {}],
    ['container', { command: 'a; b' }, {}],
    ['my-plugin', { command: dump }, {}],
  ])('with the executor %s and %j sets %j, once', (executor, executorConfig, changes) => {
    const upgraded = upgradeJob(submitted('a', { executor, executorConfig }));
    expect(upgraded.executorConfig).toEqual({ ...executorConfig, ...changes });
    expect(upgradeJob(upgraded)).toBe(upgraded);
  });

  it('keeps the value that a variable with commas had', () => {
    const { executorConfig } = upgradeJob(submitted('a', { executor: 'shell', executorConfig: { env: 'H=a,,b,' } }));
    expect([readEnvironment({ env: 'H=a,,b,' }).get('H'), readEnvironment(executorConfig ?? {}).get('H')]).toEqual([
      'a,,b',
      'a',
    ]);
  });

  it('gives a job for Windows no pipefail, and removes keep_body', () => {
    const windows = submitted('a', { executor: 'shell', executorConfig: { command: dump }, tags: { os: 'windows' } });
    expect(upgradeJob(windows).executorConfig).toEqual({ command: dump, shell: 'true' });
    const call = submitted('a', { executor: 'http', executorConfig: { url: 'http://a', redirects: 'keep_body' } });
    expect(upgradeJob(call).executorConfig).toEqual({ url: 'http://a' });
  });
});

describe('a start message', () => {
  it.each<[string, StringMap, StringMap]>([
    ['http', { url: 'http://a' }, { url: 'http://a', expectCode: '2xx' }],
    ['shell', { command: 'rm *', shell: defaultShell }, { command: 'rm *', shell: 'true' }],
    ['shell', { command: dump, shell: shellWithPipefail }, { command: dump, shell: 'true' }],
    ['shell', { command: dump, interpreter: '/bin/sh -o pipefail' }, { command: dump, interpreter: '/bin/sh' }],
    ['shell', { command: '#!/bin/python\n1' }, { command: '#!/bin/python\n1', interpreter: '/bin/python' }],
    ['shell', { command: 'date', env: 'H=a,b' }, { command: 'date', env_json: '{"H":"a,b"}' }],
    ['shell', { command: 'a; b' }, { command: 'a; b' }],
  ])('for %s and %j has %j for agents of 0.13, and the job for all others', (executor, executorConfig, former) => {
    const start = withCurrentDefaults(attemptStart(1n, { executor, executorConfig }));
    expect(start.executorConfig).toEqual(former);
    expect(settingsOfStart(start)).toEqual(executorConfig);
  });

  it('keeps plain sh until the cluster has adopted the new defaults', () => {
    const start = attemptStart(1n, { executorConfig: { command: dump } });
    expect(settingsOfStart(start)).toEqual({ command: dump, shell: 'true' });
  });
});

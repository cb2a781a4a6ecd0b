import { describe, expect, it } from 'vitest';
import { loadConfig } from '../../../../src/config/load.ts';
import { fakeConfigHost, given } from '../../../support/fakes/config-host.ts';

const load = (yaml: string) =>
  loadConfig(given({ config: '/etc/carillon/a.yaml' }), fakeConfigHost({ files: { '/etc/carillon/a.yaml': yaml } }));

describe('custom executors and processors', () => {
  it('plugins are programs or modules, whose paths are relative to the configuration file', async () => {
    const { config } = await load(`
server: true
executors:
  Greet: { command: greet --loud, env: 'A=b', mem_limit: 1GB }
  sum: { module: sum.mjs, env: 'A=b,C=d=e', timeout: 90s }
  bell: { dkron: dkron-executor-bell }
processors:
  keep: { command: keep }
`);
    expect(config.executors).toEqual({
      Greet: {
        type: 'program',
        config: { command: 'greet --loud', env: 'A=b', mem_limit: '1GB', timeout: '3600000ms' },
      },
      sum: { type: 'module', path: '/etc/carillon/sum.mjs', environment: { A: 'b', C: 'd=e' }, timeoutMs: 90_000 },
      // 500 hours, because Dkron has no time limit.
      bell: { type: 'dkron', path: '/etc/carillon/dkron-executor-bell', timeoutMs: 1_800_000_000 },
    });
    expect(config.processors).toEqual({ keep: { type: 'program', config: { command: 'keep', timeout: '30000ms' } } });
  });

  it.each([
    ['executors: [greet]', /key executors in \/etc\/carillon\/a.yaml: expected a map/],
    ['executors: { greet: greet.py }', /executors.greet in .*expected a map of strings/],
    ['executors: { greet: { timeout: 1h } }', /executors.greet in .*expected exactly one of `command`/],
    ['executors: { greet: { command: a, module: b } }', /expected exactly one of `command`/],
    ['executors: { greet: { module: b, su: ann } }', /unknown key su; with module, the keys module, env, timeout/],
    [
      'executors: { greet: { command: a, timeout: never } }',
      /timeout must be a duration such as 90s or 2h, .* but is never/,
    ],
    ['executors: { shell: { command: a } }', /shell is built in and can't be replaced/],
  ])('prevent the start if they are invalid: %s', async (yaml, problem) => {
    await expect(load(`server: true\n${yaml}\n`)).rejects.toThrow(problem);
  });
});

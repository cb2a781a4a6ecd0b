import { beforeEach, expect, it } from 'vitest';
import { nodeName, wallMs } from '../../../../../src/common/units.ts';
import { oldestLevel } from '../../../../../src/state/machine/command-levels.ts';
import { ApiHarness, testMember, textOf } from '../../../../support/api/api-harness.ts';
import { StateHarness } from '../../../../support/state/state-harness.ts';

let api: ApiHarness;

function save(who: string, name: string, node: string, more: object = {}): void {
  api.state.nowMs = wallMs(api.state.nowMs + 1_000);
  api.signature = { by: { who, from: '10.0.0.1', atMs: api.state.nowMs }, keepsFormer: true };
  const job = { name, schedule: '@manually', executor: 'shell', executor_config: { command: 'true' }, tags: { node } };
  expect(api.send('POST', '/v1/jobs', { body: JSON.stringify({ ...job, ...more }) }).status).toBe(201);
}

function titles(): readonly string[] {
  api.watchProblems();
  api.runToEnd();
  return (
    textOf(api.send('GET', '/v1/problems'))
      .match(/The operator [^"]*/g)
      ?.toSorted() ?? []
  );
}

beforeEach(() => {
  api = new ApiHarness(true, new StateHarness(undefined, oldestLevel));
  api.members = [
    { ...testMember, tags: { ...testMember.tags, server: 'true' } },
    { ...testMember, name: nodeName('a1'), tags: {} },
  ];
  for (const [name, role, jobs] of [
    ['billing', 'operator', 'billing-'],
    ['shop', 'operator', 'shop-'],
    ['web', 'operator', 'web-'],
    ['ann', 'admin', ''],
  ])
    api.send('POST', '/v1/tokens', { body: JSON.stringify({ name, role, jobs }) });
  save('billing', 'billing-dump', 'n0');
  save('shop', 'shop-report', 'a1', { processors: { files: { log_dir: '/tmp' } } });
  save('web', 'web-on-agent', 'a1');
  save('web', 'web-call', 'n0', { executor: 'http', executor_config: { method: 'GET', url: 'http://web/' } });
  save('ann', 'web-of-admin', 'n0');
  api.state.adoptRules();
});

it('after the upgrade, a problem names each operator whose jobs use a server, and the command that allows them', () => {
  expect(titles()).toEqual([
    expect.stringMatching(/^The operator billing .* such as billing-dump\..*: carillon nodes allow n0 billing-$/),
    expect.stringMatching(/^The operator shop .* such as shop-report\./),
  ]);
});

it.each([
  [
    'the server allows the jobs',
    () => api.state.apply({ type: 'setAllowList', node: nodeName('n0'), prefixes: ['billing-'] }),
  ],
  ['the job is deleted', () => api.send('DELETE', '/v1/jobs/billing-dump')],
  ['an admin has edited the job', () => save('ann', 'billing-dump', 'n0', { retries: 1 })],
])('the problem of an operator ends when %s', (_, act) => {
  expect(titles()).toHaveLength(2);
  act();
  expect(titles()).toEqual([expect.stringContaining('The operator shop')]);
});

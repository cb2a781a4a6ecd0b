import { afterEach, beforeEach, expect, it } from 'vitest';
import { HttpApi } from '../../../../support/api/http-api.ts';

let api: HttpApi;
beforeEach(async () => {
  api = await HttpApi.start();
  for (const name of ['a', 'b']) api.harness.state.setJob(name, { owner: 'billing' });
});
afterEach(() => api.close());

const areDisabled = () => ['a', 'b'].map((name) => api.harness.state.job(name).disabled);

it('carillon jobs disable changes the selected jobs, and carillon jobs undo reverts that', async () => {
  const { out, exitCode } = await api.cli(['jobs', 'disable', '--owner', 'billing']);
  expect(exitCode).toBe(0);
  expect(out).toBe('Disabled 2 jobs\nTo undo: carillon jobs undo --bulk-change 1de66b1e\n');
  expect(areDisabled()).toEqual([true, true]);
  api.harness.uuid = '2aaaaaaa-5ac7-07e6-3630-439294d5d3a1';
  expect((await api.cli(['jobs', 'undo', '--bulk-change', '1de66b1e'])).out).toMatch(/^Enabled 2 jobs\n/);
  expect(areDisabled()).toEqual([false, false]);
  api.harness.uuid = '3aaaaaaa-5ac7-07e6-3630-439294d5d3a1';
  expect((await api.cli(['jobs', 'disable', 'b'])).out).toMatch(/^Disabled 1 job\n/);
  expect(areDisabled()).toEqual([false, true]);
});

it.each([
  [['disable'], 'give either names of jobs, or options that select jobs'],
  [['enable', 'a', '--owner', 'billing'], 'give either names of jobs, or options that select jobs'],
  [['disable', 'a', 'none'], 'job none does not exist'],
  [['undo'], 'give either names of jobs or --bulk-change'],
  [['undo', '--bulk-change', 'none'], 'The bulk change does not exist'],
])('carillon jobs refuses %j', async (args, message) => {
  const { exitCode, error } = await api.cli(['jobs', ...args]);
  expect(exitCode).not.toBe(0);
  expect(error).toContain(message);
  expect(areDisabled()).toEqual([false, false]);
});

it.each([
  ['--owner', ['jobs', 'disable', '--owner', '']],
  ['--jobs', ['jobs', 'enable', '--owner', 'billing', '--jobs=']],
  ['--tag', ['jobs', 'disable', '--tag', '']],
  ['--selector', ['jobs', 'disable', '--selector', '']],
  ['--owner', ['rerun', '--from', '01:00', '--run', '--owner', '']],
  ['--owner', ['pause', '--until', '06:00', '--owner', '']],
  ['--owner', ['resume', '--owner', '']],
  ['--owner', ['runs', '--search', 'deadlock', '--owner', '']],
  ['--jobs', ['tokens', 'create', 'ci', '--role', 'admin', '--jobs', '']],
])('an empty value of %s does not select all jobs: %j', async (option, args) => {
  const { exitCode, error } = await api.cli(args);
  expect([exitCode, error]).toEqual([1, expect.stringMatching(`^Error: ${option}: `)]);
  expect(api.requests).toEqual([]);
});

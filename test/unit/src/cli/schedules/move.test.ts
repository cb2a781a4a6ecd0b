import { afterEach, beforeEach, expect, it } from 'vitest';
import { HttpApi } from '../../../../support/api/http-api.ts';

let api: HttpApi;
beforeEach(async () => {
  api = await HttpApi.start();
  for (const name of ['a', 'b']) api.harness.state.setJob(name, { schedule: '0 0 2 * * *' });
  api.harness.state.setJob('c', { schedule: '@every 1h' });
});
afterEach(() => api.close());

const schedules = () => ['a', 'b'].map((name) => api.harness.state.job(name).schedule);

it('carillon jobs move shows the new times and the load, and moves the jobs', async () => {
  const { out, error } = await api.cli(['jobs', 'move', 'a', 'b', 'c', '--spread', '10m', '--yes']);
  expect(out).toContain('JOB  SCHEDULE   NEW SCHEDULE\nb    0 2 * * *  1 2 * * *\n');
  expect(out).toMatch(/active runs in the next 24 hours: \d → \d\nChanged 1 job\nTo undo: /);
  expect(error).toBe('c is not moved: it has the schedule @every 1h\n');
  expect(schedules()).toEqual(['0 0 2 * * *', '0 1 2 * * *']);
  api.harness.uuid = '2aaaaaaa-5ac7-07e6-3630-439294d5d3a1';
  await api.cli(['jobs', 'move', 'a', '--by=-30m', '--yes']);
  expect(schedules()).toEqual(['0 30 1 * * *', '0 1 2 * * *']);
});

it.each([
  [['a'], 'give either --by or --spread'],
  [['a', '--by', 'soon'], '--by: "soon" must be a number of whole minutes'],
  [['a', '--by', '5m'], "can't ask for confirmation"],
])('carillon jobs move refuses %j', async (args, message) => {
  const { error, exitCode } = await api.cli(['jobs', 'move', ...args]);
  expect([exitCode, error]).toEqual([1, expect.stringContaining(message)]);
  expect(schedules()).toEqual(['0 0 2 * * *', '0 0 2 * * *']);
});

it('carillon load shows the busy nodes of each hour', async () => {
  const { out } = await api.cli(['load']);
  expect(out).toMatch(/^FROM +BUSY NODES +RUNS\n/);
  expect(out).toMatch(/T02:\d\d:00Z +1 of 1 +\d\n/);
  expect(out, 'equal hours share a row').not.toMatch(/Z( .*\n)\S+Z\1/);
});

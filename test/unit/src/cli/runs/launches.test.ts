import { afterEach, beforeEach, expect, it } from 'vitest';
import { wallMs } from '../../../../../src/common/units.ts';
import { HttpApi } from '../../../../support/api/http-api.ts';

let api: HttpApi;
beforeEach(async () => {
  api = await HttpApi.start();
});
afterEach(() => api.close());

const pass = (ms: number): void => {
  api.harness.state.nowMs = wallMs(api.harness.state.nowMs + ms);
};

it('runs --starts lists runs that were skipped or held back, with the reason', async () => {
  expect(await api.cli(['runs', '--starts', 'held'])).toMatchObject({
    exitCode: 0,
    out: '',
    error: 'No runs in this state\n',
  });
  const { state } = api.harness;
  state.setJob('pinned', { schedule: '@manually' });
  pass(10_000);
  state.launch('pinned', 0, []);
  const job = { name: 'often', schedule: '@every 1m' };
  expect(api.harness.send('POST', '/v1/jobs', { body: JSON.stringify(job) }).status).toBe(201);
  pass(62_000);
  api.harness.leader = null;
  const { out, error } = await api.cli(['runs', '--starts', 'held']);
  expect(out).toBe(
    'JOB    STATE  DUE                   TIMES  WHY\n' +
      'often  held   2026-11-21T07:06:10Z      1  there has been no leader since 2026-11-21T07:06:12Z\n',
  );
  expect((await api.cli(['runs', '--starts', 'missed'])).out).toMatch(
    /\npinned +missed .* no running node had the tags/,
  );
  expect(error).toContain('no leader since 2026-11-21T07:06:12Z');
  expect((await api.cli(['runs', 'often', '--starts', 'skipped'])).out).toBe('');
  expect(JSON.parse((await api.cli(['runs', 'pinned', '--starts=missed', '--json'])).out)).toMatchObject([
    { state: 'missed' },
  ]);
});

it('a manual run that could not start has the same reason as in the web interface', async () => {
  api.create({ name: 'gpu', schedule: '@manually', tags: { role: 'gpu' } });
  expect((await api.cli(['jobs', 'run', 'gpu'])).exitCode).not.toBe(0);
  const reason = 'started manually: no running node had the tags of the job';
  for (const command of ['runs --starts missed', 'jobs list']) {
    const { out } = await api.cli(command.split(' '));
    expect(out).toContain(reason);
    expect(out).not.toContain('by hand');
  }
  expect((await api.cli(['why', 'gpu'])).out).toContain('Missed: no running node had the tags of the job');
});

it('runs --starts reports invalid options and unknown jobs', async () => {
  expect(await api.cli(['runs', '--starts', 'x'])).toMatchObject({ exitCode: 1 });
  expect(await api.cli(['runs', 'none', '--starts=held'])).toMatchObject({ exitCode: 2 });
  expect((await api.cli(['runs', '--count', 'x'])).error).toContain('--count: "x" must be a whole number, at least 1');
});

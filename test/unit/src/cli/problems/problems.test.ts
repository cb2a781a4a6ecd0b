import { afterEach, beforeEach, expect, it } from 'vitest';
import { nodeName, wallMs } from '../../../../../src/common/units.ts';
import { testMember } from '../../../../support/api/api-harness.ts';
import { HttpApi } from '../../../../support/api/http-api.ts';

let api: HttpApi;
beforeEach(async () => {
  api = await HttpApi.start();
});
afterEach(() => api.close());

it('carillon problems groups failures by cause, and shows who acknowledged them', async () => {
  const { state } = api.harness;
  expect((await api.cli(['problems', 'list'])).error).toBe('No problems\n');
  for (const name of ['a', 'b']) {
    state.setJob(name);
    state.run(name);
    for (const record of state.running(name)) state.finish(record, 'failed', 'exit status 1\ndb-4 is full\n');
  }
  const lines = async (): Promise<readonly string[]> => (await api.cli(['problems', 'list'])).out.split('\n');
  const [, cause = ''] = await lines();
  expect(cause).toMatch(/^[0-9a-f]{8} {2}\S+ +2 {2}failed {2}db-4 is full +-$/);
  const acknowledge = ['problems', 'acknowledge', cause.slice(0, 8), '--name', 'Mira', '--note', 'makes room'];
  expect((await api.cli(acknowledge)).out).toBe('Acknowledged: no more alerts until it gets worse\n');
  expect((await lines())[1]).toMatch(/db-4 is full {2}Mira$/);
  expect((await api.cli(['problems', 'reopen', cause.slice(0, 8)])).exitCode).toBe(0);
  expect((await lines())[1]).toMatch(/db-4 is full {2}-$/);
  expect((await api.cli(['problems', 'acknowledge', 'other'])).error).toContain('The problem does not exist');
});

it("carillon problems says that a job without a node can't run, as the web interface does", async () => {
  api.harness.state.setJob('train', { tags: { gpu: 'yes' } });
  api.harness.watchProblems();
  const [, cause = ''] = (await api.cli(['problems', 'list'])).out.split('\n');
  expect(cause).toMatch(/ 1 +can't run /);
});

it('carillon problems show prints the jobs, the error, the blocked jobs and what was done', async () => {
  const { state } = api.harness;
  state.setJob('extract', { owner: 'Data', metadata: { runbook: 'https://wiki/db' } });
  state.setJob('load', { schedule: '', parentJob: 'extract' });
  state.run('extract');
  for (const record of state.running('extract')) state.finish(record, 'failed', 'exit status 1\ndb-4 is full\n');
  const id = (await api.cli(['problems', 'list'])).out.split('\n')[1]?.slice(0, 8) ?? '';
  await api.cli(['problems', 'acknowledge', id, '--name', 'Mira', '--note', 'makes room']);
  const { out } = await api.cli(['problems', 'show', id]);
  expect(out).toMatch(
    /^db-4 is full\nOpen since \S+\nJobs: 1\. Runs: 1 failed, 0 missed, 0 late\nMira is working on it/,
  );
  for (const line of [
    /^Runbook: https:\/\/wiki\/db$/m,
    /^ {2}db-4 is full$/m,
    /^extract +Data +\S+ +failed$/m,
    /^load +extract$/m,
    /Mira .*: makes room$/m,
  ])
    expect(out).toMatch(line);
  expect((await api.cli(['problems', 'show', 'other'])).error).toContain('The problem does not exist');
});

it('carillon problems show has the time of a relapse, the jobs of each runbook, and no name without a token', async () => {
  const { state } = api.harness;
  const end = (name: string, outcome: 'failed' | 'success'): void => {
    state.nowMs = wallMs(state.nowMs + 60_000);
    state.run(name);
    for (const record of state.running(name)) state.finish(record, outcome, 'exit status 1\ndb-4 is full\n');
  };
  for (const name of ['a', 'b']) {
    state.setJob(name, { metadata: { runbook: `https://wiki/${name}` } });
    end(name, 'failed');
    if (name === 'a') end(name, 'success');
  }
  const [id = '', since] = (await api.cli(['problems', 'list'])).out.split('\n')[1]?.split(/ +/) ?? [];
  await api.cli(['problems', 'acknowledge', id]);
  const { out } = await api.cli(['problems', 'show', id]);
  expect(out).toContain(`\nOpen again since ${since}. It first occurred at `);
  expect(out).toContain('\nSomebody is working on it since ');
  expect(out).toContain('\nRunbook of b: https://wiki/b\nRunbook of a: https://wiki/a\n');
});

it('carillon problems lists and acknowledges a node that is down', async () => {
  const { harness } = api;
  harness.members = [testMember, { ...testMember, name: nodeName('web1'), status: 'failed' }];
  harness.watchProblems();
  const [, line = ''] = (await api.cli(['problems', 'list'])).out.split('\n');
  expect(line).toMatch(/ 0 {2}down +Node web1 is down +-$/);
  expect((await api.cli(['problems', 'acknowledge', line.slice(0, 8)])).out).toMatch(/^Acknowledged/);
  expect((await api.cli(['problems', 'reopen', line.slice(0, 8)])).exitCode).toBe(0);
});

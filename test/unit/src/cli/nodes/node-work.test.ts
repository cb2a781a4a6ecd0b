import { afterEach, beforeEach, expect, it } from 'vitest';
import { nodeName, wallMs } from '../../../../../src/common/units.ts';
import { testMember, textOf } from '../../../../support/api/api-harness.ts';
import { HttpApi } from '../../../../support/api/http-api.ts';
import { personWithRoles } from '../../../../support/api/login-provider.ts';

let api: HttpApi;
const bound = ['by-name', 'by-tag', 'step', 'step-any', 'step-two'];
const step = { schedule: '', placement: 'parent', tags: { kind: 'web' } };

beforeEach(async () => {
  api = await HttpApi.start();
  api.harness.state.adoptRules();
  api.harness.members = [
    { ...testMember, tags: { ...testMember.tags, kind: 'db', zone: 'a' } },
    { ...testMember, name: nodeName('web1'), tags: { kind: 'web', zone: 'a' } },
  ];
  const jobs = {
    'by-name': { tags: { node: 'n0' } },
    'by-tag': { tags: { kind: 'db:1' } },
    web: { tags: { kind: 'web' } },
    zone: { tags: { zone: 'a:1' } },
    step: { ...step, parent_job: 'by-tag' },
    'step-two': { ...step, parent_job: 'step' },
    'step-any': { ...step, after: { jobs: ['web', 'by-name'], when: 'any' } },
    'web-step': { ...step, tags: {}, after: { jobs: ['web', 'by-name'] } },
    ping: { heartbeat: { grace: '1h' }, executor: undefined, executor_config: undefined },
  };
  for (const [name, fields] of Object.entries(jobs)) api.create({ name, schedule: '0 0 * * * *', ...fields });
});
afterEach(() => api.close());

const run = (line: string) => api.cli(line.split(' '));
const json = async (line: string) => JSON.parse((await run(`${line} --json`)).out);
const jobsIn = (rows: readonly { job: string }[]): string[] => [...new Set(rows.map(({ job }) => job))].sort();

it.each(['alive', 'failed'] as const)('all views find the same jobs for a node that is %s', async (status) => {
  api.harness.members = api.harness.members.map((one) => (one.name === 'n0' ? { ...one, status } : one));
  const possible = [...bound, 'zone'];
  expect((await json('jobs list --host n0')).map(({ name }: { name: string }) => name)).toEqual(possible);
  const { due, only_here: onlyHere } = await json('nodes show n0');
  expect([jobsIn(due.rows), jobsIn(onlyHere.rows)]).toEqual([possible, bound]);
  const { entries } = JSON.parse(textOf(api.harness.send('GET', '/v1/agenda?node=n0&to=2026-11-21T10:00:00Z')));
  expect(jobsIn(entries.flatMap(({ jobs }: { jobs: unknown }) => jobs))).toEqual(possible);
});

it.each(['nodes cordon n0', 'nodes drain n0 --no-wait'])('%s names the jobs that have no other node', async (line) => {
  expect((await run(line)).error).toBe(`Warning: 5 jobs can't run on any other node: ${bound.join(', ')}\n`);
});

it('nodes remove names them too', async () => {
  api.harness.members = api.harness.members.map((one) => (one.name === 'web1' ? { ...one, status: 'failed' } : one));
  expect((await run(`nodes remove web1`)).error).toMatch(/was removed.*other node: step-any, web, web-step\n/s);
});

it('nodes show says what a reboot would interrupt, and what the node owes', async () => {
  const { state } = api.harness;
  expect((await run('nodes show n0')).out).toMatch(
    /^Nothing is running on n0\.\n5 jobs .*only server.*None of its work is listed as not done/s,
  );
  // The server caches the running attempts for a moment.
  state.nowMs = wallMs(state.nowMs + 5_000);
  state.launch('by-name', 0);
  expect((await run('nodes show n0')).out).toMatch(/^A reboot now would interrupt 1 run .*\nRUNNING .*\nby-name /s);
  for (const record of state.running('by-name')) state.finish(record, 'failed');
  expect((await run('nodes show n0')).out).toMatch(/\nNOT DONE .*\nby-name +\S+ +failed\n/);
  expect(jobsIn((await json('nodes show web1')).owed.rows)).not.toContain('by-name');
});

it('a job with many failed runs does not hide the failed run of another job', async () => {
  const { state } = api.harness;
  for (const name of [...Array.from({ length: 30 }, () => 'by-name'), 'zone']) {
    state.nowMs = wallMs(state.nowMs + 3_600_000);
    api.create({ name, schedule: '0 0 * * * *', tags: { node: 'n0' }, latest_only: false });
    state.launch(name, 0);
    for (const record of state.running(name)) state.finish(record, 'failed');
  }
  const { rows } = (await json('nodes show n0')).owed;
  expect(rows).toHaveLength(20);
  expect(rows[0]).toMatchObject({ job: 'by-name', total_of_job: 30 });
  expect(rows.at(-1)).toMatchObject({ job: 'zone', total_of_job: 1, has_other_nodes: false });
});

it('the work of a node contains no jobs of another team', () => {
  const { state } = api.harness;
  for (const name of ['by-name', 'by-tag']) state.launch(name, 0);
  for (const record of state.running('by-name')) state.finish(record, 'failed');
  const headers = personWithRoles(api.harness, ['viewer', 'step']);
  const text = textOf(api.harness.send('GET', '/v1/members/n0/work', { headers }));
  expect(text).toContain('step-two');
  expect(text).not.toMatch(/by-|zone/);
});

it('a search finds a job that the lists of a node would leave out, and the sentences still count all jobs', () => {
  for (let n = 0; n < 30; n += 1) api.create({ name: `a-${n}`, schedule: '0 * * * * *', tags: { node: 'n0' } });
  const workOf = (query: string) => JSON.parse(textOf(api.harness.send('GET', `/v1/members/n0/work${query}`)));
  const [all, found] = [workOf(''), workOf('?q=TAG')];
  expect(jobsIn(all.due.rows)).not.toContain('by-tag');
  expect([jobsIn(found.due.rows), jobsIn(found.only_here.rows)]).toEqual([['by-tag'], ['by-tag']]);
  expect(found.answer).toEqual(all.answer);
});

it('a one-time job only needs its node until it has run, unlike a manual job', async () => {
  const { state } = api.harness;
  const tags = { node: 'n0' };
  api.create({ name: 'once', schedule: `@at ${new Date(state.nowMs + 5_000).toISOString()}`, tags });
  api.create({ name: 'manual', schedule: '@manually', tags });
  const onlyHere = async () =>
    jobsIn((await json('nodes show n0')).only_here.rows).filter((job) => !bound.includes(job));
  expect(await onlyHere()).toEqual(['manual', 'once']);
  state.nowMs = wallMs(state.nowMs + 5_000);
  state.launch('once', 0);
  state.finishAll('once');
  expect(await onlyHere()).toEqual(['manual']);
});

it('nodes show says which jobs are due more than once', async () => {
  api.create({ name: 'nightly', schedule: '0 30 2 * * *' });
  const { out } = await run('nodes show n0');
  expect(out).toMatch(/^by-name .*repeats from \S+:00:00/m);
  expect(out).toMatch(/^nightly (?!.*repeats)/m);
});

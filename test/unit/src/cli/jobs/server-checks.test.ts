import { expect, it, onTestFinished } from 'vitest';
import { jobLimits } from '../../../../../src/state/jobs/limits.ts';
import { textOf } from '../../../../support/api/api-harness.ts';
import { HttpApi } from '../../../../support/api/http-api.ts';
import { noTerminal } from '../../../../support/cli/cli.ts';

async function start() {
  const api = await HttpApi.start();
  onTestFinished(() => api.close());
  const apply = (file: object, ...flags: readonly string[]) => {
    api.requests.length = 0;
    return api.cli(['apply', '-', ...flags], noTerminal, '/', JSON.stringify(file));
  };
  const check = (body: object, token?: string) => {
    const headers = token === undefined ? {} : { headers: { authorization: `Bearer ${token}` } };
    return JSON.parse(textOf(api.harness.send('POST', '/v1/job-checks', { body: JSON.stringify(body), ...headers })));
  };
  return { api, apply, check };
}

const daily = (count: number, schedule: string) =>
  Array.from({ length: count }, (_, at) => ({ name: `job-${at}`, schedule, command: 'work' }));

it('the number of requests for a plan does not depend on the number of jobs', async () => {
  const { api, apply } = await start();
  await apply(daily(60, '0 3 * * *'), '--yes');
  const { out } = await apply(daily(30, '0 * * * *'), '--prune', '--dry-run');
  expect(out.match(/1 → 24 runs a day/g)).toHaveLength(30);
  expect(out).toContain('30 to change, 30 to delete');
  expect(api.requests.length).toBeLessThanOrEqual(6);
});

it('checks the jobs in several requests if they are too large for one', async () => {
  const { api, apply } = await start();
  const { checkedSetBytes } = jobLimits;
  Object.assign(jobLimits, { checkedSetBytes: 2_000 });
  onTestFinished(() => void Object.assign(jobLimits, { checkedSetBytes }));
  const { out } = await apply(daily(30, '0 3 * * *'), '--dry-run');
  expect(out.match(/first run/g)).toHaveLength(30);
  expect(api.requests.filter((request) => request === 'POST /v1/job-checks').length).toBeGreaterThan(2);
});

it('judges jobs by the settings that are stored with them', async () => {
  const { check } = await start();
  const job = { name: 'a', schedule: '0 3 * * *', command: 'work', pool: 'db', calendars: { only: ['season'] } };
  expect(check({ jobs: [{ job }] }).errors).toMatchObject([{ job: 'a' }, { job: 'a' }]);
  const settings = { timezone: 'Asia/Tokyo', pools: { db: '' }, calendars: { season: ['2027-06-01'] } };
  expect(check({ jobs: [{ job }], settings })).toMatchObject({
    errors: [],
    plan: [{ job: 'a', effects: ['first run: 2027-06-01T03:00:00+09:00 (Asia/Tokyo)'] }],
  });
});

it('reports each invalid job, and checks the others', async () => {
  const { check } = await start();
  const jobs = [5, { name: 'a', schedule: 'never', executor: 'shell' }, ...daily(1, '0 3 * * *')];
  const { errors, plan } = check({ jobs: jobs.map((job) => ({ job })) });
  expect(errors.map(({ job }: { job?: string }) => job)).toEqual([undefined, 'a']);
  expect(plan).toMatchObject([{ job: 'job-0' }]);
});

it('reveals nothing about the jobs and secrets of other teams', async () => {
  const { api, apply, check } = await start();
  await apply(daily(1, '0 3 * * *'), '--yes');
  api.harness.send('POST', '/v1/jobs/job-0/planned-runs', { body: '{"at":"2030-01-01T00:00:00Z"}' });
  const [changed] = daily(1, '0 * * * *');
  const body = { jobs: [{ job: { ...changed, env_secrets: { A: 'job-secret' } } }], deleted: ['job-0'] };
  expect(check(body)).toMatchObject({
    warnings: [expect.stringContaining('the secret job-secret does not exist')],
    plan: [{ effects: expect.arrayContaining([expect.stringContaining('1 → 24')]) }],
    deleted: [{ job: 'job-0', later_plans: 1 }],
  });
  const { out } = await api.cli([
    'tokens',
    'create',
    'team',
    '--role',
    'viewer',
    '--jobs',
    'team-',
    '--expires',
    'never',
  ]);
  expect(check(body, out.trim())).toMatchObject({
    warnings: [],
    plan: [{ effects: [expect.stringContaining('first run')] }],
    deleted: [],
  });
});

it('applies files to a server of the previous release, but does not call a deletion harmless', async () => {
  const { api, apply } = await start();
  const served = api.harness.api.handle.bind(api.harness.api);
  api.harness.api.handle = (exchange) => {
    if (exchange.request.target !== '/v1/job-checks') served(exchange);
    else exchange.answer({ status: 404, headers: [['Carillon-Version', '0.13.0']], body: '' });
  };
  expect(await apply(daily(2, '0 3 * * *'), '--yes', '--strict')).toMatchObject({ exitCode: 0, error: '' });
  const pruned = await apply(daily(1, '0 3 * * *'), '--yes', '--strict', '--prune');
  expect(pruned.error).toContain("can't tell which work the deleted jobs still have");
  expect(api.names()).toEqual(['job-0', 'job-1']);
});

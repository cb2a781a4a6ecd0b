import { describe, expect, it } from 'vitest';
import { previewEdit } from '../../../../../actors/api/jobs/bulk-edits.ts';
import { jobName } from '../../../../../src/common/units.ts';
import type { Role } from '../../../../../src/state/access/records.ts';
import { everyJob } from '../../../../../src/state/jobs/job-selector.ts';
import { jobLimits } from '../../../../../src/state/jobs/limits.ts';
import { ApiHarness, textOf } from '../../../../support/api/api-harness.ts';
import { personWithRoles } from '../../../../support/api/login-provider.ts';

const jobs = ['billing-nightly', 'shop-import'];

/** Returns a function that requests a bulk change as a person with these roles. */
function changeAs(api: ApiHarness, ...roles: readonly (readonly [role: Role, jobs: string])[]) {
  for (const name of jobs) {
    const body = JSON.stringify({ name, schedule: '@manually', executor: 'shell' });
    expect(api.send('POST', '/v1/jobs', { body }).status).toBe(201);
  }
  const headers = personWithRoles(api, ...roles);
  return (action: string, which: readonly string[] | Readonly<Record<string, string>>, path = '') => {
    const selected = Array.isArray(which) ? { names: which } : { selector: which };
    const body = path === '' ? JSON.stringify({ action, ...selected }) : '';
    const answer = api.send('POST', `/v1/bulk-changes${path}`, { headers, body });
    return { status: answer.status, json: JSON.parse(textOf(answer)) };
  };
}

/** Adds jobs whose names begin with the prefix, and returns the names. */
function addJobs(api: ApiHarness, prefix: string, count: number): readonly string[] {
  const names = Array.from({ length: count }, (_, at) => `${prefix}${at}`);
  for (const name of names) api.state.setJob(name);
  return names;
}

const progress = (api: ApiHarness) => api.state.reader.list('bulkChanges').at(-1);

describe('a bulk change by a person with roles for several name prefixes', () => {
  it('changes all named jobs, and can be undone', () => {
    const api = new ApiHarness();
    const change = changeAs(api, ['operator', 'billing-'], ['operator', 'shop-'], ['viewer', '']);
    expect(change('disable', ['billing-nightly']).status).toBe(202);
    expect(progress(api)).toMatchObject({ isComplete: true, changed: 1 });
    api.uuid = '2de66b1e';
    const { json } = change('delete', jobs);
    expect(api.state.reader.jobCount()).toBe(0);
    api.uuid = '3de66b1e';
    expect(change('', [], `/${json.id}/undo`).status).toBe(202);
    expect(api.state.reader.jobCount()).toBe(2);
  });

  it('can be undone even if it has changed too many jobs to store their names', () => {
    const api = new ApiHarness();
    const change = changeAs(api, ['operator', 'billing-'], ['operator', 'shop-'], ['runner', '']);
    const names = addJobs(api, 'shop-', jobLimits.keptBulkChangeNames + 1);
    const { json } = change('delete', names);
    expect(progress(api)).toMatchObject({ isComplete: true, changed: names.length, names: [] });
    api.uuid = '2de66b1e';
    expect(change('', [], `/${json.id}/undo`).status).toBe(202);
    expect(api.state.reader.jobCount()).toBe(jobs.length + names.length);
  });

  it('is rejected if it names too many jobs without a common prefix, because it could not be undone', () => {
    const api = new ApiHarness();
    const change = changeAs(api, ['operator', 'billing-'], ['operator', 'shop-'], ['runner', '']);
    const names = ['billing-nightly', ...addJobs(api, 'shop-', jobLimits.keptBulkChangeNames)];
    const message =
      'to change more than 500 jobs, select only jobs whose names start with the same prefix: billing- or shop-';
    expect(change('delete', names)).toMatchObject({ status: 400, json: { code: 'bulk_change_invalid', message } });
    expect(change('delete', names.slice(0, -1)).status).toBe(202);
  });

  it('a bulk change with a selector only affects jobs for which the person has the required role', () => {
    const api = new ApiHarness();
    const change = changeAs(api, ['operator', 'billing-'], ['runner', '']);
    const { status, json } = change('disable', { owner: '' });
    expect([status, json.selector]).toEqual([202, { jobs: 'billing-' }]);
    expect(jobs.map((name) => api.state.job(name).disabled)).toEqual([true, false]);
    api.uuid = '2de66b1e';
    expect(change('', [], `/${json.id}/undo`).status).toBe(202);
    expect(api.state.job('billing-nightly').disabled).toBe(false);
  });

  it('a selector must be limited to one job name prefix if the person has the required role for several prefixes', () => {
    const api = new ApiHarness();
    const change = changeAs(api, ['operator', 'billing-'], ['operator', 'shop-'], ['operator', 'shop-eu-']);
    const limit = 'ann has the role operator only for jobs whose names start with billing- or shop-';
    const message = `${limit}: select one of these prefixes, such as with --jobs billing-`;
    expect(change('disable', { owner: 'ops' })).toMatchObject({ status: 400, json: { message } });
    expect(change('disable', { jobs: 'web-' })).toMatchObject({ status: 400, json: { message: limit } });
    for (const [at, name] of jobs.entries()) {
      api.uuid = `${at}de66b1e`;
      expect(change('disable', { jobs: name.slice(0, 5) }).status).toBe(202);
      expect(api.state.job(name).disabled).toBe(true);
    }
  });

  it('a bulk change with a selector is rejected if the person has the required role for none of the jobs', () => {
    const change = changeAs(new ApiHarness(), ['runner', 'billing-'], ['runner', 'shop-']);
    expect(change('disable', { jobs: 'shop-' }).status).toBe(403);
  });

  it('a bulk change is rejected if the person lacks the required role for at least one of the named jobs', () => {
    const api = new ApiHarness();
    const change = changeAs(api, ['runner', 'shop-'], ['operator', 'billing-']);
    expect(change('disable', ['billing-nightly']).status).toBe(202);
    expect(api.state.job('billing-nightly').disabled).toBe(true);
    for (const names of [['shop-import'], jobs]) expect(change('delete', names).status).toBe(403);
    api.uuid = '2de66b1e';
    expect(change('run', ['shop-import']).status).toBe(202);
    api.uuid = '3de66b1e';
    const body = JSON.stringify({ action: 'disable', names: ['shop-import'] });
    api.send('POST', '/v1/bulk-changes', { body });
    expect(change('', [], '/3de66b1e/undo').status).toBe(404);
  });
});

describe('a bulk change of settings', () => {
  const post = (api: ApiHarness, path: string, body: object, headers = {}) => {
    const answer = api.send('POST', `/v1/bulk-changes${path}`, { headers, body: JSON.stringify(body) });
    return { status: answer.status, json: JSON.parse(textOf(answer)) };
  };

  it('shows the differences first, without secrets', () => {
    const api = new ApiHarness();
    for (const name of ['a', 'b', 'c', 'd']) api.state.setJob(name, { owner: name === 'd' ? 'web' : 'billing' });
    const executor_config = { method: 'GET', url: 'http://x', headers: '["Authorization: Bearer 1234567"]' };
    const settings = { executor: 'http', executor_config, owner: 'web' };
    const { status, json } = post(api, '/preview', { selector: { jobs: '' }, settings });
    expect([status, json.jobs, json.changed, json.refused]).toEqual([200, 4, 4, 0]);
    expect(json.changes.map(({ names }: { names: unknown }) => names)).toEqual([['a', 'b', 'c'], ['d']]);
    expect(json.changes[1].settings).toContainEqual({ key: 'executor', before: 'shell', after: 'http' });
    expect(JSON.stringify(json)).not.toContain('1234567');
    expect(api.state.job('a').owner).toBe('billing');
    expect(post(api, '', { action: 'change', names: ['a'], settings }).json).toMatchObject({ action: 'change' });
    expect(api.state.job('a')).toMatchObject({ owner: 'web', executorConfig: executor_config });
    expect(textOf(api.send('GET', '/v1/bulk-changes'))).not.toContain('1234567');
    expect(JSON.stringify(api.state.reader.list('bulkChanges'))).not.toContain('1234567');
  });

  it('shows jobs with the same differences as one group, even if their other settings differ', () => {
    const api = new ApiHarness();
    for (const name of ['a', 'b'])
      api.state.setJob(name, { executorConfig: { command: name }, tags: name === 'a' ? null : { role: 'db' } });
    const settings = { executor_config: { timeout: '5m' }, tags: { zone: 'eu' } };
    const { json } = post(api, '/preview', { names: ['a', 'b'], settings });
    expect(json.changes).toEqual([
      {
        jobs: 2,
        names: ['a', 'b'],
        settings: [
          { key: 'tags.zone', before: null, after: 'eu' },
          { key: 'executor_config.timeout', before: null, after: '5m' },
        ],
      },
    ]);
  });

  it('shows a processor without settings', () => {
    const api = new ApiHarness();
    api.state.setJob('a', {});
    const { json } = post(api, '/preview', { names: ['a'], settings: { processors: { log: {} } } });
    expect(json.changes[0].settings).toEqual([{ key: 'processors.log', before: null, after: '{}' }]);
  });

  it('the preview stops if the client has disconnected', () => {
    const api = new ApiHarness();
    const names = Array.from({ length: 200 }, (_, at) => jobName(`job-${at}`));
    for (const name of names) api.state.setJob(name);
    const slices: (() => void)[] = [];
    const after = (_: number, slice: () => void) => {
      slices.push(slice);
      return () => undefined;
    };
    const services = { ...api.services, after };
    const edit = { keys: ['retries'], patches: ['{"retries":3}'], secrets: [''] };
    const previews: unknown[] = [];
    let disconnect = (): void => undefined;
    const preview = (): void =>
      previewEdit(services, { names, selector: everyJob, edit }, { onAborted: (left) => (disconnect = left) }, (one) =>
        previews.push(one),
      );
    preview();
    disconnect();
    slices.shift()?.();
    expect([slices.length, previews]).toEqual([0, []]);
    preview();
    while (slices.length > 0) slices.shift()?.();
    expect(previews).toMatchObject([{ jobs: 200, changed: 200 }]);
  });

  it('can change each job differently, and can be undone', () => {
    const api = new ApiHarness();
    for (const name of ['a', 'b']) api.state.setJob(name, { schedule: '@daily' });
    const each = { a: { schedule: '0 0 2 * * *' }, b: { schedule: '0 0 3 * * *' } };
    const { json } = post(api, '', { action: 'change', each });
    expect(['a', 'b'].map((name) => api.state.job(name).schedule)).toEqual(['0 0 2 * * *', '0 0 3 * * *']);
    api.uuid = '2de66b1e';
    expect(post(api, `/${json.id}/undo`, {}).json).toMatchObject({ action: 'revert', settings: ['schedule'] });
    expect(['a', 'b'].map((name) => api.state.job(name).schedule)).toEqual(['@daily', '@daily']);
  });

  it.each([
    [{ settings: { retries: 3 } }, 'the body must contain either selector or names'],
    [{ names: ['a'] }, 'the body must contain settings, such as {"retries":3}'],
    [{ names: ['a'], settings: {} }, 'settings must contain at least one setting, such as "retries": 3'],
    [{ names: ['a'], settings: { name: 'b' } }, "settings.name can't be changed: rename each job separately"],
    [
      { names: ['a'], settings: { retries: 'many' } },
      'settings: retries must be a whole number such as 2, but is "many"',
    ],
    [
      { names: ['a'], settings: { executor_config: { password: '***' } } },
      expect.stringContaining('placeholder "***"'),
    ],
    [{ names: ['a'], each: { a: { retries: 3 } } }, expect.stringContaining('must be omitted')],
  ])('is rejected if it is invalid: %j', (body, message) => {
    const api = new ApiHarness();
    api.state.setJob('a');
    const expected = { status: 400, json: { code: 'bulk_change_invalid', message } };
    expect(post(api, '', { action: 'change', ...body })).toMatchObject(expected);
    expect(post(api, '/preview', body)).toMatchObject(expected);
  });

  it('requires access to new parents, and the role operator', () => {
    const api = new ApiHarness();
    for (const name of ['billing-a', 'shop-a']) api.state.setJob(name);
    const headers = personWithRoles(api, ['operator', 'billing-'], ['viewer', 'web-']);
    const settings = { schedule: null, parent_job: 'shop-a' };
    for (const path of ['', '/preview']) {
      const body = path === '' ? { action: 'change' } : {};
      expect(post(api, path, { ...body, names: ['billing-a'], settings }, headers).status).toBe(403);
      expect(post(api, path, { ...body, names: ['shop-a'], settings: { retries: 3 } }, headers).status).toBe(403);
    }
  });
});

it('a bulk change adds entries to a list and removes others, and keeps the rest of each list', () => {
  const api = new ApiHarness();
  const [ann, ben, eve] = ['ann', 'ben', 'eve'].map((name) => `mail:${name}@example.com`);
  for (const [name, to] of Object.entries({ a: [ann, ben], b: [eve] })) {
    const body = JSON.stringify({ name, schedule: '@manually', executor: 'shell', notify: { on: ['failure'], to } });
    expect(api.send('POST', '/v1/jobs', { body }).status).toBe(201);
  }
  const change = (to: object): number => {
    const body = JSON.stringify({ action: 'change', names: ['a', 'b'], settings: { notify: { to } } });
    return api.send('POST', '/v1/bulk-changes', { body }).status;
  };
  expect(change({ add: [eve], remove: [ann] })).toBe(202);
  const lists = ['a', 'b'].map((name) => JSON.parse(textOf(api.send('GET', `/v1/jobs/${name}`))).notify.to);
  expect(lists).toEqual([[ben, eve], [eve]]);
  expect([change({ add: [3] }), change({ add: eve })]).toEqual([400, 400]);
});

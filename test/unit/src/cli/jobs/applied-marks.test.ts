import { expect, it, onTestFinished } from 'vitest';
import { textOf } from '../../../../support/api/api-harness.ts';
import { HttpApi } from '../../../../support/api/http-api.ts';
import { noTerminal } from '../../../../support/cli/cli.ts';

const job = (name: string, keys: object = {}) => ({ name, schedule: '0 9 * * *', command: 'work', ...keys });

async function start() {
  const api = await HttpApi.start();
  onTestFinished(() => api.close());
  const apply = async (jobs: readonly object[], ...flags: readonly string[]) => {
    const result = await api.cli(['apply', '-', '--yes', ...flags], noTerminal, '/', JSON.stringify(jobs));
    expect(result.exitCode, result.error).toBe(0);
    return result;
  };
  const post = (path: string, body: object = {}, headers = {}) =>
    api.harness.send('POST', `/v1/${path}`, { body: JSON.stringify(body), headers });
  const get = (path: string) => JSON.parse(textOf(api.harness.send('GET', `/v1/jobs/${path}`)));
  return { api, apply, post, get };
}

it('a job that a person has disabled stays so, until its file says disabled: false', async () => {
  const { apply, post, get } = await start();
  await apply([job('a')]);
  post('jobs/a/toggle');
  expect((await apply([job('a')], '--strict')).out).toMatch(/^= a stays disabled.*"disabled: false"\n.* 1 unchanged/);
  const changed = await apply([job('a', { retries: 2 })], '--json');
  expect(JSON.parse(changed.out).stay_disabled).toEqual(['a']);
  await apply([job('a', { retries: 2 })]);
  expect(get('a')).toMatchObject({ disabled: true, retries: 2 });
  await apply([job('a', { disabled: false })]);
  expect(get('a').disabled).toBe(false);
});

it.each([
  ['has disabled the job', false, {}],
  ['has found the job disabled', true, {}],
  ['has changed the disabled job', true, { retries: 2 }],
])('removing disabled: true from a file that %s enables it', async (_, isDisabled, keys) => {
  const { apply, post, get } = await start();
  post('jobs', job('a', { disabled: isDisabled }));
  await apply([job('a', { disabled: true, ...keys })]);
  expect((await apply([job('a', keys)])).out).toContain('disabled: true → false');
  expect(get('a').disabled).toBe(false);
});

it('whoever has last disabled a job decides when it is enabled', async () => {
  const { apply, post, get } = await start();
  await apply([job('a', { disabled: true })]);
  post('jobs/a/toggle');
  post('jobs/a/toggle');
  await apply([job('a')]);
  expect(get('a').disabled).toBe(true);
});

it('--prune deletes the jobs that apply has saved or found unchanged, and names the others', async () => {
  const { api, apply, post } = await start();
  for (const name of ['form', 'found', 'previewed']) post('jobs', job(name));
  await apply([job('previewed')], '--dry-run');
  await apply([job('found'), job('saved'), job('edited'), job('stays')]);
  post('jobs', job('edited', { retries: 2 }));
  api.requests.length = 0;
  const { error } = await apply([job('stays')], '--prune', '--strict');
  expect(error).toContain('Note: --prune keeps 2 jobs that apply has never had in its files: form, previewed.');
  expect(api.names()).toEqual(['form', 'previewed', 'stays']);
  expect(api.requests.filter((request) => request.includes('applied-jobs'))).toEqual([]);
});

it('the API only shows marks on request, and only records those that differ, for jobs of the caller', async () => {
  const { post, get } = await start();
  for (const name of ['own-a', 'other']) post('jobs', job(name, { disabled: true }));
  const { token } = JSON.parse(textOf(post('tokens', { name: 'ci', role: 'operator', jobs: 'own-' })));
  const jobs = ['own-a', 'own-missing', 'other', 'own-?'].map((name) => ({ name, disabled: true }));
  const send = () => JSON.parse(textOf(post('applied-jobs', { jobs }, { authorization: `Bearer ${token}` })));
  expect([send(), send()]).toEqual([{ changed: 1 }, { changed: 0 }]);
  const marks = ['own-a?applied=true', 'own-a', 'other?applied=true'].map((path) => get(path).applied);
  expect(marks).toEqual(['disabled', undefined, undefined]);
});

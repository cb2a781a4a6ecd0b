import { afterEach, beforeEach, expect, it } from 'vitest';
import { HttpApi } from '../../../../support/api/http-api.ts';

let api: HttpApi;
beforeEach(async () => {
  api = await HttpApi.start();
  api.create({ name: 'remind', executor_config: { command: 'true' } });
});
afterEach(() => api.close());

const plan = (key: string, at = '30m') =>
  api.harness.send('PUT', `/v1/jobs/remind/planned-runs/${key}?create`, { body: JSON.stringify({ at }) });
const list = (...options: string[]) => api.cli(['jobs', 'planned', 'remind', ...options]);

it('jobs planned shows a page and the total, but prints all runs as JSON', { timeout: 60_000 }, async () => {
  for (let at = 0; at < 1_005; at += 1) plan(`key-${at}`);
  const { out, error } = await list();
  expect([out.match(/^key-/gm)?.length, error]).toEqual([200, expect.stringContaining('the first 200 of 1005')]);
  expect(JSON.parse((await list('--json')).out)).toHaveLength(1_005);
});

it('jobs planned --prefix also shows runs that were cancelled', async () => {
  for (const key of ['ann-1', 'ann-2', 'bob-1']) plan(key);
  await list('--cancel', 'ann-1');
  expect((await list('--prefix', 'ann-')).out).toMatch(/STATE\nann-1 .* cancelled\nann-2 .* planned\n$/);
});

it('a run can be planned for a time as Python prints it', async () => {
  plan('ann', '2030-01-02 03:04:05.123456+01:00');
  expect(Date.parse(JSON.parse((await list('--json')).out)[0].at)).toBe(Date.parse('2030-01-02T02:04:05.124Z'));
});

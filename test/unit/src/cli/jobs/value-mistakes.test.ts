import { expect, it, onTestFinished } from 'vitest';
import { HttpApi } from '../../../../support/api/http-api.ts';

async function apply(settings: object) {
  const api = await HttpApi.start();
  onTestFinished(() => api.close());
  const file = JSON.stringify({ name: 'a', schedule: '@daily', command: 'work', ...settings });
  return await api.cli(['apply', '-', '--strict'], undefined, '/work', file);
}

it.each([[{}], [{ timeoutt: '1s' }]])('all wrong values are reported at once, also beside %j', async (unknown) => {
  const wrong = { ...unknown, retries: 'many', schedule: '61 * * * *', timezone: 'Berlin' };
  const { error } = await apply(wrong);
  expect(error.match(/job "a".*/g)).toEqual(Object.keys(wrong).map((key) => expect.stringContaining(key)));
});

it("a wrong name or time limit doesn't hide the other wrong values", async () => {
  const wrong = { name: 'A', timezone: 'Berlin', timeout: 'soon', mem_limit: 'much', catchup: { window: 'long' } };
  const { error } = await apply(wrong);
  expect(error.match(/job "A".*/g)).toEqual(Object.keys(wrong).map((key) => expect.stringContaining(key)));
});

it("a misspelled key isn't also reported as missing", async () => {
  expect((await apply({ schedule: undefined, schedul: '@daily' })).error.match(/job "a"/g)).toHaveLength(1);
});

it('retry without retries is refused', async () => {
  expect(await apply({ retry: '30s' })).toMatchObject({ exitCode: 3, error: expect.stringContaining('retries: 3') });
});

it('a long delay only needs a maximum if it grows', async () => {
  expect(await apply({ retries: 1, retry: { interval: '6h' } })).toMatchObject({ exitCode: 0, error: '' });
  expect((await apply({ retries: 1, retry: { interval: '6h', backoff: 2 } })).error).toContain('max_interval');
});

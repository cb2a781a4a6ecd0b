import { afterEach, beforeEach, expect, it } from 'vitest';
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
  expect((await api.cli(acknowledge)).out).toBe('Acknowledged: no more messages until it gets worse\n');
  expect((await lines())[1]).toMatch(/db-4 is full {2}Mira$/);
  expect((await api.cli(['problems', 'reopen', cause.slice(0, 8)])).exitCode).toBe(0);
  expect((await lines())[1]).toMatch(/db-4 is full {2}-$/);
  expect((await api.cli(['problems', 'acknowledge', 'other'])).error).toContain('The problem does not exist');
});

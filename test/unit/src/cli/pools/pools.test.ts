import { afterEach, beforeEach, expect, it } from 'vitest';
import { HttpApi } from '../../../../support/api/http-api.ts';

let api: HttpApi;
beforeEach(async () => {
  api = await HttpApi.start();
});
afterEach(() => api.close());

it('carillon pools sets, lists and removes the size of a pool', async () => {
  expect((await api.cli(['pools', 'set', 'disks', '1'])).out).toBe(
    'The pool disks has at most 1 concurrent attempts\n',
  );
  api.harness.state.setJob('a', { pool: 'disks' });
  api.harness.state.run('a', ['n0', 'n1', 'n2']);
  const { exitCode, out } = await api.cli(['pools', 'list']);
  expect(exitCode).toBe(0);
  expect(out).toBe('POOL   SIZE  JOBS  RUNNING  WAITING\ndisks     1     1        1        2\n');
  expect(JSON.parse((await api.cli(['pools', 'list', '--json'])).out)).toEqual([
    { name: 'disks', size: 1, jobs: 1, running: 1, waiting: 2 },
  ]);
  expect((await api.cli(['pools', 'remove', 'disks'])).out).toBe(
    'The pool disks has no limit on concurrent attempts\n',
  );
  expect(api.harness.state.reader.get('pools', 'disks')).toMatchObject({ size: null, jobs: 1 });
});

it.each([
  [['set', 'disks', 'many'], 'Error: pools set: "many" is not a valid size: expected a whole number, such as 5\n'],
  [['set', 'disks', '0'], 'from 1 to 1000000'],
  [['set', 'Disks', '1'], 'pool must be a name of lower-case letters'],
  [['remove', 'disks'], 'The pool does not exist'],
])('carillon pools refuses %j', async (args, sentence) => {
  const { exitCode, error } = await api.cli(['pools', ...args]);
  expect(exitCode).not.toBe(0);
  expect(error).toContain(sentence);
  expect(api.harness.state.reader.list('pools')).toEqual([]);
});

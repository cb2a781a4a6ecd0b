import { afterEach, beforeEach, expect, it } from 'vitest';
import { wallMs } from '../../../../../src/common/units.ts';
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
  expect(out).toBe('POOL   SIZE  JOBS  RUNNING  WAITING  RATE\ndisks     1     1        1        2  -\n');
  expect(JSON.parse((await api.cli(['pools', 'list', '--json'])).out)).toEqual([
    { name: 'disks', size: 1, jobs: 1, running: 1, waiting: 2 },
  ]);
  expect((await api.cli(['pools', 'remove', 'disks'])).out).toBe(
    'The pool disks has no limit on concurrent attempts\n',
  );
  expect(api.harness.state.reader.get('pools', 'disks')).toMatchObject({ size: null, jobs: 1 });
});

it('a rate stays until somebody removes it', async () => {
  const set = async (...args: readonly string[]) => (await api.cli(['pools', 'set', 'api', ...args])).out;
  expect(await set('5', '--rate', '100/m')).toContain('at most 5 concurrent attempts, and starts at most 100/m');
  expect(await set('9')).toContain('100/m');
  expect(await set('9', '--rate', 'none')).toBe('The pool api has at most 9 concurrent attempts\n');
});

it('a rate spaces the starts, also after the clock was set back', async () => {
  const { state } = api.harness;
  await api.cli(['pools', 'set', 'api', '9', '--rate', '1/m']);
  state.setJob('a', { pool: 'api' });
  for (const _ of [1, 2, 3]) state.run('a');
  const startedAfter = (seconds: number): number => {
    state.nowMs = wallMs(state.nowMs + seconds * 1_000);
    state.assignAll();
    return state.running('a').length;
  };
  expect([59, 3, -86_400, 59, 3].map(startedAfter)).toEqual([1, 2, 2, 2, 3]);
});

it.each([
  [['set', 'disks', '1', '--rate', '100'], 'such as 5/s, 100/m or 1000/h'],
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

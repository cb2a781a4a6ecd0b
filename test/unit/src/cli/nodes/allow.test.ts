import { afterEach, beforeEach, expect, it } from 'vitest';
import { testMember } from '../../../../support/api/api-harness.ts';
import { HttpApi } from '../../../../support/api/http-api.ts';

let api: HttpApi;
beforeEach(async () => {
  api = await HttpApi.start();
});
afterEach(() => api.close());

const node = testMember.name;
const lists = () => api.harness.state.reader.list('allowLists');

it.each([
  [['shop-', 'data-'], ['data-', 'shop-'], 'only jobs that begin with data- or shop-'],
  [['--all'], [''], 'all jobs'],
  [['--none'], [], 'no jobs'],
])('carillon nodes allow %j sets the list of a node, and --reset removes it', async (args, prefixes, words) => {
  expect((await api.cli(['nodes', 'allow', node, ...args])).out).toContain(`${node} accepts ${words} from`);
  expect(lists()).toEqual([{ node, prefixes }]);
  expect((await api.cli(['nodes', 'allow', node, '--reset'])).out).toContain('only HTTP and broker jobs');
  expect(lists()).toEqual([]);
});

it.each([
  [[node], 'give either prefixes'],
  [[node, ''], 'give either prefixes'],
  [[node, 'data-', '--all'], 'give either prefixes'],
  [[node, 'data-*'], 'without a star'],
  [['n9', 'data-'], 'n9 does not exist'],
])('carillon nodes allow refuses %j', async (args, message) => {
  expect((await api.cli(['nodes', 'allow', ...args])).error).toContain(message);
  expect(lists()).toEqual([]);
});

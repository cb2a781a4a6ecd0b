import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { HttpApi } from '../../../../support/api/http-api.ts';
import { matchNodes } from '../../../../support/state/fleet-jobs.ts';
import { TemporaryFolder } from '../../../../support/temporary-folder.ts';

/** The chain a, b, c is stored. */
async function start(isPerNode: boolean) {
  const api = await HttpApi.start();
  onTestFinished(() => api.close());
  const { state } = api.harness;
  const apply = (names: string, hasKey: boolean) => {
    const jobs = [...names].map((name, at) => ({
      name,
      command: 'work',
      ...(at === 0 ? { schedule: '@daily', tags: { dc: 'dc1' } } : { after: names[at - 1], placement: 'parent' }),
      ...(hasKey && { per_node: true }),
    }));
    return api.cli(['apply', '-', '--yes'], undefined, '/work', JSON.stringify(jobs));
  };
  await apply('abc', isPerNode);
  matchNodes(state, 'a', { matched: ['n0'] });
  /** Returns the files that `jobs export` writes, by their names. */
  const exported = async (): Promise<Readonly<Record<string, string>>> => {
    const folder = new TemporaryFolder();
    onTestFinished(() => folder.remove());
    expect(await api.cli(['jobs', 'export', folder.path])).toMatchObject({ exitCode: 0 });
    const files = readdirSync(folder.path);
    expect(files).toEqual(expect.arrayContaining(['a.yaml', 'b.yaml', 'c.yaml']));
    return Object.fromEntries(files.map((file) => [file, readFileSync(join(folder.path, file), 'utf8')]));
  };
  return { state, apply, exported };
}

it.each([true, false])('a file sets per_node to %s for a whole chain', async (isPerNode) => {
  const { state, apply } = await start(!isPerNode);
  expect(await apply('abc', isPerNode)).toMatchObject({ exitCode: 0 });
  matchNodes(state, 'a', { matched: ['n0'] });
  expect(state.job('c')).toMatchObject({ parentJob: 'b', perNode: isPerNode || null });
  expect(state.reader.allNamesAfter('', 10)).toHaveLength(isPerNode ? 6 : 3);
});

it.each(['a', 'c'])('the chain stays as it was if %s is running', async (name) => {
  const { state, apply, exported } = await start(false);
  const before = await exported();
  state.run(name, ['n0']);
  expect((await apply('abc', true)).error).toContain(`while a run of ${name} is running`);
  expect(await exported()).toEqual(before);
  expect(state.job('c').parentJob).toBe('b');
});

it.each([true, false])('a step is not inserted halfway into a chain with per_node: %s', async (isPerNode) => {
  const { apply, exported } = await start(isPerNode);
  const before = await exported();
  expect(await apply('axbc', true)).toMatchObject({ exitCode: 3 });
  expect(await exported()).toEqual(before);
});

import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { exitCodes } from '../../../../../src/cli/program/types.ts';
import { FateWorld } from '../../../../support/api/fate-world.ts';
import { commandLineOf } from '../../../../support/cli/command-line.ts';
import { TemporaryFolder } from '../../../../support/temporary-folder.ts';

let folder: TemporaryFolder;
beforeEach(() => {
  folder = new TemporaryFolder();
});
afterEach(() => folder.remove());

/** The files only contain another job than `a`. */
async function pruning(settings: object) {
  const world = new FateWorld(settings);
  world.ask('POST', '/v1/applied-jobs', { jobs: [{ name: 'a', disabled: false }] });
  const cli = await commandLineOf(world);
  folder.write('jobs.yaml', 'name: other\nschedule: "@manually"\nurl: http://127.0.0.1/\n');
  const apply = (...more: readonly string[]) => cli('apply', folder.path, '--prune', '--yes', ...more);
  const diff = () => cli('jobs', 'diff', folder.path, '--prune', '--strict');
  const exists = (): boolean => world.send('GET', '/v1/jobs/a').status === 200;
  return { world, cli, apply, diff, exists };
}

function holdDelivery(world: FateWorld): void {
  world.pause();
  world.deliver(1);
}

function planRuns(world: FateWorld): void {
  for (const key of ['ann', 'bob']) world.ask('PUT', `/v1/jobs/a/planned-runs/${key}?create=true`, { at: '1h' });
}

function fail(world: FateWorld): void {
  world.deliver(1);
  world.end('failed');
}

describe('apply --prune --strict', () => {
  it.each([
    ['1 waiting delivery', {}, holdDelivery],
    ['1 waiting delivery', { latest_only: false }, holdDelivery],
    ['2 planned runs for later', {}, planRuns],
    ['1 run not done', { latest_only: false }, fail],
  ])(
    'refuses to delete a job with %s, until the commands that it names were run: %j',
    async (work, settings, leave) => {
      const { world, cli, apply, diff, exists } = await pruning(settings);
      leave(world);
      const refusal = {
        exitCode: exitCodes.refused,
        error: expect.stringContaining(`--prune deletes a with ${work}.`),
      };
      expect(await diff()).toMatchObject(refusal);
      let result = await apply('--strict');
      expect(result).toMatchObject(refusal);
      expect(exists()).toBe(true);
      // A stopped delivery is not done, which a second command may have to clear.
      for (let step = 0; step < 2 && result.exitCode !== 0; step += 1) {
        const words = /(?<=clear it first: carillon ).*/.exec(result.error)?.[0].split(' ') ?? [];
        expect(await cli(...words, ...(words[0] === 'stop' ? [] : ['--yes']))).toMatchObject({ exitCode: 0 });
        result = await apply('--strict');
      }
      expect([result.exitCode, exists()]).toEqual([0, false]);
    },
  );

  it('deletes a job with other work that is not done, with a note', async () => {
    const { world, apply, exists } = await pruning({});
    fail(world);
    const { exitCode, error } = await apply('--strict');
    expect([exitCode, exists()]).toEqual([0, false]);
    expect(error).toContain('Note: --prune deletes a with 1 run not done.');
  });
});

it('apply --prune without --strict only warns of waiting work', async () => {
  const { world, apply, exists } = await pruning({});
  holdDelivery(world);
  const { exitCode, error } = await apply();
  expect([exitCode, exists()]).toEqual([0, false]);
  expect(error).toContain('Warning: --prune deletes a with 1 waiting delivery.');
});

it('jobs planned --cancel-all cancels nothing without a confirmation', async () => {
  const { world, cli } = await pruning({});
  planRuns(world);
  expect(await cli('jobs', 'planned', 'a', '--cancel-all')).toMatchObject({ exitCode: exitCodes.usage });
  expect(world.ask('GET', '/v1/jobs/a/planned-counts').later).toBe(2);
});

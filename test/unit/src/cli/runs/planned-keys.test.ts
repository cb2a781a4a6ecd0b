import { describe, expect, it, onTestFinished } from 'vitest';
import type { SubmittedJob } from '../../../../../src/state/jobs/records.ts';
import { HttpApi } from '../../../../support/api/http-api.ts';
import { HOUR_MS, plansPath, ReminderWorld } from '../../../../support/api/reminder-world.ts';

/** `ann`, `bob` and `eve` are planned for one time, and only the call for `eve` succeeds. `later` isn't due. */
async function start(fields: Partial<SubmittedJob> = {}) {
  const world = new ReminderWorld(fields);
  world.api.signature = { by: { who: 'local', from: '', atMs: world.state.nowMs }, keepsFormer: true };
  const api = await HttpApi.serve(world.api);
  onTestFinished(() => api.close());
  for (const key of ['ann', 'bob', 'eve']) world.put(key);
  world.put('later', '100h');
  world.fails = (text) => text !== 'eve';
  world.pass(60_000);
  world.fails = () => false;
  const phases = () => ['ann', 'bob'].map((key) => world.read(key).phase);
  return { world, phases, cli: (line: string) => api.cli(line.split(' ')) };
}

describe('why --key', () => {
  it('describes that key, and names the commands for it', async () => {
    const { cli } = await start();
    const { out } = await cli('why remind --key bob');
    expect(out).toMatch(/^The planned run bob of remind is not done\.\n/);
    expect(out).toMatch(/\nParameters: text=bob\nAttempts: 1\nLast error: .*502/);
    expect(out).toContain('To repeat it: carillon rerun remind --key bob --run\n');
    expect((await cli('why remind --key eve')).out).toMatch(/^The planned run eve of remind has succeeded\./);
    expect((await cli('why remind --key later')).out).toContain('carillon jobs planned remind --cancel later\n');
  });

  it('reports a rerun that is in progress, and offers no second one', async () => {
    const { world, cli } = await start();
    await cli('rerun remind --key bob --run');
    world.start(1);
    const { out } = await cli('why remind --key bob');
    expect([out.includes('A rerun is repeating it'), out.includes('To repeat it')]).toEqual([true, false]);
    expect((await cli('rerun remind --key bob --run')).error).toContain('because it is running');
    expect((await cli('why remind --key ann')).out).not.toContain('A rerun is repeating it');
  });

  it('still works after the job was deleted', async () => {
    const { cli } = await start();
    await cli('jobs delete remind');
    expect((await cli('why remind --key later')).out).toMatch(/Reason: .*deleted/);
  });
});

it('why without a key names the key that it explains', async () => {
  const { cli } = await start();
  expect((await cli('why remind')).out).toMatch(/other keys may have the same time.*--key (ann|bob|eve)\n/);
});

it('logs --key shows the attempt of that key, and after a rerun, that of the rerun', async () => {
  const { world, cli } = await start();
  const attemptOf = async (key: string) => JSON.parse((await cli(`logs remind --key ${key} --json`)).out);
  for (const key of ['ann', 'bob']) expect(await attemptOf(key)).toMatchObject({ input: { params: { text: key } } });
  await cli('rerun remind --key bob --run');
  world.pass(1);
  expect(await attemptOf('bob')).toMatchObject({ success: true, input: { params: { text: 'bob' } } });
});

it('rerun --key only repeats that key, and only with --run', async () => {
  const { world, cli, phases } = await start();
  const { out } = await cli('rerun remind --key bob');
  expect([out.includes('text=bob'), out.includes('ann')]).toEqual([true, false]);
  world.pass(1);
  expect(world.delivered).toEqual(['eve']);
  await cli('rerun remind --key bob --run');
  world.pass(1);
  expect([world.delivered, phases()]).toEqual([
    ['eve', 'bob'],
    ['not_done', 'settled'],
  ]);
});

it('jobs dismiss --key only dismisses that key', async () => {
  const { cli, phases } = await start();
  expect((await cli('jobs dismiss --job remind --key bob --yes')).out).toMatch(/key bob.*\nDismissed 1 run\n$/);
  expect(phases()).toEqual(['not_done', 'settled']);
});

it('jobs planned --phase lists the keys in that phase with their errors', async () => {
  const { cli } = await start();
  expect((await cli('jobs planned remind --phase not_done')).out).toMatch(
    /STATE\nann .*502 +not done\nbob .*502 +not done\n$/,
  );
  const listed = JSON.parse((await cli('jobs planned remind --phase not_done --prefix b --json')).out);
  expect(listed).toMatchObject([{ id: 'bob' }]);
});

it('refuses unknown keys, other phases and other selections, and changes nothing', async () => {
  const { world, cli, phases } = await start();
  const refusals = {
    'why remind --key bo': 'has no planned run with the key bo',
    'why remind --key ..': '--key must not be empty',
    'why remind 03:00 --key bob': "can't be combined with a time",
    'why remnd --key bob': 'job remnd',
    'logs remind --key later': 'has had no attempt, and is planned',
    'logs remind 1-n0 --key bob': "can't be combined with the ID",
    'rerun --key bob --run': '--key requires the name of one job',
    'rerun remind --key bo --run': 'has no planned run with the key bo',
    'rerun remind --key eve --run': 'because it has succeeded',
    'rerun remind --key bob --from 01:00 --run': "--key can't be combined with --from",
    'rerun remind --key bob --failed-nodes --run': "can't be combined with --key",
    'rerun --retrying --run': '--retrying requires the name of one job',
    'rerun remind --retrying --wait --run': "--retrying can't be combined with --wait",
    'rerun remind --retrying --key bob --run': 'waits for no retry: it is not done',
    'jobs dismiss --key bob --yes': '--key requires --job',
    'jobs dismiss --job remind --key= --yes': '--key must not be empty',
    'jobs dismiss --job remind --key bob --earlier --yes': "--key can't be combined with",
    'jobs dismiss --job remind --key later --yes': 'To cancel it: carillon jobs planned remind --cancel later',
    'jobs planned --phase all': '--phase requires the name of the job',
    'jobs planned remind --phase retrying --cancel-all --yes': "can't be combined with --phase",
  };
  for (const [line, error] of Object.entries(refusals))
    expect(await cli(line), line).toMatchObject({
      error: expect.stringContaining(error),
      exitCode: expect.toSatisfy((code) => code !== 0),
    });
  world.pass(1);
  expect([world.delivered, phases()]).toEqual([['eve'], ['not_done', 'not_done']]);
});

describe('while retries sleep', () => {
  it('rerun names --retrying, which starts them with --run', async () => {
    const { world, cli } = await start({ retries: 2 });
    expect((await cli('rerun remind')).error).toMatch(/nothing to repeat\n2 planned runs .*rerun remind --retrying\n$/);
    expect((await cli('rerun remind --retrying')).out).toBe('Will retry 2 planned runs of job remind now\n');
    world.pass(1);
    expect(world.delivered).toEqual(['eve']);
    expect((await cli('rerun remind --retrying --run')).out).toBe('Retrying 2 planned runs of job remind now\n');
    world.pass(1);
    expect(world.delivered.toSorted()).toEqual(['ann', 'bob', 'eve']);
    expect((await cli('rerun remind --retrying --run')).error).toContain('No planned run of job remind waits');
  });

  it('--retrying --key only starts the retry of that key', async () => {
    const { world, cli, phases } = await start({ retries: 2 });
    expect((await cli('rerun remind --key bob --run')).error).toContain('--key bob --retrying --run');
    await cli('rerun remind --key bob --retrying --run');
    world.pass(1);
    expect(phases()).toEqual(['retrying', 'settled']);
  });

  it('the lists of attempts and the agenda have the keys', async () => {
    const { world } = await start({ retries: 2 });
    const keysIn = (target: string) =>
      JSON.stringify(world.ask('GET', target)[1])
        .match(/(?<="key":")\w+/g)
        ?.sort();
    expect(keysIn('/v1/executions?job=remind')).toEqual(['ann', 'bob', 'eve']);
    expect(keysIn('/v1/executions?job=remind&state=waiting')).toEqual(['ann', 'bob']);
    const [from, to] = [99, 101].map((hours) => new Date(world.state.nowMs + hours * HOUR_MS).toISOString());
    expect(keysIn(`/v1/agenda?from=${from}&to=${to}`)).toEqual(['later']);
  });
});

describe('apply with a renamed parameter', () => {
  const fileWith = (param: string) =>
    `name: remind\nschedule: "@manually"\ncommand: work\nparams: [{name: ${param}}]\n`;

  async function startWithPlans(count: number) {
    const world = new ReminderWorld();
    const api = await HttpApi.serve(world.api);
    onTestFinished(() => api.close());
    for (let first = 0; first < count; first += 1_000) {
      const length = Math.min(1_000, count - first);
      const runs = Array.from({ length }, (_, at) => ({ key: `k${first + at}`, at: '1h', params: { text: 'hi' } }));
      world.ask('PUT', `${plansPath}?create`, { runs });
    }
    return (file: string) => api.cli(['apply', '-', '--yes', '--strict'], undefined, '/work', file);
  }

  it('counts all planned runs that use it, and fails with --strict', { timeout: 60_000 }, async () => {
    const apply = await startWithPlans(10_050);
    const { error, exitCode } = await apply(fileWith('message'));
    expect([exitCode === 0, error]).toEqual([
      false,
      expect.stringContaining("remind: 10,050 planned runs won't start"),
    ]);
  });

  it('also warns if the job is renamed too, but not if the runs stay valid', async () => {
    const apply = await startWithPlans(2);
    const renamed = fileWith('message').replace('name: remind', 'name: notify\nrenamed_from: remind');
    expect((await apply(renamed)).error).toContain("notify: 2 planned runs won't start");
    expect((await apply(fileWith('text'))).exitCode).toBe(0);
  });
});

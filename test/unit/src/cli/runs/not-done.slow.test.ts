import { describe, expect, it } from 'vitest';
import { FateWorld } from '../../../../support/api/fate-world.ts';
import { Fleet } from '../../../../support/api/fleet-of-parts.ts';
import { commandLineOf } from '../../../../support/cli/command-line.ts';
import { NotifiedWorld } from '../../../../support/state/notified-world.ts';

describe('status of a job', () => {
  it('shows its pause and its waiting deliveries', async () => {
    const world = new FateWorld();
    const cli = await commandLineOf(world);
    const resume = world.pause();
    for (const order of [1, 2]) world.deliver(order);
    expect((await cli('status', 'a')).out).toContain('\nPaused until 2026-11-21T19:05:00Z\nWaiting deliveries: 2\n');
    resume();
    world.drain();
    expect((await cli('status', 'a')).out).not.toMatch(/Paused|Waiting/);
  });

  it('tells deliveries without parameters apart, by an ID that selects one', async () => {
    const world = new FateWorld({ trigger: { from: 'token', secret: 'key' }, latest_only: false });
    const cli = await commandLineOf(world);
    for (const order of [1, 2]) world.deliver(order, 10);
    world.end('failed');
    const listIds = async () => (await cli('status', 'a')).out.match(/(?<=failed +ID )\S+/g) ?? [];
    const [first = '', second] = await listIds();
    await cli('jobs', 'dismiss', '--job', 'a', '--only', first, '--yes');
    expect(await listIds()).toEqual([second]);
  });

  it('counts the retries of a run as attempts', async () => {
    const world = new FateWorld({ retries: 1 });
    const cli = await commandLineOf(world);
    world.deliver(1);
    world.end('failed');
    expect((await cli('status', 'a')).out).toContain('\nAttempts: 0 succeeded, 1 failed\n');
  });

  it('shows that failures have paused it, although it has no schedule', async () => {
    const world = new FateWorld({ pause_after_failures: 1 });
    const cli = await commandLineOf(world);
    world.deliver(1);
    world.end('failed');
    expect((await cli('status', 'a')).out).toContain('\na is paused ');
  });
});

describe('status of a job that has succeeded after a failure', () => {
  it.each([
    ['suggests latest_only if the runs only differ in their time', {}, true],
    [
      "doesn't suggest latest_only for a job with parameters",
      { params: [{ name: 'customer', default: 'all' }] },
      false,
    ],
    ["doesn't suggest latest_only for a job with a webhook", { trigger: { from: 'token', secret: 'key' } }, false],
  ])('%s', async (_, settings, isSuggested) => {
    const world = new FateWorld();
    const cli = await commandLineOf(world);
    world.save('sync', { schedule: '@every 1m', ...settings });
    for (const outcome of ['failed', 'success'] as const) {
      world.tick('sync');
      world.end(outcome, 'sync');
    }
    for (const { out } of [await cli('status', 'sync'), await cli('status')]) {
      expect(out).toContain('1 earlier run not done');
      expect(out.includes('latest_only')).toBe(isSuggested);
    }
  });
});

it('rerun --again names the command that repeats a delivery with its body', async () => {
  const world = new FateWorld();
  const cli = await commandLineOf(world);
  world.deliver(1);
  world.end('failed');
  const [{ id }] = world.ask('GET', '/v1/jobs/a/executions');
  const planned = await cli('rerun', 'a', '--again', id);
  const [, rerun = ''] = /doesn't get the webhook's body.*: carillon (.*)/.exec(planned.error) ?? [];
  expect((await cli(...rerun.split(' '), '--run')).error).toContain('Started rerun');
  world.drain();
  expect(world.notDone()).toEqual([]);
});

it('the repair of a child by hand names what it lacks, and what a rerun would do twice', async () => {
  const world = new FateWorld();
  const cli = await commandLineOf(world);
  world.save('p', { schedule: '@manually' });
  world.save('child', { parent_job: 'p', latest_only: false });
  await cli('run', 'p', '--detach');
  world.drain('p');
  world.end('failed', 'child');
  const planned = await cli('run', 'child', '--at', '2026-11-22T00:00:00Z');
  const [, rerun = ''] = /doesn't get the values of p\..*: carillon (.*)/.exec(planned.error) ?? [];
  expect((await cli(...rerun.split(' '))).error).toMatch(/^To repeat this run/);
  await cli('run', 'p', '--detach');
  world.drain('p');
  world.drain('child');
  expect((await cli('rerun', '--not-done')).error).toContain('child: a manual run succeeded');
});

it.each([
  [
    'the values that its parent has passed on',
    (order: number) => ({ payment: `p${order}` }),
    ['payment=p1', 'payment=p2'],
  ],
  ['the parameters of a parent without values', () => undefined, ['order=1', 'order=2']],
])('the plan of a rerun shows for a child %s', async (_, valuesOf, expected) => {
  const world = new FateWorld({ latest_only: false });
  const cli = await commandLineOf(world);
  world.save('receipt', { parent_job: 'a' });
  for (const order of [1, 2]) {
    world.deliver(order);
    world.running();
    for (const attempt of world.state.running('a')) world.state.finish(attempt, 'success', '', valuesOf(order));
    world.end('failed', 'receipt');
  }
  const { out } = await cli('rerun', '--not-done');
  expect(out.match(/(?<=receipt +failed +)\S+/g)).toEqual(expected);
});

describe('four deliveries that got no run', () => {
  /** The last two arrive in the same second. */
  function dropDeliveries(): FateWorld {
    const world = new FateWorld({ concurrency: 'forbid', latest_only: false });
    for (const order of [1, 2, 3, 4]) world.deliver(order);
    world.deliver(5, 10);
    return world;
  }

  it('each appear once in why, and not as due times', async () => {
    const cli = await commandLineOf(dropDeliveries());
    const { out } = await cli('why', 'a');
    expect(out.match(/A webhook got no run/g)).toHaveLength(4);
    expect(out).not.toContain('due time');
  });

  it('can be dismissed one by one, by time or ID', async () => {
    const world = dropDeliveries();
    const cli = await commandLineOf(world);
    const dismiss = (run: string) => cli('jobs', 'dismiss', '--job', 'a', '--only', run, '--yes');
    expect((await dismiss('2026-11-21T08:05:02+01:00')).out).toMatch(/order=2.*\nDismissed 1 run\n$/);
    const { error } = await dismiss('2026-11-21T07:05:04Z');
    const [, id = ''] = /--only '(.+)' +order=5/.exec(error) ?? [];
    expect((await dismiss(id)).exitCode).toBe(0);
    for (const wrong of [id, '']) expect((await dismiss(wrong)).exitCode).toBe(1);
    expect(world.notDone()).toEqual(['missed 3', 'missed 4']);
  });

  it('can be repeated one by one', async () => {
    const world = dropDeliveries();
    const cli = await commandLineOf(world);
    world.end();
    const only = ['rerun', '--only', '2026-11-21T07:05:02Z', '--run'];
    expect((await cli(...only)).error).toContain('--only requires a run and one --job');
    expect((await cli(...only, '--job', 'a')).error).toContain('Started rerun');
    world.drain();
    expect(world.notDone()).toEqual(['missed 3', 'missed 4', 'missed 5']);
  });

  it('can be dismissed in the API by their ID alone, unless another job shares it', () => {
    const world = dropDeliveries();
    const dismiss = (run: object): number =>
      world.send('POST', '/v1/not-repeated-runs/dismiss', { body: JSON.stringify({ runs: [run] }) }).status;
    const latestId = (): string => world.ask('GET', '/v1/not-repeated-runs?job=a').runs[0].id;
    expect([{}, { id: '' }, { job: 'a' }, { id: latestId() }].map(dismiss)).toEqual([400, 400, 400, 200]);
    world.end();
    world.save('child', { parent_job: 'a' });
    world.deliver(6);
    world.end('failed');
    expect([{ id: latestId() }, { job: 'a', id: latestId() }].map(dismiss)).toEqual([400, 200]);
    expect(world.notDone()).toEqual(['missed 2', 'missed 3', 'missed 4']);
  });
});

describe('after a node has missed its parts of two runs', () => {
  function missParts(fleet: Fleet): void {
    for (let runs = 0; runs < 2; runs += 1) {
      fleet.due(['a'], ['b']);
      fleet.finish();
      fleet.assign();
    }
  }

  it('runs and the plan of a rerun name it, until the parts are done', async () => {
    const fleet = new Fleet();
    const cli = await commandLineOf(fleet);
    missParts(fleet);
    fleet.due(['a', 'b'], []);
    fleet.finish();
    const { out } = await cli('runs', 'p');
    expect(out).toMatch(/^3 succeeded\nOf the successful runs, 2 are not done on all nodes\n/);
    expect(out.match(/ partly done .* not done on b\n/g)).toHaveLength(2);
    expect((await cli('rerun', '--not-done')).out).toMatch(/ NOT DONE ON\n(?:.* missed +b\n){2}$/);
    fleet.rerun('p');
    for (let runs = 0; runs < 2; runs += 1) {
      fleet.assign('a', 'b');
      fleet.finish();
    }
    expect((await cli('runs', 'p')).out).not.toContain('done');
  });

  it('both stand out until it has succeeded itself', () => {
    const fleet = new Fleet();
    const earlier = (): number => fleet.ask('GET', '/v1/not-repeated-runs').earlier;
    missParts(fleet);
    expect(earlier()).toBe(0);
    fleet.due(['a', 'b'], []);
    fleet.finish();
    expect(earlier()).toBe(2);
  });

  it('the all-clear in a chat says that they are not done', async () => {
    const fleet = new Fleet({ notify: { on: ['failure', 'recovery'], to: ['slack:http://slack/x'] } });
    missParts(fleet);
    const world = new NotifiedWorld(fleet.state);
    await world.pass(200);
    expect(world.chats[0]).toContain('on some of its nodes');
    fleet.due(['a', 'b'], []);
    fleet.finish();
    await world.pass(200);
    expect(world.chats.at(-1)).toMatch(/succeeded again.*\n2 failed or missed runs were not done/);
  });
});

describe('status of the cluster', () => {
  it('shows a pause until it ends', async () => {
    const world = new FateWorld();
    const cli = await commandLineOf(world);
    const resume = world.pause();
    world.deliver(1);
    expect((await cli('status')).out).toContain(
      '\nPaused until 2026-11-21T19:05:00Z: all jobs. Waiting deliveries: 1\n',
    );
    resume();
    expect((await cli('status')).out).not.toContain('Paused');
  });

  it('has one row for a failing job, so that the owed work of others stays visible', async () => {
    const world = new FateWorld({ latest_only: false });
    const cli = await commandLineOf(world);
    world.deliver(1);
    world.end('failed');
    expect((await cli('status')).out).toContain('\n1 run not done\nTo repeat this run: carillon rerun --not-done\n');
    world.deliver(2);
    world.drain();
    world.save('broken', { schedule: '@every 1m' });
    for (let times = 0; times < 4; times += 1) {
      world.tick('broken');
      world.end('failed', 'broken');
    }
    const { out } = await cli('status');
    const [tables] = out.split('Nobody is notified');
    expect(tables?.match(/broken/g)).toHaveLength(1);
    expect(out).toMatch(/^a .* failed .*order=1\nand 4 more\nTo repeat all 5 runs/m);
  });
});

it('status of a job that was never due names no latest run', async () => {
  const cli = await commandLineOf(new Fleet({ schedule: '0 0 2 * * *', tags: {} }));
  expect((await cli('status', 'p')).out).toMatch(/^p: not run yet\nNext run: /);
});

it('jobs delete warns of failed and waiting deliveries, but only for the job that has some', async () => {
  const world = new FateWorld();
  const cli = await commandLineOf(world);
  world.save('other', { schedule: '@manually' });
  world.deliver(1);
  world.end('failed');
  world.pause();
  world.deliver(2);
  const { error } = await cli('jobs', 'delete', 'a', 'other', '--yes');
  expect(error.match(/^Warning.*/gm)).toEqual([
    'Warning: a still has 2 runs not done. To restore the job with its work: carillon jobs undo a',
  ]);
});

describe('a chain whose second job has failed for two payments', () => {
  async function failTwice() {
    const world = new FateWorld({ latest_only: false });
    const cli = await commandLineOf(world);
    world.save('book', { parent_job: 'a' });
    world.save('mail', { parent_job: 'book' });
    world.save('archive', { parent_job: 'mail' });
    for (const order of [1, 2]) {
      world.deliver(order);
      world.drain();
      world.end('failed', 'book');
    }
    const [{ id }] = world.ask('GET', '/v1/not-repeated-runs?job=book').runs;
    const dismiss = (...words: string[]) => cli('jobs', 'dismiss', '--job', 'book', '--only', id, '--yes', ...words);
    return { world, cli, id, dismiss };
  }

  it('has a note in the plan of a run that lacks the results of its parent, and only there', async () => {
    const { cli, id, dismiss } = await failTwice();
    expect((await cli('rerun', '--job', 'book', '--only', id)).error).not.toContain('without');
    await dismiss();
    const { error } = await cli('rerun', '--not-done', '--job', 'mail', '--only', id);
    expect(error).toContain('mail: the job runs without the results of book');
  });

  it('warns of each manual run of a child, and of its repetition', async () => {
    const { world, cli } = await failTwice();
    const warning = "this run doesn't get the values of book, and can still start archive";
    for (const words of [['--detach'], ['--at', '2026-11-22T00:00:00Z']])
      expect(await cli('run', 'mail', ...words)).toMatchObject({
        exitCode: 0,
        error: expect.stringContaining(warning),
      });
    const { notes } = world.ask('POST', '/v1/reruns/plan', { runs: [], new_runs: ['a', 'mail'] });
    expect(notes).toEqual([
      { job: 'mail', message: 'a run is still active, and both will run at the same time' },
      { job: 'mail', message: warning },
    ]);
    world.end('failed', 'mail');
    expect((await cli('rerun', '--not-done')).error).toContain('mail: the job runs without the results of book');
  });

  it('suggests commands that only dismiss the blocked runs of the dismissed payment', async () => {
    const { world, cli, dismiss } = await failTwice();
    const commands = (await dismiss()).error.match(/(?<=^ {2}carillon ).*/gm) ?? [];
    expect(commands).toHaveLength(2);
    for (const command of commands) {
      const words = command.match(/'.*'|\S+/g)?.map((word) => word.replaceAll("'", '')) ?? [];
      expect((await cli(...words, '--yes')).out).toContain('Dismissed 1 run');
    }
    expect([world.notDone('mail'), world.notDone('archive')]).toEqual([['blocked'], ['blocked']]);
  });

  it('lists the blocked runs that --with-blocked dismisses, and dismisses nothing without a confirmation', async () => {
    const { world, cli, dismiss } = await failTwice();
    await cli('jobs', 'dismiss', '--job', 'book', '--with-blocked');
    expect(world.notDone('mail')).toHaveLength(2);
    const { out } = await dismiss('--with-blocked');
    expect(out.match(/^[a-z]+/gm)).toEqual(['book', 'mail', 'archive']);
    expect(out).toContain('Dismissed 3 runs');
  });
});

it('status of a one-time job announces its retry, and does not contradict it', async () => {
  const world = new FateWorld();
  const cli = await commandLineOf(world);
  world.save('once', { schedule: `@at ${new Date(world.state.nowMs + 60_000).toISOString()}`, retries: 3 });
  world.tick('once');
  world.end('failed', 'once');
  expect((await cli('status', 'once')).out).toMatch(/Failed; attempt 2 of 4 starts at .*\nonce will not be due again/);
});

it('runs says that no job has the owner, instead of reporting no runs', async () => {
  const cli = await commandLineOf(new FateWorld({ owner: 'Platform' }));
  const unknown = { exitCode: 0, error: expect.stringMatching(/^No job matches --owner platform/) };
  expect(await cli('runs', '--owner', 'platform')).toMatchObject({ ...unknown, out: '' });
  expect(await cli('runs', '--owner', 'platform', '--json')).toMatchObject({ ...unknown, out: '[]\n' });
  expect(await cli('runs', '--owner', 'platform', '--search', 'full')).toMatchObject(unknown);
  expect((await cli('runs', '--owner', 'Platform')).out).toContain('No runs have ended');
});

it('run warns that the latest due run stays listed, and status then names the manual success', async () => {
  const world = new FateWorld();
  const cli = await commandLineOf(world);
  world.save('sync', { schedule: '@every 1m' });
  world.tick('sync');
  world.end('failed', 'sync');
  expect((await cli('status', 'sync')).out).not.toContain('manual run');
  const { error, exitCode } = await cli('run', 'sync', '--detach');
  expect([error, exitCode]).toEqual([expect.stringMatching(/^Warning: the run that was due at \S+ is not done/), 0]);
  world.drain('sync');
  expect((await cli('status', 'sync')).out).toMatch(/\nA manual run succeeded at .*carillon jobs dismiss --job sync\n/);
  const suggested = error.slice(error.indexOf('jobs dismiss')).trim();
  await cli(...suggested.split(' '), '--yes');
  expect(world.notDone('sync')).toEqual([]);
});

it("rerun says how to select a blocked run, whose plan shows the dates in its parent's parameters", async () => {
  const world = new FateWorld();
  const cli = await commandLineOf(world);
  world.save('extract', { schedule: '@every 1m', params: [{ name: 'day', default: `\${run.date}` }] });
  world.save('load', { parent_job: 'extract' });
  world.tick('extract');
  world.end('failed', 'extract');
  await cli('jobs', 'dismiss', '--job', 'extract', '--yes');
  const { error } = await cli('rerun', '--not-done');
  const [suggested = ''] = /rerun --job load --only \S+/.exec(error) ?? [];
  expect((await cli(...suggested.split(' '))).out).toContain('day=2026-11-21');
});

it('status shows the deliveries that wait at a paused child', async () => {
  const world = new FateWorld();
  const cli = await commandLineOf(world);
  world.save('book', { parent_job: 'a' });
  await cli('pause', 'book', '--until', '2h', '--reason', 'audit');
  for (const order of [1, 2]) world.deliver(order);
  world.drain();
  expect((await cli('status')).out).toContain(': book (audit). Waiting deliveries: 2\n');
  expect((await cli('status', 'book')).out).toContain('Not started yet: deliveries wait while the job is paused\n');
});

import { describe, expect, it } from 'vitest';
import { jobName, wallMs } from '../../../../../src/common/units.ts';
import { FateWorld, work } from '../../../../support/api/fate-world.ts';
import { InboundWorld } from '../../../../support/api/inbound-world.ts';
import { backupBytes, restoreBytes } from '../../../../support/state/backups.ts';

const DAY_MS = 86_400_000;
const nightly = { schedule: '0 0 2 * * *', timezone: 'UTC' };

function ran(world: FateWorld, name: string, outcome: 'success' | 'failed'): void {
  world.tick(name);
  world.end(outcome, name);
}

describe('a later success', () => {
  it.each([
    [true, []],
    [false, ['failed', 'failed']],
    [undefined, ['failed', 'failed']],
  ])('with latest_only: %s leaves %j', (latest, listed) => {
    const world = new FateWorld();
    world.save('sync', { ...nightly, latest_only: latest });
    for (const outcome of ['failed', 'failed', 'success'] as const) ran(world, 'sync', outcome);
    expect(world.notDone('sync')).toEqual(listed);
    const job = world.ask('GET', '/v1/jobs/sync?health=true');
    expect([job.latest_only, job.only_earlier]).toEqual([latest, latest === undefined || undefined]);
    expect(world.ask('POST', '/v1/reruns/plan', { from: '2026-11-21T07:00:00Z' }).steps).toHaveLength(listed.length);
  });

  it('only settles earlier runs on its own nodes', () => {
    const world = new FateWorld();
    world.save('sync', { ...nightly, latest_only: true, tags: { role: 'web' } });
    const runOn = (outcomes: Readonly<Record<string, 'success' | 'failed'>>): void => {
      world.tick('sync', Object.keys(outcomes));
      for (const one of world.state.running('sync')) world.state.finish(one, outcomes[one.node] ?? 'lost');
    };
    runOn({ n1: 'success', n2: 'failed', n3: 'failed' });
    runOn({ n1: 'success', n2: 'success' });
    expect(world.notDone('sync')).toEqual(['partially_failed n3']);
    runOn({ n3: 'success' });
    expect(world.notDone('sync')).toEqual([]);
  });

  it('does not settle the cycle of a child that needs each run, which is only repeated if somebody selects it', () => {
    const world = new FateWorld();
    world.save('sync', { ...nightly, latest_only: true });
    world.save('report', { parent_job: 'sync', latest_only: false });
    ran(world, 'sync', 'failed');
    ran(world, 'sync', 'success');
    world.drain('report');
    expect([world.notDone('sync'), world.notDone('report')]).toEqual([[], ['blocked']]);
    expect(world.planRerun('report').steps).toEqual([]);
    const [{ job, scheduled_at }] = world.ask('GET', '/v1/not-repeated-runs').runs;
    const runs = [{ job, scheduled_at }];
    world.ask('POST', '/v1/reruns', { runs, plan: world.ask('POST', '/v1/reruns/plan', { runs }).id });
    expect([world.running('sync'), world.drain('report'), world.notDone('report')]).toEqual([[], ['rerun'], []]);
  });

  it('of the same request settles a failed manual run, and the cycle that it has blocked', () => {
    const world = new FateWorld();
    world.save('export', { schedule: '@manually', params: [{ name: 'order', default: '0' }] });
    world.save('mail', { parent_job: 'export' });
    const request = (order: string, outcome: 'success' | 'failed'): void => {
      world.state.run('export', ['n0'], { params: { order } });
      world.end(outcome, 'export');
    };
    request('1', 'failed');
    request('2', 'failed');
    request('1', 'success');
    expect([world.notDone('export'), world.notDone('mail')]).toEqual([['failed 2'], ['blocked']]);
  });

  it('settles the failures of a heartbeat', () => {
    const world = new InboundWorld({ schedule: '@every 1h', heartbeat: {} });
    world.post('/fail');
    expect(world.read('?health=true')).toMatchObject({
      not_repeated: 1,
      actions: expect.not.arrayContaining(['rerun']),
    });
    world.pass(3_600_000);
    world.post('');
    expect(world.read('?health=true').not_repeated).toBeUndefined();
  });

  it('of a rerun is the result of a planned run', () => {
    const world = new FateWorld();
    const { id } = world.ask('POST', '/v1/jobs/a/planned-runs', { at: '1m' });
    world.pass(60_000);
    world.state.startPlans();
    world.end('failed');
    expect(world.read(`/planned-runs/${id}`).result).toBe('failed');
    world.rerun();
    world.drain();
    expect(world.read(`/planned-runs/${id}`).result).toBe('succeeded');
  });
});

describe('a child that is still running when its parent succeeds', () => {
  it.each([
    ['forbid', 1, ['missed', 'missed', 'missed']],
    ['queue', 2, ['missed', 'missed']],
  ])('with %s lists the cycles that it drops, and blocks its own child', (concurrency, runs, listed) => {
    const world = new FateWorld();
    world.save('deploy', { parent_job: 'a', concurrency, latest_only: false });
    world.save('announce', { parent_job: 'deploy' });
    for (const commit of [1, 2, 3, 4]) {
      world.deliver(commit);
      world.end();
    }
    expect([world.drain('deploy').length, world.notDone('deploy')]).toEqual([runs, listed]);
    expect(world.notDone('announce')).toEqual(listed.map(() => 'blocked'));
    expect(world.drain('announce')).toHaveLength(runs);
    world.rerun('deploy');
    const cycles = listed.map(() => [world.drain('deploy').length, world.drain('announce').length]);
    expect(cycles).toEqual(listed.map(() => [1, 1]));
  });

  it('with queue runs the last cycle', () => {
    const world = new FateWorld();
    world.save('deploy', { parent_job: 'a', concurrency: 'queue', latest_only: true });
    for (const commit of [1, 2, 3, 4]) {
      world.deliver(commit);
      world.end();
    }
    world.drain('deploy');
    const parentOf = (job: string) => world.state.attemptsOfJob(job).at(-1);
    expect(parentOf('deploy')?.startedBy?.parents?.[0]?.runStamp).toBe(parentOf('a')?.runStamp);
    expect([world.notDone('deploy'), world.problems]).toEqual([[], []]);
  });
});

it('due times that forbid skips are not listed', () => {
  const world = new FateWorld({ ...nightly, concurrency: 'forbid' });
  world.tick();
  world.tick();
  expect([world.drain().length, world.notDone(), world.problems]).toEqual([1, [], []]);
});

it('a job whose runs replace each other has a problem after three in a row, until one succeeds', () => {
  const world = new FateWorld({ ...nightly, concurrency: 'replace' });
  world.tick();
  const problems = [1, 2, 3].map(() => {
    world.running();
    world.tick();
    for (const stopped of world.state.running('a')) world.state.finish(stopped, 'failed');
    return world.problems.length;
  });
  expect([problems, world.problems[0]]).toEqual([[0, 0, 1], expect.stringContaining('3 runs in a row were replaced')]);
  world.drain();
  expect([world.problems, world.notDone()]).toEqual([[], []]);
});

it('due times that pass while failures have paused a job are not done, and block its child', () => {
  const world = new FateWorld({ ...nightly, pause_after_failures: 1 });
  world.save('mail', { parent_job: 'a' });
  ran(world, 'a', 'failed');
  world.tick();
  expect([world.notDone(), world.notDone('mail'), world.problems.length]).toEqual([
    ['failed', 'missed'],
    ['blocked', 'blocked'],
    1,
  ]);
});

it.each([
  ['is blocked if its other parent is disabled', true, ['blocked']],
  ['keeps waiting if its other parent is only due less often', false, []],
])('a join whose first result expires %s', (_, disabled, listed) => {
  const world = new FateWorld();
  world.save('orders', nightly);
  world.save('prices', { schedule: '0 0 2 * * 1', disabled });
  world.save('report', { after: { jobs: ['prices', 'orders'], within: '1h' } });
  world.save('mail', { parent_job: 'report' });
  ran(world, 'orders', 'success');
  world.pass(3_500_000);
  expect(world.notDone('report')).toEqual([]);
  world.pass(200_000);
  expect([world.notDone('report'), world.notDone('mail'), world.state.reader.list('awaited')]).toEqual([
    listed,
    listed,
    [],
  ]);
  expect(world.ask('GET', '/v1/jobs/report?health=true').blocked_by).toEqual(disabled ? ['prices'] : undefined);
});

it('a ping for a disabled heartbeat starts no child, and causes no message', () => {
  const notify = { on: ['failure', 'not_run', 'success'], to: ['mail:ops@example.com'] };
  const world = new InboundWorld({ schedule: '@every 1h', heartbeat: {}, disabled: true, notify });
  world.send('POST', '/v1/jobs', { body: JSON.stringify({ name: 'b', parent_job: 'a', ...work }) });
  expect([world.post('').status, world.post('/fail').status]).toEqual([200, 200]);
  const { state } = world;
  expect([state.job('b').openRuns, state.changesOf('jobEvent'), state.changesOf('launchEnded')]).toEqual([0, [], []]);
});

it('a backfill of old days neither pauses the schedule, nor counts as the last success', () => {
  const world = new FateWorld({ ...nightly, pause_after_failures: 2 });
  ran(world, 'a', 'success');
  const { last_success: lastSuccess } = world.read('');
  const dueTimes = ['2026-11-10T02:00:00Z', '2026-11-11T02:00:00Z', '2026-11-12T02:00:00Z'];
  world.ask('POST', '/v1/jobs/a/backfill', { due_times: dueTimes, at_once: 1 });
  world.end('failed');
  world.end('failed');
  expect(world.read('').paused_after_failures).toBeUndefined();
  world.end();
  expect([world.read('').last_success, world.notDone()]).toEqual([lastSuccess, ['failed', 'failed']]);
});

it('the answer to a failed delivery that is sent again only suggests a rerun that would run it', () => {
  const world = new FateWorld();
  world.deliver(1);
  world.end('failed');
  expect(JSON.stringify(world.deliver(1))).toContain('to repeat it: carillon rerun --not-done --job a');
  world.deliver(2);
  world.end('success');
  expect(JSON.stringify(world.deliver(1))).toContain('a later one has succeeded; to run earlier deliveries anyway');
});

describe('dismissing work', () => {
  function withDroppedPayments(): FateWorld {
    const world = new FateWorld({ concurrency: 'forbid', latest_only: false });
    for (const order of [1, 2, 3]) world.deliver(order);
    world.drain();
    return world;
  }
  const path = '/v1/not-repeated-runs/dismiss';

  it('removes only the chosen runs, which remain duplicates, and leaves an audit record', () => {
    const world = withDroppedPayments();
    const [{ job, scheduled_at, id }] = world.ask('GET', '/v1/not-repeated-runs').runs;
    world.signature = { by: { who: 'ann', from: '10.1.2.3', atMs: world.state.nowMs } };
    expect(world.ask('POST', path, { runs: [{ job, scheduled_at, id }] })).toEqual({ runs: 1, jobs: 1 });
    expect([world.notDone(), world.deliver(3).outcome, world.problems.length]).toEqual([['missed 2'], 'duplicate', 1]);
    expect(world.ask('GET', '/v1/audit')[0]).toMatchObject({ action: 'runs_dismissed', about: 'a' });
    world.ask('POST', path, { selector: { names: ['a'] } });
    expect([world.notDone(), world.problems]).toEqual([[], []]);
  });

  it.each([
    [{}, 400],
    [{ runs: [] }, 400],
    [{ selector: {}, expected: 1 }, 409],
  ])('dismisses nothing for %j', (body, status) => {
    const world = withDroppedPayments();
    expect([world.send('POST', path, { body: JSON.stringify(body) }).status, world.notDone().length]).toEqual([
      status,
      2,
    ]);
  });

  it('keeps a rerun of the period from repeating it', () => {
    const world = new FateWorld(nightly);
    ran(world, 'a', 'failed');
    world.ask('POST', path, { selector: {} });
    expect(world.ask('POST', '/v1/reruns/plan', { from: '2026-11-21T07:00:00Z' })).toMatchObject({
      steps: [],
      left_out: [{ reason: 'is no longer needed: dismissed' }],
    });
  });
});

describe('a restore', () => {
  /** Returns a new cluster with the backup of this one. */
  function restored(world: FateWorld, afterMs = 1_000): FateWorld {
    const bytes = backupBytes(world.state);
    const copy = new FateWorld();
    copy.ask('DELETE', '/v1/jobs/a');
    copy.state.nowMs = wallMs(world.state.nowMs + afterMs);
    restoreBytes(copy.state, bytes, (command) => copy.state.apply(command));
    Object.assign(copy, { path: world.path });
    return copy;
  }

  it('lists a run that waited for a retry as one that may have run, with its child, and starts neither', () => {
    const world = new FateWorld();
    world.save('load', { schedule: '@manually', retries: 1 });
    world.save('mail', { parent_job: 'load' });
    world.state.run('load');
    world.end('failed', 'load');
    const copy = restored(world);
    expect([copy.running('load'), copy.notDone('load'), copy.notDone('mail')]).toEqual([[], ['lost'], ['blocked']]);
    expect(copy.ask('GET', '/v1/not-repeated-runs?job=load').runs[0].reason).toContain('may have run');
    copy.rerun('load');
    expect([copy.drain('load'), copy.drain('mail'), copy.notDone('mail')]).toEqual([['rerun'], ['parents'], []]);
  });

  it('keeps the result with which a join waits', () => {
    const world = new FateWorld();
    for (const name of ['orders', 'prices']) world.save(name, { schedule: '@manually' });
    world.save('report', { after: { jobs: ['orders', 'prices'] } });
    for (const name of ['orders', 'prices']) world.state.run(name);
    world.end('success', 'orders');
    const copy = restored(world);
    expect([copy.notDone('prices'), copy.notDone('report')]).toEqual([['lost'], ['blocked']]);
    copy.rerun('prices');
    expect([copy.drain('prices'), copy.running('orders'), copy.drain('report')]).toEqual([['rerun'], [], ['parents']]);
  });

  it('keeps the IDs and bodies of deliveries, and what was dismissed', () => {
    const world = new FateWorld({ concurrency: 'forbid', latest_only: false });
    for (const order of [1, 2]) world.deliver(order);
    world.end('failed');
    world.ask('POST', '/v1/not-repeated-runs/dismiss', { selector: {} });
    world.pause();
    world.deliver(3);
    const copy = restored(world, DAY_MS);
    expect([copy.notDone(), [1, 2, 3].map((order) => copy.deliver(order).outcome)]).toEqual([
      ['lost 3'],
      ['duplicate', 'duplicate', 'duplicate'],
    ]);
    copy.rerun();
    copy.running();
    const body = copy.state.reader.get('deliveryBodies', copy.state.running('a')[0]?.input?.delivery ?? '');
    expect(String(Buffer.from(body ?? []))).toBe('{"order":"3"}');
  });

  it('lists the due times since the backup, and counts those of a job that is due each second', () => {
    const world = new FateWorld();
    world.save('load', nightly);
    world.save('mail', { parent_job: 'load' });
    world.save('poll', { schedule: '@every 1s' });
    const copy = restored(world, 2 * DAY_MS);
    expect([copy.notDone('load'), copy.notDone('mail'), copy.running('load')]).toEqual([
      ['missed', 'missed'],
      ['blocked', 'blocked'],
      [],
    ]);
    expect(copy.state.reader.notes(jobName('poll'))).toMatchObject([{ count: 2 * 86_400 }]);
  });
});

it('a failing job has its problem again when it is saved as enabled', () => {
  const world = new FateWorld(nightly);
  ran(world, 'a', 'failed');
  world.save('a', { disabled: true });
  expect(world.problems).toEqual([]);
  world.pass(1_000);
  world.save('a', { disabled: false });
  expect(world.problems).toHaveLength(1);
});

it.each([
  [false, { runs: 1, jobs: 1, blocked_jobs: ['deploy', 'announce'] }, ['blocked']],
  [true, { runs: 3, jobs: 3 }, []],
])('a dismissal names the runs that its work has blocked, or includes them (%s)', (withBlocked, answer, left) => {
  const world = new FateWorld();
  world.save('test', nightly);
  world.save('deploy', { parent_job: 'test' });
  world.save('announce', { parent_job: 'deploy' });
  ran(world, 'test', 'failed');
  const wish = { selector: { names: ['test'] }, expected: 1, with_blocked: withBlocked };
  const blocked = { total: 2, runs: ['deploy', 'announce'].map((job) => expect.objectContaining({ job })) };
  expect(world.ask('POST', '/v1/not-repeated-runs/dismiss', wish)).toEqual({ ...answer, blocked });
  expect([world.notDone('deploy'), world.notDone('announce')]).toEqual([left, left]);
});

it('a job says that its latest due run is not done, until that run is repeated', () => {
  const world = new FateWorld();
  const undone = (): unknown => world.ask('GET', '/v1/jobs/payout?health=true').undone_due_time;
  world.save('payout', nightly);
  ran(world, 'payout', 'failed');
  world.state.run('payout');
  world.drain('payout');
  expect(undone()).toBe(world.ask('GET', '/v1/not-repeated-runs').runs[0].scheduled_at);
  world.rerun('payout');
  world.drain('payout');
  expect(undone()).toBeUndefined();
});

it('a payment for a disabled job is listed', () => {
  const world = new FateWorld({ latest_only: false });
  world.save('a', { disabled: true });
  expect(world.deliver(1).outcome).toBe('not_done');
  expect(world.notDone()).toEqual(['missed 1']);
});

import { describe, expect, it, vi } from 'vitest';
import { jobName, wallMs, wallNsOf } from '../../../../../src/common/units.ts';
import { everyJob } from '../../../../../src/state/jobs/job-selector.ts';
import { commandsToStart } from '../../../../../src/state/reruns/start-commands.ts';
import { NightWorld } from '../../../../support/api/night-world.ts';
import { HOUR_MS, ReminderWorld } from '../../../../support/api/reminder-world.ts';

const DAY_MINUTES = 1_440;
const nightly = { schedule: '0 0 2 * * *', timezone: 'UTC' };

function failingWorld(settings: object = {}): NightWorld {
  const world = new NightWorld('2027-03-01T12:00:00Z').save('orders', { ...nightly, ...settings });
  world.behaviour = () => ({ fails: true, minutes: 5 });
  return world;
}

const get = (world: Pick<NightWorld, 'ask'>, target: string) => world.ask('GET', target)[1];
const runsOf = (world: Pick<NightWorld, 'ask'>, job: string) =>
  get(world, `/v1/executions?job=${job}`).map(({ run }: { run: string }) => get(world, `/v1/runs/${run}`));
const stepsFor = (world: NightWorld, wish: object): number =>
  world.ask('POST', '/v1/reruns/plan', wish)[1].steps.length;
const dismiss = (world: NightWorld) =>
  world.ask('POST', '/v1/not-repeated-runs/dismiss', { selector: { names: ['orders'] } });

function failThenRun(world: NightWorld): void {
  world.pass(DAY_MINUTES);
  world.ask('POST', '/v1/jobs/orders/run');
}

function failThenDismiss(world: NightWorld): void {
  world.pass(DAY_MINUTES);
  dismiss(world);
}

function stopRun(world: NightWorld): void {
  world.until('2027-03-02T02:01:00Z');
  world.ask('POST', '/v1/jobs/orders/stop', { all: true });
  world.pass(10);
}

function failThenSucceed(world: NightWorld): void {
  world.pass(DAY_MINUTES);
  world.behaviour = () => undefined;
  world.pass(DAY_MINUTES);
}

const failTwice = (world: NightWorld) => world.pass(2 * DAY_MINUTES);

describe('the rerun of a single run', () => {
  it.each([
    ['its job is running', {}, failThenRun, [false, false]],
    ['it was dismissed', {}, failThenDismiss, [true]],
    ['it was stopped', {}, stopRun, [false]],
    ['a later run has succeeded', {}, failThenSucceed, [false, true]],
    ['a later failure takes its place', { latest_only: true }, failTwice, [true, false]],
    ['a later success takes its place', { latest_only: true }, failThenSucceed, [false, false]],
  ])('is offered exactly if its plan has a step, when %s', (_, settings, play, expected) => {
    const world = failingWorld(settings);
    play(world);
    const runs: { actions: string[]; scheduled_at: string; work_id?: string }[] = runsOf(world, 'orders');
    const planned = runs.map(
      ({ scheduled_at, work_id: id }) => stepsFor(world, { runs: [{ job: 'orders', scheduled_at, id }] }) > 0,
    );
    expect([runs.map(({ actions }) => actions.includes('rerun')), planned]).toEqual([expected, expected]);
  });

  it('is not offered for a blocked run or in Nights while its parent is being repeated', () => {
    const world = failingWorld().save('mail', { parent_job: 'orders', schedule: '' });
    world.pass(DAY_MINUTES);
    const offers = () => {
      const { rerun, runs } = get(world, '/v1/not-repeated-runs?job=mail');
      const ofJob = get(world, '/v1/jobs/mail?health=true').actions;
      return [rerun !== undefined, runs[0].actions.includes('rerun'), ofJob.includes('rerun')];
    };
    expect(offers()).toEqual([true, true, true]);
    world.behaviour = () => ({ minutes: 5 });
    world.rerun({ not_repeated: true });
    expect(offers()).toEqual([false, false, false]);

    world.pass(6);
    const [night] = get(world, '/v1/jobs/orders/nights').nights;
    expect(night).toMatchObject({ state: 'running', steps: [{ is_done: true, actions: [] }, { state: 'running' }] });
  });
});

describe('the rerun of a list', () => {
  const offerIn = (world: NightWorld, query = '') => get(world, `/v1/not-repeated-runs?${query}`).rerun;

  it('names its only run, unless only a selection can repeat it', () => {
    const world = failingWorld();
    expect(offerIn(world)).toBeUndefined();
    world.pass(DAY_MINUTES);
    const run = { job: 'orders', scheduled_at: '2027-03-02T02:00:00Z', id: '' };
    expect(offerIn(world)).toEqual({ action: 'rerun_one', run });
    world.ask('POST', '/v1/jobs/orders/run');
    expect([offerIn(world), stepsFor(world, { not_repeated: true })]).toEqual([{ action: 'rerun_all' }, 1]);
  });

  it('says whether all runs start, and is only offered for the selected jobs', () => {
    const world = failingWorld({ metadata: { tier: 'gold' } }).save('old', { ...nightly, metadata: { tier: 'tin' } });
    failTwice(world);
    expect(offerIn(world)).toEqual({ action: 'rerun_all' });
    world.save('old', { disabled: true });
    const queries = ['', 'metadata[tier]=gold', 'metadata[tier]=tin', 'prefix=old'];
    expect(queries.map((query) => offerIn(world, query)?.action)).toEqual([
      'rerun_some',
      'rerun_all',
      undefined,
      undefined,
    ]);
  });
});

describe('an additional run with the input of a planned run', () => {
  it('is only offered when its key is settled', () => {
    const world = new ReminderWorld();
    world.put('ann', '1s');
    world.fails = () => true;
    world.pass(HOUR_MS);
    expect(runsOf(world, 'remind')[0].actions).toEqual(['rerun', 'dismiss']);
    world.ask('POST', '/v1/not-repeated-runs/dismiss', { selector: { names: ['remind'] } });
    expect(runsOf(world, 'remind')[0].actions).toContain('run_again');
  });
});

describe('a large rerun', () => {
  it('is not read at once for the actions of a job, which only get Rerun when it is known not to include the job', () => {
    const world = failingWorld().save('other', nightly).save('zones', nightly);
    world.pass(DAY_MINUTES);
    const { nowMs, reader } = world.state;
    const steps = Array.from({ length: 2_500 }, (_, at) => ({
      job: jobName(at < 2_499 ? 'orders' : 'zones'),
      scheduledAtMs: wallMs(nowMs - 2_500_000 + at * 1_000),
      cause: 'missed' as const,
      after: [],
    }));
    const request = { fromMs: wallMs(0), toMs: nowMs, causes: [], selector: everyJob, skipsRecovered: false };
    const start = { nowNs: wallNsOf(nowMs), plan: 'large', who: '', request, atOnce: 1, steps };
    for (const command of commandsToStart(start)) world.state.apply(command);

    const scans = vi.spyOn(reader, 'scan');
    const offers = (job: string) => get(world, `/v1/jobs/${job}?health=true`).actions.includes('rerun');
    expect([offers('other'), offers('zones')]).toEqual([false, false]);
    expect(scans.mock.calls.filter(([table]) => table === 'rerunSteps')).toHaveLength(1);
    get(world, '/v1/attention?limit=0');
    expect([offers('other'), offers('zones')]).toEqual([true, false]);
  });
});

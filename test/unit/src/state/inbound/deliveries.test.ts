import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { jobName, stamp, wallMs, wallNsOf } from '../../../../../src/common/units.ts';
import { pooledText } from '../../../../../src/encoding/msgpack.ts';
import { listOf } from '../../../../../src/encoding/shapes.ts';
import { previousDelivery, previousTables } from '../../../../../src/state/conversion/previous-records.ts';
import { limits } from '../../../../../src/state/inbound/deliveries.ts';
import { singleKey } from '../../../../../src/state/machine/keys.ts';
import { PREVIOUS_STATE_FORMAT } from '../../../../../src/state/machine/state-meta.ts';
import { field } from '../../../../../src/state/machine/table-row.ts';
import { singles } from '../../../../../src/state/machine/tables.ts';
import { FateWorld } from '../../../../support/api/fate-world.ts';
import { StateHarness } from '../../../../support/state/state-harness.ts';

const five = [1, 2, 3, 4, 5];
const nightly = { schedule: '0 0 2 * * *' };
const outcomesOf = (world: FateWorld, orders: readonly number[]) => orders.map((order) => world.deliver(order).outcome);

describe.each(['allow', 'forbid', 'queue', 'replace'])('deliveries in a pause, with concurrency %s,', (concurrency) => {
  it.each([false, undefined])(
    'each run afterwards, in order, and so does the nightly run (latest_only: %s)',
    (latest) => {
      const world = new FateWorld({ ...nightly, concurrency, latest_only: latest });
      const resume = world.pause();
      world.tick();
      expect(outcomesOf(world, five)).toEqual(five.map(() => 'waiting'));
      expect([world.running(), world.read('').waiting_deliveries]).toEqual([[], 5]);
      world.state.restart();
      resume();
      expect(world.drain()).toEqual(['pause', '1', '2', '3', '4', '5']);
      expect([world.notDone(), world.problems, world.read('').waiting_deliveries]).toEqual([[], [], undefined]);
    },
  );

  it('only run the last one with latest_only: true', () => {
    const world = new FateWorld({ concurrency, latest_only: true });
    const resume = world.pause();
    outcomesOf(world, five);
    resume();
    expect([world.drain(), world.notDone(), world.deliver(2).outcome]).toEqual([['5'], [], 'duplicate']);
  });

  it('run once, even if they arrive again while they wait, while they run, and afterwards', () => {
    const world = new FateWorld({ concurrency });
    const resume = world.pause();
    expect(outcomesOf(world, [1, 1])).toEqual(['waiting', 'duplicate']);
    resume();
    expect([world.deliver(1).outcome, world.drain(), world.deliver(1).outcome]).toEqual([
      'duplicate',
      ['1'],
      'duplicate',
    ]);
    expect(world.drain()).toEqual([]);
  });

  it('are not overtaken by a delivery that arrives after the pause', () => {
    const world = new FateWorld({ concurrency });
    const resume = world.pause();
    outcomesOf(world, [1, 2, 3]);
    resume();
    expect([world.deliver(4).outcome, world.drain()]).toEqual(['waiting', ['1', '2', '3', '4']]);
  });
});

describe('a delivery', () => {
  it('that waits in the queue when a pause begins runs afterwards', () => {
    const world = new FateWorld({ concurrency: 'queue', queue_limit: 5 });
    outcomesOf(world, [1, 2, 3]);
    world.running();
    const resume = world.pause();
    expect([world.end(), world.running(), world.running()]).toEqual([['1'], [], []]);
    world.deliver(4);
    resume();
    expect([world.drain(), world.notDone()]).toEqual([['2', '3', '4'], []]);
  });

  it('waits while failures have paused the job, and runs when it is resumed', () => {
    const world = new FateWorld({ pause_after_failures: 1, latest_only: false });
    world.deliver(1);
    world.end('failed');
    expect([...outcomesOf(world, [2, 3]), world.running()]).toEqual(['waiting', 'waiting', []]);
    world.state.apply({ type: 'resumeJob', name: jobName('a') });
    expect([world.drain(), world.notDone()]).toEqual([['2', '3'], ['failed 1']]);
  });

  it('keeps waiting if its job is disabled during the pause, and runs when it is enabled', () => {
    const world = new FateWorld();
    const resume = world.pause();
    world.deliver(1);
    world.save('a', { disabled: true });
    resume();
    expect(world.running()).toEqual([]);
    world.save('a', { disabled: false });
    expect(world.drain()).toEqual(['1']);
  });

  it('is listed as not done if nothing runs after the pause', () => {
    const world = new FateWorld();
    const resume = world.pause('skip');
    expect(world.deliver(1)).toMatchObject({ status: 200, outcome: 'not_done' });
    resume();
    expect([world.running(), world.notDone()]).toEqual([[], ['missed 1']]);
  });

  it('for a disabled job is skipped, and runs if it is sent again later', () => {
    const world = new FateWorld({ disabled: true });
    expect([world.deliver(1).outcome, world.notDone()]).toEqual(['skipped', []]);
    world.save('a', { disabled: false });
    expect([world.deliver(1).outcome, world.drain()]).toEqual(['started', ['1']]);
  });

  it('does not make the line longer if runs may overlap, so that a busy job catches up', () => {
    const world = new FateWorld();
    const resume = world.pause();
    outcomesOf(world, [1, 2, 3]);
    resume();
    outcomesOf(world, [4, 5, 6]);
    expect([world.running(), world.read('').waiting_deliveries]).toEqual([['1', '2', '3', '4'], 2]);
  });
});

describe('five deliveries at once', () => {
  it.each([
    ['forbid', ['1'], ['missed 2', 'missed 3', 'missed 4', 'missed 5']],
    ['queue', ['1', '5'], ['missed 2', 'missed 3', 'missed 4']],
  ])('with %s are run or listed, and a rerun does the rest once', (concurrency, ran, listed) => {
    const world = new FateWorld({ concurrency, latest_only: false });
    outcomesOf(world, five);
    expect([world.drain(), world.notDone()]).toEqual([ran, listed]);
    expect([world.deliver(3).outcome, world.drain(), world.deliver(3).outcome]).toEqual([
      'started',
      ['3'],
      'duplicate',
    ]);
    world.rerun();
    expect([...ran, '3', ...world.drain()].sort()).toEqual(['1', '2', '3', '4', '5']);
    expect([world.notDone(), outcomesOf(world, five), world.problems]).toEqual([[], five.map(() => 'duplicate'), []]);
  });

  it('with replace are listed if they were stopped or never began', () => {
    const world = new FateWorld({ concurrency: 'replace', latest_only: false });
    world.deliver(1);
    world.running();
    outcomesOf(world, [2, 3]);
    expect([world.end('failed'), world.drain(), world.notDone()]).toEqual([['1'], ['3'], ['failed 1', 'missed 2']]);
  });

  it('are a problem if the last one is dropped, but not if they only give way to it with latest_only', () => {
    const problemsOf = (concurrency: string) => {
      const world = new FateWorld({ concurrency, latest_only: true });
      outcomesOf(world, five);
      const before = world.notDone().length;
      world.drain();
      return [before, world.notDone().length, world.problems];
    };
    expect(problemsOf('queue')).toEqual([3, 0, []]);
    expect(problemsOf('forbid')).toEqual([4, 4, ['The previous run was still active']]);
  });

  it('each appear once in the list of runs, with their fate', () => {
    const world = new FateWorld({ concurrency: 'queue', latest_only: false });
    expect(outcomesOf(world, five)).toEqual(['started', 'waiting', 'waiting', 'waiting', 'waiting']);
    world.drain();
    world.deliver(3);
    world.drain();
    world.pass(1_000);
    const { statuses } = world.ask('GET', '/v1/runs/summary?from=2026-11-21T07:00:00Z');
    expect(statuses).toMatchObject({ succeeded: 2, missed: 2, recovered: 1, skipped: 0 });
  });

  it('run if they are sent again after their node was away', () => {
    const world = new FateWorld({ latest_only: false });
    world.deliver(1);
    world.state.assignAll([]);
    expect([world.notDone(), world.deliver(1).outcome, world.drain()]).toEqual([['missed 1'], 'started', ['1']]);
  });
});

describe('if deployment 1 has failed and 2 has succeeded', () => {
  function deployed(latest: boolean | undefined): FateWorld {
    const world = new FateWorld({ latest_only: latest });
    world.deliver(1);
    world.end('failed');
    world.deliver(2);
    world.end();
    return world;
  }
  const chosen = (world: FateWorld) => {
    const [first] = world.state.attemptsOfJob('a');
    const runs = [{ job: 'a', scheduled_at: new Date(first?.scheduledAtMs ?? 0).toISOString() }];
    return world.ask('POST', '/v1/reruns/plan', { runs });
  };

  it('there is nothing to repeat with latest_only: true', () => {
    const world = deployed(true);
    expect([world.notDone(), world.planRerun().steps, chosen(world).steps]).toEqual([[], [], []]);
  });

  it('a rerun repeats it with latest_only: false, with its body', () => {
    const world = deployed(false);
    expect(world.deliver(1)).toMatchObject({ outcome: 'duplicate', reason: expect.stringContaining('carillon rerun') });
    world.rerun();
    world.running();
    const body = world.state.reader.get('deliveryBodies', world.state.running('a')[0]?.input?.delivery ?? '');
    expect([String(Buffer.from(body ?? [])), world.drain(), world.notDone()]).toEqual(['{"order":"1"}', ['1'], []]);
  });

  it('a rerun leaves it out without the setting, and says how to include it', () => {
    const world = deployed(undefined);
    expect(world.planRerun()).toMatchObject({ steps: [], left_out: [{ reason: expect.stringContaining('--only') }] });
    expect(chosen(world)).toMatchObject({
      steps: [{}],
      notes: [{ message: expect.stringContaining('later delivery') }],
    });
    expect(world.ask('GET', '/v1/not-repeated-runs')).toMatchObject({
      earlier: 1,
      repeatable: 0,
      runs: [{ is_earlier: true, actions: ['rerun', 'dismiss'] }],
    });
    world.save('a', { latest_only: true });
    expect(world.notDone()).toEqual([]);
  });

  it('a rerun that was planned before the success does not start it', () => {
    const world = new FateWorld({ concurrency: 'forbid' });
    world.deliver(1);
    world.end('failed');
    world.deliver(2);
    world.rerun();
    expect(world.drain()).toEqual(['2']);
  });
});

describe('the deliveries of a job', () => {
  const secret = '5bf66975-d4c7-4bf5-bcc8-b8d8a82ea278';

  function hooked(state: StateHarness) {
    const trigger = { from: 'url', secret: null, when: null, params: null } as const;
    state.setJob('a', { schedule: '', concurrency: 'forbid', trigger });
    state.apply({ type: 'setJobUrl', job: jobName('a'), secret, replaces: false });
    return (key: number, bytes = 1): string => {
      state.nowMs = wallMs(state.nowMs + 1);
      const delivery = {
        nowNs: wallNsOf(state.nowMs),
        secret,
        params: {},
        keys: [`k${key}`],
        body: new Uint8Array(bytes),
      };
      const result = state.apply({ type: 'deliver', ...delivery });
      return result.type === 'delivered' ? result.outcome : result.type === 'refused' ? result.code : result.type;
    };
  }

  it('are refused instead of forgotten if too many are not done, and settled ones make room', () => {
    const state = new StateHarness();
    const deliver = hooked(state);
    const lowered = vi.spyOn(limits as { deliveriesPerJob: number }, 'deliveriesPerJob', 'get').mockReturnValue(200);
    onTestFinished(() => lowered.mockRestore());
    for (let key = 0; key < limits.deliveriesPerJob; key += 1) deliver(key);
    expect([deliver(-1), state.job('a').notDone?.listed]).toEqual(['limit_reached', limits.deliveriesPerJob - 1]);
    state.assignAll();
    state.finishAll('a');
    expect([deliver(0), deliver(-1), state.reader.list('deliveries').length]).toEqual([
      'duplicate',
      'started',
      limits.deliveriesPerJob,
    ]);
  });

  it('keep their bodies until they are settled, and leave nothing behind when the job is deleted', () => {
    const state = new StateHarness();
    const deliver = hooked(state);
    const bytes = limits.unsettledDeliveryBytes / 16;
    const outcomes = Array.from({ length: 17 }, (_, key) => deliver(key, bytes));
    expect([outcomes.slice(-2), state.reader.list('deliveryBodies').length]).toEqual([
      ['not_done', 'limit_reached'],
      16,
    ]);
    state.apply({ type: 'deleteJob', name: jobName('a') });
    const tables = ['deliveries', 'deliveryIndex', 'deliveryTotals', 'deliveryBodies'] as const;
    expect(tables.map((table) => state.reader.list(table).length)).toEqual([0, 0, 0, 0]);
  });

  it('that release 0.8 has accepted are still recognised', () => {
    const before = new StateHarness();
    hooked(before);
    const previous = { id: String(wallNsOf(before.nowMs)), keys: ['k1'], runStamp: stamp(1n), bodyBytes: 0 };
    const key = pooledText(previousTables.deliveries.code, 'a').slice();
    const counters = singles.counters.encode({ ...before.reader.meta(), format: PREVIOUS_STATE_FORMAT });
    before.store.publish([
      { key, value: field(listOf(previousDelivery)).encode([previous]) },
      { key: singleKey('counters'), value: counters },
    ]);
    const state = new StateHarness(before.store);
    const deliver = hooked(state);
    expect([deliver(1), deliver(2), state.store.get(key)]).toEqual(['duplicate', 'started', undefined]);
  });
});

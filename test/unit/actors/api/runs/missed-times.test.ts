import { beforeEach, describe, expect, it } from 'vitest';
import { limits, planDue } from '../../../../../actors/scheduler/core/due-times.ts';
import { jobName, wallMs } from '../../../../../src/common/units.ts';
import { textOf } from '../../../../support/api/api-harness.ts';
import { WhyWorld } from '../../../../support/api/why-world.ts';
import { compiled } from '../../../../support/state/schedules.ts';

const START = Date.parse('2027-03-26T03:00:00Z');
const MINUTE_MS = 60_000;
const timeText = (atMs: number): string => new Date(atMs).toISOString().replace('.000Z', 'Z');
const uneven = '1,2,3,20 * * * * *';

/** The due times of the schedule `uneven` in the minutes after the start of the outage. */
const dueTimes = (minutes: number): readonly string[] =>
  Array.from({ length: minutes }, (_, minute) =>
    [1, 2, 3, 20].map((second) => timeText(START + minute * MINUTE_MS + second * 1_000)),
  ).flat();

let world: WhyWorld;
beforeEach(() => {
  world = new WhyWorld(timeText(START - 1_000));
  world.api.state.adoptRules();
  world.by('ann').set('uneven', { schedule: uneven });
});

/** Records an outage as the scheduler does. */
function miss(minutes: number, schedule = uneven): void {
  const { scheduleRevision, anchorMs, highWaterMs } = world.api.state.job('uneven');
  const nowMs = wallMs(START + minutes * MINUTE_MS);
  const floorMs = wallMs(Math.max(highWaterMs, START));
  const bounds = { floorMs, startsAt: null, expiresAt: null };
  const skip = { policy: 'skip', window: '60s', cap: 1 } as const;
  const { missed } = planDue({ schedule: compiled(schedule), anchorMs }, bounds, skip, nowMs);
  if (missed === null) throw new Error('no due time was missed');
  const item = { ...missed, name: jobName('uneven'), scheduleRevision, reason: 'no leader', next: null };
  world.clock(timeText(nowMs));
  world.apply({ type: 'missed', items: [item] });
}

function get(path: string, minutes: number, more = '') {
  const answer = world.api.send(
    'GET',
    `${path}?from=${timeText(START)}&to=${timeText(START + minutes * MINUTE_MS)}${more}`,
  );
  expect(answer.status, textOf(answer)).toBe(200);
  return JSON.parse(textOf(answer));
}

interface View {
  readonly runs: readonly string[];
  readonly backfill: readonly string[];
  readonly rerun: readonly string[];
  readonly minutes: readonly string[];
}

/** Returns the due times that each view lists as missed. */
function viewsOf(minutes: number): View {
  const runs: { scheduled_at: string; result: string }[] = get('/v1/runs', minutes, '&_end=1000');
  const backfill: { time: string; state: string }[] = get('/v1/jobs/uneven/backfill', minutes).due_times;
  const agenda: { at: string; state: string }[] = get('/v1/agenda', minutes, '&frequent=true').entries;
  const period = { from: timeText(START), to: timeText(START + minutes * MINUTE_MS) };
  const plan = world.api.send('POST', '/v1/reruns/plan', { body: JSON.stringify(period) });
  const steps: { scheduled_at: string }[] = JSON.parse(textOf(plan)).steps;
  return {
    runs: runs
      .filter(({ result }) => result === 'missed')
      .map((run) => run.scheduled_at)
      .reverse(),
    backfill: backfill.filter(({ state }) => state === 'missed').map(({ time }) => time),
    rerun: steps.map((step) => step.scheduled_at),
    minutes: agenda.filter(({ state }) => state === 'missed').map(({ at }) => at),
  };
}

const minutesOf = (times: readonly string[]): readonly string[] => [
  ...new Set(times.map((time) => time.replace(/:\d\dZ$/, ':00Z'))),
];

describe('due times that were missed together', () => {
  it('are the same in all views, even if they are not evenly spaced', () => {
    miss(5);
    const expected = dueTimes(5);
    expect(viewsOf(5)).toEqual({ runs: expected, backfill: expected, rerun: expected, minutes: minutesOf(expected) });
    const outcomes = ['03:02:00', '03:02:02', '03:02:10', '03:04:00', '03:04:20'].map(
      (clock) => world.ask('uneven', `2027-03-26T${clock}Z`).outcome,
    );
    expect(outcomes).toEqual(['not_due', 'missed', 'not_due', 'not_due', 'missed']);
  });

  it('are the same in all views after a long outage, even if the schedule has changed since', () => {
    const minutes = 20;
    expect(4 * minutes).toBeGreaterThan(limits.walkedDueTimes);
    miss(minutes);
    const expected = dueTimes(minutes);
    const views = { runs: expected, backfill: expected, rerun: expected, minutes: minutesOf(expected) };
    expect(viewsOf(minutes)).toEqual(views);
    world.by('ann').set('uneven', { schedule: '0 0 12 * * *' });
    expect(viewsOf(minutes)).toEqual(views);
    const outcomes = ['03:07:00', '03:07:20'].map((clock) => world.ask('uneven', `2027-03-26T${clock}Z`).outcome);
    expect(outcomes).toEqual(['not_due', 'missed']);
  });

  it('are skipped with their exact times if the schedule was paused', () => {
    const body = { selector: { names: ['uneven'] }, until: timeText(START + 60 * MINUTE_MS) };
    expect(world.api.send('POST', '/v1/schedule-pauses', { body: JSON.stringify(body) }).status).toBe(201);
    miss(5);
    const runs: { scheduled_at: string; result: string }[] = get('/v1/runs', 5, '&status=skipped&_end=1000');
    expect(runs.map((run) => run.scheduled_at).reverse()).toEqual(dueTimes(5));
  });

  it('have no other result after one of them was repeated', () => {
    miss(20);
    const due = timeText(START + 3 * MINUTE_MS + 20_000);
    world.api.send('POST', '/v1/jobs/uneven/backfill', { body: JSON.stringify({ due_times: [due] }) });
    world.assign(timeText(START + 30 * MINUTE_MS));
    world.finish('uneven', { outcome: 'failed' });
    const runs: { scheduled_at: string; result: string }[] = get('/v1/runs', 20, '&_end=1000');
    expect(runs.filter((run) => run.scheduled_at === due)).toMatchObject([{ result: 'failed' }]);
    expect(runs).toHaveLength(80);
  });
});

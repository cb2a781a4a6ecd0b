import { beforeEach, expect, it } from 'vitest';
import { epoch, instantOfMs, wallMs, wallNsOf } from '../../../../src/common/units.ts';
import { NotifiedWorld } from '../../../support/state/notified-world.ts';
import { NODE } from '../../../support/state/state-harness.ts';

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;

let world: NotifiedWorld;

beforeEach(async () => {
  world = new NotifiedWorld();
  world.state.apply({ type: 'setDefaultRecipients', recipients: ['mail:ann@b.c'] });
  world.state.apply({ type: 'setWeeklySummary', isSent: false });
  world.state.setJob('payroll', {});
  await world.pass(60);
});

function run(outcome: 'success' | 'failed', jobs = ['payroll']): Promise<readonly string[]> {
  const { state } = world;
  for (const job of jobs) {
    state.launch(job, 0);
    for (const attempt of state.running(job)) state.finish(attempt, outcome, 'exit status 1\ndisk full\n');
  }
  return world.pass(10);
}

async function passDays(days: number): Promise<readonly string[]> {
  const news: string[] = [];
  for (let day = 0; day < days; day += 1) news.push(...(await world.skip(DAY_MS)));
  return news;
}

it('the same error is news after ten minutes, an hour, and then daily, with the count', async () => {
  world.state.apply({ type: 'setDefaultRecipients', recipients: ['mail:ann@b.c', 'slack:http://slack/ops'] });
  const toldAtMinutes: number[] = [];
  const minutes = [0, 5, 10, 15, 30, 55, 60, 90, 600, 1_200, 1_440, 2_000, 2_880, 3_600];
  for (const [at, minute] of minutes.entries()) {
    if (at > 0) await world.skip((minute - (minutes[at - 1] ?? 0)) * 60_000);
    if ((await run('failed')).length > 0) toldAtMinutes.push(minute);
  }
  expect(toldAtMinutes).toEqual([0, 10, 60, 1_440, 2_880]);
  expect(world.mails).toHaveLength(5);
  expect(world.mails.at(-1)?.text).toContain('13 runs have failed since');
  expect(world.chats.at(-1)).toContain('13 runs have failed since');
});

it('notify.repeat reminds of a job that is not due again, once however often the leader changes', async () => {
  world.state.setJob('payroll', { notify: { on: ['failure'], to: ['mail:ann@b.c'], repeat: '47h' } });
  await run('failed');
  expect(await passDays(7)).toEqual(Array(3).fill(expect.stringContaining('this is a reminder')));
  await run('success');
  expect(await passDays(3)).toEqual([]);
});

it('a job that recovers does not wait for a monthly job with the same problem', async () => {
  world.state.setJob('daily', {});
  await world.pass(1);
  await run('failed', ['payroll', 'daily']);
  await run('success', ['daily']);
  expect(await world.pass(620)).toEqual([expect.stringContaining('daily succeeded again')]);
  expect(await passDays(1)).toEqual([]);
  expect(await run('success')).toEqual([expect.stringContaining('payroll succeeded again')]);
});

it('a failure during a long outage of the only channel is told, because its work is still owed', async () => {
  world.mailServer = 'is down';
  await run('failed');
  await run('success');
  await world.skip(30 * HOUR_MS);
  world.mailServer = 'works';
  expect(await world.skip(HOUR_MS)).toContainEqual(expect.stringContaining('payroll failed'));
});

it('a summary is sent once a week while something is open, unless it is turned off', async () => {
  world.state.apply({ type: 'setWeeklySummary', isSent: true });
  expect(await passDays(8)).toEqual([]);
  await run('failed');
  await passDays(2);
  expect(await passDays(14)).toEqual(
    Array(2).fill(expect.stringContaining('2 items have been open for over a day (times in UTC)')),
  );
  expect(world.mails.at(-1)?.text).toContain('payroll: 1 run is not done');
  world.state.apply({ type: 'setWeeklySummary', isSent: false });
  expect(await passDays(8)).toEqual([]);
});

it('a join whose parents are days apart is blocked and told, but not before each parent was due', async () => {
  const { state } = world;
  state.setJob('first', { schedule: '0 0 2 1 * *' });
  state.setJob('third', { schedule: '0 0 2 3 * *' }, instantOfMs(wallMs(state.nowMs + 2 * DAY_MS)));
  const after = { jobs: ['first', 'third'], when: 'all', on: 'success', within: '6h' } as const;
  state.setJob('close', { schedule: '', parentJob: 'first', after });
  const newsAfterRunOf = async (job: string): Promise<readonly string[]> => {
    await world.pass(1);
    const { name, scheduleRevision } = state.job(job);
    const next = instantOfMs(wallMs(state.nowMs + 30 * DAY_MS));
    const item = {
      name,
      scheduleRevision,
      scheduledAtMs: state.nowMs,
      next,
      targets: [{ node: NODE, epoch: epoch(1) }],
    };
    state.apply({ type: 'launch', nowNs: wallNsOf(state.nowMs), items: [item] });
    state.finishAll(job);
    const news = await world.pass(60);
    await world.skip(2 * DAY_MS);
    state.apply({ type: 'expireAwaited', nowNs: wallNsOf(state.nowMs), reachedMs: state.nowMs });
    return [...news, ...(await world.pass(60))];
  };
  expect(await newsAfterRunOf('first')).toEqual([]);
  expect(await newsAfterRunOf('third')).toEqual([expect.stringMatching(/close.*6h/)]);
});

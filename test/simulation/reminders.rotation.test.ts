import { setImmediate } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { Prng } from '../../bench/support/prng.ts';
import { Fleet } from './support/fleet.ts';
import { Receivers } from './support/receivers.ts';

const DAY_MS = 86_400_000;

it('each day has one reminder, whenever the leader changes', async () => {
  const seed = Number(process.env.SIM_SEED ?? 1);
  const random = new Prng(seed);
  const receivers: Receivers = new Receivers(
    () => fleet.simulation.nowMs,
    () => null,
  );
  const fleet = new Fleet(seed, { servers: 3, agents: 0, receivers });
  const pass = async (ms: number): Promise<void> => {
    for (let left = ms; left > 0; left -= 100) {
      fleet.simulation.runFor(100);
      await setImmediate();
    }
  };
  const killLeader = async (): Promise<void> => {
    const leader = fleet.awaitLeader();
    leader.crashMachine();
    await pass(2_000);
    leader.node.start();
  };
  await pass(3_000);
  const notify = { on: ['failure'], to: ['slack:http://chat.example/ops'], repeat: '24h' };
  const failing = { executor: 'simulated', executor_config: { fail: 'disk full' } };
  fleet.request(
    fleet.awaitLeader(),
    'POST',
    '/v1/jobs?runoncreate',
    JSON.stringify({ name: 'payroll', schedule: '@yearly', notify, ...failing }),
  );
  await pass(10_000);
  for (const day of [1, 2, 3]) {
    for (const { node } of fleet.servers) node.jumpWallClock(DAY_MS);
    for (const _ of ['around the reminder', 'after it']) {
      await pass(random.between(0, 40_000));
      await killLeader();
      await pass(40_000);
    }
    const reminders = receivers.sent.filter(({ text }) => text.includes('this is a reminder'));
    expect([reminders.length, receivers.sent.length]).toEqual([day, day + 1]);
  }
}, 600_000);

import { expect, it } from 'vitest';
import { FateWorld } from '../../../support/api/fate-world.ts';
import { NotifiedWorld } from '../../../support/state/notified-world.ts';

it('the alert about a manual run has the date in its parameters, not the placeholder', async () => {
  const api = new FateWorld();
  const world = new NotifiedWorld(api.state);
  await world.pass(35);
  const params = [{ name: 'day', default: `\${run.date}` }];
  api.save('load', { schedule: '@manually', timezone: 'UTC', params, notify: { to: ['mail:ann@example.com'] } });
  api.ask('POST', '/v1/jobs/load/run');
  api.end('failed', 'load');
  await world.pass(120);
  const day = new Date(api.state.nowMs).toISOString().slice(0, 10);
  expect(JSON.stringify(world.mails)).toContain(`day=${day}`);
});

it('the all-clear after a success with other parameters names the run that is still not done', async () => {
  const api = new FateWorld();
  const world = new NotifiedWorld(api.state);
  await world.pass(35);
  const notify = { on: ['failure', 'recovery'], to: ['mail:ann@example.com'] };
  api.save('export', { schedule: '@manually', params: [{ name: 'customer' }], notify });
  for (const [customer, outcome] of [
    ['13', 'failed'],
    ['42', 'success'],
  ] as const) {
    api.ask('POST', '/v1/jobs/export/run', { params: { customer } });
    api.end(outcome, 'export');
    await world.pass(900);
  }
  expect(world.mails).toHaveLength(2);
  expect(JSON.stringify(world.mails[1])).toContain('1 failed or missed run was not done: customer=13.');
});

import { expect, it } from 'vitest';
import { textOf } from '../../../../support/api/api-harness.ts';
import { personWithRoles } from '../../../../support/api/login-provider.ts';
import { NightWorld } from '../../../../support/api/night-world.ts';

/** `bill-load` has failed, and the job after it belongs to another team. */
function afterBadNight() {
  const world = new NightWorld('2027-03-01T00:00Z');
  world.save('bill-load', { schedule: '0 0 1 * * *', timezone: 'UTC' }).save('report', { parent_job: 'bill-load' });
  world.behaviour = () => ({ fails: true });
  world.until('2027-03-01T02:00Z');
  const headers = personWithRoles(world.api, ['operator', 'bill-']);
  return (method: string, target: string, body?: object) =>
    JSON.parse(textOf(world.api.send(method, target, { headers, ...(body && { body: JSON.stringify(body) }) })));
}

it('a limited operator learns that a hidden job follows a step that is marked as done', () => {
  const plan = afterBadNight()('POST', '/v1/jobs/bill-load/done', { for: '2027-03-01', dry_run: true });
  expect(plan).toMatchObject({ next: [], hidden_steps: 1 });
});

it('a limited operator learns that a hidden child prevents a deletion', () => {
  const plan = afterBadNight()('POST', '/v1/deletion-plans', { names: ['bill-load'] });
  expect(plan).toEqual([{ job: 'bill-load', not_done: 1, children: [], hidden_children: 1 }]);
});

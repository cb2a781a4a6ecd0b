import { beforeEach, expect, it } from 'vitest';
import { header, textOf } from '../../../../support/api/api-harness.ts';
import { WhyWorld } from '../../../../support/api/why-world.ts';

let world: WhyWorld;
let opened: string;

const withToken = (token: string) => ({
  name: 'sync',
  schedule: '@manually',
  executor: 'http',
  executor_config: { method: 'GET', url: 'http://127.0.0.1:9/', headers: `["Authorization: Bearer ${token}"]` },
});
const read = (query = '') => JSON.parse(textOf(world.api.send('GET', `/v1/jobs/sync/version${query}`)));
const stored = (): string => textOf(world.api.send('GET', '/v1/jobs/sync?secrets=shown'));

/** Returns the code of the error, if there is one. */
function save(token: string, version: string): string | undefined {
  const answer = world.api.send('POST', `/v1/jobs?version=${version}`, { body: JSON.stringify(withToken(token)) });
  return header(answer, 'Carillon-Error')?.split(';')[0];
}

beforeEach(() => {
  world = new WhyWorld('2027-03-22T00:00:00Z').by('ann');
  world.api.state.adoptRules();
  world.set('sync', withToken('first'));
  opened = read().version;
});

it('refuses the second of two edits of the same version, even if only a hidden value differs', () => {
  expect([save('ann', opened), save('ben', opened)]).toEqual([undefined, 'job_changed']);
  expect(stored()).toContain('Bearer ann');
  const { version, hidden_changes: hidden, job } = read(`?since=${opened}`);
  expect(hidden).toEqual(['executor_config.headers']);
  expect(JSON.stringify(job)).not.toContain('Bearer ann');
  expect(save('ben', version)).toBeUndefined();
});

it('keeps the version when the job runs, or is saved unchanged', () => {
  world.runManually('sync', '2027-03-22T01:00:00Z');
  world.finish('sync');
  world.set('sync', withToken('first'));
  expect(read(`?since=${opened}`)).toMatchObject({ version: opened, hidden_changes: [] });
});

it('refuses an edit of a job that was deleted, or deleted and created again', () => {
  world.delete('sync');
  expect(save('ben', opened)).toBe('job_changed');
  world.clock('2027-03-22T01:00:00Z');
  world.set('sync', withToken('second'));
  expect(save('ben', opened)).toBe('job_changed');
  expect(read(`?since=${opened}`).hidden_changes).toEqual(['executor_config.headers']);
});

it('does not repeat an edit that another change has overtaken on its way to the log', () => {
  world.api.failNext = 'job_changed';
  expect(save('ben', opened)).toBe('job_changed');
  expect(stored()).toContain('Bearer first');
});

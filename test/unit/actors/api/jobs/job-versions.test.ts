import { beforeEach, expect, it } from 'vitest';
import { mergeEdits } from '../../../../../actors/api/jobs/merge-edits.ts';
import { header, textOf } from '../../../../support/api/api-harness.ts';
import { WhyWorld } from '../../../../support/api/why-world.ts';

let world: WhyWorld;
let opened: string;
let base: object;

const withToken = (token: string) => ({
  name: 'sync',
  schedule: '@manually',
  executor: 'http',
  executor_config: { method: 'GET', url: 'http://127.0.0.1:9/', headers: `["Authorization: Bearer ${token}"]` },
});
const read = () => JSON.parse(textOf(world.api.send('GET', '/v1/jobs/sync/version')));
const merge = (body: object) =>
  JSON.parse(textOf(world.api.send('POST', '/v1/jobs/sync/merge', { body: JSON.stringify(body) })));
const hiddenChange = { key: 'executor_config.headers.Authorization', theirs: 'another secret, which is hidden' };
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
  base = merge({ base: {}, edited: {} }).stored;
});

it('refuses the second of two edits of the same version, even if only a hidden value differs', () => {
  expect([save('ann', opened), save('ben', opened)]).toEqual([undefined, 'job_changed']);
  expect(stored()).toContain('Bearer ann');
  const { version, ...result } = merge({ base, edited: withToken('ben'), version: opened });
  expect(result.differences).toEqual([{ ...hiddenChange, saved: 'Authorization: Bearer ben' }]);
  expect(JSON.stringify(result)).not.toContain('Bearer ann');
  expect(save('ben', version)).toBeUndefined();
});

it('refuses a new job if somebody else has taken its name meanwhile', () => {
  expect(save('ben', 'none')).toBe('job_changed');
  expect(stored()).toContain('Bearer first');
  world.api.send('DELETE', '/v1/jobs/sync');
  expect(save('ben', 'none')).toBeUndefined();
});

it('keeps the version when the job runs, or is saved unchanged', () => {
  world.runManually('sync', '2027-03-22T01:00:00Z');
  world.finish('sync');
  world.set('sync', withToken('first'));
  expect(merge({ base, edited: base, version: opened })).toMatchObject({ version: opened, differences: [] });
});

it('refuses an edit of a job that was deleted, or deleted and created again', () => {
  world.delete('sync');
  expect(save('ben', opened)).toBe('job_changed');
  world.clock('2027-03-22T01:00:00Z');
  world.set('sync', withToken('second'));
  expect(save('ben', opened)).toBe('job_changed');
  expect(merge({ base, edited: base, version: opened }).differences).toEqual([
    { ...hiddenChange, saved: hiddenChange.theirs },
  ]);
});

it('does not repeat an edit that another change has overtaken on its way to the log', () => {
  world.api.failNext = 'job_changed';
  expect(save('ben', opened)).toBe('job_changed');
  expect(stored()).toContain('Bearer first');
});

it('keeps the variables of both edits, and the name of the job', () => {
  const withEnv = (env: string) => ({
    name: 'sync',
    schedule: '@manually',
    executor: 'shell',
    executor_config: { command: 'sync', env },
  });
  world.set('sync', withEnv('A=1,B=1,C=1'));
  const before = merge({ base: {}, edited: {} }).stored;
  world.set('sync', withEnv('A=2,B=1,C=2,D=2'));
  const edited = { ...before, name: 'other', executor_config: { ...before.executor_config, env: 'A=1,B=3,C=3' } };
  expect(merge({ base: before, edited })).toMatchObject({
    merged: { name: 'sync', executor_config: { env: 'A=2,B=3,C=3,D=2' } },
    differences: [
      { key: 'executor_config.env.A', theirs: 'A=2', saved: 'A=2' },
      { key: 'executor_config.env.C', theirs: 'C=2', saved: 'C=3' },
      { key: 'executor_config.env.D', theirs: 'D=2', saved: 'D=2' },
    ],
  });
});

it('takes settings that depend on each other from the same edit', () => {
  const base = {
    name: 'a',
    schedule: '@daily',
    executor: 'shell',
    executor_config: { command: 'a', cwd: '/' },
    owner: 'x',
  };
  const mine = { ...base, schedule: '@hourly', executor_config: { command: 'b', cwd: '/' } };
  const theirs = { name: 'a', parent_job: 'p', executor: 'shell', executor_config: { command: 'c' }, retries: 2 };
  expect(mergeEdits({ base, mine, theirs }).job).toEqual({
    name: 'a',
    schedule: '@hourly',
    executor: 'shell',
    executor_config: { command: 'b' },
    retries: 2,
  });
  expect(mergeEdits({ base, mine, theirs: { ...base, executor: 'http', executor_config: { url: 'u' } } }).job).toEqual(
    mine,
  );
  expect(mergeEdits({ base, mine: base, theirs }).job).toEqual(theirs);
});

it('lists a hidden secret among the settings that a restore changes, and refuses the restore after a further edit', () => {
  const moved = (token: string) => ({
    ...withToken(token),
    executor_config: { ...withToken(token).executor_config, url: 'http://127.0.0.1:9/new' },
  });
  world.set('sync', moved('first'));
  world.set('sync', moved('second'));
  const path = '/v1/jobs/sync/changes/0/restore';
  const { version, settings } = JSON.parse(textOf(world.api.send('GET', path)));
  expect(settings.map(({ key }: { key: string }) => key).sort()).toEqual([
    'executor_config.headers',
    'executor_config.url',
  ]);
  expect(JSON.stringify(settings)).not.toMatch(/first|second/);
  world.set('sync', moved('third'));
  expect(textOf(world.api.send('POST', `${path}?version=${version}`))).toContain('job_changed');
  expect(world.api.send('POST', `${path}?version=${read().version}`).status).toBe(200);
  expect(stored()).toContain('Bearer first');
});

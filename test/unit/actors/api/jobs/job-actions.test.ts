import { beforeEach, expect, it, vi } from 'vitest';
import { wallMs, wallNsOf } from '../../../../../src/common/units.ts';
import { textOf } from '../../../../support/api/api-harness.ts';
import { WhyWorld } from '../../../../support/api/why-world.ts';

let world: WhyWorld;
beforeEach(() => {
  world = new WhyWorld('2027-03-26T00:00:00Z');
  world.api.state.adoptRules();
});

const get = (path: string): readonly Readonly<Record<string, unknown>>[] =>
  JSON.parse(textOf(world.api.send('GET', path)));

/** The user starts the job, which takes a minute. */
function runBy(who: string, name: string, time: string): void {
  world.clock(time);
  const { api } = world.by(who);
  const targets = [{ node: api.members[0]?.name ?? ('' as never), epoch: 1 as never }];
  world.apply({ type: 'run', nowNs: wallNsOf(api.state.nowMs), name: api.state.job(name).name, targets });
}

it('the actions of a job list who has started, stopped, changed and paused it, and who works on its problem', () => {
  world.by('ann').set('report', { schedule: '@manually' });
  runBy('ann', 'report', '2027-03-26T02:00:00Z');
  world.finish('report', { outcome: 'failed' });
  runBy('ben', 'report', '2027-03-26T02:10:00Z');
  world.by('cleo').stop('report');
  world.finish('report', { outcome: 'failed' });
  world.clock('2027-03-26T02:20:00Z');
  world.by('ben').set('report', { schedule: '@manually', retries: 2 });
  const { nowMs } = world.api.state;
  const value = { who: 'dora', note: 'new disk', atMs: wallMs(nowMs + 1), untilMs: null, jobs: 1, prefix: '' };
  const names = [world.api.state.job('report').name];
  world.apply({ type: 'acknowledge', cause: 'c1', value: { cause: 'c1', state: 'failed', names, ...value } });
  expect(get('/v1/jobs/report/actions').map(({ by, text }) => `${by}: ${text}`)).toEqual([
    'dora: Acknowledged the problem: new disk',
    'ben: Changed retries',
    'cleo: Stopped the run of 02:10',
    'ben: Started manually, stopped',
    'ann: Started manually, failed',
    'ann: Created the job',
  ]);
  expect(get('/v1/jobs/report/actions?since=2027-03-26T02:15:00Z')).toHaveLength(2);
  expect(get('/v1/jobs/report/actions?timezone=Asia/Tokyo')[2]?.text).toBe('Stopped the run of 11:10');
  expect(get('/v1/jobs/report/actions?timezone=Atlantis')).toMatchObject({ code: 'query_invalid' });
  expect(world.ask('report').answer).toBe('Stopped by cleo after 1 min');
});

it('stopping a run on many nodes is one action of each user, and hides no earlier action', () => {
  const nodes = Array.from({ length: 150 }, (_, at) => `web${String(at).padStart(3, '0')}`);
  world.setNodes(Object.fromEntries(nodes.map((node) => [node, 'alive' as const])));
  world.by('ann').set('report', { schedule: '0 0 2 * * *', tags: { role: 'web' } });
  world.launch('report', '2027-03-26T02:00:00Z', { nodes });
  world.by('ben').stop('report');
  world.finish('report', { outcome: 'failed' });
  world.by('cleo');
  for (let left = nodes.length - 1; left > 0; left -= 1) {
    world.stop('report');
    world.finish('report', { outcome: 'failed', tookMs: 120_000 + left });
  }
  expect(get('/v1/jobs/report/actions')).toMatchObject([
    { by: 'cleo', text: 'Stopped the run of 02:00', execution: expect.stringMatching(/-web149$/) },
    { by: 'ben', text: 'Stopped the run of 02:00', execution: expect.stringMatching(/-web000$/) },
    { by: 'ann', text: 'Created the job' },
  ]);
});

it('jobs that are saved again without a change cost little when the latest changes are listed', () => {
  const names = Array.from({ length: 300 }, (_, at) => `job${at}`);
  const save = () => {
    world.by('ci');
    for (const name of names) world.set(name, { schedule: '@manually' });
  };
  save();
  world.clock('2027-03-26T03:00:00Z');
  save();
  const reads = vi.spyOn(world.api.state.store, 'get');
  expect(get('/v1/job-changes')).toMatchObject(Array.from({ length: 20 }, () => ({ type: 'created', who: 'ci' })));
  expect(reads.mock.calls.length).toBeLessThan(10 * names.length);
});

it('the latest changes of all jobs can be listed and undone', () => {
  world.by('ann').set('a', { schedule: '@manually' });
  world.clock('2027-03-26T03:00:00Z');
  world.by('ben').set('a', { schedule: '@manually', retries: 2 });
  const [latest, created] = get('/v1/job-changes');
  expect(latest).toMatchObject({ job: 'a', who: 'ben', type: 'changed', settings: ['retries'], undoable: true });
  expect(created).toMatchObject({ job: 'a', who: 'ann', type: 'created', undoable: false });
  expect(world.api.send('POST', `/v1/jobs/a/changes/${latest?.id}/undo`).status).toBe(200);
  expect(world.api.state.job('a').retries).toBe(0);
});

it('the latest changes contain those that were made before a job was renamed', () => {
  world.by('ann').set('a', { schedule: '@manually' });
  world.clock('2027-03-26T03:00:00Z');
  world.by('ben').set('a', { schedule: '@manually', retries: 2 });
  world.by('cleo').api.send('POST', '/v1/jobs/a/rename', { body: '{"name":"b"}' });
  expect(get('/v1/job-changes')).toMatchObject([
    { job: 'b', who: 'ben', type: 'changed', settings: ['retries'] },
    { job: 'b', who: 'ann', type: 'created' },
  ]);
});

it('the audit log can be searched', () => {
  world.by('ann').set('x', { schedule: '@manually' });
  world.by('ben').set('y', { schedule: '@manually' });
  const about = (search: string): unknown[] =>
    get(`/v1/audit?search=${encodeURIComponent(search)}`).map((entry) => entry.about);
  expect([about('BEN job_set'), about('ann y'), about('pool|job_set')]).toEqual([['y'], [], ['y', 'x']]);
});

import { beforeEach, expect, it } from 'vitest';
import { jobName } from '../../../../../src/common/units.ts';
import { textOf } from '../../../../support/api/api-harness.ts';
import { personWithRoles } from '../../../../support/api/login-provider.ts';
import { WhyWorld } from '../../../../support/api/why-world.ts';

interface Entry {
  readonly text: string;
  readonly from?: string;
  readonly undoable?: boolean;
  readonly bulk_change?: { readonly id: string };
}

let world: WhyWorld;
let minutes = 0;

/** Each step of a test has its own time, which determines the order of the entries. */
function later(): WhyWorld {
  minutes += 5;
  world.clock(new Date(Date.UTC(2027, 2, 10, 0, minutes)).toISOString());
  return world.by('oli');
}

function post(path: string, body: object): void {
  const answer = later().api.send('POST', path, { body: JSON.stringify(body) });
  expect(answer.status, textOf(answer)).toBeLessThan(300);
}

const get = (path: string, headers = {}) => JSON.parse(textOf(world.api.send('GET', path, { headers })));
const entries = (query = '', headers = {}): readonly Entry[] => get(`/v1/activity?${query}`, headers).entries;
const texts = (query = '', headers = {}): readonly string[] => entries(query, headers).map(({ text }) => text);

beforeEach(() => {
  minutes = 0;
  world = new WhyWorld('2027-03-10T00:00:00Z');
  world.api.state.adoptRules();
  for (const name of ['shop-a', 'shop-b', 'pay']) later().set(name, { schedule: '@hourly', owner: name.slice(0, 3) });
  post('/v1/bulk-changes', { action: 'change', selector: { jobs: 'shop-' }, settings: { priority: 'high' } });
});

it('finds a bulk change by the name of one of its jobs, after many newer entries', () => {
  for (let at = 0; at < 60; at += 1) later().set(`new-${at}`, { schedule: '@hourly' });
  expect(get('/v1/activity').has_more).toBe(true);
  const [bulk, ...others] = entries('search=shop-b');
  expect([bulk?.undoable, others.map(({ text }) => text)]).toEqual([true, ['Job created: shop-b']]);
  expect(texts('search=pay')).toEqual(['Job created: pay']);
  expect(get('/v1/audit?search=shop-b').map(({ action }: { action: string }) => action)).toEqual([
    'jobs_changed',
    'job_set',
  ]);
  world.api.uuid = '2de66b1e';
  post(`/v1/bulk-changes/${bulk?.bulk_change?.id}/undo`, {});
  expect(entries('search=shop-b').map(({ undoable }) => undoable)).toEqual([false, false, false]);
});

it('shows a rename to those who may see the job', () => {
  later().apply({ type: 'renameJob', name: jobName('shop-a'), to: jobName('shop-c'), nowMs: world.api.state.nowMs });
  expect(texts('search=renamed', personWithRoles(world.api, ['viewer', 'shop-']))).toEqual(['Job renamed: shop-a']);
  expect(texts('search=renamed', personWithRoles(world.api, ['viewer', 'pay']))).toEqual([]);
});

it('shows the rest of the audit log and addresses only to admins, and other roles only their jobs', () => {
  later().apply({ type: 'setPool', name: 'db', size: 2 });
  later().delete('pay');
  expect(entries().slice(0, 2)).toMatchObject([
    { text: 'Job deleted: pay', undoable: true, from: '10.1.2.3' },
    { text: 'Pool saved: db' },
  ]);
  const headers = personWithRoles(world.api, ['viewer', 'shop-']);
  expect(entries('', headers).map(({ text, from, undoable }) => [text.split(':')[0], from, undoable])).toEqual([
    ['Jobs changed', undefined, false],
    ['Job created', undefined, false],
    ['Job created', undefined, false],
  ]);
  expect([texts('search=pay', headers), texts('search=10.1.2.3', headers)]).toEqual([[], []]);
  expect(get('/v1/activity?job=pay', headers).code).toBe('job_not_found');
});

it.each([
  [
    ['a', 'b', 'c'],
    ['changed', 'changed', 'created'],
  ],
  [['a', 'a'], ['created']],
])('lists each change once if a job is saved with the owners %j in the same millisecond', (owners, types) => {
  later();
  for (const owner of owners) world.by('oli').set('same', { schedule: '@hourly', owner });
  const summary = ({ id, type }: { readonly id: string; readonly type: string }) => ({ id, type });
  const stored = get('/v1/jobs/same/changes').map(summary);
  expect(stored.map(({ type }: { readonly type: string }) => type).slice(0, -1)).toEqual(types.slice(0, -1));
  const expected = stored.map((change: object, at: number) => ({ ...change, type: types[at] }));
  expect(
    get('/v1/activity?search=same')
      .entries.flatMap(({ change }: { readonly change?: never }) => change ?? [])
      .map(summary),
  ).toEqual(expected);
  expect(
    get('/v1/job-changes')
      .filter(({ job }: { readonly job: string }) => job === 'same')
      .map(summary),
  ).toEqual(expected);
});

it('lists a rerun once, and finds it by each of its jobs', () => {
  const runs = ['shop-a', 'pay'].map((job) => ({ job, scheduled_at: '2027-03-10T01:00:00Z' }));
  for (const { job, scheduled_at: at } of runs) world.run(job, at, { outcome: 'failed' });
  minutes = 70;
  post('/v1/reruns', { runs });
  const [rerun = ''] = texts();
  expect(texts('search=rerun')).toEqual([rerun]);
  for (const query of ['search=pay', 'search=shop-a', 'job=pay']) expect(texts(query)).toContain(rerun);
  expect(texts('job=shop-b')).not.toContain(rerun);
});

it('lists the versions of one job, and searches their settings', () => {
  expect(texts('job=shop-a')).toEqual(['Job changed', 'Job created']);
  expect(texts('job=shop-a&search=PRIORITY+high')).toEqual(['Job changed']);
  expect(get('/v1/activity?limit=0').code).toBe('query_invalid');
});

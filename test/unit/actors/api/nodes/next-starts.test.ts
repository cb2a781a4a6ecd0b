import { beforeEach, expect, it } from 'vitest';
import { type ApiHarness, testMember, textOf } from '../../../../support/api/api-harness.ts';
import { FateWorld } from '../../../../support/api/fate-world.ts';
import { WhyWorld } from '../../../../support/api/why-world.ts';

let world: WhyWorld;
const at = (clock: string): string => `2027-03-26T${clock}:00Z`;

beforeEach(() => {
  world = new WhyWorld(at('12:00'));
  world.api.state.adoptRules();
  world.set('dump', { schedule: '0 0 20 * * *', retries: 1 });
  world.set('upload', { schedule: '', parent_job: 'dump' });
});

function post(path: string, body: object = {}): void {
  expect(world.api.send('POST', path, { body: JSON.stringify(body) }).status).toBeLessThan(300);
}

const pause = (jobs: string, until: string, onResume = 'run-once'): void =>
  post('/v1/schedule-pauses', { selector: { jobs }, until: at(until), on_resume: onResume });

function starts(api: ApiHarness = world.api, node = 'n0'): readonly string[] {
  const { due } = JSON.parse(textOf(api.send('GET', `/v1/members/${node}/work`)));
  return due.rows.map((row: { job: string; at: string; note?: string }) =>
    [row.at.slice(11, 16), row.job, row.note].join(' ').trim(),
  );
}

it('a paused job and its child start when the pause ends, before and after the due time', () => {
  pause('dump', '21:00');
  const expected = ['21:00 dump when the pause ends', '21:00 upload after another job'];
  expect(starts()).toEqual(expected);
  world.launch('dump', at('20:00'));
  world.clock(at('20:30'));
  expect(starts()).toEqual(expected);
});

it('a pause that skips runs causes no start, but delays the run that another pause owes', () => {
  pause('dump', '22:00', 'skip');
  world.api.uuid = '2aaaaaaa-5ac7-07e6-3630-439294d5d3a1';
  expect(starts()).toEqual([]);
  pause('dump', '21:00');
  expect(starts()[0]).toBe('22:00 dump when the pause ends');
});

it('a skipped run does not start, not even after a pause', () => {
  post('/v1/jobs/dump/skip');
  expect(starts()).toEqual([]);
  pause('dump', '21:00');
  expect(starts()).toEqual([]);
});

it('a paused child waits for the end of the pause, unless it follows a planned run', () => {
  pause('upload', '21:00');
  expect(starts()).toEqual(['20:00 dump', '21:00 upload when the pause ends']);
  post('/v1/jobs/dump/planned-runs', { at: at('15:00') });
  expect(starts()).toEqual(['15:00 dump planned run', '15:00 upload after another job']);
});

it('a retry is listed at its own time, and only on its node', () => {
  world.setNodes({ n1: 'alive' });
  world.run('dump', at('20:00'), { outcome: 'failed', retryAt: at('20:20') });
  expect(starts()).toEqual(['20:20 dump retry', '20:20 upload after another job']);
  expect(starts(world.api, 'n1')).toContain('20:00 dump');
});

it('held deliveries start when the pause ends', () => {
  const hooks = new FateWorld({});
  hooks.pause();
  expect(starts(hooks)).toEqual([]);
  hooks.deliver(1);
  expect(starts(hooks)).toEqual([expect.stringContaining('when the pause ends')]);
});

it('paused jobs do not displace one that starts', () => {
  for (let number = 0; number < 22; number += 1) world.set(`batch-${number}`, { schedule: '0 0 20 * * *' });
  pause('batch', '21:00');
  expect(starts()[0]).toBe('20:00 dump');
});

it('the starts on a cordoned node have a remark', () => {
  const cordon = { node: testMember.name, by: 'ann', sinceMs: world.api.state.nowMs };
  world.api.members = world.api.members.map((member) => ({ ...member, cordon }));
  expect(starts()[0]).toBe("20:00 dump won't start here while the node is cordoned");
});

it('a retry that may move is listed on the other nodes', () => {
  world.setNodes({ n1: 'alive' });
  world.set('dump', { schedule: '0 0 20 * * *', retries: 1, retry: { elsewhere: true } });
  world.run('dump', at('20:00'), { outcome: 'failed', retryAt: at('20:20') });
  expect(starts(world.api, 'n1')).toContain('20:20 dump retry');
});

import { beforeEach, expect, it } from 'vitest';
import { jobName, wallMs } from '../../../../../src/common/units.ts';
import { diskFullTag } from '../../../../../src/state/nodes/targets.ts';
import { header } from '../../../../support/api/api-harness.ts';
import { FateWorld } from '../../../../support/api/fate-world.ts';

let world: FateWorld;
beforeEach(() => {
  world = new FateWorld({ schedule: '@every 1m' });
});

/** Lets the leader look at its disk at the beginning and at the end of five minutes. */
function passMinutes(disk: 'full' | 'free'): void {
  world.gauges.set('log_disk_full', Number(disk === 'full'));
  world.checkProblems();
  world.state.nowMs = wallMs(world.state.nowMs + 300_000);
  world.checkProblems();
}

/** Records that the job has missed a run three minutes ago. */
function recordMiss(): void {
  const { nowMs } = world.state;
  const [name, dueMs] = [jobName('a'), wallMs(nowMs - 180_000)];
  const { scheduleRevision } = world.state.job(name);
  const item = { name, scheduleRevision, fromMs: dueMs, toMs: dueMs, count: 1, reason: '', next: null };
  world.state.apply({ type: 'missed', items: [item], nowMs });
  world.gauges.set('log_disk_full', 0);
  world.checkProblems();
}

const outages = (): readonly unknown[] =>
  world.ask('GET', '/v1/problems').causes.filter(({ kind }: { readonly kind: string }) => kind === 'outage');

it('while the disk of the leader is full for a night, each view names it, and no work is unaccounted', () => {
  const tags = (member: { readonly tags: object }) => ({ ...member.tags, [diskFullTag]: String(world.state.nowMs) });
  world.members = world.members.map((member) => ({ ...member, tags: tags(member) }));
  world.state.nowMs = wallMs(world.state.nowMs + 8 * 3_600_000);
  const named = expect.stringContaining('the disk of the leader n0 has been full since ');
  expect(world.ask('GET', '/v1/problems').causes).toMatchObject([
    { title: 'The disk of the leader n0 is full, so no jobs start', jobs: ['a'], latest: { error: named } },
  ]);
  expect(world.ask('GET', '/v1/jobs/a/why')).toMatchObject({ answer: named, verdict: 'open' });
  expect(header(world.send('GET', '/v1/jobs'), 'Carillon-Disk-Full')).toEqual(named);
});

it('an outage during a full disk names the disk, also after further missed runs', () => {
  passMinutes('full');
  recordMiss();
  const named = [{ code: 'disk_full', title: expect.stringMatching(/^Disk of n0 was full from /) }];
  expect(outages()).toMatchObject(named);
  world.state.nowMs = wallMs(world.state.nowMs + 60_000);
  recordMiss();
  expect(outages()).toMatchObject(named);
});

it('a late start after a full disk names the disk', () => {
  passMinutes('full');
  world.state.launch('a', -30_000, ['n0'], -30_000);
  passMinutes('free');
  expect(outages()).toMatchObject([{ title: 'Runs started late, because the disk of n0 was full' }]);
});

it('an outage after the disk has space again does not name the disk', () => {
  passMinutes('full');
  passMinutes('free');
  recordMiss();
  expect(outages()).toMatchObject([{ code: 'no_server' }]);
});

it('an outage before the disk is full does not name the disk', () => {
  passMinutes('free');
  recordMiss();
  passMinutes('free');
  passMinutes('full');
  expect(outages()).toMatchObject([{ code: 'no_server' }]);
});

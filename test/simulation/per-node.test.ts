import { expect, it } from 'vitest';
import { jobName } from '../../src/common/units.ts';
import { instanceNames } from '../../src/state/jobs/instances/instance-reads.ts';
import { StateReader } from '../../src/state/machine/state-reader.ts';
import { rowsOf } from '../../src/state/runs/node-rows/row-reads.ts';
import { Cluster } from './actions/harness/cluster.ts';
import { Fleet } from './support/fleet.ts';
import { storeOf } from './support/upgraded-fleet.ts';

const dump = { name: 'dump', schedule: '@every 5s', per_node: true, tags: { kind: 'agent' }, executor: 'simulated' };
const upload = { name: 'upload', parent_job: 'dump', per_node: true, placement: 'parent', executor: 'simulated' };

function start() {
  const fleet = new Fleet(1, { servers: 3, agents: 3 });
  fleet.simulation.runFor(5_000);
  const request = (method: string, target: string, body?: object) =>
    fleet.request(fleet.awaitLeader(), method, target, body === undefined ? '' : JSON.stringify(body));
  const reader = (): StateReader => new StateReader(storeOf(fleet.awaitLeader()));
  const successes = (name: string): number => reader().job(name)?.successCount ?? 0;
  return { fleet, request, reader, successes };
}

it('the leader gives each matching node its own chain, which goes on without the others and with a new leader', () => {
  const { fleet, request, reader, successes } = start();
  for (const job of [dump, upload]) expect(request('POST', '/v1/jobs', job)).toMatchObject({ answer: { status: 201 } });
  fleet.simulation.runFor(20_000);
  expect(instanceNames(reader(), jobName('upload'))).toEqual(['upload@a1', 'upload@a2', 'upload@a3']);
  expect(
    reader()
      .attemptsOfJob(jobName('upload@a2'))
      .map(({ node }) => node),
  ).toEqual(['a2', 'a2', 'a2']);
  fleet.node('a1').crash();
  fleet.awaitLeader().crash();
  const before = [successes('upload@a1'), successes('upload@a2')];
  fleet.simulation.runFor(60_000);
  expect([successes('upload@a1'), successes('upload@a2')]).toEqual([before[0], (before[1] ?? 0) + 12]);
  expect(rowsOf(reader(), jobName('dump'))).toHaveLength(3);
  expect(
    reader()
      .list('affectedJobs')
      .filter(({ job }) => job.includes('@')),
  ).toEqual([]);
}, 120_000);

it('nodes that no longer match lose their rows and start nothing, also without per_node', () => {
  const { fleet, request, reader, successes } = start();
  const jobs = [dump, { ...dump, name: 'plain', per_node: false }];
  for (const job of jobs) request('POST', '/v1/jobs', job);
  fleet.simulation.runFor(12_000);
  for (const job of jobs) request('POST', '/v1/jobs', { ...job, tags: { node: 'a2' } });
  const before = successes('dump@a1');
  fleet.simulation.runFor(40_000);
  for (const { name } of jobs) expect(rowsOf(reader(), jobName(name))).toMatchObject([{ node: 'a2' }]);
  expect(reader().job('dump@a1')).toMatchObject({ successCount: before, notDone: null });
  expect(successes('dump@a2')).toBeGreaterThan(before + 5);
}, 120_000);

it('a host that stays away is one problem, which stays acknowledged', { timeout: 300_000 }, async () => {
  const cluster = await Cluster.start({ agents: 1, outbound: 1 });
  cluster.admitOutbound();
  await cluster.apply({
    name: 'tick',
    schedule: '@minutely',
    command: 'true',
    per_node: true,
    tags: { kind: 'agent' },
  });
  await cluster.runFor(70_000);
  cluster.stopHost('o1');
  await cluster.runFor(300_000);
  const problems = async () => (await cluster.ask<{ causes: { id: string }[] }>('GET', '/v1/problems')).causes;
  const id = (await problems())[0]?.id;
  await cluster.must(`problems acknowledge ${id} --until 1h`);
  for (let seconds = 0; seconds < 120; seconds += 10) {
    await cluster.runFor(10_000);
    expect(await problems()).toMatchObject([{ id, acknowledged: expect.anything() }]);
  }
});

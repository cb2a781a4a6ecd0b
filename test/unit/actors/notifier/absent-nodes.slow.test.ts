import { describe, expect, it } from 'vitest';
import { epoch, jobName, wallNsOf } from '../../../../src/common/units.ts';
import { titleOfProblem } from '../../../../src/notifications/problem-titles.ts';
import { instanceName, nodeOfInstance } from '../../../../src/state/jobs/instances/names.ts';
import type { SubmittedJob } from '../../../../src/state/jobs/records.ts';
import { limits } from '../../../../src/state/problems/many-hosts.ts';
import { openProblems, problemsOfJob } from '../../../../src/state/problems/problem-reads.ts';
import { changeLimits } from '../../../support/changed-limits.ts';
import { AbsentFleet, HOUR_MS, webHosts } from '../../../support/state/absent-fleet.ts';
import { launchEach, matchNodes, runInstances } from '../../../support/state/fleet-jobs.ts';

async function fleetOf(hosts: number, fields: Partial<SubmittedJob>): Promise<AbsentFleet> {
  const fleet = new AbsentFleet();
  fleet.addJob('sync', fields);
  fleet.register(webHosts('', hosts));
  await fleet.pass(HOUR_MS);
  return fleet;
}

/** Returns the messages about the job. */
async function hours(fleet: AbsentFleet, count: number): Promise<readonly string[]> {
  const messages: string[] = [];
  for (let hour = 0; hour < count; hour += 1) {
    fleet.due('sync');
    fleet.endWaits();
    messages.push(...(await fleet.pass(HOUR_MS)));
  }
  return messages.filter((text) => text.includes('sync'));
}

describe.each([[{ perNode: true }], [{}]])('a job for all hosts with %j', { timeout: 120_000 }, (fields) => {
  it('is quiet about a short-lived host that has said goodbye', async () => {
    const fleet = await fleetOf(5, fields);
    fleet.register(['web-spot'], true);
    await hours(fleet, 1);
    fleet.shutDown(['web-spot']);
    expect([await hours(fleet, 5), fleet.table('sync').get('web-spot')]).toEqual([[], 'missed']);
  });

  it('has one problem and one alert when cordoned hosts have been away for a day', async () => {
    const fleet = await fleetOf(20, fields);
    fleet.setCordon(webHosts('', 8), true);
    expect([await hours(fleet, 24), openProblems(fleet.state.reader)]).toEqual([[], []]);
    expect(await hours(fleet, 4)).toEqual([expect.stringContaining(webHosts('', 8).join(', '))]);
    expect(openProblems(fleet.state.reader)).toHaveLength(1);
    fleet.setCordon(webHosts('', 8), false);
    expect(await hours(fleet, 1)).toEqual([expect.stringMatching(/Resolved|succeeded again/)]);
  });

  it('names a host that was shut down beside one that has died', async () => {
    const fleet = await fleetOf(10, fields);
    fleet.shutDown(['web-5']);
    fleet.kill('web-6');
    const messages = await hours(fleet, 6);
    expect(messages.join()).toContain('did not start on web-5, web-6');
    expect(messages.length).toBeLessThanOrEqual(2);
  });

  it('still sends the events that it asks for', async () => {
    const fleet = await fleetOf(3, {
      ...fields,
      notify: { on: ['missed'], to: ['slack:https://hooks.slack.com/ops'] },
    });
    fleet.setCordon(['web-1'], true);
    expect(await hours(fleet, 1)).toEqual([expect.stringContaining('web-1')]);
  });
});

it('a job whose only host is cordoned causes an alert at once', async () => {
  const fleet = await fleetOf(1, { perNode: true });
  fleet.setCordon(['web-0'], true);
  expect(await hours(fleet, 1)).toEqual([expect.stringContaining('web-0')]);
});

it.each([
  [true, 0],
  [false, 1],
])('with latest_only: %s, a single miss of a host causes %i alerts', async (latestOnly, alerts) => {
  const fleet = await fleetOf(5, { perNode: true, latestOnly });
  fleet.shutDown(['web-0']);
  expect(await hours(fleet, 1)).toHaveLength(alerts);
});

it('an alert counts the misses from before it, and those of cordoned hosts', async () => {
  const fleet = await fleetOf(10, { perNode: true });
  fleet.setCordon(['web-1', 'web-2'], true);
  fleet.shutDown(['web-0']);
  expect(await hours(fleet, 3)).toEqual([
    expect.stringContaining('web-0, web-1, web-2. 2 of them are away as planned. 9 runs were missed there so far.'),
  ]);
});

it('an all-clear for several jobs names no single host', async () => {
  const fleet = new AbsentFleet();
  for (const name of ['sync', 'sync-too']) fleet.addJob(name, { perNode: true });
  fleet.register(webHosts('', 2));
  await fleet.pass(HOUR_MS);
  const bothAreDue = () => {
    fleet.due('sync-too');
    return hours(fleet, 1);
  };
  fleet.setCordon(webHosts('', 2), true);
  expect(await bothAreDue()).toHaveLength(1);
  fleet.setCordon(webHosts('', 2), false);
  expect(await bothAreDue()).toEqual([expect.stringContaining('Not started on nodes that were away (2 jobs)')]);
});

it('an all-clear counts the runs that the instances have not done', async () => {
  const fleet = await fleetOf(2, { perNode: true, latestOnly: false });
  fleet.setCordon(webHosts('', 2), true);
  await hours(fleet, 2);
  fleet.setCordon(webHosts('', 2), false);
  expect(await hours(fleet, 1)).toEqual([expect.stringContaining('4 failed or missed runs were not done')]);
});

it('a job that misses more dead hosts than it can have problems only recovers when the last one is back', async () => {
  changeLimits(limits, { problemsOfHosts: 3 });
  const fleet = await fleetOf(10, { perNode: true, latestOnly: false });
  const dead = webHosts('', 8);
  for (const host of dead) fleet.kill(host);
  expect(await hours(fleet, 3)).toEqual([expect.stringContaining('Not started on 8 nodes')]);
  const causes = () => problemsOfJob(fleet.state.reader, jobName('sync')).map(({ problem }) => problem.cause.key);
  expect(causes()).toEqual(['web-0', 'web-1', 'web-2', 'nodes down']);
  for (const host of dead.slice(0, -1)) fleet.away.delete(host);
  expect([await hours(fleet, 1), causes().includes('nodes down')]).toEqual([[], true]);
  fleet.away.clear();
  expect([await hours(fleet, 1), causes()]).toEqual([[expect.stringMatching(/Resolved|succeeded again/)], []]);
});

it('a job that loses attempts on more hosts than it can have problems only recovers when it has worked on all', async () => {
  changeLimits(limits, { problemsOfHosts: 3 });
  const fleet = await fleetOf(10, { perNode: true });
  const { state } = fleet;
  const cutOff = webHosts('', 8);
  const instances = cutOff.map((host) => [instanceName('sync', host), host] as const);
  launchEach(state, instances, HOUR_MS);
  for (const [instance] of instances) for (const attempt of state.running(instance)) state.finish(attempt, 'lost');
  const causes = () => problemsOfJob(state.reader, jobName('sync')).map(({ problem }) => titleOfProblem(problem, null));
  const shared = 'Further nodes went down or lost contact with the leader';
  expect(causes()).toEqual([...webHosts('', 3).map((host) => `Node ${host} went down`), shared]);
  expect(await fleet.pass(HOUR_MS)).toEqual([expect.stringContaining('sync was lost on web-7')]);
  state.restart();
  // The host of the latest loss is not the last one to work again.
  runInstances(
    state,
    'sync',
    cutOff.filter((host) => host !== 'web-5'),
    HOUR_MS,
    () => null,
  );
  expect(causes()).toEqual([shared]);
  expect(await fleet.pass(HOUR_MS)).not.toContainEqual(expect.stringContaining(shared));
  runInstances(state, 'sync', ['web-5'], HOUR_MS, () => null);
  expect(await fleet.pass(HOUR_MS)).toEqual([expect.stringContaining(`Resolved after 2 h:* ${shared}`)]);
  expect(causes()).toEqual([]);
});

it('the shared problem of lost attempts ends when the last of its hosts is removed', async () => {
  changeLimits(limits, { problemsOfHosts: 1 });
  const { state } = await fleetOf(4, { perNode: true });
  const instances = webHosts('', 3).map((host) => [instanceName('sync', host), host] as const);
  launchEach(state, instances, HOUR_MS);
  for (const [instance] of instances) for (const attempt of state.running(instance)) state.finish(attempt, 'lost');
  const codesAfterRemoving = (host: string) => {
    matchNodes(state, 'sync', { removed: [host] });
    return problemsOfJob(state.reader, jobName('sync')).map(({ problem }) => problem.cause.code);
  };
  expect(['web-2', 'web-1'].map(codesAfterRemoving)).toEqual([['node_down', 'further_nodes'], ['node_down']]);
});

it.each([3, 6])('a job that starts late on six hosts joins as many problems as it can have: %i', async (most) => {
  changeLimits(limits, { problemsOfHosts: most });
  const fleet = await fleetOf(6, { perNode: true });
  const { state } = fleet;
  for (const host of fleet.hosts) fleet.kill(host);
  fleet.due('sync');
  await fleet.pass(HOUR_MS / 2);
  const items = state.reader
    .list('work')
    .map(({ job, stamp }) => ({ job, stamp, targets: [{ node: nodeOfInstance(job), epoch: epoch(1) }] }));
  state.apply({ type: 'assign', nowNs: wallNsOf(state.nowMs), items });
  expect(problemsOfJob(state.reader, jobName('sync'))).toHaveLength(most);
});

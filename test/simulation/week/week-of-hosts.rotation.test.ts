import { expect, it } from 'vitest';
import { type Start, timeText } from '../actions/harness/starts.ts';
import { ExpectedHost } from './expected-host.ts';
import { hostTags, OutboundFleet } from './outbound-fleet.ts';
import { type Event, HOSTS, jobs, lostHost, type Moment, moments, permanentHosts } from './story.ts';

/** The timers that have expired in the skipped time fire this long before a moment. */
const WAKING_MS = 1_000;
/** Time for the commands, and for gathering a message about them. */
const WORK_MS = 6_000;
/** Time for noticing that a host has crashed without closing its connection. */
const CHANGE_MS = 50_000;

interface Table {
  readonly trouble?: { readonly text: string };
  readonly nodes: readonly { readonly node: string; readonly state: string }[];
}

const effects: Readonly<Record<Event, (fleet: OutboundFleet, host: string) => void>> = {
  join: (fleet, host) => fleet.add(host),
  'shut down': (fleet, host) => fleet.host(host).stop(),
  crash: (fleet, host) => fleet.host(host).crashMachine(),
  boot: (fleet, host) => fleet.host(host).node.start(),
  cordon: ({ client }, host) => client.require('POST', `/v1/members/${host}/cordon`, {}),
  uncordon: ({ client }, host) => client.require('DELETE', `/v1/members/${host}/cordon`, {}),
};

async function startFleet(): Promise<OutboundFleet> {
  const fleet = new OutboundFleet(HOSTS);
  await fleet.runFor(WORK_MS);
  fleet.client.require('PUT', '/v1/settings', { catchup_window: 'half_interval' });
  fleet.client.require('PUT', '/v1/settings', { default_recipients: ['slack:http://chat.example/ops'] });
  const keys = { tags: hostTags, per_node: true, executor: 'shell', executor_config: { command: 'work' } };
  for (const { name, schedule } of jobs) fleet.client.require('POST', '/v1/jobs', { name, schedule, ...keys });
  await fleet.runFor(CHANGE_MS);
  return fleet;
}

async function play(fleet: OutboundFleet, hosts: Map<string, ExpectedHost>, { atMs, change }: Moment): Promise<void> {
  fleet.skipTo(atMs - WAKING_MS);
  await fleet.runFor(WAKING_MS);
  if (change === undefined) return await fleet.runFor(WORK_MS);
  for (const name of change.hosts) {
    effects[change.event](fleet, name);
    const host = hosts.get(name) ?? new ExpectedHost(name);
    host.note(change.event, atMs);
    hosts.set(name, host);
  }
  await fleet.runFor(CHANGE_MS);
}

const describeStarts = (starts: readonly Pick<Start, 'job' | 'node' | 'scheduledMs'>[]): readonly string[] =>
  starts.map(({ job, node, scheduledMs }) => `${job}@${node} for ${timeText(scheduledMs)}`).sort();

function expectTable({ client, nowMs }: OutboundFleet, job: string, hosts: readonly ExpectedHost[]): void {
  const title = `the table of ${job} at ${timeText(nowMs)}`;
  const table = client.send<Table>('GET', `/v1/jobs/${job}/nodes?_end=1000`);
  const rows = table?.nodes.map(({ node, state }) => `${node} ${state}`).sort();
  expect(rows, title).toEqual(hosts.map((host) => `${host.name} ${host.stateIn(job)}`).sort());
  // The row of an absent host only says that it is absent, but the heading counts what it has missed.
  const missed = hosts.filter((host) => host.hasMissed(job)).length;
  expect(table?.trouble?.text, title).toBe(missed === 0 ? undefined : `missed on ${missed} of ${hosts.length} nodes`);
}

it('in a week of 300 hosts that reboot, are cordoned, come and go, jobs only alert about the one that stays away', {
  timeout: 1_800_000,
}, async () => {
  const fleet = await startFleet();
  const hosts = new Map(permanentHosts.map((name) => [name, new ExpectedHost(name)]));
  for (const moment of moments) {
    await play(fleet, hosts, moment);
    const members = [...hosts.values()].filter((host) => host.isExpected);
    const expected = members.flatMap((host) => [...host.advanceTo(moment.atMs)]);
    expect(describeStarts(fleet.takeStarts()), timeText(moment.atMs)).toEqual(describeStarts(expected));
    for (const { name } of jobs) expectTable(fleet, name, members);
  }
  const aboutJobs = fleet.receivers.sent.filter(({ text }) => jobs.some(({ name }) => text.includes(name)));
  expect(aboutJobs.filter(({ atMs }) => atMs < lostHost.sinceMs)).toEqual([]);
  expect(aboutJobs.map(({ text }) => text)).toEqual([
    expect.stringContaining(`dump did not start on ${lostHost.name}`),
    expect.stringContaining(`sync did not start on ${lostHost.name}`),
  ]);
});

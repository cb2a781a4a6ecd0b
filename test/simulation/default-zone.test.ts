import { describe, expect, it, vi } from 'vitest';
import { textOf } from '../support/api/api-harness.ts';
import { Fleet } from './support/fleet.ts';
import type { OneNode } from './support/one-node.ts';

vi.setConfig({ testTimeout: 180_000 });

/** Time zones without daylight saving time, with their UTC offsets in hours. */
const offsets: Readonly<Record<string, number>> = { 'Asia/Tokyo': 9, 'Asia/Dubai': 4, 'America/Phoenix': -7 };
const localZones = Object.keys(offsets);
/** The wall clock at virtual time 0. */
const START_MS = Date.UTC(2026, 0, 1);
const zoneOf = (server: OneNode): string => localZones[Number(server.node.name.slice(1)) - 1] ?? '';

function ask(fleet: Fleet, at: OneNode, method: string, target: string, body = ''): Record<string, unknown> {
  const end = fleet.request(at, method, target, body);
  if (end.type !== 'answered' || end.answer.status >= 300)
    throw new Error(`${method} ${target}: ${JSON.stringify(end)}`);
  return JSON.parse(textOf(end.answer)) as Record<string, unknown>;
}

/** Returns the schedule of a daily job that is next due in 30 to 90 seconds, at a whole minute, and that time. */
function soonIn(zone: string, fleet: Fleet): { readonly schedule: string; readonly atMs: number } {
  const atMs = Math.ceil((START_MS + fleet.simulation.nowMs) / 60_000 + 0.5) * 60_000;
  const clock = new Date(atMs + (offsets[zone] ?? 0) * 3_600_000);
  return { schedule: `0 ${clock.getUTCMinutes()} ${clock.getUTCHours()} * * *`, atMs };
}

const job = (name: string, schedule: string): string =>
  JSON.stringify({ name, schedule, tags: { dc: 'dc1:1' }, executor: 'simulated', executor_config: { run_ms: '20' } });

const nextRun = (fleet: Fleet, at: OneNode, name: string): number =>
  Date.parse(String(ask(fleet, at, 'GET', `/v1/jobs/${name}`).next));

describe('servers with different time zones', () => {
  it('servers use the time zone of the first leader, even after a leader change', () => {
    const fleet = new Fleet(11, { servers: 3, agents: 0, localZones });
    const first = fleet.awaitLeader();
    fleet.simulation.runFor(2_000);
    first.crash();
    fleet.simulation.runFor(5_000);
    const second = fleet.awaitLeader();
    expect(zoneOf(second)).not.toBe(zoneOf(first));
    const { schedule, atMs } = soonIn(zoneOf(first), fleet);
    for (const server of fleet.servers.filter((each) => each !== first)) {
      const { name } = server.node;
      expect(ask(fleet, server, 'GET', '/v1/settings').timezone).toBe(zoneOf(first));
      // The server that receives a job computes its next run.
      ask(fleet, server, 'POST', '/v1/jobs', job(name, schedule));
      expect(nextRun(fleet, server, name)).toBe(atMs);
    }
    const begun: number[] = [];
    for (const { machine } of fleet.servers) machine.onBegin = ({ scheduledAtMs }) => begun.push(scheduledAtMs);
    fleet.simulation.runFor(180_000);
    expect(begun).toEqual([atMs, atMs]);
  });

  it('when the default time zone is changed, servers recompute the next runs of existing jobs', () => {
    const fleet = new Fleet(12, { servers: 3, agents: 0, localZones });
    const leader = fleet.awaitLeader();
    fleet.simulation.runFor(2_000);
    const other = fleet.servers.find((server) => server !== leader);
    if (other === undefined) throw new Error('there must be three servers');
    const { schedule, atMs } = soonIn(zoneOf(other), fleet);
    ask(fleet, leader, 'POST', '/v1/jobs', job('daily', schedule));
    expect(nextRun(fleet, leader, 'daily')).not.toBe(atMs);
    const changed = ask(fleet, other, 'PUT', '/v1/settings', JSON.stringify({ timezone: zoneOf(other) }));
    expect(changed.timezone).toBe(zoneOf(other));
    fleet.simulation.runFor(2_000);
    for (const server of fleet.servers) expect(nextRun(fleet, server, 'daily')).toBe(atMs);
    const preview = ask(fleet, leader, 'GET', `/v1/schedule/preview?spec=${encodeURIComponent(schedule)}&n=1`);
    expect((preview.next as string[]).map((text) => Date.parse(text))).toEqual([atMs]);
    const begun: number[] = [];
    for (const { machine } of fleet.servers) machine.onBegin = ({ scheduledAtMs }) => begun.push(scheduledAtMs);
    fleet.simulation.runFor(180_000);
    expect(begun).toEqual([atMs]);
  });
});

import type { Cluster } from '../actions/harness/cluster.ts';

/** The most that a turn may compute. So many due times take some 20 ms, and no test uses more calendars together. */
const bounds = { dueTimes: 20_000, calendars: 2 } as const;

/** Names the actors of the server of which a turn has computed too much. */
export const findCostlyTurns = (cluster: Cluster): readonly string[] =>
  [...cluster.server.node.disk.meter.mostWork]
    .filter(([, { dueTimes, calendars }]) => dueTimes > bounds.dueTimes || calendars > bounds.calendars)
    .map(([actor, { dueTimes, calendars }]) => `a turn of ${actor}: ${dueTimes} due times, ${calendars} calendars`);

import { readAnnounced } from '../actions/harness/agenda.ts';
import { Cluster } from '../actions/harness/cluster.ts';
import { DAY_MS, HOUR_MS, MINUTE_MS, msOfTime, timeText } from '../actions/harness/starts.ts';

export const slow = { timeout: 300_000 };

/** `at('22:00')` is on the first day of the simulation, a Thursday, and `at('22:00', 1)` on the next. */
export function at(time: string, day = 0): number {
  const [hours = 0, minutes = 0, seconds = 0] = time.split(':').map(Number);
  return day * DAY_MS + hours * HOUR_MS + minutes * MINUTE_MS + seconds * 1_000;
}

export const minuteOf = (atMs: number): string => timeText(atMs).slice(11, 16);

interface Waiting {
  readonly job_name: string;
  readonly waits_for: string;
  readonly starts_at?: string;
}

/** A cluster with one server and `hosts` outbound agents, in which whole days can be skipped. */
export async function scene(hosts = 0) {
  const cluster = await Cluster.start({ agents: 0, outbound: hosts });
  if (hosts > 0) cluster.admitOutbound();
  return {
    cluster,
    /** Nothing may be due in between. */
    async jumpTo(atMs: number): Promise<void> {
      cluster.skipTo(atMs - 2 * MINUTE_MS);
      await cluster.runTo(atMs);
    },
    save: (fields: object) => cluster.apply({ name: 'work', schedule: '@manually', command: 'true', ...fields }),
    /** Such as `22:00 for 09:00`. */
    starts: (job = 'work') =>
      cluster.starts
        .filter((start) => start.job === job)
        .map(({ startMs, scheduledMs }) => `${minuteOf(startMs)} for ${minuteOf(scheduledMs)}`),
    alerts: () => cluster.messages.map(({ text }) => text.split('\n')[0] ?? ''),
    notDone: async () => (await cluster.notDone()).map(({ job, state }) => `${job} ${state}`),
    waiting: async () =>
      (await cluster.ask<readonly Waiting[]>('GET', '/v1/executions?state=waiting')).map(
        ({ job_name, waits_for, starts_at }) =>
          `${job_name} ${waits_for}${starts_at === undefined ? '' : ` ${minuteOf(msOfTime(starts_at))}`}`,
      ),
    announced: async (untilMs: number) => (await readAnnounced(cluster, untilMs)).map(({ atMs }) => minuteOf(atMs)),
  };
}

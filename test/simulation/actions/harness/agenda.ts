import type { Cluster } from './cluster.ts';
import { msOfTime, timeText } from './starts.ts';

interface Item {
  readonly job: string;
  readonly at: string;
  readonly paused_until?: string;
  readonly paused_after_failures?: number;
  readonly skipped?: boolean;
}

interface Agenda {
  readonly entries: readonly { readonly state: string; readonly jobs: readonly Item[] }[];
}

/** Returns the starts that the agenda announces from now on. It also lists due times that it expects to be skipped. */
export async function readAnnounced(cluster: Cluster, untilMs: number) {
  const period = `from=${timeText(Math.ceil(cluster.nowMs))}&to=${timeText(untilMs)}`;
  const { entries } = await cluster.ask<Agenda>('GET', `/v1/agenda?${period}&frequent=true&jobs=500`);
  return entries
    .flatMap(({ state, jobs }) => (state === 'upcoming' ? jobs : []))
    .filter((item) => (item.paused_until ?? item.paused_after_failures ?? item.skipped) === undefined)
    .map(({ job, at }) => ({ job, atMs: msOfTime(at) }));
}

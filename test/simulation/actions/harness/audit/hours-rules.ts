import type { Cluster } from '../cluster.ts';
import { DAY_MS, MINUTE_MS, msOfTime, timeText } from '../starts.ts';
import { isAbout } from './acts.ts';
import type { Definition } from './definitions.ts';
import { jobOf, type Views } from './views.ts';

/* The rules for `hours`, minute by minute. The histories only use daily ranges in UTC, and exceptions for days that they never reach. */

/** An attempt reaches its node, and a released run leaves the list of waiting ones, within this time. */
const DELAY_MS = 1_000;

function isAllowed({ hours = '' }: Definition, atMs: number): boolean {
  if (!/^\d/.test(hours)) return true;
  const time = timeText(atMs % DAY_MS).slice(11, 16);
  return hours.split('; ').some((range) => {
    const [from = '', until = ''] = range.split('-');
    return from < until ? from <= time && time < until : from <= time || time < until;
  });
}

export function nextAllowedMs(job: Definition, fromMs: number): number {
  let atMs = fromMs;
  while (!isAllowed(job, atMs)) atMs = (Math.floor(atMs / MINUTE_MS) + 1) * MINUTE_MS;
  return atMs;
}

export function* faultsOfHours(cluster: Cluster, { waiting }: Views, job: Definition): Generator<string> {
  if (job.hours === undefined) return;
  const { acts, starts, nowMs } = cluster;
  const permissions = acts.filter((act) => act.line.includes('--anyway') && isAbout(act, [job.name]));
  for (const { job: name, startMs, run } of starts) {
    if (name !== job.name || isAllowed(job, startMs) || isAllowed(job, startMs - DELAY_MS)) continue;
    const requestedMs = starts.find((start) => start.run === run)?.startMs ?? 0;
    // The steps of a rerun can follow each other, but a manual run starts at once.
    const isPermitted = permissions.some(
      ({ atMs, line }) => atMs <= requestedMs && (line.includes('rerun') || requestedMs < atMs + DELAY_MS),
    );
    if (!isPermitted) yield `has started outside its hours at ${timeText(Math.floor(startMs))}`;
  }
  for (const { job_name: name, waits_for: cause, starts_at: startsAt = '' } of waiting)
    if (jobOf(name) === job.name && cause === 'hours' && msOfTime(startsAt) !== nextAllowedMs(job, nowMs))
      yield `waits until ${startsAt}, which is not the next opening of its hours`;
  const justBecameDue = waiting.filter(
    ({ job_name: name, waits_for: cause }) => jobOf(name) === job.name && cause === 'start',
  );
  if (justBecameDue.length > 0 && !isAllowed(job, nowMs)) yield "doesn't say that it waits for its hours";
}

import type { Observer } from '../../../support/observer/observer.ts';

export interface FleetJob {
  readonly name: string;
  readonly schedule: string;
  readonly config: Readonly<Record<string, unknown>>;
}

/** An environment variable that is set for all jobs, so that every process that they start can be found. */
export const MARKER = 'CARILLON_KILLS_EPISODE';

/**
 * Number of attempts that are stored per job. No job has that many in an episode, so its history remains complete,
 * which the comparison requires.
 */
export const keptAttempts = 1_000;

/** Settings for a job whose processes can be found, and whose history remains complete. */
const observed = (observer: Pick<Observer, 'command'>, episode: string, command: string) => ({
  executor: 'shell',
  executor_config: { command: observer.command(command), shell: 'true', env: `${MARKER}=${episode}` },
  retention: { count: keptAttempts },
});

/** Returns a job that only runs if a client requests it. */
export const handJob = (name: string, observer: Pick<Observer, 'command'>, episode: string): FleetJob => ({
  name,
  schedule: '@manually',
  config: observed(observer, episode, 'true'),
});

/**
 * Creates jobs that have at least `perSecond` due times per second in total. Most of them are short. Some are due at
 * longer intervals, which would reveal a wrong phase. Some must not overlap, but take longer than their interval. Some
 * fail and are retried, and some have an output processor. Some run for a long time with a child process in another
 * session, so that every kill affects them. One would continue after each restart if the node didn't stop it.
 */
export function makeFleet(perSecond: number, observer: Pick<Observer, 'command'>, episode: string): FleetJob[] {
  const jobs: FleetJob[] = [];
  const add = (kind: string, count: number, schedule: string, command: string, more = {}): void => {
    const config = { ...observed(observer, episode, command), ...more };
    for (let index = 0; index < count; index += 1) jobs.push({ name: `${kind}-${index}`, schedule, config });
  };
  const share = (part: number): number => Math.max(1, Math.round(perSecond * part));
  add('every', share(0.65), '@every 1s', 'true');
  add('cron', share(0.25), '* * * * * *', 'true');
  add('seventh', share(0.1), '@every 7s', 'true');
  add('fifth', share(0.1), '*/5 * * * * *', 'true');
  add('alone', share(0.04), '* * * * * *', 'sleep 1.4', { concurrency: 'forbid' });
  add('failing', share(0.02), '*/2 * * * * *', 'false', { retries: 1 });
  add('processed', share(0.04), '* * * * * *', 'echo heard', { processors: { log: {} } });
  add('long', share(0.02), '*/10 * * * * *', 'setsid sleep 20 & sleep 6');
  add('endless', 1, '*/2 * * * * *', 'sleep 60', { concurrency: 'forbid' });
  return jobs;
}

export const isExclusive = ({ name }: FleetJob): boolean => name.startsWith('alone-') || isEndless(name);

/** Whether the job makes one attempt a second, including its retries, and is never skipped. */
export const isSteady = (name: string): boolean => /^(?:every|cron|processed|failing)-/.test(name);

/** Whether the job runs longer than the test waits for orphaned processes. Such a job must be stopped. */
export const isEndless = (name: string): boolean => name.startsWith('endless-');

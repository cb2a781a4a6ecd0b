import type { Observer } from '../../../support/observer/observer.ts';
import type { NodeProcess } from '../../../support/processes/node-process.ts';
import { waitUntil } from '../../../support/wait-until.ts';
import type { DueTime } from './judge.ts';

/** Each run takes place on a single node, which is selected at each launch. */
const tags = { dc: 'dc1:1' };
const observed = (observer: Observer): object => ({
  executor: 'shell',
  executor_config: { command: observer.command('true'), shell: 'true' },
  tags,
  retention: { count: 10_000 },
});

/** Creates a job. If there is no leader at the moment, the request is repeated, as clients do. */
async function create(asked: NodeProcess, job: Readonly<Record<string, unknown>>): Promise<void> {
  const answered = async (): Promise<boolean> => {
    const { status, text } = await asked.request({ method: 'POST', path: '/v1/jobs', body: JSON.stringify(job) });
    if (status !== 201 && status !== 503) throw new Error(`${job.name} couldn't be created: ${status} ${text}`);
    return status === 201;
  };
  await waitUntil(answered, { what: `${job.name} is created`, deadlineMs: 120_000, intervalMs: 500 });
}

/** Creates jobs that are due every second, and returns their names. */
export async function createTicks(asked: NodeProcess, observer: Observer, count: number): Promise<readonly string[]> {
  const names = Array.from({ length: count }, (_, at) => `tick${at}`);
  for (const name of names) {
    await create(asked, { name, schedule: '* * * * * *', ...observed(observer) });
  }
  return names;
}

/** Disables the jobs, so that they are no longer due. */
export async function endTicks(asked: NodeProcess, jobs: readonly string[]): Promise<void> {
  for (const job of jobs) {
    const { status, text } = await asked.request({ method: 'POST', path: `/v1/jobs/${job}/toggle` });
    if (status !== 200) throw new Error(`${job} couldn't be disabled: ${status} ${text}`);
  }
}

/** Returns the due times of these jobs in a period. */
export function ticksBetween(jobs: readonly string[], fromMs: number, untilMs: number): readonly DueTime[] {
  const due: DueTime[] = [];
  for (let atMs = Math.ceil(fromMs / 1_000) * 1_000; atMs <= untilMs; atMs += 1_000) {
    for (const job of jobs) due.push({ job, atMs });
  }
  return due;
}

export interface Beats {
  readonly fromMs: number;
  readonly dueTimes: readonly DueTime[];
}

/**
 * Creates jobs that are due once each, at regular intervals. If creating them takes so long that the first ones are
 * already due, it starts again with later due times.
 */
export async function createBeats(
  asked: NodeProcess,
  observer: Observer,
  { name, forMs, everyMs }: { readonly name: string; readonly forMs: number; readonly everyMs: number },
): Promise<Beats> {
  for (let aheadMs = 5_000; ; aheadMs *= 2) {
    const fromMs = Date.now() + aheadMs;
    const dueTimes = Array.from({ length: Math.ceil(forMs / everyMs) }, (_, at) => ({
      job: `${name}-${aheadMs}-${at}`,
      atMs: fromMs + at * everyMs,
    }));
    const left = [...dueTimes];
    const createNext = async (): Promise<void> => {
      for (let beat = left.shift(); beat !== undefined; beat = left.shift()) {
        const schedule = `@at ${new Date(beat.atMs).toISOString()}`;
        await create(asked, { name: beat.job, schedule, ...observed(observer) });
      }
    };
    await Promise.all(Array.from({ length: 8 }, createNext));
    if (Date.now() < fromMs - 1_000) return { fromMs, dueTimes };
  }
}

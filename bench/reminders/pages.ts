import type { Scope } from '../frame/scope.ts';
import type { System } from '../midnight/systems.ts';
import { ask, openPool } from '../support/http.ts';
import { atSchedule, clientConnections, createJobs } from '../support/jobs.ts';
import { NodeProcess } from '../support/node-process.ts';
import { processorMsOf, untilQuiet } from '../support/processes.ts';
import { DAY_MS, reminderText, scattered, timeText, withinMonthMs } from './reminder.ts';

const visits = 3;

const period = (fromMs: number): string => `from=${timeText(fromMs)}&to=${timeText(fromMs + DAY_MS)}`;

/** The requests that each page sends when it is opened. */
export const pages: Readonly<Record<string, (nowMs: number, node: string) => readonly string[]>> = {
  'the page Runs': (nowMs) => [
    `runs/summary?${period(nowMs - DAY_MS)}`,
    `runs?${period(nowMs - DAY_MS)}&_end=50`,
    'not-repeated-runs?limit=5',
    'queues',
  ],
  'the page Schedule': (nowMs) => [`forecast/load?from=${timeText(nowMs)}`, `agenda?${period(nowMs)}`],
  'the page of a node': (_nowMs, node) => [`members/${node}/work`, 'members'],
};

export const pageNames = Object.keys(pages);

const oneTimeJob = (index: number, url: string) => ({
  name: `reminder-${index}`,
  schedule: atSchedule(withinMonthMs(Date.now(), scattered(index))),
  ephemeral: true,
  owner: 'app',
  metadata: { customer: `c${Math.floor(index / 10)}` },
  executor: 'http',
  executor_config: { method: 'POST', url: `${url}/${index}`, body: reminderText },
});

/** Returns the mean CPU time of a visit to each page, in ms. The first visit, which fills caches, counts too. */
export async function measurePages(scope: Scope, { program }: System, jobs: number): Promise<Map<string, number>> {
  const node = await NodeProcess.start(scope, program);
  const pool = openPool(scope, node.url, clientConnections);
  // None of the jobs becomes due, so any URL will do.
  await createJobs(
    pool,
    Array.from({ length: jobs }, (_, index) => oneTimeJob(index, node.url)),
  );
  await untilQuiet([node.pid]);
  const costs = new Map<string, number>();
  for (const [name, requestsAt] of Object.entries(pages)) {
    const visit = async (): Promise<void> => {
      for (const path of requestsAt(Date.now(), node.name))
        await ask(pool, { method: 'GET', path: `/v1/${path}`, status: 200 });
    };
    let totalMs = 0;
    for (let at = 0; at < visits; at += 1) {
      // An application changes jobs all the time, so no visit gets a cached response.
      await createJobs(pool, [oneTimeJob(at, node.url)]);
      totalMs += await processorMsOf([node.pid], visit);
    }
    costs.set(name, totalMs / visits);
  }
  return costs;
}

import { assert } from '../../src/common/assert.ts';
import type { Scope } from '../frame/scope.ts';
import { median } from '../frame/statistics.ts';
import { pages } from '../reminders/pages.ts';
import { plansPath, timeText, withinMonthMs } from '../reminders/reminder.ts';
import { storedKey } from '../reminders/stored-plans.ts';
import { ask, call, openPool } from '../support/http.ts';
import type { NodeProcess } from '../support/node-process.ts';
import { processorMsOf } from '../support/processes.ts';
import { type LargeCluster, runCommand } from './large-cluster.ts';

const VISITS = 7;

type View = (server: NodeProcess) => Promise<void>;

const page =
  (pathsOf: (nowMs: number, node: string) => readonly string[]): View =>
  async (server) => {
    for (const path of pathsOf(Date.now(), server.name)) await call(server, `/v1/${path}`);
  };

const problemPage: View = async (server) => {
  const { causes } = await call<{ causes: readonly { id: string }[] }>(server, '/v1/problems?_end=1');
  const id = causes[0]?.id;
  assert(id !== undefined, 'the failures must be a problem');
  await page(() => [`problems/${id}`, `not-repeated-runs?problem=${id}&limit=5`])(server);
};

const commands = [['status'], ['status', 'remind'], ['why', 'remind'], ['runs', 'remind'], ['problems']];

export const views: ReadonlyMap<string, View> = new Map([
  ['the page Jobs', page(() => ['jobs?_start=0&_end=50&runs=20', 'owners', 'schedule-pauses'])],
  [
    'the page of the job',
    page(() => [
      'jobs/remind',
      'jobs/remind/planned-runs?_end=50',
      'jobs/remind/days',
      'jobs/remind/warnings',
      'executions?job=remind&_end=50',
      'executions?job=remind&state=waiting&_end=50',
      'not-repeated-runs?job=remind&limit=5',
    ]),
  ],
  ['the page Problems', page(() => ['problems?_end=50', 'resolved-problems', 'not-repeated-runs?limit=5'])],
  ['the page of a problem', problemPage],
  ...Object.entries(pages).map(([name, pathsOf]) => [name, page(pathsOf)] as const),
  ...commands.map((words): [string, View] => [`carillon ${words.join(' ')}`, (server) => runCommand(server, ...words)]),
]);

/** Returns the median CPU time of the API's thread. Other threads are still verifying the records after the start. */
export async function measureView(scope: Scope, { cluster, backlog }: LargeCluster, view: View): Promise<number> {
  const server = await cluster.leader();
  const pool = openPool(scope, server.url, 1);
  const path = `${plansPath}/${storedKey(backlog.notDone + backlog.sleeping)}`;
  const timesMs: number[] = [];
  for (let visit = 0; visit < VISITS; visit += 1) {
    // An application moves runs all the time, so no visit gets a cached response.
    const body = JSON.stringify({ at: timeText(withinMonthMs(Date.now(), 0)) });
    await ask(pool, { method: 'PUT', path, body, status: 200 });
    timesMs.push(await processorMsOf([server.pid], () => view(server), 'api'));
  }
  return median(timesMs);
}

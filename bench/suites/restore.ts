import { setTimeout as pause } from 'node:timers/promises';
import { assert } from '../../src/common/assert.ts';
import type { Effort } from '../frame/effort.ts';
import { atMost, type Findings, type Reading } from '../frame/reading.ts';
import type { Scope } from '../frame/scope.ts';
import type { Suite } from '../frame/suite.ts';
import { ask, openPool } from '../support/http.ts';
import { storedJob, storedName } from '../support/jobs.ts';
import { NodeProcess } from '../support/node-process.ts';
import { memoryOf } from '../support/processes.ts';
import { timed } from '../support/timed.ts';

const secondMs = 1_000;

export const restoreSuite: Suite = {
  name: 'restore',
  about: 'restoring a long list of jobs with one request, and the first search after a restart',
  async open(scope, effort) {
    const jobs = effort.amount(100_000, 100);
    return [{ type: 'experiment', name: `${jobs} jobs`, run: () => restoreAndSearch(scope, effort, jobs) }];
  },
};

async function restoreAndSearch(scope: Scope, effort: Effort, jobs: number): Promise<Findings> {
  const node = await NodeProcess.start(scope);
  const { elapsedMs: restoredMs } = await timed(1, () => restore(node, jobs));
  // Waits until the garbage has been collected.
  await pause(effort.amount(45, 0) * secondMs);
  const { anonymousMegabytes } = memoryOf(node.pid);
  const search = async (waitMs: number): Promise<number> => {
    await node.stop();
    node.spawn();
    await node.untilServes();
    await pause(waitMs);
    const pool = openPool(scope, node.url, 1);
    const path = '/v1/jobs?search=stored-00&_start=0&_end=25';
    return (await timed(1, async () => void (await ask(pool, { method: 'GET', path, status: 200 })))).elapsedMs;
  };
  const atOnceMs = await search(0);
  const laterMs = await search(effort.amount(5, 0) * secondMs);
  const reading = (what: string, unit: 'ms' | 'MB', ours: number, bound: number): Reading => ({
    what,
    unit,
    ours,
    baseline: null,
    target: effort.isSmoke ? null : atMost(bound, ''),
  });
  return {
    readings: [
      reading('restore', 'ms', restoredMs, 10 * secondMs),
      reading('RssAnon 45 s later', 'MB', anonymousMegabytes, 300),
      reading('first search, immediately after a restart', 'ms', atOnceMs, 300),
      reading('first search, 5 s after a restart', 'ms', laterMs, 300),
    ],
    curves: [],
  };
}

async function restore(node: NodeProcess, jobs: number): Promise<void> {
  const body = new FormData();
  const list = Array.from({ length: jobs }, (_, index) => storedJob(storedName(index)));
  body.append('file', new Blob([JSON.stringify(list)]), 'jobs.json');
  const response = await fetch(`${node.url}/v1/restore`, { method: 'POST', body });
  const results = (await response.text()).split('success create').length - 1;
  assert(response.status === 200 && results === jobs, 'all jobs are restored');
}

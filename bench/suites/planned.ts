import type { Effort } from '../frame/effort.ts';
import { atMost, type Findings, type Reading } from '../frame/reading.ts';
import type { Scope } from '../frame/scope.ts';
import type { Suite } from '../frame/suite.ts';
import { closedLoop } from '../support/closed-loop.ts';
import { type Ask, openPool } from '../support/http.ts';
import { clientConnections, storedName, storeJobs } from '../support/jobs.ts';
import { LeanClient } from '../support/lean-client.ts';
import { NodeProcess } from '../support/node-process.ts';
import { Prng } from '../support/prng.ts';
import { processorSeconds } from '../support/processes.ts';

const DAY_MS = 86_400_000;

export const plannedSuite: Suite = {
  name: 'planned',
  about: 'requests for planned runs while a million are pending, compared with the first ones',
  isOptional: true,
  async open(scope, effort) {
    const pending = effort.amount(1_000_000, 300);
    return [{ type: 'experiment', name: `${pending} planned runs`, run: () => compare(scope, effort, pending) }];
  },
};

async function compare(scope: Scope, effort: Effort, pending: number): Promise<Findings> {
  const node = await NodeProcess.start(scope);
  await storeJobs(openPool(scope, node.url, 1), 1);
  const client = new LeanClient(scope, node.url, clientConnections);
  const prng = new Prng(effort.seed);
  const path = `/v1/jobs/${storedName(0)}/planned-runs`;
  const plan = (key: string): Ask => {
    const body = JSON.stringify({ at: new Date(Date.now() + DAY_MS + prng.below(30 * DAY_MS)).toISOString() });
    return { method: 'POST', path, body, key, status: 201 };
  };
  const requests: Readonly<Record<string, (key: string) => Ask>> = {
    plan,
    read: (key) => ({ method: 'GET', path: `${path}/${key}`, status: 200 }),
    cancel: (key) => ({ method: 'DELETE', path: `${path}/${key}`, status: 200 }),
  };
  // Services use random keys, which are spread over the whole table.
  const newKey = (): string => `order-${prng.below(2 ** 32)}-${prng.below(2 ** 32)}`;
  /** Returns the processor time for each kind of request, in ms. */
  const measure = async (): Promise<readonly number[]> => {
    const keys = Array.from({ length: effort.amount(20_000, 100) }, newKey);
    const costsMs: number[] = [];
    for (const request of Object.values(requests)) {
      const before = processorSeconds([node.pid]);
      await closedLoop(clientConnections, keys.length, async (at) => void (await client.ask(request(keys[at] ?? ''))));
      costsMs.push(((processorSeconds([node.pid]) - before) * 1_000) / keys.length);
    }
    return costsMs;
  };
  // The first round also pays for compiling the code.
  await measure();
  const firstMs = await measure();
  await closedLoop(clientConnections, pending, async () => void (await client.ask(plan(newKey()))));
  const lastMs = await measure();
  const readings = Object.keys(requests).map((name, at): Reading => {
    const first = firstMs[at] ?? 0;
    return {
      what: `processor time to ${name} a run`,
      unit: 'ms',
      ours: lastMs[at] ?? 0,
      baseline: { contender: 'with none pending', value: first },
      target: effort.isSmoke ? null : atMost(1.25 * first, '1.25 × with none pending'),
    };
  });
  return { readings, curves: [] };
}

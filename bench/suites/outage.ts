import type { Pool } from 'undici';
import { assert } from '../../src/common/assert.ts';
import { startConstantServer } from '../baselines/constant-server.ts';
import type { Effort } from '../frame/effort.ts';
import { atLeast, type Findings, type Reading } from '../frame/reading.ts';
import type { Scope } from '../frame/scope.ts';
import { median } from '../frame/statistics.ts';
import type { Suite } from '../frame/suite.ts';
import { Bursts } from '../support/bursts.ts';
import type { Work } from '../support/due-jobs.ts';
import { ask, openPool } from '../support/http.ts';
import { clientConnections } from '../support/jobs.ts';
import { NodeProcess } from '../support/node-process.ts';

export const outageSuite: Suite = {
  name: 'outage',
  about: 'launches while thousands of HTTP jobs fail with the same problem, compared with the same jobs that succeed',
  async open(scope, effort) {
    const count = effort.amount(10_000, 20);
    return [{ type: 'experiment', name: `an outage of ${count} jobs`, run: () => measure(scope, count, effort) }];
  },
};

/** Launches per second of the jobs that an outage affects, and of other jobs. */
type Rates = Readonly<Record<'affected' | 'others', number>>;

async function measure(scope: Scope, count: number, effort: Effort): Promise<Findings> {
  const node = openPool(scope, (await NodeProcess.start(scope)).url, clientConnections);
  const { url } = await startConstantServer(scope, [
    { path: '/up', status: '200 OK', headers: [], body: 'done' },
    { path: '/down', status: '503 Service Unavailable', headers: [], body: 'down' },
  ]);
  const request = (path: string): Work => ({
    executor: 'http',
    executor_config: { method: 'GET', url: `${url}${path}`, expectCode: '200' },
  });
  const [up, down] = [request('/up'), request('/down')];
  const affected = await Bursts.start(node, 'affected', count, up);
  const others = await Bursts.start(node, 'other', count / 5, up);
  const [usual, inOutage]: [Rates[], Rates[]] = [[], []];
  for (let round = 0; round < effort.amount(3, 1); round += 1) {
    usual.push({ affected: await affected.ratePerSecond(up), others: await others.ratePerSecond(up) });
    const failing = await affected.ratePerSecond(down, 'last_error');
    inOutage.push({ affected: failing, others: await others.ratePerSecond(up) });
    assert((await countProblems(node)) === 1, 'the outage is one problem');
    await affected.ratePerSecond(up);
  }
  const reading = (what: string, key: keyof Rates): Reading => {
    const value = median(usual.map((rates) => rates[key]));
    const ours = median(inOutage.map((rates) => rates[key]));
    const target = atLeast(0.8 * value, '0.8 × without an outage');
    return { what, unit: 'per second', ours, baseline: { contender: 'without an outage', value }, target };
  };
  return { readings: [reading('failing jobs', 'affected'), reading('other jobs', 'others')], curves: [] };
}

async function countProblems(node: Pool): Promise<number> {
  const { body } = await ask(node, { method: 'GET', path: '/v1/problems?_end=0', status: 200 });
  const { open }: { readonly open: { readonly causes: number } } = JSON.parse(body);
  return open.causes;
}

import { setTimeout as pause } from 'node:timers/promises';
import type { Pool } from 'undici';
import { assert } from '../../src/common/assert.ts';
import { atLeast } from '../frame/reading.ts';
import type { Scope } from '../frame/scope.ts';
import { untilAllArrived } from '../reminders/application.ts';
import { planRequest, plansPath } from '../reminders/reminder.ts';
import { closedLoop } from '../support/closed-loop.ts';
import { openPool } from '../support/http.ts';
import { Bystander } from './bystander.ts';
import { figure, type Report } from './figures.ts';
import { startReminding } from './large-cluster.ts';
import type { Profiler } from './profiler.ts';

const CONNECTIONS_PER_SERVER = 500;
const CALM_CONNECTIONS_PER_SERVER = 30;
const RETRY_AFTER_MS = 1_000;

/** Clients that plan reminders on all servers as fast as they can. */
class Planners {
  accepted = 0;
  refused = 0;
  readonly #pools: readonly Pool[];
  #keys = 0;

  constructor(pools: readonly Pool[]) {
    this.#pools = pools;
  }

  async plan(connectionsPerServer: number, untilMs: number, dueMs: () => number): Promise<void> {
    const clientOf = (pool: Pool) => async (index: number) => {
      // The queue of a listening socket can't take all connections at once.
      await pause(3 * index);
      while (Date.now() < untilMs) await this.#planOne(pool, dueMs());
    };
    await Promise.all(
      this.#pools.map((pool) => closedLoop(connectionsPerServer, connectionsPerServer, clientOf(pool))),
    );
  }

  async #planOne(pool: Pool, dueMs: number): Promise<void> {
    this.#keys += 1;
    const { key, body } = planRequest(`flood-${this.#keys}`, dueMs);
    const response = await pool.request({ method: 'PUT', path: `${plansPath}/${key}?create`, body }).catch(() => null);
    await response?.body.dump();
    if (response?.statusCode === 200) {
      this.accepted += 1;
      return;
    }
    assert(response === null || response.statusCode === 503, `a reminder got the status ${response?.statusCode}`);
    this.refused += 1;
    await pause(RETRY_AFTER_MS);
  }
}

/**
 * Floods empty servers with reminders that are due at once. The flood itself leaves hardly any backlog, so a burst shows
 * how fast the servers deliver afterwards.
 */
export async function measureFlood(
  scope: Scope,
  durationMs: number,
  report: Report,
  profiler: Profiler,
): Promise<void> {
  const { cluster, arrivals } = await startReminding(scope, profiler.program);
  const bystander = await Bystander.start(scope, cluster);
  const planners = new Planners(cluster.servers.map(({ url }) => openPool(scope, url, CONNECTIONS_PER_SERVER)));
  const deliveryRate = (fromMs: number, toMs: number): number =>
    (1_000 * [...arrivals.values()].filter((atMs) => atMs >= fromMs && atMs <= toMs).length) / (toMs - fromMs);
  const measureBurst = async (): Promise<number> => {
    const dueMs = Date.now() + durationMs / 4;
    await planners.plan(CALM_CONNECTIONS_PER_SERVER, dueMs, () => dueMs);
    return deliveryRate(dueMs, await untilAllArrived(arrivals, planners.accepted));
  };
  // The first burst warms up the servers.
  await measureBurst();
  const acceptedBefore = planners.accepted;
  const fromMs = Date.now();
  await bystander.watch(report, async () => {
    await profiler.during('flood', () => planners.plan(CONNECTIONS_PER_SERVER, fromMs + durationMs, Date.now));
    report(figure('accepted', 'per second', (1_000 * (planners.accepted - acceptedBefore)) / (Date.now() - fromMs)));
    report(figure('refused requests', 'count', planners.refused));
  });
  await untilAllArrived(arrivals, planners.accepted);
  const afterwards = await measureBurst();
  report({
    ...figure('delivered', 'per second', deliveryRate(fromMs, fromMs + durationMs), atLeast(afterwards / 2, 'half')),
    baseline: { contender: 'after the flood', value: afterwards },
  });
  await profiler.collect(cluster);
}

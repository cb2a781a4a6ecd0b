import { request } from 'undici';
import { atMost } from '../frame/reading.ts';
import type { Scope } from '../frame/scope.ts';
import { startApplication } from '../reminders/application.ts';
import { type Cluster, until } from '../support/cluster.ts';
import { call } from '../support/http.ts';
import type { NodeProcess } from '../support/node-process.ts';
import { memoryOf } from '../support/processes.ts';
import { figure, type Report } from './figures.ts';

const targets = { delayMs: 2_000, privateMegabytes: 600 } as const;
const MEMORY_SAMPLE_MS = 250;

/** An unrelated job that is due each second. It shows whether other work disturbs the cluster. */
export class Bystander {
  readonly #cluster: Cluster;
  readonly #arrivals: ReadonlyMap<string, number>;

  private constructor(cluster: Cluster, arrivals: ReadonlyMap<string, number>) {
    this.#cluster = cluster;
    this.#arrivals = arrivals;
  }

  static async start(scope: Scope, cluster: Cluster): Promise<Bystander> {
    const { url, arrivals } = await startApplication(scope);
    const job = { name: 'unrelated', schedule: '* * * * * *', url: `${url}/\${run.scheduled_at}` };
    await call(await cluster.leader(), '/v1/jobs', { ...job, catchup: { policy: 'all', window: '10m' } });
    await until('the unrelated job runs', async () => arrivals.size > 1);
    return new Bystander(cluster, arrivals);
  }

  /** Reports how the cluster has fared during `work`, even if that fails. */
  async watch(report: Report, work: () => Promise<unknown>): Promise<void> {
    const before = await this.#troubles();
    const fromMs = Date.now();
    let peakMegabytes = 0;
    const sampler = setInterval(() => {
      peakMegabytes = Math.max(peakMegabytes, ...this.#running.map(privateMegabytesOf));
    }, MEMORY_SAMPLE_MS);
    try {
      await work();
    } finally {
      const delayMs = await this.#longestDelayMs(fromMs).finally(() => clearInterval(sampler));
      report(figure('longest delay of the unrelated job', 'ms', delayMs, atMost(targets.delayMs, '')));
      report(figure('most private memory of a server', 'MB', peakMegabytes, atMost(targets.privateMegabytes, '')));
      const after = await this.#troubles();
      report(figure('elections', 'count', after.term - before.term, atMost(0, '')));
      report(figure('failed actors and servers', 'count', after.failures - before.failures, atMost(0, '')));
    }
  }

  get #running(): readonly NodeProcess[] {
    return this.#cluster.servers.filter(({ isRunning }) => isRunning);
  }

  /** A due time without a call counts as late until now. */
  async #longestDelayMs(fromMs: number): Promise<number> {
    const toMs = Date.now() + 1_000;
    const calls = () => new Map([...this.#arrivals].map(([due, atMs]) => [Date.parse(decodeURIComponent(due)), atMs]));
    await until('the unrelated job runs', async () => Math.max(...calls().keys()) > toMs);
    const arrivals = calls();
    let longestMs = 0;
    for (let dueMs = Math.ceil(fromMs / 1_000) * 1_000; dueMs <= toMs; dueMs += 1_000)
      longestMs = Math.max(longestMs, (arrivals.get(dueMs) ?? Date.now()) - dueMs);
    return longestMs;
  }

  async #troubles(): Promise<{ readonly term: number; readonly failures: number }> {
    const texts = await Promise.all(this.#running.map(metricsOf));
    const valuesOf = (name: string): readonly number[] => {
      const lines = texts.join('').matchAll(new RegExp(`^carillon_${name}(?:\\{.*\\})? (\\S+)$`, 'gm'));
      return [...lines].map(([, value]) => Number(value));
    };
    const endedServers = this.#cluster.servers.length - texts.length;
    const failures = valuesOf('runtime_actor_failures_total').reduce((sum, count) => sum + count, endedServers);
    return { term: Math.max(...valuesOf('raft_term')), failures };
  }
}

async function metricsOf({ url }: NodeProcess): Promise<string> {
  const { body } = await request(`${url}/metrics`);
  return await body.text();
}

function privateMegabytesOf({ pid }: NodeProcess): number {
  try {
    return memoryOf(pid).anonymousMegabytes;
  } catch {
    // The process has just ended.
    return 0;
  }
}

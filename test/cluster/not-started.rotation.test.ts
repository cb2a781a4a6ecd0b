import { afterAll, expect, it } from 'vitest';
import { fewThreads, NodeProcess } from '../support/processes/node-process.ts';
import { TemporaryFolder } from '../support/temporary-folder.ts';
import { waitUntil } from '../support/wait-until.ts';
import { run } from './support/cli-process.ts';
import { DkronClient } from './support/dkron-client.ts';

const folder = new TemporaryFolder();
afterAll(() => folder.remove());

interface Problem {
  readonly job: string;
  readonly state: string;
}

interface Listed {
  readonly job_name: string;
  readonly state: string;
}

/** Reads from a server how it presents launches that didn't start. */
class Views {
  readonly #server: NodeProcess;

  constructor(server: NodeProcess) {
    this.#server = server;
  }

  async #get<Body>(path: string): Promise<Body> {
    return JSON.parse((await this.#server.request({ method: 'GET', path })).text) as Body;
  }

  /** Returns the states with which a job appears on the Problems page. */
  async now(job: string): Promise<string[]> {
    const [{ problems }, ...lists] = await Promise.all([
      this.#get<{ problems: readonly Problem[] }>('/v1/problems'),
      this.#get<readonly Listed[]>('/v1/executions?state=skipped'),
      this.#get<readonly Listed[]>('/v1/executions?state=waiting'),
    ]);
    const listed = lists.flat().map(({ job_name, state }) => ({ job: job_name, state }));
    return [...problems, ...listed].filter((each) => each.job === job).map(({ state }) => state);
  }

  async isWithoutLeader(): Promise<boolean> {
    return (await this.#get<{ no_leader_since: string | null }>('/v1/problems')).no_leader_since !== null;
  }

  async launches(job: string, state: string): Promise<string> {
    const { code, out, error } = await run(this.#server, folder.path, ['runs', job, '--starts', state]);
    expect(code, error).toBe(0);
    return out;
  }
}

const held = 'carillon_launches_held';
const notRun = (kind: string): string => `carillon_launches_not_run_total{kind="${kind}"}`;

/** Returns the sum of a metric over several servers. */
async function sumOfMetric(servers: readonly NodeProcess[], name: string): Promise<number> {
  const pages = await Promise.all(servers.map((server) => server.request({ method: 'GET', path: '/metrics' })));
  const lines = pages.map(({ text }) => text.split('\n').find((each) => each.startsWith(`${name} `)));
  return lines.reduce((sum, line) => sum + Number(line?.slice(name.length + 1) ?? 0), 0);
}

it('the API, `runs --starts` and the metrics report launches that did not start', {
  timeout: 120_000,
}, async () => {
  const nodes = await NodeProcess.startCluster({ servers: 2, flags: [fewThreads] });
  const [first, second] = nodes;
  if (first === undefined || second === undefined) throw new Error('two servers are needed');
  const dkron = new DkronClient(first);
  const views = new Views(first);
  const untilSeen = async (job: string, onNow: string, inLaunches: RegExp, metric: string): Promise<void> => {
    const servers = metric === held ? [first] : nodes;
    await waitUntil(async () => (await views.now(job)).includes(onNow), {
      what: `the Problems page shows ${job} as ${onNow}`,
    });
    const state = onNow === 'waiting' ? 'held' : onNow;
    await waitUntil(async () => inLaunches.test(await views.launches(job, state)), {
      what: `the expected launch of ${job} is listed`,
    });
    await waitUntil(async () => (await sumOfMetric(servers, metric)) > 0, { what: `${metric} counts ${job}` });
  };
  try {
    const often = { schedule: '@every 1s', executor_config: { command: 'true' } };
    await dkron.create({ ...often, name: 'busy', concurrency: 'forbid', executor_config: { command: 'sleep 3' } });
    await untilSeen('busy', 'skipped', /busy +skipped/, notRun('skipped'));
    await dkron.create({ ...often, name: 'homeless', tags: { role: 'nowhere' } });
    await untilSeen('homeless', 'missed', /homeless +missed .*no running node/, notRun('missed'));

    // This job neither succeeds, which would remove it from the problems, nor runs on the other server. There it would
    // be recorded as lost, which would hide the expected problem.
    const lasting = { ...often, executor_config: { command: 'sleep 30' }, tags: { node: first.name } };
    await dkron.create({ ...lasting, name: 'strict', catchup: { policy: 'skip' } });
    await second.kill();
    await waitUntil(() => views.isWithoutLeader(), { what: 'the Problems page shows that there is no leader' });
    await untilSeen('strict', 'waiting', /strict +held .*no leader since/, held);
    await second.boot();
    await untilSeen('strict', 'missed', /strict +missed/, notRun('missed'));
  } finally {
    await Promise.all(nodes.map((node) => node.dispose()));
  }
});

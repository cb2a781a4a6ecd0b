import type { Cluster } from '../../simulation/actions/harness/cluster.ts';
import { MINUTE_MS, timeText } from '../../simulation/actions/harness/starts.ts';
import { Play } from '../../simulation/twins/play.ts';
import { drawHistory } from '../../simulation/twins/seeds.ts';

export const keys = Array.from({ length: 30 }, (_, at) => `customer-${10 + at}`);
const failingKeys = ['customer-17', 'customer-23', 'customer-31'];

/** The last of their due times is over before anybody opens a page. */
const onA1 = { command: 'work', tags: { node: 'a1' } };
const furtherJobs = [
  { name: 'remind', schedule: '@manually', owner: 'Shop', ...onA1 },
  { name: 'export', schedule: '16,17 0 * * *', latest_only: false, owner: 'Data', ...onA1 },
  { name: 'invoice', after: { jobs: ['export'] }, latest_only: false, owner: 'Finance', ...onA1 },
  { name: 'nightly', schedule: '16 0 * * *', hours: '00:00-00:18; 22:00-23:00', owner: 'Data', ...onA1 },
  { name: 'held', schedule: '@manually', hours: '22:00-23:00', owner: 'Data', ...onA1 },
  {
    name: 'cleanup',
    schedule: '16 0 * * *',
    per_node: true,
    command: 'work',
    tags: { kind: 'agent' },
    owner: 'Platform',
  },
  { name: 'report', schedule: '17 0 * * *', retries: 2, retry: { interval: '1s' }, owner: 'Finance', ...onA1 },
];

/**
 * Plays a random history of the twins, and adds planned runs for one time, held work, instances and a chain of two owners.
 * Afterwards, all hosts are up, nothing is due, and each attempt succeeds.
 */
export async function playHistory(seed: number): Promise<Cluster> {
  const drawn = drawHistory(seed);
  const steps = drawn.steps.filter(([, , subject]) => subject !== 's1');
  const { cluster } = await Play.run({ ...drawn, steps }, [{ name: 'drawn' }]);
  for (const host of cluster.agents) {
    if (cluster.acts.findLast(({ line }) => /^switch o/.test(line) && line.endsWith(host))?.line.includes('off'))
      cluster.startHost(host);
    await cluster.cli(`nodes uncordon ${host}`);
  }
  cluster.script = ({ job, key, node, attempt }) => {
    const fails = {
      remind: failingKeys.includes(key),
      export: true,
      nightly: true,
      cleanup: node === 'a2',
      report: attempt < 3,
    }[job];
    return { fails: fails === true, output: `output of ${key || job}` };
  };
  await cluster.runTo(15 * MINUTE_MS);
  await cluster.apply(furtherJobs);
  await cluster.ask('PUT', '/v1/jobs/remind/planned-runs?create', {
    runs: keys.map((key) => ({ key, at: timeText(16 * MINUTE_MS) })),
  });
  await cluster.must('run held --queue --detach --yes');
  await cluster.runTo(19 * MINUTE_MS);
  cluster.script = ({ job, key }) => ({ output: `output of ${key || job}` });
  const repaired = {
    job: 'remind',
    scheduled_at: timeText(16 * MINUTE_MS),
    id: `plan ${failingKeys[seed % failingKeys.length]}`,
  };
  await cluster.ask('POST', '/v1/reruns', { runs: [repaired] });
  await cluster.runTo(20 * MINUTE_MS);
  return cluster;
}

/** Returns the addresses of the pages about the work in such a history, below `/ui/`. */
export async function pagesOf(cluster: Cluster): Promise<readonly string[]> {
  const { causes } = await cluster.ask<{ causes: readonly { id: string; jobs: readonly string[] }[] }>(
    'GET',
    '/v1/problems',
  );
  const problems = causes
    .filter(({ jobs }) => jobs.includes('remind') || jobs.includes('export'))
    .map(({ id }) => `problems/${id}`);
  const attemptOf = (job: string): string =>
    `jobs/${job}/runs/${cluster.starts.find((start) => start.job === job)?.id}`;
  return [
    'problems?owner=Data',
    'problems?owner=',
    ...problems,
    'jobs',
    'jobs?work=not_repeated',
    ...['drawn-w', 'remind', 'export', 'invoice', 'nightly', 'held', 'cleanup'].map((job) => `jobs/${job}`),
    ...['drawn-w', 'remind', 'export'].map((job) => `jobs/${job}/why`),
    ...['export', 'report'].map(attemptOf),
    ...failingKeys.map((key) => `jobs/remind/planned-runs/${key}`),
    'jobs/export/chain',
    'jobs/export/nights',
    'nodes/a2',
  ];
}

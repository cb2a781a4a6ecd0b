import { describe, expect, it, vi } from 'vitest';
import { Cluster } from '../actions/harness/cluster.ts';
import { MINUTE_MS, timeText } from '../actions/harness/starts.ts';

vi.setConfig({ testTimeout: 300_000 });

const deploy = { name: 'deploy', schedule: '@manually', command: 'deploy' };

async function start(job: object): Promise<Cluster> {
  const cluster = await Cluster.start({ agents: 0 });
  await cluster.apply(job);
  cluster.script = () => ({ runMs: MINUTE_MS });
  return cluster;
}

const run = (cluster: Cluster, body: object = {}) => cluster.ask('POST', '/v1/jobs/deploy/run', body);
/** The minutes in which the attempts have started. */
const startMinutes = ({ starts }: Cluster): readonly number[] =>
  starts.map(({ startMs }) => Math.floor(startMs / MINUTE_MS));

describe.each(['forbid', 'queue', 'replace'])('manual runs of a job with %s', (concurrency) => {
  it.each([
    [{}, [0, 1, 2]],
    [{ anyway: true, queue: true }, [0, 1, 2]],
    [{ anyway: true }, [0, 0, 0]],
  ])('with %j start in the minutes %j', async (body, minutes) => {
    const cluster = await start({ ...deploy, concurrency });
    for (const _ of minutes) await run(cluster, body);
    await cluster.runTo(5 * MINUTE_MS);
    expect([startMinutes(cluster), cluster.starts.map(({ end }) => end)]).toEqual([
      minutes,
      minutes.map(() => 'success'),
    ]);
  });
});

describe('manual runs that wait for their turn', () => {
  it('keep waiting when a scheduled run replaces the active one', async () => {
    const cluster = await start({ ...deploy, schedule: '30 0 0 * * *', concurrency: 'replace' });
    for (let count = 0; count < 3; count += 1) await run(cluster, { queue: true });
    await cluster.runTo(5 * MINUTE_MS);
    expect(cluster.starts.map(({ cause, end }) => `${cause} ${end}`)).toEqual([
      'manual stopped',
      'schedule success',
      'manual success',
      'manual success',
    ]);
  });

  it('are listed and reported if the job is disabled', async () => {
    const cluster = await start({ ...deploy, concurrency: 'forbid' });
    for (let count = 0; count < 3; count += 1) await run(cluster);
    await cluster.must('jobs disable deploy');
    await cluster.runTo(5 * MINUTE_MS);
    expect([cluster.starts.length, (await cluster.notDone()).map(({ state }) => state)]).toEqual([
      1,
      ['missed', 'missed'],
    ]);
    expect(cluster.messages.map(({ text }) => text).join()).toContain('deploy');
  });
});

describe('a planned run during a pause', () => {
  it.each([
    ['', [3], 0],
    [' --on-resume skip', [3], 0],
    [' --no-hold-planned', [1], 0],
    [' --hold-planned --on-resume skip', [], 1],
  ])('with the options "%s" starts in the minutes %j, and %i are listed', async (options, minutes, listed) => {
    const cluster = await start(deploy);
    await cluster.must(`run deploy --at ${timeText(MINUTE_MS)}`);
    await cluster.must(`pause deploy --until 3m${options}`);
    await cluster.runTo(5 * MINUTE_MS);
    expect([startMinutes(cluster), (await cluster.notDone()).length]).toEqual([minutes, listed]);
  });
});

import { describe, expect, it, vi } from 'vitest';
import { Cluster } from '../actions/harness/cluster.ts';
import { DAY_MS, HOUR_MS, MINUTE_MS, timeText } from '../actions/harness/starts.ts';

vi.setConfig({ testTimeout: 300_000 });

const daily = { name: 'export', schedule: '0 15 * * *', command: 'export', env: { DAY: `\${run.date}` } };

async function start(job: object, startMs = 0): Promise<Cluster> {
  const cluster = await Cluster.start({ agents: 0, startMs });
  await cluster.apply(job);
  return cluster;
}

/** Runs the minutes around each of these hours since the first midnight. */
async function visit(cluster: Cluster, ...hours: readonly number[]): Promise<void> {
  for (const hour of hours) {
    cluster.skipTo(hour * HOUR_MS - MINUTE_MS);
    await cluster.runTo(hour * HOUR_MS + MINUTE_MS);
  }
}

const dueTimes = ({ starts }: Cluster): readonly string[] =>
  starts.map(({ scheduledMs }) => timeText(scheduledMs).slice(5, 16));
const listedDays = async (cluster: Cluster) => (await cluster.notDone()).map(({ scheduled_at: at }) => at.slice(5, 10));

describe('without any setting', () => {
  it('a job runs once in the night that skips its time', async () => {
    const nightHours = 87 * 24;
    const cluster = await start({ ...daily, schedule: '30 2 * * *', timezone: 'Europe/Berlin' }, nightHours * HOUR_MS);
    await visit(cluster, nightHours + 1, nightHours + 1.5, nightHours + 2.5);
    expect(cluster.starts.map(({ variables }) => variables.DAY)).toEqual(['2026-03-29']);
  });

  it('a nightly job runs after five minutes of downtime', async () => {
    const cluster = await start(daily, 15 * HOUR_MS - 2 * MINUTE_MS);
    cluster.crashHost('s1');
    await cluster.runFor(7 * MINUTE_MS);
    cluster.startHost('s1');
    await cluster.runFor(MINUTE_MS);
    expect(dueTimes(cluster)).toEqual(['01-01T15:00']);
  });

  it("@daily is due at midnight in the job's zone", async () => {
    const cluster = await start({ ...daily, schedule: '@daily', timezone: 'Asia/Tokyo' }, HOUR_MS);
    await visit(cluster, 15, 24);
    expect(dueTimes(cluster)).toEqual(['01-01T15:00']);
  });

  it('a new job starts if its only time has just passed, and is listed if that was long ago', async () => {
    const cluster = await Cluster.start({ agents: 0, startMs: 3 * DAY_MS });
    const at = (name: string, agoMs: number) => ({
      ...daily,
      name,
      schedule: `@at ${timeText(cluster.nowMs - agoMs)}`,
    });
    await cluster.apply({ jobs: [at('recent', 1_000), at('old', 2 * DAY_MS)] });
    await cluster.runFor(MINUTE_MS);
    expect([cluster.starts.map(({ job }) => job), (await cluster.notDone()).map(({ job }) => job)]).toEqual([
      ['recent'],
      ['old'],
    ]);
  });
});

describe('a daily job that uses the date of its run', () => {
  it('keeps a failed day listed after later successes', async () => {
    const cluster = await start(daily);
    cluster.script = ({ variables }) => ({ fails: variables.DAY === '2026-01-01' });
    await visit(cluster, ...Array.from({ length: 10 }, (_, day) => 24 * day + 15));
    expect(await cluster.notDone()).toMatchObject([{ state: 'failed' }]);
    expect((await cluster.notDone())[0]?.is_earlier).toBeUndefined();
  });

  it('lists a day that an overlap has dropped', async () => {
    const cluster = await start({ ...daily, concurrency: 'forbid' });
    cluster.script = () => ({ runMs: 25 * HOUR_MS });
    await visit(cluster, 15, 39, 40);
    expect(await listedDays(cluster)).toEqual(['01-02']);
  });

  it('lists a day that a pause has dropped', async () => {
    const cluster = await start(daily);
    await cluster.must('pause export --until 42h');
    await visit(cluster, 15, 39, 42.01);
    await cluster.runFor(MINUTE_MS);
    expect([dueTimes(cluster), await listedDays(cluster)]).toEqual([['01-02T15:00'], ['01-01']]);
  });

  it('lists the day on which its time is moved into the past', async () => {
    const cluster = await start(daily);
    await visit(cluster, 15, 36);
    await cluster.apply({ ...daily, schedule: '0 9 * * *' });
    await visit(cluster, 39, 57);
    expect([dueTimes(cluster), await listedDays(cluster)]).toEqual([['01-01T15:00', '01-03T09:00'], ['01-02']]);
  });

  it("doesn't run twice on the day on which its time is moved into the future", async () => {
    const cluster = await start({ ...daily, schedule: '0 9 * * *' });
    await visit(cluster, 9, 12);
    await cluster.apply(daily);
    await visit(cluster, 15, 39);
    expect([dueTimes(cluster), await listedDays(cluster)]).toEqual([['01-01T09:00', '01-02T15:00'], []]);
  });

  it('keeps the failed day of a step listed, although its parent uses no date', async () => {
    const { schedule, ...step } = daily;
    const cluster = await start({
      jobs: [
        { name: 'first', schedule, command: 'first' },
        { ...step, after: 'first' },
      ],
    });
    cluster.script = ({ variables }) => ({ fails: variables.DAY === '2026-01-01' });
    await visit(cluster, ...Array.from({ length: 10 }, (_, day) => 24 * day + 15));
    expect(await listedDays(cluster)).toEqual(['01-01']);
  });
});

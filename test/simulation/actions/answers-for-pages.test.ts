import { describe, expect, it } from 'vitest';
import { Cluster } from './harness/cluster.ts';
import { MINUTE_MS, timeText } from './harness/starts.ts';

interface Agenda {
  readonly entries: readonly {
    readonly state: string;
    readonly count: number;
    readonly jobs: readonly {
      readonly key?: string;
      readonly result?: string;
      readonly started_by?: { readonly how: string };
    }[];
  }[];
}

interface WithActions {
  readonly actions?: readonly string[];
}

const onA1 = { command: 'work', tags: { node: 'a1' } };
const textAt = async (cluster: Cluster, target: string): Promise<string> => (await cluster.request('GET', target)).text;

describe('what the server tells the pages', { timeout: 120_000 }, () => {
  it('names the key that has failed among many for one time, also after another one is repaired', async () => {
    const cluster = await Cluster.start({ agents: 1 });
    const at = timeText(MINUTE_MS);
    cluster.script = ({ key }) => ({ fails: ['k7', 'k21'].includes(key), output: `no mailbox for ${key}` });
    await cluster.apply({ name: 'remind', schedule: '@manually', ...onA1 });
    const runs = Array.from({ length: 500 }, (_, number) => ({ key: `k${number}`, at }));
    await cluster.ask('PUT', '/v1/jobs/remind/planned-runs?create', { runs });
    await cluster.runTo(2 * MINUTE_MS);

    const entries = async () => (await cluster.ask<Agenda>('GET', '/v1/agenda?jobs=3')).entries;
    const before = await entries();
    expect(before).toMatchObject([{ state: 'mixed', count: 500, failed: 2, repaired: 0 }]);
    const failed = before[0]?.jobs.filter(({ result }) => result === 'failed');
    expect(failed?.map(({ key }) => key).sort()).toEqual(['k21', 'k7']);

    cluster.script = () => ({});
    await cluster.ask('POST', '/v1/reruns', { runs: [{ job: 'remind', scheduled_at: at, id: 'plan k21' }] });
    await cluster.runTo(2.5 * MINUTE_MS);
    const jobs = [
      { key: 'k7', result: 'failed' },
      { key: 'k21', repeated_by: { state: 'succeeded' } },
      { result: 'succeeded' },
    ];
    expect(await entries()).toMatchObject([{ state: 'mixed', count: 500, failed: 2, repaired: 1, jobs }]);
    const attention = await textAt(cluster, '/v1/attention');
    expect(attention).toContain('no mailbox for k7');
    expect(attention).not.toContain('no mailbox for k21');
    expect(await textAt(cluster, '/v1/runs/report')).not.toContain('"recovered"');
  });

  it('counts no stopped run as a failure of its node', async () => {
    const cluster = await Cluster.start({ agents: 1 });
    cluster.script = () => ({ runMs: MINUTE_MS });
    await cluster.apply({ name: 'long', schedule: '@manually', ...onA1 });
    await cluster.must('run long --detach');
    await cluster.runFor(2_000);
    await cluster.must('stop long');
    await cluster.runFor(5_000);
    expect(await textAt(cluster, '/v1/nodes?recent=true')).toContain('"recent":{"ended":1,"failed":0}');
  });

  it('only offers a rerun on failed nodes while there is work for it', async () => {
    const cluster = await Cluster.start({ agents: 2 });
    cluster.script = ({ node }) => ({ fails: node === 'a1' });
    await cluster.apply({ name: 'both', schedule: '1 0 * * *', command: 'work', tags: { kind: 'agent' } });
    await cluster.runTo(1.5 * MINUTE_MS);
    const offers = () => cluster.ask('GET', '/v1/jobs/both/nodes');
    expect(await offers()).toMatchObject({ totals: { failed: 1 }, actions: ['rerun_failed_nodes'] });
    cluster.script = () => ({ runMs: 10_000, fails: true });
    await cluster.ask('POST', '/v1/jobs/both/run-failed');
    await cluster.runFor(2_000);
    expect(await offers()).toMatchObject({ totals: { failed: 1 }, actions: [] });
    await cluster.runFor(15_000);
    await cluster.ask('POST', '/v1/not-repeated-runs/dismiss', { selector: { names: ['both'] } });
    expect(await offers()).toMatchObject({ actions: [] });
  });

  it('says before a rerun that a cordoned node cannot do its part', async () => {
    const cluster = await Cluster.start({ agents: 2 });
    cluster.script = ({ node }) => ({ fails: node === 'a1' });
    await cluster.apply({ name: 'both', schedule: '1 0 * * *', command: 'work', tags: { kind: 'agent' } });
    await cluster.runTo(1.5 * MINUTE_MS);
    await cluster.must('nodes cordon a1');
    const { notes } = await cluster.ask<{ notes: object }>('POST', '/v1/reruns/plan', { not_repeated: true });
    expect(notes).toEqual([{ job: 'both', message: "can't start on a1 at the moment: uncordon it first" }]);
  });

  it('offers a rerun for a group of nodes until its work is dismissed, and plans it for these nodes', async () => {
    const cluster = await Cluster.start({ agents: 2 });
    cluster.script = () => ({ fails: true });
    await cluster.apply({
      name: 'each',
      schedule: '1 0 * * *',
      command: 'work',
      per_node: true,
      tags: { kind: 'agent' },
    });
    await cluster.runTo(1.5 * MINUTE_MS);
    expect(await cluster.ask('GET', '/v1/jobs/each/nodes')).toMatchObject({ groups: [{ actions: ['rerun'] }] });
    const plan = await cluster.ask('POST', '/v1/jobs/each/run-failed/plan', { nodes: ['a2'] });
    expect(plan).toMatchObject({ runs: [{ nodes: ['a2'] }] });
    await cluster.must('jobs dismiss --job each --yes');
    expect(await textAt(cluster, '/v1/jobs/each/nodes')).not.toContain('rerun');
  });

  it('calls a job and its child skipped when the pause has ended', async () => {
    const cluster = await Cluster.start({ agents: 1 });
    await cluster.apply([
      { name: 'parent', schedule: '1 0 * * *', ...onA1 },
      { name: 'child', after: { jobs: ['parent'] }, ...onA1 },
    ]);
    await cluster.must('pause parent --until 100s --on-resume skip');
    await cluster.runTo(130_000);
    for (const job of ['parent', 'child'])
      expect(await cluster.ask('GET', `/v1/jobs/${job}?health=true`)).toMatchObject({ verdict: 'skipped' });
  });

  it('refuses a pause of no jobs, and names the nearest owner', async () => {
    const cluster = await Cluster.start({ agents: 1 });
    await cluster.apply({ name: 'pay', schedule: '@daily', owner: 'finance', ...onA1 });
    const pause = (selector: object) =>
      cluster.ask('POST', '/v1/schedule-pauses', { selector, until: timeText(60 * MINUTE_MS) });
    await expect(pause({ owner: 'Finance' })).rejects.toThrow('did you mean the owner finance?');
    await expect(pause({ jobs: ' ' })).rejects.toThrow();
    expect(await cluster.ask('GET', '/v1/schedule-pauses')).toEqual([]);
  });

  it('says until when work waits for the hours of its job, and where it comes from', async () => {
    const cluster = await Cluster.start({ agents: 1 });
    cluster.script = () => ({ fails: true });
    const hours = '00:00-00:04; 22:00-23:00';
    await cluster.apply({ name: 'load', schedule: '1,2,3 0 * * *', latest_only: false, hours, ...onA1 });
    await cluster.runTo(5 * MINUTE_MS);
    await cluster.must('run load --queue --detach --yes');
    const range = `from=${timeText(0)}&to=${timeText(4 * MINUTE_MS)}`;
    await cluster.ask('POST', '/v1/jobs/load/backfill', { due_times: [1, 2, 3].map((at) => timeText(at * MINUTE_MS)) });
    await cluster.runFor(5_000);

    const opening = expect.stringContaining('T22:00:00');
    expect(await cluster.ask('GET', `/v1/jobs/load/backfill?${range}`)).toMatchObject({
      opens_at: opening,
      under_way: { waits_until: opening },
    });
    const [progress] = await cluster.ask<object[]>('GET', '/v1/reruns?kind=backfill');
    expect(progress).toMatchObject({ waits_until: opening });
    expect(progress).not.toHaveProperty('remaining_ms');
    const { entries } = await cluster.ask<Agenda>(
      'GET',
      `/v1/agenda?from=${timeText(0)}&to=${timeText(1_400 * MINUTE_MS)}`,
    );
    const origins = entries.flatMap(({ state, jobs }) =>
      state === 'failed' ? [] : jobs.flatMap((job) => job.started_by?.how ?? []),
    );
    expect(origins.sort()).toEqual(['backfill', 'backfill', 'backfill', 'request']);
  });

  it('warns of a second run beside an active one, and names the removal of its node', async () => {
    const cluster = await Cluster.start({ agents: 2 });
    cluster.script = () => ({ runMs: 100 * MINUTE_MS });
    await cluster.apply({ name: 'long', schedule: '1 0 * * *', concurrency: 'allow', ...onA1 });
    expect(await cluster.ask('GET', '/v1/jobs/long/obstacles')).toMatchObject({ notes: [] });
    await cluster.runTo(70_000);
    expect(await textAt(cluster, '/v1/jobs/long/obstacles')).toContain('both will run at the same time');
    await cluster.apply({ name: 'held', schedule: '@manually', hours: '22:00-23:00', ...onA1 });
    await cluster.must('run held --queue --detach --yes');
    expect(await textAt(cluster, '/v1/jobs/held/obstacles')).toContain('another run already waits');
    const waysOf = async (job: string) =>
      ((await cluster.ask('POST', `/v1/jobs/${job}/obstacles`, {})) as { actions: string[] }).actions;
    expect([await waysOf('long'), await waysOf('held')]).toEqual([[], ['queue', 'anyway']]);
    await cluster.apply({ name: 'away', schedule: '@manually', command: 'work', tags: { node: 'a2' } });
    await cluster.must('nodes cordon a2');
    expect(await waysOf('away')).toEqual(['queue']);
    await cluster.must('nodes uncordon a2');

    cluster.crashHost('a1');
    await cluster.runFor(20_000);
    await cluster.must('nodes remove a1 --yes');
    await cluster.runTo(5 * MINUTE_MS);
    expect(await textAt(cluster, '/v1/jobs/long/why?brief')).toContain('a1 was removed from the cluster');
    expect(await textAt(cluster, '/v1/jobs/long/why?brief')).not.toMatch(/went down|may still run/);
    expect(await textAt(cluster, '/v1/problems')).toContain('Node a1 was removed');
  });

  it('keeps the error of a job that is disabled after its failure, and offers no rerun', async () => {
    const cluster = await Cluster.start({ agents: 1 });
    cluster.script = () => ({ fails: true, output: 'disk is full' });
    await cluster.apply({ name: 'dump', schedule: '1 0 * * *', latest_only: false, ...onA1 });
    await cluster.runTo(70_000);
    await cluster.ask('POST', '/v1/jobs/dump/toggle');
    await cluster.runFor(5_000);
    expect(await textAt(cluster, '/v1/attention')).toContain('disk is full');
    expect(await cluster.ask('GET', '/v1/not-repeated-runs')).toMatchObject({ runs: [{ actions: ['dismiss'] }] });
  });

  it('offers to stop and cancel exactly the work that has not ended', async () => {
    const cluster = await Cluster.start({ agents: 1 });
    const actionsAt = async (target: string) =>
      [await cluster.ask<WithActions | WithActions[]>('GET', target)].flat().map(({ actions }) => actions);
    const mayStop = async (job: string) => (await actionsAt(`/v1/jobs/${job}?health=true`))[0]?.includes('stop');
    cluster.script = ({ job }) => (job === 'flaky' ? { fails: true } : { runMs: 10 * MINUTE_MS });
    await cluster.apply([
      { name: 'long', schedule: '@manually', ...onA1 },
      { name: 'each', schedule: '@manually', per_node: true, ...onA1 },
      { name: 'flaky', schedule: '@manually', retries: 1, retry: { interval: '1h' }, ...onA1 },
    ]);
    expect([await mayStop('long'), await mayStop('each')]).toEqual([false, false]);
    for (const job of ['long', 'each']) await cluster.must(`run ${job} --detach --yes`);
    const runs = [1_000, 600 * MINUTE_MS].map((afterMs, at) => ({
      key: `k${at}`,
      at: timeText(cluster.nowMs + afterMs),
    }));
    await cluster.ask('PUT', '/v1/jobs/flaky/planned-runs?create', { runs });
    await cluster.runFor(10_000);
    expect([await mayStop('long'), await mayStop('each')]).toEqual([true, true]);
    for (const query of ['job=long', 'job=flaky', 'job=flaky&state=waiting'])
      expect(await actionsAt(`/v1/executions?${query}`), query).toEqual([['stop']]);
    expect(await actionsAt('/v1/jobs/flaky/planned-runs?phase=all')).toEqual([['cancel'], ['cancel']]);
    expect(await actionsAt('/v1/jobs/flaky/planned-counts')).toEqual([['retry']]);

    await cluster.must('stop long');
    await cluster.ask('DELETE', '/v1/jobs/flaky/planned-runs/k0');
    await cluster.runFor(5_000);
    expect(await mayStop('long')).toBe(false);
    for (const target of ['/v1/executions?job=long', '/v1/executions?job=flaky', '/v1/jobs/flaky/planned-counts'])
      expect(await actionsAt(target), target).toEqual([undefined]);
    expect(await actionsAt('/v1/jobs/flaky/planned-runs?phase=all')).toEqual([undefined, ['cancel']]);
  });

  it('offers to undo a bulk change once, and no start of runs', async () => {
    const cluster = await Cluster.start({ agents: 1 });
    await cluster.apply({ name: 'one', schedule: '@manually', ...onA1 });
    const change = async (path: string, body?: object) => {
      const { id } = await cluster.ask<{ id: string }>('POST', `/v1/bulk-changes${path}`, body);
      await cluster.runFor(3_000);
      return id;
    };
    const offers = async () =>
      (await cluster.ask<WithActions[]>('GET', '/v1/bulk-changes')).map(({ actions }) => actions);
    await change('', { action: 'run', names: ['one'] });
    const id = await change('', { action: 'disable', names: ['one'] });
    expect(await offers()).toEqual([['undo'], undefined]);
    await change(`/${id}/undo`);
    expect(await offers()).toEqual([undefined, undefined, undefined]);
  });

  it('offers no rerun of a run that has succeeded at its third attempt', async () => {
    const cluster = await Cluster.start({ agents: 1 });
    cluster.script = ({ attempt }) => ({ fails: attempt < 3 });
    await cluster.apply({ name: 'third', schedule: '1 0 * * *', retries: 2, retry: { interval: '1s' }, ...onA1 });
    await cluster.runTo(80_000);
    const attempts = await cluster.ask<{ run: string }[]>('GET', '/v1/executions?job=third');
    expect(attempts).toHaveLength(3);
    expect(await cluster.ask('GET', `/v1/runs/${attempts.at(-1)?.run}`)).toMatchObject({ actions: ['run_again'] });
  });

  it('never says that a queued run waits for a node while one is idle', async () => {
    const cluster = await Cluster.start({ agents: 1 });
    cluster.script = ({ job }) => ({ runMs: job === 'second' ? 20_000 : 1_000 });
    await cluster.apply([
      { name: 'first', schedule: '@manually', ...onA1 },
      { name: 'second', after: { jobs: ['first'] }, ...onA1 },
    ]);
    const [atOnce, behind] = [
      await cluster.cli('run first --queue --yes'),
      await cluster.cli('run first --queue --yes'),
    ];
    expect(atOnce.text + behind.text).not.toContain('waiting for a node');
    expect(behind.text).toContain('waiting for the end of an earlier cycle of the job, or of the steps after it');
  });
});

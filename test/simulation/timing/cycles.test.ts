import { describe, expect, it } from 'vitest';
import { onlyInFull } from '../../support/sample.ts';
import type { Cluster } from '../actions/harness/cluster.ts';
import { datedEnv, MINUTE_MS, type Start, timeText } from '../actions/harness/starts.ts';
import { URL_SECRET } from '../actions/table/stage.ts';
import { at, scene, slow } from './scene.ts';

const full = { ...slow, ...onlyInFull };

const step = (name: string, fields: object = {}) => ({ name, command: name, env: datedEnv, ...fields });
const extract = step('extract', { schedule: '1,2,3 0 * * *' });
const load = step('load', { after: 'extract' });
const report = step('report', { after: 'load' });

/** Such as `load 2`, for the cycle of 00:02. */
const labelOf = ({ job, variables }: Start): string => `${job} ${Number(variables.DATE?.slice(14, 16))}`;
const inOrder = (...jobs: readonly string[]) => [1, 2, 3].flatMap((cycle) => jobs.map((job) => `${job} ${cycle}`));

/** Returns the starts since a time, and marks those that began before the previous one had ended. */
function sequenceSince({ starts }: Cluster, sinceMs: number): readonly string[] {
  const later = starts.filter(({ startMs }) => startMs >= sinceMs);
  return later.map((start, at) => labelOf(start) + (start.startMs < (later[at - 1]?.endMs ?? 0) ? ' overlaps' : ''));
}

/** The three nights of the first job have failed. */
async function afterBadNights(jobs: readonly object[]) {
  const played = await scene();
  const { cluster } = played;
  await cluster.apply(jobs);
  cluster.script = ({ cause }) => ({ fails: cause === 'schedule', runMs: 3_000 });
  await cluster.runTo(at('00:04'));
  return played;
}

const backfill = `jobs backfill extract --from ${timeText(0)} --run`;

describe('cycles that are brought together take turns', () => {
  it.each(['rerun --not-done --run', backfill])('with %s', slow, async (line) => {
    const { cluster, notDone } = await afterBadNights([extract, load, report]);
    await cluster.must(line);
    await cluster.runTo(at('00:06'));
    expect([sequenceSince(cluster, at('00:04')), await notDone()]).toEqual([inOrder('extract', 'load', 'report'), []]);
  });

  it('after an outage', slow, async () => {
    const { cluster } = await scene();
    await cluster.apply([{ ...extract, catchup: { policy: 'all', window: '1h' } }, load]);
    cluster.script = () => ({ runMs: 3_000 });
    cluster.crashHost('s1');
    cluster.skipTo(at('00:05'));
    cluster.startHost('s1');
    await cluster.runTo(at('00:07'));
    expect(sequenceSince(cluster, 0)).toEqual(inOrder('extract', 'load'));
  });

  it('also while a join waits for a parent in the same rerun', slow, async () => {
    const prices = step('prices', { schedule: '10 1,2,3 0 * * *' });
    const { cluster } = await afterBadNights([extract, prices, step('load', { after: ['extract', 'prices'] })]);
    cluster.script = ({ job }) => ({ runMs: job === 'prices' ? 10_000 : 1_000 });
    await cluster.must('rerun --not-done --run');
    await cluster.runTo(at('00:06'));
    const expected = [1, 2, 3].flatMap((cycle) => [`extract ${cycle}`, `prices ${cycle} overlaps`, `load ${cycle}`]);
    expect(sequenceSince(cluster, at('00:04'))).toEqual(expected);
  });

  it('also if an earlier cycle arrives while a later one is on its way to a join', slow, async () => {
    const prices = step('prices', { schedule: '1,2,3 0 * * *' });
    const { cluster } = await afterBadNights([extract, prices, step('load', { after: ['extract', 'prices'] })]);
    cluster.script = ({ job }) => ({ runMs: job === 'prices' ? 10_000 : 1_000 });
    const repeat = (job: string, time: string) =>
      cluster.must(`jobs backfill ${job} --from ${timeText(at(time))} --to ${timeText(at(time))} --run`);
    for (const job of ['extract', 'prices']) await repeat(job, '00:03');
    await cluster.runFor(3_000);
    await repeat('extract', '00:01');
    await cluster.runTo(at('00:06'));
    expect(sequenceSince(cluster, at('00:04'))).toEqual(['extract 3', 'prices 3 overlaps', 'load 3', 'extract 1']);
  });

  it('but a join that waits for another parent holds up nothing', full, async () => {
    const prices = step('prices', { schedule: '@manually' });
    const { cluster } = await afterBadNights([extract, prices, step('load', { after: ['extract', 'prices'] })]);
    await cluster.must(backfill);
    await cluster.runTo(at('00:06'));
    expect(sequenceSince(cluster, at('00:04'))).toEqual(inOrder('extract'));
  });

  it.each([
    ['fails', undefined],
    ['is stopped', 'stop load --all'],
    ['is deleted', 'jobs delete load'],
  ])('and the next one begins if a step %s', full, async (_, line) => {
    const { cluster } = await afterBadNights([extract, load]);
    cluster.script = (start) => (labelOf(start) === 'load 1' ? { fails: true, runMs: line ? 3_600_000 : 300 } : {});
    await cluster.must(backfill);
    await cluster.runFor(10_000);
    if (line !== undefined) await cluster.must(line);
    await cluster.runTo(at('00:06'));
    expect(sequenceSince(cluster, at('00:04')).filter((label) => label.startsWith('extract')).length).toBe(3);
  });

  it('unless --at-once allows more', full, async () => {
    const { cluster } = await afterBadNights([extract, load]);
    cluster.script = ({ job }) => ({ runMs: job === 'load' ? 20_000 : 1_000 });
    await cluster.must('rerun --not-done --run --at-once 2');
    await cluster.runFor(10_000);
    expect(cluster.starts.slice(3).map(labelOf).sort()).toEqual(['extract 1', 'extract 2', 'load 1', 'load 2']);
  });

  it('while other chains and punctual runs go on', full, async () => {
    const other = step('other', { schedule: '1 0 * * *' });
    const { cluster } = await afterBadNights([{ ...extract, schedule: '1,2,3,5 0 * * *' }, load, other]);
    cluster.script = ({ job }) => ({ runMs: job === 'load' ? 10 * MINUTE_MS : 1_000 });
    await cluster.must('rerun --not-done --run');
    await cluster.runTo(at('00:06'));
    expect(cluster.starts.slice(4).map(labelOf)).toEqual(['extract 1', 'other 1', 'load 1', 'extract 5', 'load 5']);
  });

  it('if they were queued', full, async () => {
    const { cluster } = await scene();
    await cluster.apply([step('extract', { schedule: '@manually' }), load]);
    cluster.script = () => ({ runMs: 3_000 });
    for (let count = 0; count < 3; count += 1) await cluster.must('run extract --queue --detach');
    await cluster.runTo(at('00:01'));
    expect(sequenceSince(cluster, 0)).toEqual([1, 2, 3].flatMap(() => ['extract 0', 'load 0']));
  });

  it('if a manual run has to wait for one that has started at once, and no later one overtakes it', slow, async () => {
    const { cluster } = await scene();
    const params = { commit: { default: '' } };
    await cluster.apply([step('extract', { schedule: '@manually', concurrency: 'queue', params }), load]);
    cluster.script = () => ({ runMs: 10_000 });
    for (const commit of ['a', 'b']) await cluster.must(`run extract --param commit=${commit} --detach`);
    await cluster.runFor(15_000);
    await cluster.must('run extract --param commit=c --detach');
    await cluster.runTo(at('00:03'));
    expect(sequenceSince(cluster, 0)).toEqual([1, 2, 3].flatMap(() => ['extract 0', 'load 0']));
    expect(cluster.starts.flatMap((start) => start.params.commit ?? [])).toEqual(['a', 'b', 'c']);
  });

  it('if a due run has waited long in the queue behind a late one', slow, async () => {
    const { cluster } = await scene();
    await cluster.apply([{ ...extract, schedule: '1,2,4 0 * * *', concurrency: 'queue' }, load]);
    cluster.script = ({ job }) => ({ runMs: job === 'extract' ? 130_000 : 5_000 });
    await cluster.runTo(at('00:09'));
    expect(sequenceSince(cluster, at('00:04'))).toEqual(['load 2', 'extract 4', 'load 4']);
  });

  it('if a pause has held their deliveries', full, async () => {
    const { cluster } = await scene();
    await cluster.apply([{ name: 'extract', command: 'x', env: datedEnv, trigger: { from: 'url' } }, load]);
    await cluster.ask('POST', '/v1/jobs/extract/url', { uuid: URL_SECRET });
    cluster.script = () => ({ runMs: 3_000 });
    await cluster.must('pause extract --until 00:04');
    for (const minute of [1, 2, 3]) {
      await cluster.runTo(minute * MINUTE_MS);
      await cluster.ask('POST', `/hooks/${URL_SECRET}`, { minute });
    }
    await cluster.runTo(at('00:06'));
    expect(sequenceSince(cluster, 0)).toEqual(inOrder('extract', 'load'));
  });
});

describe('what a cycle was given', () => {
  const customer = { name: 'customer', default: 'all' };
  const first = step('extract', { schedule: '@manually', params: [{ ...customer, default: 'everybody' }] });
  const customers = ({ starts }: Cluster) => starts.map(({ job, params }) => `${job} ${params.customer ?? '-'}`);

  it('reaches each step that declares it, also in a rerun, and defaults do not', slow, async () => {
    const { cluster } = await scene();
    await cluster.apply([first, load, { ...report, params: [customer] }]);
    await cluster.must('run extract --chain');
    cluster.script = () => ({ fails: true });
    await cluster.cli('run extract --param customer=acme');
    cluster.script = ({ job }) => ({ fails: job === 'report' });
    await cluster.must('rerun --not-done --run');
    await cluster.runFor(5_000);
    cluster.script = () => ({});
    await cluster.must('rerun --not-done --run');
    await cluster.runFor(5_000);
    expect(customers(cluster)).toEqual([
      ...['extract everybody', 'load -', 'report all'],
      ...['extract acme', 'extract acme', 'load -', 'report acme', 'report acme'],
    ]);
  });

  it('leaves a step blocked, not unaccounted, if its parent only needs its latest run', slow, async () => {
    const params = [{ name: 'customer', default: 'all' }];
    const { cluster } = await afterBadNights([
      { ...extract, params, latest_only: true },
      { ...load, params },
    ]);
    await cluster.must('run extract --param customer=acme --detach --yes');
    await cluster.runTo(at('00:05'));
    expect(sequenceSince(cluster, at('00:04'))).toEqual(['extract 4', 'load 4']);
    expect((await cluster.cli('status load')).out).toMatch(/^load: blocked/);
  });

  it('blocks a step that does not allow the value', slow, async () => {
    const { cluster, notDone } = await scene();
    await cluster.apply([first, { ...load, params: [{ ...customer, choices: ['all', 'ben'] }] }, report]);
    const { exitCode, text } = await cluster.cli('run extract --param customer=acme --chain');
    await cluster.cli('rerun --not-done --run');
    await cluster.runFor(5_000);
    expect([exitCode, customers(cluster), await notDone()]).toEqual([
      5,
      ['extract acme'],
      ['load missed', 'report blocked'],
    ]);
    expect(text).toContain('must be one of all, ben');
  });

  it("stays text if it is somebody else's", full, async () => {
    const { cluster } = await scene();
    await cluster.apply([first, { ...load, params: [customer] }]);
    const params = { customer: `\${run.date}` };
    await cluster.ask('PUT', '/v1/jobs/extract/planned-runs/ann?create', { at: timeText(at('00:01')), params });
    await cluster.runTo(at('00:02'));
    expect(customers(cluster)).toEqual([`extract ${params.customer}`, `load ${params.customer}`]);
  });

  it.each([{}, { retention: { count: 1 } }])(
    'includes the values of all earlier steps, with %j',
    slow,
    async (fields) => {
      const { cluster } = await scene();
      const last = step('mail', { after: 'report' });
      await cluster.apply([{ ...first, ...fields }, { ...load, ...fields }, { ...report, ...fields }, last]);
      const valuesOf = ({ job, run }: Start) =>
        ({ extract: { dir: run, rows: '1' }, load: { rows: '2' }, report: {}, mail: {} })[job] ?? {};
      cluster.script = (start) => ({
        values: valuesOf(start),
        fails: start.job === 'mail' && start.cause !== 'manual',
      });
      for (let count = 0; count < 8; count += 1) await cluster.cli('run extract --chain');
      await cluster.must('rerun --not-done --run');
      await cluster.runFor(20_000);
      const expected = cluster.starts
        .filter(({ job }) => job === 'extract')
        .map(({ run }) => ({ dir: run, rows: '2' }));
      expect(cluster.starts.filter(({ job }) => job === 'mail').map(({ values }) => values)).toEqual([
        ...expected,
        ...expected,
      ]);
    },
  );
});

it('`status` shows the runs that wait for their turn, and counts them', slow, async () => {
  const { cluster } = await scene();
  await cluster.apply([{ ...extract, schedule: '@manually' }, load]);
  cluster.script = ({ job }) => ({ runMs: job === 'load' ? 600_000 : 100 });
  for (let count = 0; count < 6; count += 1) {
    await cluster.must('run extract --queue --detach');
    await cluster.runFor(2_000);
  }
  expect((await cluster.cli('status extract')).text).toMatch(
    /Waiting since .*an earlier cycle.*5 runs are waiting in all/s,
  );
});

describe('run --chain', () => {
  const deploy = [
    step('deploy', { schedule: '@manually' }),
    step('smoke', { after: 'deploy' }),
    step('tell', { after: 'smoke' }),
  ];

  it.each(['--chain', '--chain --wait', '--chain --json'])(
    'with %s, fails unless each step succeeds',
    slow,
    async (flags) => {
      const { cluster } = await scene();
      await cluster.apply(deploy);
      cluster.script = ({ job }) => ({ runMs: 40_000, fails: job === 'smoke' });
      const failed = await cluster.cli(`run deploy ${flags}`);
      cluster.script = () => ({ runMs: 40_000 });
      const fine = await cluster.cli(`run deploy ${flags} --yes`);
      expect([failed.exitCode, fine.exitCode, cluster.starts.at(-1)]).toMatchObject([
        5,
        0,
        { job: 'tell', end: 'success' },
      ]);
      expect(failed.error).toContain('smoke failed');
    },
  );

  it('takes turns, so that a second deployment waits for the smoke test of the first', slow, async () => {
    const { cluster } = await scene();
    await cluster.apply(deploy.map((job) => ({ ...job, concurrency: 'allow' })));
    cluster.script = () => ({ runMs: 5_000 });
    await cluster.must('run deploy --queue --detach');
    await cluster.runFor(7_000);
    await cluster.must('run deploy --chain');
    expect(sequenceSince(cluster, 0).join()).toBe('deploy 0,smoke 0,tell 0,deploy 0,smoke 0,tell 0');
  });

  it('is refused for a trial, and if no node can run the job', slow, async () => {
    const { cluster } = await scene();
    await cluster.apply([{ ...deploy[0], tags: { role: 'none' } }, deploy[1] ?? {}]);
    const [trial, withoutNode] = [
      await cluster.cli('run deploy --chain --env A=1'),
      await cluster.cli('run deploy --chain'),
    ];
    expect([trial.error, withoutNode.error, cluster.starts]).toEqual([
      expect.stringContaining('a trial starts no later steps'),
      expect.stringContaining('the job was not run'),
      [],
    ]);
  });

  it.each([
    ['report', 5],
    ['no step', 0],
  ])('is part of `rerun --wait`: if %s fails, the exit code is %i', slow, async (failing, code) => {
    const { cluster } = await afterBadNights([extract, load, report]);
    cluster.script = ({ job }) => ({ runMs: 3_000, fails: job === failing });
    const { exitCode, error } = await cluster.cli('rerun --not-done --run --wait');
    expect([exitCode, error.includes('but report failed')]).toEqual([code, code === 5]);
    expect(sequenceSince(cluster, at('00:04'))).toEqual(inOrder('extract', 'load', 'report'));
    expect(cluster.starts.filter(({ end }) => end === 'running')).toEqual([]);
  });

  it('is named by a run without it', slow, async () => {
    const { cluster } = await scene();
    await cluster.apply(deploy);
    expect((await cluster.must('run deploy')).error).toContain('Steps after deploy: smoke, tell');
  });

  it('follows each instance', full, async () => {
    const { cluster } = await scene(2);
    const onEach = { per_node: true, tags: { kind: 'agent' } };
    await cluster.apply([
      { ...deploy[0], ...onEach },
      { ...deploy[1], per_node: true, placement: 'parent' },
    ]);
    await cluster.runFor(15_000);
    cluster.script = ({ job, node }) => ({ fails: job === 'smoke' && node === 'o2' });
    const { exitCode, error } = await cluster.cli('run deploy --chain');
    expect([exitCode, error]).toEqual([5, expect.stringContaining('smoke@o2 failed')]);
  });

  it('is what `wait` does with `chain` in the API', full, async () => {
    const { cluster } = await scene();
    await cluster.apply(deploy);
    cluster.script = ({ job }) => ({ runMs: 5_000, fails: job === 'tell' });
    const { state, chain } = await cluster.ask<{ state: string; chain: object }>(
      'POST',
      '/v1/jobs/deploy/runs?chain=true',
    );
    const steps = [
      { job: 'smoke', state: 'succeeded' },
      { job: 'tell', state: 'failed' },
    ];
    expect([state, chain]).toMatchObject(['succeeded', { state: 'failed', steps }]);
  });
});

it('all steps after a partly done one are partly done, until a rerun has repeated them in order', slow, async () => {
  const { cluster, notDone } = await scene(2);
  const dump = step('dump', { schedule: '2 0 * * *', tags: { kind: 'agent' } });
  const onServer = { tags: { node: 's1' } };
  await cluster.apply([dump, step('sum', { after: 'dump', ...onServer }), step('mail', { after: 'sum', ...onServer })]);
  await cluster.runTo(at('00:01'));
  await cluster.must('nodes cordon o2');
  await cluster.runTo(at('00:03'));
  expect([cluster.starts.at(-1)?.missingNodes, (await notDone()).sort()]).toEqual([
    ['o2'],
    ['dump missed', 'mail partially_failed', 'sum partially_failed'],
  ]);
  await cluster.must('nodes uncordon o2');
  await cluster.must('rerun mail --run');
  await cluster.runTo(at('00:04'));
  expect([sequenceSince(cluster, at('00:03')), await notDone()]).toEqual([['dump 2', 'sum 2', 'mail 2'], []]);
});

it('a join runs although the hours of a parent hold it for longer than `within`', full, async () => {
  const { cluster, jumpTo, notDone } = await scene();
  const prices = step('prices', { schedule: '0 9 * * *', hours: '22:00-05:00' });
  await cluster.apply([
    step('extract', { schedule: '0 8 * * *' }),
    prices,
    step('load', { after: ['extract', 'prices'] }),
  ]);
  for (const time of ['08:01', '09:01', '20:01', '22:01']) await jumpTo(at(time));
  expect([cluster.starts.map(({ job }) => job), await notDone()]).toEqual([['extract', 'prices', 'load'], []]);
});

it.each(['rerun --not-done', 'jobs backfill extract --from 2026-01-01'])(
  '%s says when it ends if the hours of a step stretch it over days',
  slow,
  async (command) => {
    const { cluster } = await scene();
    await cluster.apply([extract, { ...load, hours: '00:00-00:10' }]);
    cluster.script = ({ job }) => (job === 'load' ? { runMs: 6 * MINUTE_MS } : { fails: true });
    await cluster.must('run load --detach --yes');
    await cluster.runTo(at('00:11'));
    // Two of the three loads can start in an opening.
    expect((await cluster.must(command)).text).toContain('the cycles of extract last until about 2026-01-03T00:06');
    expect((await cluster.must(`${command} --at-once 3`)).text).not.toContain('last until');
  },
);

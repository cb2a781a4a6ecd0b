import { afterEach, beforeEach, expect, it } from 'vitest';
import { stamp, wallMs, wallNsOf } from '../../../../../src/common/units.ts';
import { everyJob } from '../../../../../src/state/jobs/job-selector.ts';
import { HttpApi } from '../../../../support/api/http-api.ts';

let api: HttpApi;
beforeEach(async () => {
  api = await HttpApi.start();
});
afterEach(() => api.close());

it('rerun lists failed runs, repeats them with --run, shows the progress, and stops', async () => {
  const { harness } = api;
  const rerun = (...more: string[]) => api.cli(['rerun', ...more]);
  const params = [{ name: 'day', default: 'today' }];
  api.create({ name: 'load', schedule: '@every 1h', owner: 'billing', executor_config: { command: 'false' }, params });
  expect((await rerun()).error).toBe('There are no reruns. To plan one, use --not-done or --from\n');
  for (const minutes of [1, 2]) {
    harness.state.launch('load', minutes * 60_000);
    harness.runToEnd();
  }
  const period = ['--from', '2026-11-21T07:00:00Z', '--to', '2026-11-21T08:00:00Z'];
  const plan = await rerun(...period, '--owner', 'billing');
  expect(plan.out).toBe(
    [
      'SCHEDULED             JOB   OUTCOME  PARAMETERS',
      '2026-11-21T07:06:00Z  load  failed   day=today',
      '2026-11-21T07:07:01Z  load  failed   day=today',
      '',
    ].join('\n'),
  );
  const [, id = ''] = /^To repeat these 2 runs, add --run ([0-9a-f]{8})\n$/.exec(plan.error) ?? [];
  expect((await rerun(...period, '--owner', 'nobody')).error).toBe('There is nothing to repeat\n');
  const { out } = await rerun(...period, '--owner', 'nobody', '--run', '--json');
  expect(JSON.parse(out)).toMatchObject({ steps: [] });
  expect(await rerun(...period, '--run', '12345678')).toMatchObject({
    exitCode: 3,
    error: `Error: the plan has changed since 12345678: to start the plan as it is now, use --run ${id}\n`,
  });
  expect(await rerun(...period, '--run', id)).toMatchObject({
    exitCode: 0,
    error: 'Started rerun 1. To see its progress: carillon rerun 1\n',
  });
  harness.state.assignAll();
  expect((await rerun(...period)).out).toMatch(
    /^LEFT OUT .*\nload +1 .* is running now\nload +1 .* is part of rerun 1\n$/,
  );
  expect((await rerun()).out).toMatch(/\n +1 .* local +running +2 +0 +0 +0 +1 +1\n$/);
  expect((await rerun('--stop')).out).toBe('Stopped rerun 1; its running jobs continue\n');
  expect((await rerun('1')).out).toMatch(/load +running +-\n.* load +cancelled +the rerun was stopped\n$/);
  expect((await rerun('--stop')).exitCode).toBe(2);
  harness.runToEnd();
  expect(await rerun('1', '--wait')).toMatchObject({
    exitCode: 5,
    error: 'Error: rerun 1: 0 succeeded, 1 failed, 1 cancelled; to see the results: carillon rerun 1\n',
  });
});

it('rerun also lists the runs after a pause, and cancels those that wait for a node', async () => {
  const { state } = api.harness;
  const rerun = (...more: string[]) => api.cli(['rerun', ...more]);
  state.adoptRules();
  for (const name of ['load', 'report']) api.create({ name, schedule: '@every 1h' });
  const [fromMs, untilMs] = [state.nowMs, wallMs(state.nowMs + 60_000)];
  const pause = { id: 'p', selector: everyJob, reason: '', onResume: 'run-once', by: 'ann', isEnded: false } as const;
  state.apply({ type: 'pauseSchedules', pause: { ...pause, fromMs, untilMs } });
  for (const name of ['load', 'report']) state.launch(name, 1);
  state.nowMs = untilMs;
  state.apply({ type: 'resumeSchedules', id: 'p', nowNs: wallNsOf(untilMs), jobs: 10 });
  expect((await rerun()).out).toMatch(/\n +1 +pause .* ann +running +2 +0 +0 +0 +2 +0\n$/);
  expect((await rerun('1', '--stop')).exitCode).toBe(0);
  expect((await rerun('1')).out).toMatch(/load +cancelled +the rerun was stopped\n.* report +cancelled +the rerun/);
  expect((await api.cli(['rerun', '--json'])).out).toBe('[]\n');
});

it('rerun shows on how many nodes a run has ended', async () => {
  const { state } = api.harness;
  state.adoptRules();
  api.create({ name: 'deploy' });
  state.run('deploy', ['n1', 'n2']);
  for (const record of state.running('deploy')) state.finish(record, 'failed');
  state.run('deploy', ['n1', 'n2'], undefined, undefined, {
    first: state.attemptsOfJob('deploy')[0]?.runStamp ?? stamp(0n),
    succeeded: [],
  });
  for (const record of state.running('deploy').slice(1)) state.finish(record, 'success');
  const rerun = await api.cli(['rerun', '1']);
  expect(rerun.out).toMatch(/ failed_nodes .*\n\n.*\n.* deploy +running, ended on 1 of 2 nodes +-\n$/);
});

it('jobs dismiss shows the runs, and only removes them after a confirmation', async () => {
  const { harness } = api;
  for (const name of ['load', 'other']) {
    api.create({ name, schedule: '@every 1h', executor_config: { command: 'false' } });
    harness.state.launch(name, 60_000);
    harness.runToEnd();
  }
  const dismiss = (...more: string[]) => api.cli(['jobs', 'dismiss', ...more]);
  expect(await dismiss('--job', 'load')).toMatchObject({
    exitCode: 1,
    out: expect.stringMatching(/^NOT DONE .*\nload /),
    error: expect.stringContaining('use --yes'),
  });
  expect((await dismiss('--job', '', '--yes')).exitCode).toBe(1);
  expect((await dismiss('--job', 'load', '--yes')).out).toMatch(/\nDismissed 1 run\n$/);
  expect((await dismiss('--job', 'load', '--yes')).error).toBe('There is nothing to dismiss\n');
  expect((await api.cli(['rerun', '--not-done'])).out).toMatch(/^SCHEDULED .*\n.* other +failed\n$/);
});

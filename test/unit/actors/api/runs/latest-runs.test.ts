import { expect, it } from 'vitest';
import { runToCompletion } from '../../../../../src/common/time-slices.ts';
import { jobName, wallMs } from '../../../../../src/common/units.ts';
import { OutcomeCache } from '../../../../../src/state/runs/history/outcome-cache.ts';
import { listLatestRuns, reportRuns } from '../../../../../src/state/runs/report/report.ts';
import { ApiHarness, textOf } from '../../../../support/api/api-harness.ts';

const owners = { find: () => ({ owner: 'ops' }), ownedBy: () => [] };

/** Each job has run once, and each tenth has failed. Many runs have the same time. */
function start(jobs: number) {
  const api = new ApiHarness();
  const { state } = api;
  const outcomes = new OutcomeCache();
  const run = (name: string, hasFailed: boolean): void => {
    state.run(name);
    for (const attempt of state.running(name)) state.finish(attempt, hasFailed ? 'failed' : 'success');
    outcomes.changed([jobName(name)]);
  };
  for (let at = 0; at < jobs; at += 1) {
    if (at % 7 === 0) state.nowMs = wallMs(state.nowMs + 1_000);
    state.setJob(`job-${at}`);
    run(`job-${at}`, at % 10 === 0);
  }
  state.nowMs = wallMs(state.nowMs + 1_000);
  const sources = { state: state.reader, rules: api.services.rules, outcomes };
  const query = { fromMs: wallMs(state.nowMs - 86_400_000), toMs: wallMs(state.nowMs + 1_000), owner: '', prefix: '' };
  const list = () => runToCompletion(listLatestRuns(sources, owners, query, 5));
  return { api, state, run, list, report: () => runToCompletion(reportRuns(sources, owners, query)) };
}

it('a page of the latest runs only reads the jobs that have changed since the last one', () => {
  const [few, many] = [20, 60].map((jobs) => {
    const { state, run, list } = start(jobs);
    list();
    state.setJob('new');
    for (const name of ['job-1', 'new']) run(name, false);
    const before = state.store.reads + state.store.visits;
    const { runs, statuses } = list();
    expect(runs.get('succeeded')?.slice(0, 2)).toMatchObject([{ job: 'job-1', owner: 'ops' }, { job: 'new' }]);
    expect(statuses).toMatchObject({ succeeded: 0.9 * jobs + 2, failed: 0.1 * jobs });
    return state.store.reads + state.store.visits - before;
  });
  expect(many).toBe(few);
});

it('the latest runs are the first ones of the whole report', () => {
  const { list, report } = start(40);
  const { runs, statuses } = report();
  expect(list()).toEqual({ statuses, runs: new Map([...runs].map(([status, all]) => [status, all.slice(0, 5)])) });
});

it('short pages have the runs of a long one, and the total of all', () => {
  const { api } = start(60);
  const read = (query: string) => api.send('GET', `/v1/runs?${query}`);
  const pages = [0, 20, 40].map((first) => read(`_start=${first}&_end=${first + 20}`));
  expect(pages.flatMap((page) => JSON.parse(textOf(page)))).toEqual(JSON.parse(textOf(read('_end=100'))));
  for (const page of [...pages, read('_end=0')]) expect(page.headers).toContainEqual(['X-Total-Count', '60']);
});

it('the latest attempts of a job include an earlier one that is still running, and cost the same with a longer history', () => {
  const [few, many] = [30, 60].map((runs) => {
    const { api, state, run } = start(1);
    for (let at = 0; at < runs; at += 1) run('job-0', false);
    const read = (query: string) => JSON.parse(textOf(api.send('GET', `/v1/jobs/job-0/executions?${query}`)));
    const before = state.store.reads + state.store.visits;
    const latest = read('latest');
    const cost = state.store.reads + state.store.visits - before;
    expect(latest).toEqual(read('').slice(0, 20));
    state.run('job-0');
    for (let at = 0; at < 25; at += 1) {
      state.run('job-0');
      for (const attempt of state.running('job-0').slice(1)) state.finish(attempt, 'success');
    }
    const all = read('');
    expect(read('latest')).toEqual([...all.slice(0, 20), all[25]]);
    return cost;
  });
  expect(many).toBe(few);
});

import { beforeEach, describe, expect, it } from 'vitest';
import { jobName, type WallMs, wallMs } from '../../../../../src/common/units.ts';
import { tableKey } from '../../../../../src/state/machine/keys.ts';
import { rowOf } from '../../../../../src/state/machine/tables.ts';
import { runLimits } from '../../../../../src/state/runs/limits.ts';
import { ApiHarness, firstSecret, textOf } from '../../../../support/api/api-harness.ts';

const DAY = Date.UTC(2026, 10, 21);
const HOUR = 3_600_000;
const at = (hour: number, minute = 0): WallMs => wallMs(DAY + hour * HOUR + minute * 60_000);
const timeText = (hour: number, minute = 0): string => new Date(at(hour, minute)).toISOString().replace('.000Z', 'Z');

let api: ApiHarness;
beforeEach(() => {
  api = new ApiHarness();
  api.state.nowMs = at(-48);
});

const set = (name: string, owner = 'Data', fields: object = {}): void => {
  api.state.setJob(name, { schedule: '0 0 * * * *', owner, ...fields });
};

type Ending = 'success' | 'failed' | 'lost';

function end(name: string, outcome: Ending, output = ''): void {
  api.state.assignAll();
  for (const record of api.state.running(name)) api.state.finish(record, outcome, output);
}

function run(name: string, hour: number, outcome: Ending = 'success', output = ''): void {
  api.state.nowMs = at(hour);
  api.state.launch(name, 0);
  end(name, outcome, output);
}

function miss(name: string, hour: number, count = 1): void {
  const { scheduleRevision } = api.state.job(name);
  const range = { fromMs: at(hour), toMs: at(hour + count - 1), count, reason: 'not launched in time' };
  api.state.apply({ type: 'missed', items: [{ name: jobName(name), scheduleRevision, ...range, next: null }] });
}

/** The night from 18:00 to 08:00. */
const night = `from=${timeText(-6)}&to=${timeText(8)}`;

function get(path: string, headers = {}) {
  api.state.nowMs = wallMs(Math.max(api.state.nowMs, at(9)));
  const answer = api.send('GET', `/v1/runs${path}`, { headers });
  expect(answer.status, textOf(answer)).toBe(200);
  return JSON.parse(textOf(answer));
}
const summary = (more = '') => get(`/summary?${night}${more}`);

const names = (groups: readonly { readonly error: string; readonly jobs: readonly { readonly job: string }[] }[]) =>
  groups.map(({ error, jobs }) => `${error}: ${jobs.map(({ job }) => job).join(' ')}`);

describe('GET /v1/runs/summary', () => {
  it('counts runs, and the jobs that still fail, did not run, or have recovered', () => {
    for (const name of ['good', 'failing', 'recovered', 'missed', 'ran-later']) set(name);
    for (const hour of [-7, -6, 0, 7, 8]) run('good', hour);
    run('failing', 1, 'failed');
    run('failing', 2, 'failed');
    run('recovered', 2, 'failed');
    run('recovered', 3);
    miss('missed', 4, 3);
    miss('ran-later', 4);
    run('ran-later', 5);
    const { runs, jobs, steps, step_seconds } = summary();
    expect(runs).toEqual({ succeeded: 5, failed: 3, lost: 0, stopped: 0, missed: 4, skipped: 0 });
    expect(jobs).toEqual({ failing: 1, missed: 1, recovered: 1 });
    expect(step_seconds).toBe(1_800);
    expect(steps).toHaveLength(28);
    // The step from 02:00 to 02:30.
    expect(steps[16]).toMatchObject({ succeeded: 0, failed: 2, missed: 0 });
    expect(steps[20]).toMatchObject({ succeeded: 0, failed: 0, missed: 2 });
  });

  it('groups jobs by error, with their teams, last runs and current state', () => {
    for (const [name, owner] of Object.entries({ a: 'Data', b: 'Media', c: 'Data', d: 'Data' })) set(name, owner);
    run('a', 1, 'failed', 'exit status 1\nno space left on disk 7\n');
    run('b', 2, 'failed', 'exit status 1\nno space left on disk 12\n');
    run('c', 3, 'lost');
    run('d', 2, 'failed', 'exit status 1\ntimeout\n');
    run('d', 4);
    api.state.run('a');
    const { failing, recovered, teams } = summary();
    expect(names(failing)).toEqual(['Node n0 went down: c', 'no space left on disk 12: b a']);
    expect(failing[1].jobs).toMatchObject([
      { owner: 'Media', scheduled_at: timeText(2), runs: 1, running: false },
      { owner: 'Data', scheduled_at: timeText(1), runs: 1, running: true },
    ]);
    expect(recovered).toMatchObject([
      { error: 'timeout', jobs: [{ job: 'd', recovered_at: timeText(4).replace('Z', '.005Z') }] },
    ]);
    expect(teams).toEqual([
      { owner: 'Data', runs: 4, failing: 2, missed: 0, recovered: 1 },
      { owner: 'Media', runs: 1, failing: 1, missed: 0, recovered: 0 },
    ]);
  });

  it('names the cause of a failure like the list of problems', () => {
    for (const name of ['a', 'b']) set(name);
    run('a', 1, 'failed', 'signal: killed\ncopying file 4711\n');
    run('b', 2, 'failed', 'exit status 3\n');
    expect(names(summary().failing)).toEqual(['Exit code 3: b', 'Ended by a signal (killed): a']);
  });

  it('groups jobs as their problems do, even if the problem only counts their runs', () => {
    for (const name of ['a', 'b']) set(name);
    for (const name of ['a', 'b']) run(name, 1, 'failed', 'exit status 1\nno route\n');
    for (let hour = 2; hour < 15; hour += 1) run('b', hour, 'failed', 'exit status 1\nno route\n');
    const [{ id }] = JSON.parse(textOf(api.send('GET', '/v1/problems'))).causes;
    // The problem only counts the runs of the first period, and lists those of the second one.
    for (const hour of [3, 15]) {
      const { failing } = get(`/summary?from=${timeText(0)}&to=${timeText(hour)}`);
      expect([names(failing), failing[0].problem]).toEqual([['no route: b a'], id]);
    }
  });

  it('lists a job under its new error, which has a separate problem', () => {
    for (const name of ['a', 'b']) set(name);
    for (const name of ['a', 'b']) run(name, 1, 'failed', 'exit status 1\nno route\n');
    run('b', 2, 'failed', 'exit status 1\ndisk full\n');
    const { failing } = get(`/summary?from=${timeText(0)}&to=${timeText(3)}`);
    expect(names(failing)).toEqual(['disk full: b', 'no route: a']);
    expect(failing[0].problem).not.toBe(failing[1].problem);
  });

  it('names the error of a run that belongs to no problem', () => {
    set('a');
    api.state.nowMs = at(1);
    api.state.run('a');
    set('a', 'Data', { disabled: true });
    end('a', 'failed', 'exit status 1\nno route\n');
    expect(names(summary().failing)).toEqual(['no route: a']);
  });

  it('lists runs that a user has stopped, but does not count them as failed', () => {
    set('a');
    api.state.nowMs = at(1);
    api.state.launch('a', 0);
    const [record] = api.state.running('a');
    if (record === undefined) throw new Error('no execution is running');
    api.send('POST', `/v1/jobs/a/executions/${record.stamp}-${record.node}/stop`);
    end('a', 'failed');
    expect(summary()).toMatchObject({
      runs: { succeeded: 0, failed: 0, stopped: 1 },
      jobs: { failing: 0 },
      failing: [],
    });
    expect(get(`?${night}`)).toMatchObject([{ status: 'stopped', reason: 'stopped by a user' }]);
  });

  it('counts lost runs as failed, and skipped runs separately', () => {
    set('a', 'Data', { concurrency: 'forbid' });
    run('a', 1, 'lost');
    api.state.nowMs = at(2);
    api.state.launch('a', 0);
    api.state.launch('a', 60_000);
    end('a', 'success');
    expect(summary().runs).toMatchObject({ succeeded: 1, failed: 1, lost: 1, skipped: 1 });
    expect(get(`?${night}&status=skipped`)).toMatchObject([{ job: 'a', reason: 'concurrent execution (forbid)' }]);
    for (const word of ['forbid', 'active']) expect(get(`?${night}&reason=${word}`)).toMatchObject([{ job: 'a' }]);
  });

  it('lists the failed run of a job that was deleted, but not the job', () => {
    set('gone');
    run('gone', 1, 'failed');
    api.state.apply({ type: 'deleteJob', name: jobName('gone') });
    expect(get(`?${night}`)).toMatchObject([{ job: 'gone', status: 'failed' }]);
    expect(summary()).toMatchObject({ runs: { failed: 1 }, jobs: { failing: 0 }, failing: [] });
  });

  it('includes the number of successful and failed runs in the week before the period', () => {
    api.state.nowMs = at(-240);
    set('old');
    // The week before the period begins at hour -174.
    for (let hour = -200; hour <= -20; hour += 20) run('old', hour);
    run('old', 0);
    expect(summary()).toMatchObject({ before: { succeeded: 8, failed: 0 }, runs: { succeeded: 1 } });
  });

  it('counts failed runs before the period separately', () => {
    set('a');
    for (const hour of [-40, -30, -20]) run('a', hour);
    run('a', -10, 'failed');
    run('a', 1);
    expect(summary()).toMatchObject({ before: { succeeded: 3, failed: 1 }, runs: { succeeded: 1, failed: 0 } });
  });

  it('counts runs of jobs without a schedule, and a job as recovered after a successful manual run', () => {
    set('parent');
    set('child', 'Data', { schedule: '', parentJob: 'parent' });
    set('manual', 'Data', { schedule: '@manually' });
    run('parent', -24);
    end('child', 'success');
    run('parent', 1);
    end('child', 'failed');
    api.state.nowMs = at(2);
    api.state.run('manual');
    end('manual', 'success');
    expect(summary()).toMatchObject({ runs: { succeeded: 2, failed: 1 }, jobs: { failing: 1, recovered: 0 } });
    api.state.nowMs = at(9);
    api.state.run('child');
    end('child', 'success');
    expect(summary()).toMatchObject({ runs: { succeeded: 2, failed: 1 }, jobs: { failing: 0, recovered: 1 } });
  });

  it('lists a job with a schedule as failing if a manual run has failed', () => {
    set('a');
    run('a', -24);
    run('a', 1);
    api.state.nowMs = at(2);
    api.state.run('a');
    end('a', 'failed', 'exit status 1\nwrong date\n');
    expect(names(summary().failing)).toEqual(['wrong date: a']);
  });

  it('includes failed manual runs of a job even if a later backfill was successful', () => {
    set('backfilled');
    api.state.nowMs = at(1);
    api.state.run('backfilled');
    end('backfilled', 'failed');
    const due_times = [timeText(-30)];
    api.send('POST', '/v1/jobs/backfilled/backfill', { body: JSON.stringify({ due_times }) });
    end('backfilled', 'success');
    expect(summary().runs).toMatchObject({ succeeded: 0, failed: 1 });
  });

  it('only includes jobs that the caller may see, and those of the requested team', () => {
    set('data-a');
    set('web-a', 'Web');
    run('data-a', 1, 'failed');
    run('web-a', 1);
    expect(summary('&owner=Web').teams).toMatchObject([{ owner: 'Web', runs: 1 }]);
    const token = JSON.stringify({ name: 'web', role: 'viewer', jobs: 'web-' });
    expect(api.send('POST', '/v1/tokens', { body: token }).status).toBe(201);
    api.asksForTokens = true;
    const headers = { authorization: `Bearer ${firstSecret}` };
    const seen = get(`/summary?${night}`, headers);
    expect(seen).toMatchObject({ runs: { succeeded: 1, failed: 0 }, failing: [], teams: [{ owner: 'Web' }] });
    expect(get(`?${night}`, headers)).toMatchObject([{ job: 'web-a' }]);
  });

  it('the report includes runs whose attempts are no longer stored', () => {
    set('parent');
    set('child', 'Data', { schedule: '', parentJob: 'parent' });
    for (const hour of [-3, -2, -1]) {
      run('parent', hour);
      end('child', 'success');
    }
    api.state.apply({ type: 'prune', items: [{ job: jobName('child'), endedBeforeMs: at(-2) }] });
    expect(summary()).toMatchObject({ stored_since: null, incomplete_jobs: 0, runs: { succeeded: 6 } });
    const old = get(`/summary?from=${timeText(-240)}&to=${timeText(8)}`);
    expect(old.stored_since).toBe(timeText(9 - 7 * 24));
  });

  it('the report shows if a job has run so often that some results are no longer stored', () => {
    set('busy');
    run('busy', -1);
    const key = tableKey('history', 'busy\0latest').slice();
    const ordinal = runLimits.outcomeRecordsPerJob + 1;
    api.state.store.publish([
      {
        key,
        value: rowOf('history').encode({
          ordinal,
          ranges: [{ kind: 'succeeded', firstMs: at(-2), lastMs: at(-2), count: 1, isEven: true }],
        }),
      },
    ]);
    expect(summary().incomplete_jobs).toBe(1);
  });

  it.each([
    [
      'from=yesterday',
      'from must be a time such as 2026-12-24T06:00:00Z, a time of day such as 22:00, or a period before now such as 12h',
    ],
    [`from=${timeText(3)}&to=${timeText(3)}`, '`from` must be before `to`'],
    [`from=${timeText(-24 * 40)}&to=${timeText(3)}`, 'at most 31 days'],
  ])('rejects %s', (query, message) => {
    const answer = api.send('GET', `/v1/runs/summary?${query}`);
    expect([answer.status, textOf(answer)]).toEqual([400, expect.stringContaining(message)]);
  });
});

describe('the runs of one node', () => {
  const rows = (node: string): string[] =>
    get(`?${night}&node=${node}`).map(
      (run: Record<string, string>) => `${run.job} ${run.scheduled_at?.slice(11, 16)} ${run.status} ${run.node}`,
    );
  function runOn(name: string, hour: number, outcomes: Readonly<Record<string, Ending>>): void {
    api.state.nowMs = at(hour);
    api.state.launch(name, 0, Object.keys(outcomes));
    for (const record of api.state.running(name)) api.state.finish(record, outcomes[record.node] ?? 'lost');
  }

  it('have the result on this node, in the list and in the summary', () => {
    for (const name of ['a', 'b']) set(name);
    runOn('a', 1, { n0: 'success', n1: 'failed' });
    runOn('a', 2, { n0: 'success', n1: 'success' });
    runOn('b', 3, { n1: 'success' });
    miss('b', 4);
    expect(rows('n0')).toEqual(['a 02:00 succeeded n0', 'a 01:00 succeeded n0']);
    expect(rows('n1')).toEqual(['b 03:00 succeeded n1', 'a 02:00 succeeded n1', 'a 01:00 failed n1']);
    expect(rows('n2')).toEqual([]);
    expect(summary('&node=n1')).toMatchObject({ runs: { succeeded: 2, failed: 1, missed: 0 }, incomplete_jobs: 0 });
    expect(summary('&node=n1&job=b').runs).toMatchObject({ succeeded: 1, failed: 0 });
    expect(summary().runs).toMatchObject({ succeeded: 2, failed: 1, missed: 1 });
  });

  it('are incomplete if runs were deleted', () => {
    set('a', 'Data', { retention: { count: 1, ageMs: null } });
    for (let hour = -5; hour < 8; hour += 1) runOn('a', hour, { n0: 'success' });
    expect(summary()).toMatchObject({ runs: { succeeded: 13 }, incomplete_jobs: 0 });
    const { runs, incomplete_jobs: incomplete } = summary('&node=n0');
    expect([runs.succeeded, incomplete]).toEqual([api.state.reader.runs(jobName('a')).length, 1]);
  });
});

describe('GET /v1/runs', () => {
  const rows = (query: string): string[] =>
    get(`?${night}&${query}`).map(
      ({ job, scheduled_at, status }: Record<string, string>) => `${job} ${scheduled_at?.slice(11, 16)} ${status}`,
    );

  beforeEach(() => {
    for (const [name, owner] of Object.entries({ a: 'Web', b: 'Data', c: 'Web' })) set(name, owner);
    run('a', 1, 'failed', 'exit status 1\nno route\n');
    run('b', 2, 'failed');
    run('b', 3);
    miss('c', 4);
  });

  it('lists the latest runs first, with their error and duration', () => {
    expect(rows('')).toEqual(['c 04:00 missed', 'b 03:00 succeeded', 'b 02:00 failed', 'a 01:00 failed']);
    expect(get(`?${night}`)[3]).toMatchObject({
      owner: 'Web',
      result: 'failed',
      duration_ms: 5,
      last_line: 'no route',
    });
  });

  it('filters by status and team, sorts, and returns pages', () => {
    expect(rows('status=failed,missed')).toEqual(['c 04:00 missed', 'b 02:00 failed', 'a 01:00 failed']);
    expect(rows('status=recovered&owner=Web')).toEqual([]);
    expect(rows('_sort=job&status=failed,recovered,missed')).toEqual([
      'a 01:00 failed',
      'b 02:00 failed',
      'c 04:00 missed',
    ]);
    expect(rows('_order=ASC&_start=1&_end=3')).toEqual(['b 02:00 failed', 'b 03:00 succeeded']);
    // Earlier releases also accepted other values than ASC and DESC, which sort like ASC.
    expect(rows('_order=asc&_start=1&_end=3')).toEqual(rows('_order=ASC&_start=1&_end=3'));
    expect(textOf(api.send('GET', '/v1/runs?status=good'))).toContain('status must be a list of');
  });
});

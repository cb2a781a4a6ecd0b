import { describe, expect, it } from 'vitest';
import { jobName, wallMs } from '../../../../../src/common/units.ts';
import { ApiHarness, header, textOf } from '../../../../support/api/api-harness.ts';

/** The job is due at 06:00 in Berlin. The current time is Wednesday, 17 January 2024, 12:00 UTC. */
function withJob(more: object = {}): ApiHarness {
  const api = new ApiHarness();
  api.state.nowMs = wallMs(Date.UTC(2024, 0, 14, 0));
  const job = { name: 'load', schedule: '0 0 6 * * *', timezone: 'Europe/Berlin', executor: 'shell' };
  api.send('POST', '/v1/jobs', { body: JSON.stringify({ ...job, executor_config: { command: 'true' }, ...more }) });
  api.state.nowMs = wallMs(Date.UTC(2024, 0, 17, 12));
  return api;
}

const ask = (api: ApiHarness, method: string, query = '', body?: object) => {
  const answer = api.send(method, `/v1/jobs/load/backfill${query}`, {
    ...(body === undefined ? {} : { body: JSON.stringify(body) }),
  });
  return { status: answer.status, json: JSON.parse(textOf(answer)), error: header(answer, 'Carillon-Error') };
};

describe('/v1/jobs/{job}/backfill', () => {
  it('lists past due times with their outcomes', () => {
    const api = withJob();
    api.state.launch('load', Date.UTC(2024, 0, 15, 5) - api.state.nowMs);
    api.runToEnd();
    api.state.launch('load', Date.UTC(2024, 0, 16, 5) - api.state.nowMs, []);
    const time = (day: number, state: string) => ({
      time: `2024-01-${day}T06:00:00+01:00`,
      state,
      needs_run: state !== 'succeeded',
    });
    const { json } = ask(api, 'GET', '?from=2024-01-14&to=2024-01-16');
    expect(json).toEqual({
      due_times: [time(14, 'unknown'), time(15, 'succeeded'), time(16, 'missed')],
      max_at_once: 20,
      under_way: null,
    });
    expect(ask(api, 'GET', '?from=2024-01-17T05:00:00Z&to=2025-01-01').json.due_times).toEqual([time(17, 'unknown')]);
    expect(ask(api, 'GET', '?from=2024-01-17T05:00:01Z').json.due_times).toEqual([]);
    expect(ask(api, 'GET', '?to=2024-01-16').json.due_times).toEqual([]);
  });

  it('lists successful runs whose attempts are no longer stored', () => {
    const api = withJob({ schedule: '0 0 * * * *', retention: { count: 1 } });
    for (const hour of [6, 7, 8]) {
      api.state.launch('load', Date.UTC(2024, 0, 16, hour) - api.state.nowMs);
      api.runToEnd();
    }
    const { json } = ask(api, 'GET', '?from=2024-01-16T05:00:00Z&to=2024-01-16T08:00:00Z');
    const states = json.due_times.map(({ state }: { readonly state: string }) => state);
    expect(states).toEqual(['unknown', 'succeeded', 'succeeded', 'succeeded']);
    expect(api.state.reader.attemptsOfJob(jobName('load')).length).toBeLessThan(3);
  });

  it('starts a backfill that is listed with the reruns, and can be stopped like them', () => {
    const api = withJob({ schedule: '0 0 * * * *' });
    api.state.adoptRules();
    const send = (method: string, target: string) => JSON.parse(textOf(api.send(method, `/v1/reruns${target}`)));
    ask(api, 'POST', '', { due_times: [5, 6, 7].map((hour) => `2024-01-16T0${hour}:00:00Z`) });
    expect(send('GET', '')).toEqual([]);
    const backfill = { id: 1, kind: 'backfill', state: 'running', total: 3, running: 1, waiting: 2 };
    expect(send('GET', '?kind=all')).toMatchObject([backfill]);
    api.state.assignAll();
    expect(send('DELETE', '/1')).toMatchObject({ ...backfill, state: 'stopping', waiting: 0, cancelled: 2 });
    api.runToEnd();
    expect(send('GET', '?kind=backfill')).toMatchObject([{ id: 1, state: 'stopped', succeeded: 1 }]);
  });

  it('accepts a few due times in a long period', () => {
    const api = withJob({ schedule: '0 * * * * *' });
    const times = ['2022-01-17T05:00:00Z', '2024-01-16T05:00:00Z'];
    expect(ask(api, 'POST', '', { due_times: [...times, '2024-01-16T05:00:01Z'] }).error).toBe(
      'run_invalid; 2024-01-16T05:00:01Z is not a past due time of job load',
    );
    expect(ask(api, 'POST', '', { due_times: times })).toMatchObject({ status: 202, json: { total: 2 } });
  });

  it('lists a skipped run as succeeded after a successful backfill', () => {
    const api = withJob();
    api.state.launch('load', Date.UTC(2024, 0, 16, 5) - api.state.nowMs, []);
    ask(api, 'POST', '', { due_times: ['2024-01-16T05:00:00Z'] });
    api.state.assignAll();
    api.runToEnd();
    const list = () => ask(api, 'GET', '?from=2024-01-16&to=2024-01-16').json.due_times;
    expect(list()).toMatchObject([{ state: 'succeeded' }]);
    api.state.apply({ type: 'deleteExecutions', name: jobName('load') });
    expect(list()).toMatchObject([{ state: 'succeeded' }]);
  });

  it('lists old due times as succeeded after a successful backfill, until the job is deleted', () => {
    const api = withJob();
    const endRuns = (): void => {
      api.state.assignAll();
      api.runToEnd();
    };
    /** Expired outcomes are removed when runs end in different minutes. */
    const removeExpired = (): void => {
      for (const _ of Array(3).keys()) {
        api.state.nowMs = wallMs(api.state.nowMs + 120_000);
        api.state.launch('other', 0);
        endRuns();
      }
    };
    api.state.setJob('other');
    ask(api, 'POST', '', { due_times: ['2023-01-16T05:00:00Z'] });
    endRuns();
    api.state.apply({ type: 'deleteExecutions', name: jobName('load') });
    removeExpired();
    const list = ask(api, 'GET', '?from=2023-01-16&to=2023-01-17').json.due_times;
    expect(list).toMatchObject([{ state: 'succeeded' }, { state: 'unknown' }]);
    api.state.apply({ type: 'deleteJob', name: jobName('load') });
    removeExpired();
    expect(api.state.reader.list('history', 'load\0')).toEqual([]);
  });

  it('lists due times as unknown if only a deleted job with the same name has run', () => {
    const api = withJob();
    ask(api, 'POST', '', { due_times: ['2023-01-16T05:00:00Z'] });
    api.state.assignAll();
    api.runToEnd();
    api.state.launch('load', Date.UTC(2024, 0, 16, 5) - api.state.nowMs);
    api.runToEnd();
    api.state.apply({ type: 'deleteJob', name: jobName('load') });
    api.state.setJob('load', { schedule: '0 0 6 * * *', timezone: 'Europe/Berlin' });
    for (const day of ['2023-01-16', '2024-01-16'])
      expect(ask(api, 'GET', `?from=${day}&to=${day}`).json.due_times).toMatchObject([{ state: 'unknown' }]);
  });

  it('still lists due times as succeeded after the job was deleted and restored', () => {
    const api = withJob();
    api.signature = { by: { who: 'local', from: '10.1.2.3', atMs: api.state.nowMs }, keepsFormer: true };
    ask(api, 'POST', '', { due_times: ['2023-01-16T05:00:00Z'] });
    api.state.assignAll();
    api.runToEnd();
    const deletion = header(api.send('DELETE', '/v1/jobs/load'), 'Carillon-Change');
    expect(api.send('POST', `/v1/jobs/load/changes/${deletion}/undo`).status).toBe(200);
    const list = ask(api, 'GET', '?from=2023-01-16&to=2023-01-16').json.due_times;
    expect(list).toMatchObject([{ state: 'succeeded' }]);
  });

  it('lists a lost run as succeeded if its node has reported the success later', () => {
    const api = withJob();
    api.state.launch('load', Date.UTC(2024, 0, 16, 5) - api.state.nowMs);
    const [record] = api.state.running('load');
    if (record === undefined) throw new Error('the job is not running');
    const state = (): unknown => ask(api, 'GET', '?from=2024-01-16&to=2024-01-16').json.due_times[0].state;
    api.state.finish(record, 'lost');
    expect(state()).toBe('lost');
    api.state.finish(record, 'success');
    expect(state()).toBe('succeeded');
    api.state.apply({ type: 'deleteExecutions', name: jobName('load') });
    expect(state()).toBe('succeeded');
  });

  it('uses the default time zone for days if the job has no time zone', () => {
    const api = withJob({ schedule: '0 30 0 * * *', timezone: '' });
    api.state.apply({ type: 'setTimezone', timezone: 'Europe/Berlin', changedAtMs: null });
    const times = ask(api, 'GET', '?from=2024-01-14&to=2024-01-15').json.due_times;
    expect(times).toMatchObject([{ time: '2024-01-14T00:30:00+01:00' }, { time: '2024-01-15T00:30:00+01:00' }]);
  });

  it.each([
    ['2023-04-02', '2023-04-02T23:00:00+10:00'],
    ['2023-10-01', '2023-10-01T23:00:00+11:00'],
  ])('lists the due times of the whole local day if the UTC offset changes on %s', (day, time) => {
    const api = withJob({ schedule: '0 0 23 * * *', timezone: 'Australia/Sydney' });
    expect(ask(api, 'GET', `?from=${day}&to=${day}`).json.due_times).toEqual([
      { time, state: 'unknown', needs_run: true },
    ]);
  });

  it('runs past due times again in order, until it is stopped', () => {
    const api = withJob({ params: [{ name: 'day' }] });
    const due_times = ['2024-01-16T05:00:00Z', '2024-01-15T06:00:00+01:00'];
    expect(ask(api, 'POST', '', { due_times, params: { day: 'x' } })).toMatchObject({
      status: 202,
      json: { total: 2 },
    });
    expect(ask(api, 'GET').json.under_way).toEqual({
      actions: ['cancel'],
      total: 2,
      left: 1,
      running: 1,
      finished: 0,
      cancelled: 0,
      stopping: false,
    });
    expect(ask(api, 'POST', '', { due_times }).error).toMatch(/^backfill_running; /);
    api.state.assignAll();
    expect(ask(api, 'DELETE').status).toBe(200);
    expect(ask(api, 'GET').json.under_way).toEqual({
      total: 1,
      left: 0,
      running: 1,
      finished: 0,
      cancelled: 1,
      stopping: true,
    });
    expect(ask(api, 'DELETE').error).toMatch(/^backfill_not_found; /);
  });

  it.each([
    ['GET', '?from=yesterday', undefined, /^query_invalid; from must be a day such as 2026-12-01/],
    [
      'GET',
      '?from=2020-01-01',
      undefined,
      /^query_invalid; the period contains more than 1000 due times: choose a shorter period/,
    ],
    ['POST', '', { from: '2024-01-16' }, /^run_invalid; unknown key "from": expected due_times/],
    ['POST', '', { due_times: ['2024-01-16T05:00:01Z'] }, /^run_invalid; 2024-01-16T05:00:01Z is not a past due time/],
    ['POST', '', { due_times: ['2024-01-18T05:00:00Z'] }, /^run_invalid; 2024-01-18T05:00:00Z is not a past due time/],
    [
      'POST',
      '',
      { due_times: ['2024-01-16T05:00:00Z'], at_once: 2 },
      /^run_invalid; at_once must be 1, because the job has/,
    ],
    ['POST', '', { due_times: ['2024-01-16T05:00:00Z'], params: { day: 1 } }, /^run_invalid; there is no parameter/],
  ])('refuses %s %s %j', (method, query, body, error) => {
    expect(ask(withJob({ concurrency: 'forbid' }), method, query, body).error).toMatch(error);
  });
});
